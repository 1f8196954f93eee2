"""What a restore counts and warns of: dry runs, prefixes, expired keys, interruptions, and a busy cluster."""

import contextlib
import json
import pathlib
import tempfile
import unittest

from backing_up import Repository, contents, load
from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, Cluster, run
from terminal import Terminal
from wall_clocks import HOUR, WallClock, need_wall_clocks


def counts(result):
    return {name: result[name] for name in ("written", "kept", "differing", "expired") if result[name]}


class Restores(ClusterTest):
    NODES = 1

    def setUp(self):
        super().setUp()
        self.repository = Repository(self.enterContext(tempfile.TemporaryDirectory()))
        self.node = self.nodes[0]

    def files(self):
        return {path: path.stat().st_mtime_ns for path in pathlib.Path(self.repository.location).rglob("*")}

    def test_reverting_keys_needs_a_confirmation(self):
        self.node.put(b"order", b"unpaid")
        self.repository.backup(self.cluster)
        restore = [GYRE, "--endpoints", self.node.address, "-k", "default", "cluster", "restore", self.repository.location, "--overwrite"]
        for flags, answer, code, value in (([], "no", 1, b"paid"), ([], "yes", 0, b"unpaid"), (["--yes"], None, 0, b"unpaid")):
            self.node.put(b"order", b"paid")
            terminal = self.enterContext(contextlib.closing(Terminal([*restore, *flags], ENVIRONMENT)))
            if answer:
                terminal.until("Go ahead? [y/N] ")
                terminal.type(answer + "\n")
            self.assertEqual((terminal.read()[1], self.node.values(b"order")), (code, [value]))

        self.node.put(b"order", b"paid")
        scripted = run([*restore, "-o", "json"])
        self.assertEqual((scripted.code, self.node.values(b"order")), (2, [b"paid"]))
        self.assertIn("revert those that were changed", json.loads(scripted.stderr)["error"]["message"])
        self.node.delete(b"order")

    def test_a_dry_run_changes_nothing_and_counts_as_the_restore_does(self):
        def state():
            return contents(self.node), self.files(), [each.name for each in self.node.topology().keyspaces]

        load(self.node, b"cart", 100)
        load(self.node, b"user", 5)
        saved = contents(self.node)
        self.repository.backup(self.cluster)
        for key in (b"cart-1", b"cart-2", b"user-1"):
            self.node.delete(key)
        self.node.put(b"cart-3", b"newer")
        for flags, want in ((("--prefix", "user-"), {"written": 1, "kept": 4}),
                            ((), {"written": 2, "kept": 103, "differing": 1}),
                            (("--overwrite",), {"written": 1, "kept": 104, "differing": 1}),
                            (("--as", "copy"), {"written": 105})):
            before = state()
            planned = self.repository.restore(self.cluster, "--only", "default", *flags, "--dry-run")
            self.assertEqual((counts(planned), planned["warnings"], state()), (want, [], before))
            self.assertEqual(self.repository.restore(self.cluster, "--only", "default", *flags), {**planned, "dry_run": False})
        self.assertEqual(contents(self.node), saved)
        warning, = self.repository.restore(self.cluster, "--prefix", "kart")["warnings"]
        self.assertIn("begins with the prefix", warning)
        for name in ("a/b", "a" * 65):
            refused = self.repository.run("restore", "--only", "default", "--as", name, "--dry-run", cluster=self.cluster)
            self.assert_exit(2, refused, "1 to 64 letters")

    def test_it_warns_of_keys_that_expired_before_the_backup(self):
        self.cluster.create_keyspace("visits", n=1)
        self.node.put(b"ada", b"v", keyspace="visits")
        self.repository.backup(self.cluster)
        self.node.put(b"ada", b"v", keyspace="visits", expires_at_ms=10 ** 12)
        self.node.put(b"bob", b"v", keyspace="visits")
        self.repository.backup(self.cluster)
        self.node.delete(b"bob", keyspace="visits")
        for flags, want in (((), (1, [True])), (("--generation", 2), (0, [True])), (("--generation", 1), (1, []))):
            restored = self.repository.restore(self.cluster, "--only", "visits", "--no-expiry", *flags)
            self.assertEqual((restored["written"], ["an older one" in each for each in restored["warnings"]]), want)

    def test_expired_keys_are_counted_and_can_come_back(self):
        self.cluster.create_keyspace("orders", n=1, ttl_ms=HOUR * 1000)
        load(self.node, b"order", 7, keyspace="orders")
        self.node.put(b"later", b"v", keyspace="orders", ttl_ms=9 * HOUR * 1000)
        self.node.put(b"long-gone", b"v", keyspace="orders", expires_at_ms=10 ** 12)
        self.repository.backup(self.cluster)
        clock, target = self.enterContext(WallClock()), Cluster(1)
        clock.set_ahead(2 * HOUR)
        target.nodes[0].through = clock.through
        with target:
            for flags, want, advice in (((), {"written": 1, "expired": 7}, "add --no-expiry"),
                                        (("--no-expiry",), {"written": 7, "kept": 1, "differing": 1}, "--overwrite"),
                                        (("--no-expiry", "--overwrite"), {"written": 1, "kept": 7, "differing": 1}, "--adopt")):
                restored = self.repository.restore(target, "--only", "orders", *flags)
                self.assertEqual(counts(restored), want)
                self.assertIn(advice, restored["warnings"][0])
            self.assertEqual([expiry for (_, expiry), in contents(target.nodes[0], "orders").values()], [0] * 8)
            self.assert_exit(2, self.repository.run("restore", "--no-expiry", cluster=target), "--only")

    def test_a_resumed_restore_counts_all_runs_in_its_totals(self):
        self.cluster.create_keyspace("photos", n=1)
        load(self.node, b"small", 20, keyspace="photos")
        self.node.put(b"large", b"x" * 2000, keyspace="photos")
        self.repository.backup(self.cluster)
        with Cluster(1, {"limits": {"value_bytes": "1KiB"}}) as target:
            self.assertIn("resumes the restore", self.repository.run("restore", "--only", "photos", cluster=target).stderr)
            load(target.nodes[0], b"small", 20, keyspace="photos")
            target.nodes[0].put(b"large", b"smaller", keyspace="photos")
            target.nodes[0].delete(b"small-1", keyspace="photos")
            restored = self.repository.restore(target, "--only", "photos")
        self.assertEqual((restored["resumed"], counts(restored)), (True, {"written": 20, "kept": 1, "differing": 1}))
        self.assertEqual(counts(restored["keyspaces"][0]), {"written": 1, "kept": 20, "differing": 1})

    def test_the_generation_of_an_interrupted_restore_does_not_go_unnoticed(self):
        self.cluster.create_keyspace("films", n=1)
        self.node.put(b"large", b"x" * 2000, keyspace="films")
        for _ in range(2):
            self.repository.backup(self.cluster)
        location = self.repository.location
        with Cluster(1, {"limits": {"value_bytes": "1KiB"}}) as target:
            restore = ("cluster", "restore", location, "--only", "films")
            self.assertIn("resumes the restore", target.cli(*restore, "--generation", "1").stderr)
            pruned = target.cli("backups", "prune", location, "--keep", "1", "--keep-for", "0s")
            self.assert_exit(0, pruned, "warning: kept for a restore that is running or was interrupted: generation 1.")
            self.assertNotIn(b"restore", pruned.stdout)
            target.nodes[0].put(b"small", b"v", keyspace="films")
            self.repository.backup(target, "--adopt", "--no-prune")
            self.assert_exit(2, target.cli("backups", "forget", location, "1"), "An interrupted restore needs generation 1.")
            self.assert_exit(0, target.cli("backups", "forget", location, "1", "--yes"),
                             "warning: an interrupted restore of generation 1 can no longer be resumed")
            self.assertEqual(target.cli("backups", "forget", location, "2", "--yes").stderr, "")
            self.assert_exit(1, target.cli(*restore), "generation 3 may hold only its unfinished work")
            self.assert_exit(0, target.cli(*restore, "--generation", "3", "--yes"), "its generation is no longer available")
            self.assertEqual(self.repository.restore(target, "--only", "films")["warnings"], [])

    def test_a_restore_that_writes_nothing_warns_on_stderr(self):
        for name in ("spoilt", "vacant"):
            self.cluster.create_keyspace(name, n=1)
        self.node.put(b"k", b"good", keyspace="spoilt")
        self.repository.backup(self.cluster)
        self.node.put(b"k", b"garbage", keyspace="spoilt")
        for flags, warning in (
                (["spoilt"], "gyre: warning: keys that differ from the backup were left unchanged: 1. To replace them, add --overwrite\n"),
                (["spoilt", "--overwrite"], ""),
                (["spoilt"], ""),
                (["spoilt", "--prefix", "z"], "gyre: warning: no selected key of this generation begins with the prefix\n"),
                (["vacant"], "gyre: warning: generation 1 has no keys to restore in the selected keyspaces; "
                             "gyre backups list --keyspaces shows what each generation has\n")):
            result = self.cluster.cli("cluster", "restore", self.repository.location, "--yes", "--only", *flags)
            self.assertEqual((result.code, result.stderr), (0, warning))

    def test_damage_that_blocks_forget_is_reported_on_stderr(self):
        for _ in range(3):
            self.repository.backup(self.cluster)
        for folder in ("generations", "spares"):
            pathlib.Path(self.repository.location, folder, "00000001.jsonl").write_text("x\n")
        result = self.cluster.cli("backups", "forget", self.repository.location, "2", "--yes")
        self.assert_exit(0, result, "warning: unused files stay until the damage is repaired: ")
        self.assertEqual(result.stdout, b"removed generation 2\n")

    def test_it_waits_for_a_busy_cluster(self):
        for name in ("linearizable", "siblings"):
            self.cluster.create_keyspace(name, n=1, conflict=name)
            load(self.node, b"key", 1000, keyspace=name)
        self.repository.backup(self.cluster)
        with Cluster(1, {"limits": {"requests_in_flight": 16}}) as target:
            for name in ("linearizable", "siblings"):
                self.assertEqual(counts(self.repository.restore(target, "--only", name)), {"written": 1000})
                self.assertEqual(contents(target.nodes[0], name), contents(self.node, name))


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
