"""What a repository keeps: dropped keyspaces, calendar counts and a former owner's history, also beside 0.4."""

import pathlib
import tempfile
import time
import unittest

from backing_up import Repository, contents, load
from cases import ClusterTest
from cluster import Cluster, wait_until
from releases import needs_programs, programs_at_hand
from wall_clocks import HOUR, WallClock, need_wall_clocks

KEEP_ONE = ("--keep", 1, "--keep-for", "0s")
DAY = 24 * HOUR


class Retention(ClusterTest):
    NODES = 1

    def setUp(self):
        super().setUp()
        self.path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.new = Repository(self.path)
        self.old = Repository(self.path, program=programs_at_hand("CLI_0_4"))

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
            taken = self.new.backup(self.cluster, *KEEP_ONE)
            self.assertEqual((taken["warnings"], taken["pruned"]["trimmed"]), ([], [day - 1] if day > 1 else []))
            self.cluster.drop_keyspace(f"events-{day}")
            sizes.append(len(self.stored()))
        self.assertLess(sizes[-1], 1.2 * sizes[0])
        self.assertEqual([each["trimmed"] for each in self.new.must("list")["generations"]], [True, True, True, False])
        self.new.must("check")
        self.assertIn("--only", self.new.run("restore", "--generation", 1, cluster=self.cluster).stderr)
        self.assert_restores(self.new, "events-1")

    def test_minutes_shorten_nothing_and_each_advice_works(self):
        def remembered(age):
            warnings = self.new.backup(self.cluster, "--keep-for", age)["warnings"]
            return self.new.must("list")["keep_for_ms"] // 1000, warnings

        self.assertEqual(remembered("2w"), (14 * DAY, []))
        seconds, (warning,) = remembered("1m")
        self.assertEqual(seconds, 14 * DAY)
        self.assertRegex(warning, "write 1mo.*gyre backups prune.*write 60s")
        self.assertEqual(remembered("1mo"), (31 * DAY, []))
        seconds, (warning,) = remembered("60s")
        self.assertEqual(seconds, 60)
        self.assertRegex(warning, "has shortened .* --keep-for 31d$")

    def test_warnings_about_the_retention_go_to_stderr(self):
        prune = ("backups", "prune", str(self.path), "--keep-monthly", "12")
        self.new.backup(self.cluster)
        warned = self.cluster.cli(*prune)
        self.assert_exit(0, warned, f"run: gyre cluster backup {self.path} --keep-monthly 12\n")
        self.assertEqual(self.cluster.cli(*warned.stderr.split("run: gyre ")[1].split()).stderr, "")
        self.assertEqual(self.cluster.cli(*prune).stderr, "")
        shortened = self.cluster.cli("cluster", "backup", str(self.path), "--keep-monthly", "1")
        self.assert_exit(0, shortened, "next backup --keep-monthly 12\n")
        self.assertEqual(shortened.stdout.count(b"\n"), 1)

    def check_adoption_before_the_restore(self, empty):
        repository = Repository(self.enterContext(tempfile.TemporaryDirectory()))
        self.nodes[0].put(b"session", b"ada")
        settings = "keyspace set default --ttl 1h --r one --w all --strict"
        self.assert_exit(0, self.cluster.cli(*settings.split()))
        repository.backup(self.cluster)
        self.assert_exit(0, self.cluster.cli(*"keyspace set default --ttl 0s --r quorum --w quorum --sloppy".split()))
        self.assertEqual(repository.restore(self.cluster)["warnings"], [])
        self.assertRegex(repository.backup(empty, "--adopt")["warnings"][-1], "has no keys.* --generation 1$")
        self.assert_json_error(1, repository.run("restore", cluster=empty), "add --generation 1")
        self.assert_json_error(1, repository.run("restore", "--overwrite", cluster=self.cluster), "would overwrite those of this one")
        warning, = repository.restore(empty, "--generation", 1)["warnings"]
        self.assertEqual(warning.split("run: gyre ")[1], settings)
        self.assertEqual(empty.nodes[0].values(b"session"), [b"ada"])

    def test_a_restored_cluster_goes_on_after_it_adopts(self):
        for _ in range(2):
            self.new.backup(self.cluster)
        with Cluster(1) as restored:
            self.check_adoption_before_the_restore(restored)
            self.assertIn("--adopt", str(self.new.restore(restored)["warnings"]))
            self.assert_json_error(1, self.new.run("backup", *KEEP_ONE, cluster=restored), "--adopt")
            self.new.backup(restored, "--adopt", *KEEP_ONE)
            wait_until("the alert is armed", lambda: restored.nodes[0].metric("gyre_last_backup_timestamp_seconds") > 0)
            self.assertEqual(self.new.backup(restored)["warnings"], [])
        if programs_at_hand("CLI_0_4"):
            self.assert_json_error(1, self.old.run("prune"), "a later version")
        self.assertEqual(self.new.must("prune", *KEEP_ONE, "--dry-run")["removed"], [1])
        self.assert_json_error(1, self.new.run("backup", cluster=self.cluster), "another cluster")
        self.assertIn("has tried to back up", str(self.new.must("prune", *KEEP_ONE)["warnings"]))
        self.assertEqual(self.new.numbers(), [1, 2, 4])

    @needs_programs("CLI_0_4")
    def test_0_4_prunes_nothing_that_the_calendar_keeps(self):
        clock = self.enterContext(WallClock())
        cluster = Cluster(1)
        node, = cluster.nodes
        node.through = clock.through
        self.old.environment.update(clock.environment)  # 0.4 dates and ages generations by its own clock
        to_noon = DAY + 12 * HOUR - int(time.time()) % DAY
        with cluster:
            for days in (0, 40, 80):
                node.stop()
                clock.set_ahead(to_noon + days * DAY)
                cluster.start()
                if days == 0:
                    self.old.backup(cluster)
                    continue
                taken = self.new.backup(cluster, *KEEP_ONE, "--keep-daily", 1, "--keep-weekly", 2, "--keep-monthly", 3)
                self.assertEqual("needs gyre 0.5" in str(taken["warnings"]), days == 40)
            for flags in ((), KEEP_ONE):
                self.assert_json_error(1, self.old.run("prune", *flags), "a later version")
                self.assert_json_error(1, self.old.run("backup", *flags, cluster=cluster), "a later version")
            self.new.backup(cluster)
        self.assertEqual(self.new.numbers(), [1, 2, 4])
        self.new.must("check")
        listed = self.new.must("list")
        self.assertEqual([listed["keep" + each] for each in ("", "_for_ms", "_daily", "_weekly", "_monthly")], [1, 0, 1, 2, 3])
        self.assertEqual(self.new.must("prune", "--keep-monthly", 0, "--keep-for", "1m")["removed"], [1])

    @needs_programs("CLI_0_4")
    def test_each_release_keeps_the_last_copies_of_the_other(self):
        for keyspace in ("mixed", "apart"):
            self.create(keyspace)
        load(self.nodes[0], b"key", 1000, b"outdated")
        self.old.backup(self.cluster, *KEEP_ONE)
        self.cluster.drop_keyspace("mixed")
        self.new.backup(self.cluster)
        self.cluster.drop_keyspace("apart")
        load(self.nodes[0], b"key", 1000)
        taken = self.new.backup(self.cluster)
        self.assertEqual(taken["pruned"]["trimmed"], [2])
        self.assertRegex(" ".join(taken["warnings"]), "^a generation from before 0.5 .* gyre backups forget: 1$")
        self.assertEqual(self.old.backup(self.cluster, *KEEP_ONE)["pruned"]["removed"], [3])
        for repository in (self.old, self.new):
            repository.must("check")
            self.assert_restores(repository, "mixed")
            self.assert_restores(repository, "apart")
        self.new.must("forget", 1, "--yes")
        self.assertEqual(self.new.must("prune")["warnings"], [])
        self.assertFalse(b"outdated" in self.stored())


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
