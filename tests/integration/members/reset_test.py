"""With node.reset_after_removal, a removed node makes room for a new one, and erases no store that may hold a last copy."""

import pathlib
import unittest

from cases import ClusterTest
from cluster import GYRED, Cluster, kv_pb2, run, wait_until
from losing import kill_for_good, said
from moving import change, id_of, wait_known

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
KEYS = [b"cart-%d" % i for i in range(20)]


class Reset(ClusterTest):
    @classmethod
    def setUpClass(cls):
        """Each test has a cluster of its own."""

    def setUp(self):
        self.cluster = self.enterContext(Cluster(4, {"node": {"reset_after_removal": True}}))
        *self.others, self.leaver = self.nodes = self.cluster.nodes
        self.old = id_of(self.leaver)
        self.data = pathlib.Path(self.leaver.data_dir)
        self.kept = self.data / f"removed-{self.old}"

    def write(self):
        for key in KEYS:
            self.leaver.put(key, b"milk", w=ALL)

    def remove(self):
        change(self.cluster, "--remove", self.old, nodes=self.others)

    def assert_holds(self, directory, *names):
        self.assertEqual({path.name for path in directory.iterdir()}, set(names), self.leaver.log_tail())

    def run_to_its_end(self):
        self.leaver.start()
        self.assertEqual(self.leaver.process.wait(120), 1, self.leaver.log_tail())
        self.leaver.process = None
        self.assertIn("the next start makes a new node", self.leaver.log_tail(1))

    def start_as_new_node(self):
        self.leaver.start()
        self.leaver.wait_ready()
        self.cluster.wait_connected([self.leaver])
        wait_known(self.cluster, [self.leaver])
        self.assertNotEqual(id_of(self.leaver), self.old)
        self.assertEqual([node.http("/readyz?member=1")[0] for node in (self.others[0], self.leaver)], [200, 503])
        self.assertEqual([node.http("/servingz")[0] for node in (self.others[0], self.leaver)], [200, 503])

    def test_a_store_is_erased_after_its_hand_over_and_not_before(self):
        self.write()
        self.leaver.stop()
        self.assert_holds(self.data, "identity", "lock", "store")
        self.cluster.start()
        self.remove()
        wait_until("it has recorded its hand-over", lambda: "it may be stopped" in self.leaver.log())
        self.leaver.stop()
        self.assert_holds(self.data, "lock")
        self.start_as_new_node()
        self.assertEqual([self.others[0].values(key, r=ALL) for key in KEYS], [[b"milk"]] * len(KEYS))

    def test_a_late_leaver_keeps_its_rows(self):
        self.write()
        self.leaver.kill()
        self.remove()
        self.run_to_its_end()
        self.assert_holds(self.data, "lock", self.kept.name)
        self.assert_holds(self.kept, "identity", "store")

        (self.kept / "identity").rename(self.data / "identity")  # as after a crash during the reset
        self.run_to_its_end()
        self.start_as_new_node()
        self.assert_holds(self.kept, "identity", "store")
        self.leaver.wait_logged(f"{self.kept} holds")

    def test_a_node_that_was_declared_dead_keeps_even_an_empty_store(self):
        self.leaver.kill()
        wait_until("it is given up", lambda: self.cluster.cli("cluster", "give-up", self.old, "--yes", nodes=self.others).code == 0, 120)
        self.run_to_its_end()
        self.assert_holds(self.data, "lock", self.kept.name)
        self.assert_holds(self.kept, "identity", "store")

    def test_a_store_that_was_set_aside_earlier_is_kept(self):
        (self.data / "store.kept-1").mkdir()
        self.remove()
        self.leaver.kill()
        self.run_to_its_end()
        self.assert_holds(self.kept, "identity", "store", "store.kept-1")


class FinalExitCode(unittest.TestCase):
    """Without a reset. The tests above show that a node which resets still exits with 1, so that it is restarted."""

    def test_a_node_that_no_restart_can_help_exits_with_it(self):
        cluster = self.enterContext(Cluster(5))
        kept, taken_over, _, given_up, removed = cluster.nodes
        self.assertEqual(run([GYRED, "--config", kept.config]).code, 1, "its data directory is in use")

        def check(node):
            for _ in range(2):  # The first start learns the news, and the second remembers it.
                node.start()
                self.assertEqual(node.process.wait(60), 3, node.log_tail())
                node.close()

        change(cluster, "--remove", *kill_for_good(cluster, removed), nodes=[kept])
        check(removed)
        said(cluster, "cluster", "give-up", *kill_for_good(cluster, given_up), "--yes")
        check(given_up)
        kill_for_good(cluster, *cluster.nodes[1:3])
        said(cluster, "cluster", "take-over", "--keep", kept.address, "--yes")
        check(taken_over)
        for node in (given_up, kept):
            node.wait_logged("may hold the only copy of some writes")


class Settings(unittest.TestCase):
    def test_the_new_node_must_neither_form_a_cluster_nor_join_by_itself(self):
        for flags in ([], ["--cluster.bootstrap_expect=3", "--cluster.auto_join=true"]):
            result = run([GYRED, "--check-config", "--node.reset_after_removal=true", *flags])
            self.assertEqual(result.code, 2)
            self.assertIn("node.reset_after_removal needs", result.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
