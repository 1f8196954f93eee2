"""Nodes are upgraded one after the other, and may go back: neighbouring releases serve together."""

import os
import unittest

from cluster import GYRED, Cluster, Node, free_ports, kv_pb2, wait_until
from losing import status
from moving import id_of
from releases import needs_programs

OLDER = os.environ.get("GYRED_RELEASED", "")
REFUSED = "gyre_peer_messages_refused_total"
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)


@needs_programs("GYRED_RELEASED")
class Upgrade(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.written = {}

    def use(self, node, program):
        node.stop()
        node.program = program
        self.cluster.start()

    def write_and_read(self, stage):
        """By way of each node, on all replicas: so every link carries stores, confirmations and reads. None is refused."""
        refused = [node.metric(REFUSED) for node in self.cluster.nodes]  # links that came before their node had joined
        for node in self.cluster.nodes:
            for number in range(20):
                key = f"{stage}-{node.index}-{number}".encode()
                node.put(key, key, w=ALL)
                self.written[key] = [key]
        for node in self.cluster.nodes:
            self.assertEqual({row.key: [value.value for value in row.values] for row in node.scan()}, self.written)
        self.assertEqual([node.metric(REFUSED) for node in self.cluster.nodes], refused)

    def test_one_after_the_other_and_back(self):
        for node in self.cluster.nodes:
            node.program = OLDER
        with self.cluster:
            self.write_and_read("older")
            for node in self.cluster.nodes:
                self.use(node, GYRED)
                self.write_and_read(f"up-{node.index}")
            self.use(self.cluster.nodes[0], OLDER)
            self.write_and_read("back")


@needs_programs("GYRED_0_1", "GYRED_0_2", "GYRED_0_3", "GYRED_0_4", "GYRED_0_5", "GYRED_RELEASED")
class EarlierReleases(unittest.TestCase):
    def test_a_member_of_two_releases_before_is_refused_until_it_is_upgraded_as_advised(self):
        for minor in (5, 4, 3, 2, 1):
            variable, version = f"GYRED_0_{minor}", f"0.{minor}.0"
            cluster = Cluster(3)
            new, other, old = cluster.nodes
            for node in cluster.nodes:
                node.program = os.environ[variable]
            with self.subTest(version=version), cluster:
                new.put(b"before", b"kept", w=ALL)
                old_id = id_of(old)
                for node in (new, other):
                    node.stop()
                    node.program = GYRED
                    node.start()
                new.wait_ready()
                wait_until("the status advises the upgrade", lambda: [("upgrade", [old_id])] == [
                    (step["kind"], step["nodes"]) for step in status(cluster, nodes=[new])["advice"]])
                new.wait_logged(f"runs {version} and gets no link")
                self.assertIn(f"runs {version}; nothing was changed", cluster.cli("keyspace", "create", "more", nodes=[new]).stderr)
                self.assertIn(f"runs {version}", cluster.cli("cluster", "give-up", old_id, "--yes", nodes=[new]).stderr)
                wait_until("the two that are left are a quorum", lambda: cluster.cli("put", "meanwhile", "kept", nodes=[new]).code == 0)

                old.stop()
                old.program = os.environ["GYRED_RELEASED"]
                cluster.start()
                wait_until("all have converged", lambda: status(cluster, nodes=[new])["converged"], 60)
                self.assertEqual([old.values(key, r=ALL) for key in (b"before", b"meanwhile")], [[b"kept"], [b"kept"]])

    def test_such_a_node_cannot_be_added(self):
        self.assert_not_added(os.environ["GYRED_0_5"], "0.5.0")

    def test_a_node_of_0_4_cannot_be_added(self):
        self.assert_not_added(os.environ["GYRED_0_4"], "0.4.0")

    def test_a_node_of_0_2_cannot_be_added(self):
        self.assert_not_added(os.environ["GYRED_0_2"], "0.2.0")

    def assert_not_added(self, program, version):
        cluster = self.enterContext(Cluster(3))
        asked = cluster.nodes[:1]
        spare = Node(os.path.join(cluster.directory, "spare"), 4, free_ports(3))  # it is sent no layout, so it never gets ready
        spare.write_config(3, [asked[0].peer_address], {})
        spare.program = program
        cluster.nodes.append(spare)
        spare.start()
        (spare_id,) = wait_until("its version is known", lambda: [
            node["id"] for node in status(cluster, nodes=asked)["nodes"] if node["version"] == version])
        plan = os.path.join(cluster.directory, "plan.json")
        self.assertEqual(cluster.cli("cluster", "plan", "--add", spare_id, "--out", plan, nodes=asked).code, 0)
        self.assertIn(f"runs {version}; nothing was changed", cluster.cli("cluster", "apply", plan, nodes=asked).stderr)

    def test_the_sdk_asks_0_1_for_nothing_that_it_would_ignore(self):
        cluster = Cluster(1)
        (old,) = cluster.nodes
        old.program = os.environ["GYRED_0_1"]
        self.enterContext(cluster)
        for rule in (["--conflict", "linearizable", "--n", "1"], ["--partition-until", "/"]):
            self.assertIn(f"node {id_of(old)} at {old.address} runs 0.1.0", cluster.cli("keyspace", "create", "names", *rule).stderr)
        self.assertIn("older than the client", cluster.cli(*"put k v --if-absent".split()).stderr)
        self.assertEqual(old.values(b"k"), [])


if __name__ == "__main__":
    unittest.main()
