"""What a repository keeps: dropped keyspaces, calendar counts and a former owner's history."""

import pathlib
import tempfile
import time
import unittest

from backing_up import Repository, contents, load
from cases import ClusterTest
from cluster import Cluster, wait_until
from wall_clocks import HOUR, WallClock, need_wall_clocks

KEEP_ONE = ("--keep", 1, "--keep-for", "0s")
DAY = 24 * HOUR


class Retention(ClusterTest):
    NODES = 1

    def setUp(self):
        super().setUp()
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repository = Repository(self.path)

    def stored(self):
        return b"".join(file.read_bytes() for file in self.path.rglob("*") if file.is_file())

    def create(self, keyspace):
        self.cluster.create_keyspace(keyspace, n=1)
        self.nodes[0].put(b"name", keyspace.encode(), keyspace=keyspace)

    def assert_restores(self, repository, keyspace):
        repository.restore(self.cluster, "--only", keyspace)
        self.assertEqual(contents(self.nodes[0], keyspace), {b"name": [(keyspace.encode(), 0)]})
        self.cluster.drop_keyspace(keyspace)

    def test_a_keyspace_for_each_day_does_not_stop_the_pruning(self):
        sizes = []
        for day in range(1, 5):
            self.create(f"events-{day}")
            load(self.nodes[0], b"key", 1000, b"day %d " % day * 100)
            taken = self.repository.backup(self.cluster, *KEEP_ONE)
            self.assertEqual((taken["warnings"], taken["pruned"]["trimmed"]), ([], [day - 1] if day > 1 else []))
            self.cluster.drop_keyspace(f"events-{day}")
            sizes.append(len(self.stored()))
        self.assertLess(sizes[-1], 1.2 * sizes[0])
        self.assertEqual([each["trimmed"] for each in self.repository.must("list")["generations"]], [True, True, True, False])
        self.repository.must("check")
        self.assertIn("--only", self.repository.run("restore", "--generation", 1, cluster=self.cluster).stderr)
        self.assert_restores(self.repository, "events-1")

    def test_warnings_about_the_retention_go_to_stderr(self):
        prune = ("backups", "prune", str(self.path), "--keep-monthly", "12")
        self.repository.backup(self.cluster, "--keep", 7)
        warned = self.cluster.cli(*prune)
        self.assert_exit(0, warned, f"run: gyre cluster backup {self.path} --keep-monthly 12\n")
        self.assertEqual(self.cluster.cli(*warned.stderr.split("run: gyre ")[1].split()).stderr, "")
        self.assertEqual(self.cluster.cli(*prune).stderr, "")
        shortened = self.cluster.cli("cluster", "backup", str(self.path), "--keep-monthly", "1")
        self.assert_exit(0, shortened, "its longer retention, --keep-monthly 12. To shorten it, add --yes\n")
        self.assertEqual(shortened.stdout.count(b"\n"), 1)

    def check_adoption_before_the_restore(self, empty):
        repository = Repository(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes[0].put(b"session", b"ada")
        settings = "keyspace set default --ttl 1h --r one --w all --sloppy"
        self.assert_exit(0, self.cluster.cli(*settings.split()))
        repository.backup(self.cluster)
        self.assert_exit(0, self.cluster.cli(*"keyspace set default --ttl 0s --r quorum --w quorum --strict".split()))
        self.assertEqual(repository.restore(self.cluster)["warnings"], [])
        self.assertRegex(repository.backup(empty, "--adopt")["warnings"][-1], "has no keys.* --generation 1$")
        self.assert_json_error(1, repository.run("restore", cluster=empty), "add --generation 1")
        self.assert_json_error(1, repository.run("restore", "--overwrite", cluster=self.cluster), "would overwrite those of this one")
        repository.restore(empty, "--generation", 1)
        default, = empty.nodes[0].topology().keyspaces
        self.assertEqual((default.ttl_ms, default.strict), (3_600_000, False))
        self.assertEqual(empty.nodes[0].values(b"session"), [b"ada"])

    def test_a_restored_cluster_goes_on_after_it_adopts(self):
        for _ in range(2):
            self.repository.backup(self.cluster)
        with Cluster(1) as restored:
            self.check_adoption_before_the_restore(restored)
            self.assertIn("--adopt", str(self.repository.restore(restored)["warnings"]))
            self.assert_json_error(1, self.repository.run("backup", *KEEP_ONE, cluster=restored), "--adopt")
            self.repository.backup(restored, "--adopt", *KEEP_ONE)
            wait_until("the alert is armed", lambda: restored.nodes[0].metric("gyre_last_backup_timestamp_seconds") > 0)
            self.assertEqual(self.repository.backup(restored)["warnings"], [])
        self.assertEqual(self.repository.must("prune", *KEEP_ONE, "--dry-run")["removed"], [1])
        self.assert_json_error(1, self.repository.run("backup", cluster=self.cluster), "another cluster")
        self.assertIn("has tried to back up", str(self.repository.must("prune", *KEEP_ONE)["warnings"]))
        self.assertEqual(self.repository.numbers(), [1, 2, 4])

    def test_a_prune_spares_what_the_calendar_keeps(self):
        clock = self.enterContext(WallClock())
        cluster = Cluster(1)
        node, = cluster.nodes
        node.through = clock.through
        to_noon = DAY + 12 * HOUR - int(time.time()) % DAY
        with cluster:
            for days in (0, 40, 80):
                node.stop()
                clock.set_ahead(to_noon + days * DAY)
                cluster.start()
                self.repository.backup(cluster, *KEEP_ONE, "--keep-daily", 1, "--keep-weekly", 2, "--keep-monthly", 3)
            self.repository.backup(cluster)
        self.assertEqual(self.repository.numbers(), [1, 2, 4])
        self.repository.must("check")
        listed = self.repository.must("list")
        self.assertEqual([listed["keep" + each] for each in ("", "_for_ms", "_daily", "_weekly", "_monthly")], [1, 0, 1, 2, 3])
        self.assertEqual(self.repository.must("prune", "--keep-monthly", 0, "--keep-for", "60s")["removed"], [1])


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
