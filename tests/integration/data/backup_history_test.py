"""Generations: the manual's runbook, retention, damage, storage that refuses, and the hold."""

import json
import os
import pathlib
import queue
import subprocess
import tempfile
import time
import unittest

from backing_up import ALL, LONG_SECONDS, Repository, contents, flip_a_bit, load, saved_chunks
from buckets import ACCESS_KEY, SECRET_KEY, Minio, need_minio
from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, Cluster, admin_pb2, run, wait_until
from mounts import SmallDisks
from pages import play, read
from releases import needs_programs

NONE_BUT_THE_NEWEST = ("--keep", 1, "--keep-for", "0s")


def files_of(path):
    return {file: (file.stat().st_mtime_ns, file.is_file() and file.read_bytes()) for file in [path, *path.rglob("*")]}


class History(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.minio = cls.enterClassContext(Minio())
        load(cls.nodes[0], b"key", 500, w=ALL)

    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-backup-test-")))
        self.path = self.home / "backup"
        self.repository = Repository(self.path)

    def assert_restores(self, repository, want, *flags):
        repository.restore(self.cluster, "--only", "default", "--as", "copy", *flags)
        self.assertEqual(contents(self.nodes[0], "copy"), want)
        self.cluster.drop_keyspace("copy")

    def test_the_runbook(self):
        environment = {**ENVIRONMENT, **self.minio.environment, "GYRE_ENDPOINTS": self.cluster.endpoints(),
                       "PATH": os.path.dirname(GYRE) + ":" + os.environ["PATH"]}
        for location in (str(self.path), "s3://backups/runbook"):
            with self.subTest(location):
                page = read("docs/operating/backups.md").replace(" nightly", " " + location)
                play(page, lambda command: run(["bash", "-ec", command], environment=environment))
                self.cluster.drop_keyspace("invoices")

    def test_a_dropped_keyspace_outlasts_retention_and_a_namesake(self):
        repository = self.repository
        self.cluster.create_keyspace("orders", n=3)
        load(self.nodes[0], b"order", 300, keyspace="orders")
        want = contents(self.nodes[0], "orders")
        repository.backup(self.cluster, *NONE_BUT_THE_NEWEST)
        self.cluster.drop_keyspace("orders")
        self.assertEqual([repository.backup(self.cluster, "--verify")["pruned"]["removed"] for _ in range(3)], [[], [2], [3]])
        self.assertEqual(repository.restore(self.cluster, "--only", "orders")["generation"], 1)
        self.assertEqual(contents(self.nodes[0], "orders"), want)
        repository.backup(self.cluster)
        self.assertIn("use --generation 1", repository.restore(self.cluster, "--only", "orders")["warnings"][0])
        first = repository.must("list")["generations"][0]
        self.assertEqual((first["last_copy_of"], first["keyspaces"][-1]), (["orders"], {"name": "orders", "keys": 300, "whole": True}))
        at = time.strftime("%FT%T", time.gmtime(first["made_at_ms"] // 1000)) + ".%03d" % (first["made_at_ms"] % 1000)
        self.assert_json_error(2, repository.run("restore", "--at", at, cluster=self.cluster), "trimmed generation 1")
        self.assertEqual(repository.restore(self.cluster, "--at", at, "--only", "orders")["generation"], 1)
        self.assert_exit(2, repository.run("forget", 1), "last copy of orders")
        self.assertEqual(repository.must("forget", 1, "--yes")["removed"], [1])
        self.assertEqual(repository.numbers(), [5])
        repository.backup(self.cluster, "--keep-for", "90d")
        self.assert_exit(1, repository.run("forget", 6, "--yes"), "take a backup first")
        repository.backup(self.cluster)
        self.assertEqual(repository.must("forget", 6, "--yes")["removed"], [6])

    def test_a_check_changes_nothing_and_a_restore_can_go_past_damage(self):
        self.repository.backup(self.cluster)
        self.repository.backup(self.cluster)
        chunk = min(saved_chunks(self.path), key=lambda each: each.offset)
        flip_a_bit(chunk.pack, chunk.offset)
        before = files_of(self.path)
        checked = self.repository.run("check")
        self.assert_json_error(1, checked, "generations 1, 2")
        self.assertEqual(files_of(self.path), before)
        damage, = json.loads(checked.stdout)["generations"][1]["damage"]
        want = contents(self.nodes[0])
        lost = {key for key in want
                if damage["first"] <= "%016x" % self.nodes[0].admin.Locate(admin_pb2.LocateRequest(key=key)).token <= damage["last"]}
        self.assertEqual(len(lost), chunk.rows)
        with Cluster(1) as target:
            self.assert_json_error(1, self.repository.run("restore", cluster=target), "--skip-damaged")
            self.assertEqual(contents(target.nodes[0]), {})
            restored = self.repository.run("restore", "--skip-damaged", cluster=target)
            self.assertEqual((restored.code, json.loads(restored.stdout)["skipped"]), (1, [damage]))
            self.assertEqual(contents(target.nodes[0]).keys(), want.keys() - lost)
            self.repository.backup(self.cluster, "--verify")
            self.assertEqual(self.repository.restore(target)["written"], len(lost))

    def test_a_read_only_repository_is_restored(self):
        self.repository.backup(self.cluster)
        subprocess.run(["chmod", "-R", "a-w", self.path], check=True)
        obeying = ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override"] if os.geteuid() == 0 else []
        reader = Repository(self.path, {"XDG_STATE_HOME": str(self.home)}, [*obeying, GYRE])
        self.assert_exit(7, reader.run("backup", cluster=self.cluster), "Permission denied")
        self.assert_restores(reader, contents(self.nodes[0]))
        self.assertEqual(os.listdir(self.home / "gyre"), [], "its place was kept there")

    @unittest.skipUnless(os.geteuid() == 0, "small disks need root to mount")
    def test_a_full_disk_is_named_and_a_prune_makes_room(self):
        disks = self.enterContext(SmallDisks(1))
        repository = Repository(disks.paths[0] + "/backup")
        for _ in range(4):
            self.nodes[0].put(b"large", os.urandom(1 << 20), w=ALL)
            repository.backup(self.cluster)
        want = contents(self.nodes[0])
        self.nodes[0].put(b"large", os.urandom(1 << 20), w=ALL)
        for spare in (100_000, 0):
            disks.fill(0, spare)
            self.assert_exit(1, repository.run("backup", cluster=self.cluster), "No space left on device; free some space")
        self.assertEqual(repository.must("prune", *NONE_BUT_THE_NEWEST)["removed"], [1, 2, 3])
        self.assert_restores(repository, want)
        self.assertEqual(repository.backup(self.cluster)["generation"], 5)

    def test_wrong_keys_and_a_missing_bucket_are_named(self):
        for location, wrong, code, said in (
                ("s3://backups/a", {"AWS_SECRET_ACCESS_KEY": SECRET_KEY + "x"}, 7, "refuses the keys"),
                ("s3://backups/a", {"AWS_ACCESS_KEY_ID": ACCESS_KEY + "x"}, 7, "refuses the keys"),
                ("s3://missing/a", {}, 1, "no such bucket")):
            repository = Repository(location, {**self.minio.environment, **wrong})
            for command, cluster in (("backup", self.cluster), ("restore", self.cluster), ("check", None)):
                result = repository.run(command, cluster=cluster)
                self.assert_json_error(code, result, said)
                self.assertNotIn("dummy", result.stderr)

    def test_the_cluster_remembers_its_last_complete_backup(self):
        def shown(node):
            return json.loads(cluster.cli("-o", "json", "cluster", "status", nodes=[node]).stdout)["last_backup_ms"]

        cluster = self.enterContext(Cluster(3))
        first, second, third = cluster.nodes
        self.assertEqual(shown(first), 0)
        third.kill()
        begun_ms = time.time() * 1000
        self.assertEqual(self.repository.backup(cluster, "--skip-down", "--wait", "0s")["nodes"], 2)
        ended_ms = time.time() * 1000
        second.kill()
        self.assert_exit(5, self.repository.run("backup", "--skip-down", "--wait", "0s", cluster=cluster), "may miss acknowledged writes")
        self.repository.backup(cluster, *NONE_BUT_THE_NEWEST, "--without", second.address, third.address)
        self.assertEqual([each["keyspaces"][0]["whole"] for each in self.repository.must("list")["generations"]], [True, False])
        first.kill()
        cluster.start()
        for node in cluster.nodes:
            self.assertTrue(begun_ms <= wait_until("it is known", lambda node=node: shown(node)) <= ended_ms)
            self.assertAlmostEqual(node.metric("gyre_last_backup_timestamp_seconds"), shown(node) / 1000, delta=2)
        wait_until("the console shows it", lambda: "last_backup_ms" in third.http("/api/cluster")[1])

    def test_a_node_that_holds_confirms_no_write(self):
        """So the put returns only when the node has given the hold up by itself."""
        requests = queue.SimpleQueue()
        replies = self.nodes[0].admin.Backup(iter(requests.get, None), timeout=LONG_SECONDS)
        self.addCleanup(requests.put, None)
        self.addCleanup(replies.cancel)
        requests.put(admin_pb2.BackupRequest(begin={"chunk_rows": 16, "hold": True}))
        self.assertTrue(next(replies).head.holds)
        self.nodes[1].put(b"key-1", b"late", w=ALL)
        requests.put(admin_pb2.BackupRequest(go_on={}))
        self.assertEqual(next(replies), admin_pb2.BackupReply(held=False))

    def test_a_generation_records_whether_it_held(self):
        self.repository.backup(self.cluster, "--no-hold")
        self.repository.backup(self.cluster)
        self.cluster.create_keyspace("locks", n=3, conflict="linearizable")
        self.addCleanup(self.cluster.drop_keyspace, "locks")
        self.repository.backup(self.cluster)
        self.assertEqual(self.repository.restore(self.cluster)["warnings"], [])
        self.repository.backup(self.cluster, "--no-hold")
        self.assertIn("not a point-in-time backup", self.repository.restore(self.cluster)["warnings"][0])
        self.assertEqual([each["held"] for each in self.repository.must("list")["generations"]], [False, True, True, False])

    @needs_programs("GYRED_RELEASED")
    def test_a_member_of_the_last_release_is_read_and_written_and_holds(self):
        cluster = Cluster(3)
        cluster.nodes[1].program = os.environ["GYRED_RELEASED"]
        self.enterContext(cluster)
        load(cluster.nodes[0], b"key", 500)
        taken = self.repository.backup(cluster, "--hold")
        self.assertEqual((taken["nodes"], taken["held"], taken["warnings"]), (3, True, []))
        self.repository.restore(cluster, "--only", "default", "--as", "copy")
        self.assertEqual(contents(cluster.nodes[1], "copy"), contents(cluster.nodes[0]))


if __name__ == "__main__":
    need_minio()
    unittest.main()
