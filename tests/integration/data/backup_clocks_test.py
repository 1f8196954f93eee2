"""Backups, prunes, restores and imports on a machine whose clock is a year off."""

import json
import tempfile
import time
import unittest

from backing_up import Repository, contents, load
from cases import ClusterTest
from cluster import GYRE, Cluster, free_ports, run
from wall_clocks import HOUR, YEAR, WallClock, need_wall_clocks


class WrongClock(ClusterTest):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        load(cls.nodes[0], b"session", 10, ttl_ms=HOUR * 1000)

    def setUp(self):
        super().setUp()
        self.clock = self.enterContext(WallClock())
        self.repository = Repository(self.enterContext(tempfile.TemporaryDirectory()), self.clock.environment)

    def test_a_backup_has_the_date_of_the_cluster_and_prunes_nothing_young(self):
        for seconds in (0, YEAR, -YEAR, 30 * 24 * HOUR, 0):
            self.clock.set_ahead(seconds)
            self.assertEqual(self.repository.backup(self.cluster, "--keep", 1)["warnings"], [])
            self.repository.must("prune")
        self.assertEqual(self.repository.numbers(), [1, 2, 3, 4, 5])
        for generation in self.repository.must("list")["generations"]:
            self.assertAlmostEqual(generation["made_at_ms"] / 1000, time.time(), delta=600)

    def test_a_backup_warns_and_prunes_nothing_young_if_the_only_node_has_that_clock_too(self):
        cluster = Cluster(1)
        node, = cluster.nodes
        node.through = self.clock.through
        with cluster:
            node.put(b"cart", b"milk")
            self.repository.backup(cluster, "--keep", 1)
            node.stop()
            self.clock.set_ahead(YEAR)
            cluster.start()
            warning, = self.repository.backup(cluster)["warnings"]
        self.assertIn("restore by --generation", warning)
        self.repository.restore(self.cluster, "--generation", 1, "--only", "default", "--as", "first")
        self.assertEqual(self.nodes[0].values(b"cart", keyspace="first"), [b"milk"])

    def test_a_restore_keeps_live_values(self):
        self.repository.backup(self.cluster)
        self.clock.set_ahead(YEAR)
        self.repository.restore(self.cluster, "--only", "default", "--as", "copy")
        self.assertEqual(contents(self.nodes[0], "copy"), contents(self.nodes[0]))

    def import_two_rows(self, endpoint, keyspace):
        rows = [{"key": key, "value": "v", "expires_at": int(time.time() + left) * 1000} for key, left in (("live", HOUR), ("over", -HOUR))]
        result = run([*self.clock.through, GYRE, "--endpoints", endpoint, "-o", "json", "-k", keyspace, "import", "-"],
                     stdin="\n".join(map(json.dumps, rows)).encode())
        return json.loads(result.stdout)

    def test_an_import_skips_exactly_the_expired_values(self):
        for keyspace, seconds in (("ahead", YEAR), ("behind", -YEAR)):
            self.cluster.create_keyspace(keyspace, n=1)
            self.clock.set_ahead(seconds)
            counts = self.import_two_rows(self.cluster.endpoints(), keyspace)
            self.assertEqual(counts, {"imported": 1, "failed": 0, "expired": 1})
            self.assertEqual(list(contents(self.nodes[0], keyspace)), [b"live"])

    def test_an_import_that_cannot_ask_the_time_takes_nothing_for_expired(self):
        self.clock.set_ahead(YEAR)
        self.assertEqual(self.import_two_rows(f"127.0.0.1:{free_ports(1)[0]}", "default"), {"imported": 0, "failed": 2})


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
