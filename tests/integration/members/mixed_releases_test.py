"""Nodes of this release and of the last one take both sides of each protocol between replicas."""

import os
import unittest

from cluster import CALL_SECONDS, GYRED, Cluster, admin_pb2, kv_pb2, wait_until
from losing import delete_keys, keys_of, put_keys, wait_collected, wait_status, wipe_store
from mounts import SmallDisks
from moving import add_node, change, holders, id_of, wait_converged
from releases import needs_programs


@needs_programs("GYRED_RELEASED")
class MixedReleases(unittest.TestCase):
    def test_one_node_of_the_last_release(self):
        self.play(os.environ["GYRED_RELEASED"], GYRED)

    def test_one_node_of_this_release(self):
        self.play(GYRED, os.environ["GYRED_RELEASED"])

    def play(self, odd_program, other_program):
        self.cluster = Cluster(3)
        self.odd, self.other, self.third = self.cluster.nodes
        self.odd.program = odd_program
        self.other.program = self.third.program = other_program
        self.enterContext(self.cluster)
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.keys = {name: put_keys(self.other, "key", 60, name) for name in ("default", "exact")}
        self.hang()
        self.wipe_a_voter()
        self.rebalance(odd_program)
        for name, keys in self.keys.items():
            deleted = set(sorted(keys)[:20])
            delete_keys(self.other, deleted, name)
            keys -= deleted
        wait_collected(self.cluster)
        self.assert_keys(self.odd)

    def assert_keys(self, node):
        self.assertEqual({name: keys_of(node, name) for name in self.keys}, self.keys)

    def hang(self):
        """The hung node coordinates a third of the keys. The failure detector would take longer than their timeout."""
        self.odd.pause()
        for key in sorted(self.keys["exact"]):
            self.assertEqual(self.other.values(key, keyspace="exact", timeout=2), [key])
        self.odd.resume()
        self.cluster.wait_connected()
        wait_converged(self.cluster)

    def wipe_a_voter(self):
        """The node refills, and then completes a majority with the vote that it has got back."""
        self.odd.kill()
        wipe_store(self.odd)
        self.odd.start()
        self.odd.wait_ready(60)
        wait_converged(self.cluster)
        wait_status(self.cluster, "all nodes vote", lambda now: not any(node["abstains"] for node in now["nodes"]))
        self.third.stop()
        self.keys["exact"] |= put_keys(self.other, "later", 10, "exact")
        self.assert_keys(self.other)
        self.third.start()
        self.cluster.wait_connected()
        wait_converged(self.cluster)

    def rebalance(self, program):
        change(self.cluster, "--add", id_of(add_node(self.cluster, program=program)))
        wait_status(self.cluster, "moved rows are erased",
                    lambda _: all(holders(self.cluster.nodes, key) == 3 for key in self.keys["default"]))
        self.assert_keys(self.cluster.nodes[-1])


@needs_programs("GYRED_RELEASED")
class BeforeTheUpgrade(unittest.TestCase):
    def test_sloppy_warns_that_the_upgrade_may_undo_it(self):
        cluster = Cluster(1)
        cluster.nodes[0].program = os.environ["GYRED_RELEASED"]
        self.enterContext(cluster)
        for command in (("set", "default"), ("create", "carts", "--n", "1")):
            result = cluster.cli("keyspace", *command, "--sloppy")
            self.assertEqual(result.code, 0, result)
            self.assertIn("Set --sloppy again after that upgrade", result.stderr)


@needs_programs("GYRED_RELEASED")
class PlainWrites(unittest.TestCase):
    def test_both_releases_order_them_and_a_downgrade_loses_nothing(self):
        disks = self.enterContext(SmallDisks(3, 160 << 20))
        self.cluster = Cluster(3, data_dirs=[os.path.join(path, "data") for path in disks.paths])
        new, _, old = nodes = self.cluster.nodes
        old.program = os.environ["GYRED_RELEASED"]
        self.enterContext(self.cluster)
        wait_until("all nodes order writes", lambda: all(node.topology().orders_writes for node in nodes))
        keys = [b"stays", b"expires", b"is deleted"]
        for key in keys:
            old.put(key, b"first")
        old.stop()
        old.program = GYRED
        self.cluster.start()
        old.stop()  # It misses the writes that raise the floor.
        for key in keys:
            new.put(key, b"second", **({"ttl_ms": 5000} if key == b"expires" else {}))
        old.program = os.environ["GYRED_RELEASED"]
        self.cluster.start()

        for index in range(len(nodes)):
            disks.fill(index, spare=50 << 20)
        wait_until("the disks are full", lambda: all(node.metric("gyre_writes_refused") for node in nodes))
        old.delete(b"is deleted")
        wait_until("the value has expired", lambda: not new.values(b"expires"))
        wait_until("the full disks have erased it", lambda: not any(
            node.admin.NodeDump(admin_pb2.NodeDumpRequest(key=b"expires"), timeout=CALL_SECONDS).record for node in nodes), 90)
        for node in nodes:
            found = [node.values(key, r=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)) for key in keys]
            self.assertEqual(found, [[b"second"], [], []])
        self.assertEqual([node.facts.rows_healed for node in new.topology().nodes], [0, 0, 0])


if __name__ == "__main__":
    unittest.main()
