"""Stops that take turns, and members by declaration, on real nodes."""

import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import unittest

import grpc
import yaml

from cluster import ENVIRONMENT, GYRE, Cluster, admin_pb2, run, wait_until
from losing import gyre, keys_of, kill_for_good, put_keys, said, status, wait_status
from moving import add_node, id_of, wait_converged
from regional import RegionalCluster
from releases import needs_programs

DEPLOY = pathlib.Path(__file__).parents[3] / "deploy"


def run_hook(node, program=GYRE):
    """The preStop command of the manifests."""
    pod = yaml.safe_load((DEPLOY / "kubernetes/statefulset.yaml").read_text())["spec"]["template"]["spec"]
    variables = {"PATH": f"{os.path.dirname(program)}:{os.defpath}", "GYRE_ENDPOINTS": node.address,
                 "GYRE_LISTEN_ADVERTISE_CLIENT": node.address}
    return run(pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"], seconds=120,
               environment={**ENVIRONMENT, **variables})


def holders(cluster):
    return {node["address"]: node["stop_claimed_by"] for node in status(cluster)["nodes"] if "stop_claimed_by" in node}


class Automation(unittest.TestCase):
    def assert_says(self, code, words, result):
        self.assertEqual(result.code, code, result)
        self.assertIn(words, result.stderr)

    def test_pods_that_end_together_take_turns(self):
        cluster = self.enterContext(Cluster(3))
        keys = put_keys(cluster.nodes[0], "k", 40)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            hooks = {pool.submit(run_hook, node): node for node in cluster.nodes}
            for hook in concurrent.futures.as_completed(hooks):
                node = hooks[hook]
                self.assertEqual(hook.result().code, 0, hook.result())
                self.assertEqual([each for each in cluster.nodes if each.metric("gyre_stop_claimed")], [node])
                node.stop()
                self.assertCountEqual(keys_of(next(each for each in cluster.nodes if each is not node)), keys)
                node.start()
                node.wait_ready()

    def test_a_claim_is_shown_released_and_runs_out(self):
        cluster = self.enterContext(Cluster(3))
        a, b, _ = cluster.nodes
        told = json.loads(said(cluster, "-o", "json", "cluster", "claim-stop", b.address, "--wait", "--holder=ann", "--for=1h"))
        self.assertEqual(told, {"node": id_of(b), "can_restart": True, "why_not": [], "claimed": [id_of(b)], "holder": "ann",
                                "warnings": []})
        wait_until("the status shows it", lambda: holders(cluster) == {b.address: "ann"})
        for command in ("can-restart", "claim-stop"):
            self.assert_says(1, "as ann has claimed", gyre(cluster, "cluster", command, a.address))
        self.assert_says(1, f"gyre cluster release-stop {id_of(b)}", gyre(cluster, "cluster", "claim-stop", b.address))
        for wrong, code in (({}, "FAILED_PRECONDITION"), ({"node": id_of(b)}, "NOT_FOUND"), ({"holder": ""}, "INVALID_ARGUMENT"),
                            ({"lasts_ms": 2**63}, "INVALID_ARGUMENT")):
            with self.assertRaises(grpc.RpcError) as refusal:
                a.admin.ClaimStop(admin_pb2.ClaimStopRequest(**{"node": id_of(a), "holder": "bo", "lasts_ms": 1, **wrong}), timeout=30)
            self.assertEqual(refusal.exception.code().name, code)
        said(cluster, "cluster", "release-stop", id_of(b))
        said(cluster, "cluster", "claim-stop", a.address, "--wait", "--for=1s")
        said(cluster, "cluster", "claim-stop", b.address, "--wait")
        self.assertEqual([node.metric("gyre_stop_claims_expired_total") for node in (a, b)], [1, 0])

    def test_a_claim_of_several_nodes_is_all_or_nothing(self):
        cluster = self.enterContext(Cluster(2))
        first, second = sorted(cluster.nodes, key=id_of)
        self.assert_says(1, "--except KEYSPACE", gyre(cluster, "cluster", "claim-stop", first.address, "--wait"))
        claim = ("cluster", "claim-stop", "--except=default", "--for=1h")
        said(cluster, *claim, second.address, "--holder=ann")
        self.assert_says(1, "ann has claimed", gyre(cluster, *claim, first.address, second.address))
        first.wait_logged("is released")

    @needs_programs("GYRED_RELEASED", "CLI_RELEASED")
    def test_a_node_goes_back_after_a_claim(self):
        cluster = self.enterContext(Cluster(3))
        old = cluster.nodes[2]
        said(cluster, "cluster", "claim-stop", old.address, "--wait")
        old.stop()
        old.program = os.environ["GYRED_RELEASED"]
        old.start()
        old.wait_ready()
        wait_converged(cluster)
        self.assert_hook_claims(cluster, cluster.nodes[0], os.environ["CLI_RELEASED"])
        self.assert_hook_claims(cluster, old, GYRE)

    def assert_hook_claims(self, cluster, node, program):
        self.assertEqual(run_hook(node, program).code, 0)
        self.assertEqual([each for each in cluster.nodes if each.metric("gyre_stop_claimed")], [node])
        said(cluster, "cluster", "release-stop", id_of(node))

    def test_members_by_declaration(self):
        cluster = self.enterContext(Cluster(3))
        a, b, c = cluster.nodes
        keys = put_keys(a, "k", 200)
        d = add_node(cluster)
        declare = ("-o", "json", "cluster", "set-members", a.address, b.address, d.address)

        with subprocess.Popen([GYRE, "--endpoints", a.address, *declare], env=ENVIRONMENT, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL) as interrupted:
            try:
                wait_until("the plan is applied", lambda: a.topology().layout_epoch > 1, eager=True)
            finally:
                interrupted.kill()
        told = json.loads(said(cluster, *declare))
        self.assertEqual((told["members"], told["added"]), (sorted(map(id_of, (a, b, d))), []))
        self.assertEqual([each["handed_over"] for each in status(cluster)["leavers"]], [True])
        self.assertEqual(run_hook(c).code, 0)
        c.kill()

        (lost,) = kill_for_good(cluster, b)
        shutil.rmtree(b.data_dir)
        b.start()
        cluster.wait_connected([b])  # it gossips before it opens its ports
        wait_status(cluster, "it is back as a new node", lambda now: len(now["nodes"]) == 4)
        self.assert_says(1, "--replace-empty", gyre(cluster, *declare))
        self.assertIn(f"node {id_of(b)} may be stopped", run_hook(b).stdout.decode())
        said(cluster, "cluster", "release-stop", id_of(b))
        told = json.loads(said(cluster, *declare, "--replace-empty"))
        self.assertEqual(told["replaced"], {lost: id_of(b)})
        self.assertEqual(json.loads(said(cluster, *declare, "--replace-empty")), {**told, "replaced": {}})
        a.kill()
        self.assertCountEqual(keys_of(b), keys)

    def test_each_region_is_managed_by_itself(self):
        cluster = self.enterContext(RegionalCluster({"east": 3, "west": 1}))
        cluster.create("carts", "east=3,west=1", "--quorums", "local")
        east, (old,) = cluster.regions["east"], cluster.regions["west"]
        new = cluster.add_node("west")
        told = json.loads(said(cluster, "-o", "json", "cluster", "set-members", "--only-region=west", new.address))
        self.assertEqual((told["members"], told["removed"]), (sorted(map(id_of, (*east, new))), [id_of(old)]))
        self.assert_says(1, "1 replicas in west", gyre(cluster, "cluster", "can-restart", new.address, "--wait"))
        cluster.link.cut("west")
        new.put(b"cart", b"milk", keyspace="carts")
        said(cluster, "cluster", "claim-stop", east[0].address, "--wait")
        self.assert_says(1, "is about to stop", gyre(cluster, "cluster", "claim-stop", east[1].address))


if __name__ == "__main__":
    unittest.main()
