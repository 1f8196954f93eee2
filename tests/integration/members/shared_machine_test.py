"""Several nodes on each machine: no two copies of a write count on one of them."""

import json
import re
import shlex
import unittest

import grpc

from cluster import Cluster, kv_pb2, wait_until
from moving import add_node, change, id_of


def configure(cluster, node, **settings):
    node.write_config(cluster.made, [each.peer_address for each in cluster.nodes], {"node": settings})


def finding(cluster, kind, node):
    status = json.loads(cluster.cli("-o", "json", "cluster", "status", nodes=[node]).stdout or "{}")
    return next((each for each in status.get("problems", []) + status.get("notes", []) if each["kind"] == kind), None)


class SharedMachine(unittest.TestCase):
    def test_six_nodes_on_three_machines_form_only_with_zones(self):
        cluster = Cluster(6)
        self.addCleanup(cluster.__exit__, None, None, None)
        nodes = cluster.nodes
        for node, machine in zip(nodes, "aabbcc"):
            configure(cluster, node, machine=machine)
            node.start()
        for node in nodes:
            node.wait_logged("No cluster is formed, because with these zones")
            self.assertEqual(node.topology().layout_epoch, 0)
        cause = finding(cluster, "not-formed", nodes[0])["cause"]
        self.assertNotIn("Start the other nodes", str(finding(cluster, "not-formed", nodes[0])))
        zones = {address: zone for zone, address in re.findall(r'node.zone = "(\w+)" at ([\d.:]+)', cause)}
        cluster.kill_all()
        for node, machine in zip(nodes, "aabbcc"):
            configure(cluster, node, machine=machine, zone=zones[node.peer_address])
        cluster.start()
        status = json.loads(cluster.cli("-o", "json", "cluster", "status").stdout)
        self.assertEqual(sorted(node["machine"] + node["zone"] for node in status["nodes"]), ["aa", "aa", "bb", "bb", "cc", "cc"])
        self.assertEqual(nodes[0].metric("gyre_replicas_share_machine"), 0)

        newcomer = id_of(add_node(cluster, {"node": {"machine": "a"}}))
        refused = cluster.cli("-o", "json", "cluster", "plan", "--add", newcomer, nodes=nodes[:1])
        self.assertEqual(refused.code, 1, refused)
        self.assertIn(f"plan again with --zone {newcomer}=a", refused.stderr)
        self.assertEqual(cluster.cli("cluster", "plan", "--add", newcomer, "--zone", newcomer + "=a", nodes=nodes[:1]).code, 0)

        def kill(*victims):
            cluster.kill_all(victims)
            left = [node for node in nodes[:6] if node.running()]
            for node in left:
                wait_until("the loss is seen", lambda: node.metric('gyre_peers{state="up"}') == len(left) - 1)

        cluster.make_default_sloppy()
        keys = [b"key-%d" % number for number in range(40)]
        three = kv_pb2.Replicas(count=3)
        kill(nodes[5], nodes[6])
        for key in keys:
            nodes[0].put(key, b"the other node of c stands in", w=three)
        kill(nodes[4])
        for key in keys:
            nodes[0].put(key, b"two machines are left")
            with self.assertRaisesRegex(grpc.RpcError, "no two copies may count on one machine; nothing was changed"):
                nodes[0].put(key, b"three copies", w=three)

    def test_a_running_cluster_is_warned_and_the_advice_helps(self):
        cluster = self.enterContext(Cluster(4))
        first = cluster.nodes[0]
        machines = {node.machine for node in first.topology().nodes}
        self.assertRegex(" ".join(machines), r"^boot:[0-9a-f]{12}$")
        self.assertIsNone(finding(cluster, "shared-machine", first))
        first.put(b"cart", b"milk")
        cluster.kill_all()
        for node, machine in zip(cluster.nodes, "aabc"):
            configure(cluster, node, machine=machine, per_machine=2)
        cluster.start()
        log = first.wait_logged("The loss of one machine can lose acknowledged writes")
        whole, half = (sum(map(int, re.findall(r"(\d+) MiB", line))) for line in log.splitlines() if "of block cache" in line)
        self.assertAlmostEqual(half, whole / 2, delta=3)
        wait_until("all machines are known", lambda: {node.machine for node in first.topology().nodes} == set("abc"))
        self.assertEqual(first.metric("gyre_replicas_share_machine"), 1)
        cluster.create_keyspace("carts", n=3)

        found = finding(cluster, "shared-machine", first)
        self.assertEqual((found["severity"], found["nodes"]), ("warning", sorted(map(id_of, cluster.nodes[:2]))))
        change(cluster, *shlex.split(found["steps"][0]["commands"][0])[3:-2])
        self.assertIsNone(finding(cluster, "shared-machine", first))
        self.assertEqual((first.metric("gyre_replicas_share_machine"), first.values(b"cart")), (0, [b"milk"]))

    def test_two_machines_hold_only_two_replicas(self):
        cluster = self.enterContext(Cluster(3))
        first = cluster.nodes[0]
        first.put(b"cart", b"milk")
        cluster.kill_all()
        for node, machine in zip(cluster.nodes, "aab"):
            configure(cluster, node, machine=machine)
        cluster.start()
        wait_until("all machines are known", lambda: {node.machine for node in first.topology().nodes} == set("ab"))
        found = finding(cluster, "shared-machine", first)
        self.assertEqual(found["nodes"], sorted(map(id_of, cluster.nodes[:2])))
        change(cluster, *shlex.split(found["steps"][1]["commands"][0])[3:-2], flags=("--wait", "--yes"))
        self.assertIsNone(finding(cluster, "shared-machine", first))
        self.assertEqual(first.values(b"cart"), [b"milk"])

        refused = cluster.cli("keyspace", "create", "carts", nodes=[first])
        self.assertEqual(refused.code, 1, refused)
        self.assertIn("both run on a. Give the keyspace fewer replicas", refused.stderr)
        self.assertEqual(cluster.cli("keyspace", "create", "carts", "--n", "2", nodes=[first]).code, 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
