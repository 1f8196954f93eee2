"""A damaged store has the only replica of some keys. One command accepts the loss, and a restore then works."""

import glob
import os
import tempfile
import unittest

import grpc

from cluster import GYRED, Cluster, admin_pb2, kv_pb2, run, wait_until
from losing import advised, said, wait_status, wipe_store
from releases import needs_programs
from rotting import RottingTest, flip, key_of, largest, store, value_of

KEYS = 400


class OnlyReplica(RottingTest):
    def setUp(self):
        pass  # each test chooses the size of its cluster

    def begin(self, nodes, released=None):
        """Fills `default`, and `single`, which is linearizable with N = 1. Takes a backup.

        `released`: the index of a node that runs the last release.
        """
        self.cluster = self.enterContext(Cluster(nodes))
        if released is not None:
            self.cluster.nodes[released].program = os.environ["GYRED_RELEASED"]
        self.cluster.start()
        self.sick = self.cluster.nodes[0]
        self.cluster.create_keyspace("single", n=1, conflict="linearizable")
        for keyspace in ("default", "single"):
            calls = [{"put": kv_pb2.PutRequest(keyspace=keyspace, key=key_of(i), value=value_of(i))} for i in range(KEYS)]
            # A rotten byte in the log costs its whole batch, so no batch may hold a whole keyspace.
            for first in range(0, KEYS, 20):
                self.assertEqual({reply.code for reply in self.sick.session(calls[first:first + 20], timeout_ms=30_000)}, {0})
        self.backup = self.enterContext(tempfile.TemporaryDirectory())
        said(self.cluster, "cluster", "backup", self.backup)

    def found(self, keyspace):
        calls = [{"get": kv_pb2.GetRequest(keyspace=keyspace, key=key_of(i))} for i in range(KEYS)]
        replies = self.sick.session(calls, timeout_ms=30_000)
        self.assertEqual({reply.message for reply in replies if reply.code != 0}, set())
        return sum([value.value for value in reply.get.values] == [value_of(i)] for i, reply in enumerate(replies))

    def check_serves_the_rest_and_restores(self):
        self.sick.wait_ready()
        self.cluster.wait_connected()
        wait_status(self.cluster, "it needs nothing more", lambda now: now["converged"] and not now["advice"])
        self.assertEqual(self.found("default"), KEYS)
        self.assertIn(self.found("single"), range(1, KEYS))
        said(self.cluster, "cluster", "restore", self.backup, "--yes")
        self.assertEqual(self.found("single"), KEYS)
        self.assertEqual(len(glob.glob(store(self.sick, "store.kept-*/CURRENT"))), 1)
        self.cluster.create_keyspace("later", n=1)  # it votes on layouts again

    def damage(self):
        said(self.cluster, "node", "compact")
        self.sick.stop()
        for in_each_keyspace in (0.3, 0.85):
            flip(largest(self.sick, ".sst"), in_each_keyspace)
        self.cluster.start()
        self.assert_exit(1, self.cluster.cli("node", "verify"))

    @needs_programs("GYRED_RELEASED")
    def test_a_peer_of_either_release_learns_that_consent_is_needed(self):
        def advice_of_peer():
            status = self.cluster.nodes[1].admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=30)
            return [advice.kind for advice in status.advice]

        for released in (None, 0, 1):
            self.begin(2, released)
            self.damage()
            wait_until(f"the peer advises it (released: {released})", lambda: advice_of_peer() == ["accept-damage"])
            self.cluster.kill_all()

    def test_one_of_two_nodes_follows_the_status(self):
        self.begin(2)
        self.assertIn("reported no damage", self.cluster.cli("cluster", "accept-damage", self.sick.address, "--yes").stderr)
        self.damage()
        now = wait_status(self.cluster, "it names the way out", lambda now: advised(now) == ["accept-damage"])
        command = now["advice"][0]["command"].split()[1:]

        unconfirmed = self.cluster.cli(*command, nodes=[self.sick])
        self.assert_exit(2, unconfirmed)
        self.assertIn(b"deleted keys may reappear", unconfirmed.stdout)
        self.assert_status(grpc.StatusCode.FAILED_PRECONDITION, "names another", self.sick.admin.AcceptDamage,
                           admin_pb2.AcceptDamageRequest(), timeout=30)
        self.assertNotIn("AcceptDamageRequest", self.sick.log())

        said(self.cluster, *command, "--yes", nodes=[self.sick])
        self.assertIn("Keyspaces that have other replicas refill from them", self.sick.wait_logged("until you remove it"))
        self.check_serves_the_rest_and_restores()

    def test_a_single_node_that_does_not_start_follows_its_error(self):
        self.begin(1)
        self.sick.kill()
        flip(largest(self.sick, ".log"), 0.7)
        gyred = [GYRED, "--config", self.sick.config]
        refused = run(gyred)
        self.assert_exit(1, refused)
        self.assertIn("--accept-damage", refused.stderr)
        self.assert_exit(0, run([*gyred, "--accept-damage"]))
        self.cluster.start()
        self.check_serves_the_rest_and_restores()

    def test_a_store_that_cannot_be_opened_is_not_promised_a_whole_refill(self):
        self.begin(3)
        self.sick.stop()
        flip(glob.glob(store(self.sick, "store/MANIFEST-*"))[0], 0.1)
        self.assert_exit(1, run([GYRED, "--config", self.sick.config]), "N = 1 have no other replica, so restore those from a backup")
        wipe_store(self.sick)
        self.sick.start()
        self.assertIn("single", self.sick.wait_logged("bring them back from a backup"))
        wait_status(self.cluster, "it advises accepting the loss", lambda now: advised(now) == ["accept-loss"])
        said(self.cluster, "cluster", "accept-loss", "--yes", nodes=[self.sick])
        wait_status(self.cluster, "it needs nothing more", lambda now: now["converged"] and not now["advice"])
        self.assertLess(self.found("single"), KEYS)
        said(self.cluster, "cluster", "restore", self.backup, "--yes")
        self.assertEqual(self.found("single"), KEYS)


if __name__ == "__main__":
    unittest.main()
