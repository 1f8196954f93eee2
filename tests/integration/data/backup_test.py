"""A backup of three nodes, restored into five: all keys, siblings, bytes and times of expiry; interrupted, damaged, again."""

import collections
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from backing_up import ALL, LONG_SECONDS, contents, flip_a_bit, load, saved_chunks, saved_nodes
from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, kv_pb2, wait_until
from moving import add_node, change, wait_converged

KEYS = 2000
MANY = 60_000
EXPIRING = 3 * 20 + 2 * 20  # rows, on all nodes
HOUR_MS = 3600 * 1000


def chunks_of(path):
    """What each node has in a backup: the chunks of its own rows, and those of hints for others."""
    return {(node.id, hints_for): [chunk.sha256 for chunk in chunks]
            for node in saved_nodes(path) for hints_for, chunks in node.runs.items()}


def collectible(cluster):
    return sum(int(node.metric("gyre_collectible_rows")) for node in cluster.nodes)


class BackupTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("wins", n=2, conflict="last-write-wins", ttl_ms=HOUR_MS, strict=True)
        cls.directory = tempfile.mkdtemp(prefix="gyre-backup-test-")
        cls.addClassCleanup(shutil.rmtree, cls.directory)
        node = cls.nodes[0]
        load(node, b"key", KEYS)
        for i in range(20):
            context = node.get(b"cart-%d" % i).context
            for value in (b"milk", b"bread", b"milk"):
                cls.nodes[i % 3].put(b"cart-%d" % i, value, context=context)
            node.put(b"expires-%d" % i, b"v", ttl_ms=HOUR_MS + i)
            node.put(b"wins-%d" % i, b"w-%d" % i, keyspace="wins")
            node.put(b"forever-%d" % i, b"f", keyspace="wins", expires_at_ms=0)
            node.put(b"deleted-%d" % i, b"d")
            node.delete(b"deleted-%d" % i)
        for key in (b"\x00", b"\xff" * 4096, b"../../etc/passwd", b"line\nline", "schlüssel".encode()):
            node.put(key, key[::-1])
        node.put(b"empty", b"")
        node.put(b"large", os.urandom(1 << 20))
        # Rows that are collected change the chunk that they are in.
        wait_until("tombstones are collected", lambda: collectible(cls.cluster) == EXPIRING, LONG_SECONDS)

    def setUp(self):
        super().setUp()
        self.path = os.path.join(self.directory, self.id().rpartition(".")[2])

    def gyre_json(self, cluster, *arguments, seconds=LONG_SECONDS):
        result = cluster.cli("-o", "json", *arguments, seconds=seconds)
        self.assert_exit(0, result)
        self.assertLessEqual({kind for line in result.stderr.splitlines() for kind in json.loads(line)}, {"warning", "note"},
                             "nobody looks, so there is no progress to be seen")
        return json.loads(result.stdout)

    def backup(self, *flags, path=None, cluster=None):
        return self.gyre_json(cluster or self.cluster, "cluster", "backup", path or self.path, *flags)

    def backup_beside_damage(self, path, cluster=None):
        """The new generation is whole, but what an older one lacks prevents pruning."""
        result = (cluster or self.cluster).cli("-o", "json", "cluster", "backup", path, seconds=LONG_SECONDS)
        self.assert_exit(1, result, "the backup is complete, but damage prevents pruning")
        return json.loads(result.stdout)

    def restore(self, cluster, *flags, path=None):
        return self.gyre_json(cluster, "cluster", "restore", path or self.path, "--yes", *flags)

    def assert_same(self, cluster):
        for keyspace in ("default", "wins"):
            want = contents(self.nodes[0], keyspace)
            got = contents(cluster.nodes[-1], keyspace)
            self.assertEqual(got.keys(), want.keys(), keyspace)
            self.assertEqual(got, want, keyspace)

    def run_and_kill(self, cluster, begun, *arguments):
        """Starts a command, and kills it as soon as `begun()`; False when it had ended by then."""
        process = subprocess.Popen([*DIE_WITH_PARENT, GYRE, "--endpoints", cluster.endpoints(), "cluster", *arguments],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=ENVIRONMENT)
        try:
            wait_until(f"{arguments} has begun", lambda: begun() or process.poll() is not None, LONG_SECONDS, eager=True)
            killed = process.poll() is None
            process.kill()
        finally:
            process.communicate()
        return killed

    def files(self, pattern):
        return sorted(pathlib.Path(self.path).glob(pattern))

    # --- what must be right

    def test_three_nodes_into_five(self):
        taken = self.backup()
        keys = len(contents(self.nodes[0], "default")) + len(contents(self.nodes[0], "wins"))
        self.assertEqual(taken["nodes"], 3)
        self.assertEqual(taken["keys"], keys)
        self.assertEqual(taken["reused"], 0)
        self.assertEqual(taken["files"], len(saved_chunks(self.path)))
        self.assertEqual(taken["bytes"], sum(pack.stat().st_size for pack in self.files("packs/*/*")))
        with Cluster(5) as target:
            restored = self.restore(target)
            warning, = restored.pop("warnings")
            self.assertIn("--adopt", warning)
            self.assertEqual([(each["name"], each["written"]) for each in restored.pop("keyspaces")],
                             [("default", keys - 40), ("wins", 40)])
            self.assertEqual(restored, {"nodes": 3, "keys": keys, "written": keys, "kept": 0,
                                        "bytes": taken["bytes"], "files": taken["files"], "resumed": False,
                                        "generation": 1, "held": True, "skipped": [], "differing": 0, "expired": 0,
                                        "dry_run": False, "created_keyspaces": ["wins"], "created_tables": [],
                                        "live_tables": [], "left_out_tables": []})
            self.assert_same(target)
            made = {k.name: k for k in target.nodes[0].topology().keyspaces}["wins"]
            self.assertEqual((made.n, made.conflict, made.ttl_ms, made.strict), (2, "last-write-wins", HOUR_MS, True))
            # Once more changes nothing.
            before = contents(target.nodes[0], "default")
            again = self.restore(target)
            self.assertEqual((again["written"], again["kept"]), (0, keys))
            self.assertEqual(contents(target.nodes[0], "default"), before)
            # What is deleted stays deleted, and every tombstone goes.
            for node in target.nodes:
                self.assertEqual(node.values(b"deleted-7", r=ALL), [])
            expiring = collectible(target)
            for i in range(50):
                target.nodes[i % 5].delete(b"key-%d" % i, w=ALL)
            self.assertEqual(collectible(target), expiring + 3 * 50)
            wait_until("all tombstones are collected", lambda: collectible(target) == expiring, LONG_SECONDS)
            for node in target.nodes:
                for i in range(50):
                    self.assertEqual(node.values(b"key-%d" % i, r=ALL), [])

    def test_what_the_cluster_has_is_kept_unless_overwritten(self):
        self.backup()
        with Cluster(3) as target:
            for key, value in ((b"key-1", b"newer"), (b"cart-1", b"resolved"), (b"only here", b"x")):
                target.nodes[0].put(key, value)
            target.nodes[0].put(b"key-2", b"newer")
            target.nodes[0].delete(b"key-2")
            restored = self.restore(target)
            self.assertEqual(restored["kept"], 2)
            self.assertEqual(target.nodes[1].values(b"key-1"), [b"newer"])
            self.assertEqual(target.nodes[1].values(b"cart-1"), [b"resolved"])
            # A key that was deleted since is not there, and so it is restored.
            self.assertEqual(target.nodes[1].values(b"key-2"), [b"v-2"])
            restored = self.restore(target, "--overwrite")
            self.assertEqual(restored["written"], 2)
            self.assertEqual(target.nodes[1].values(b"only here"), [b"x"])
            target.nodes[0].delete(b"only here")
            self.assert_same(target)

    def test_one_keyspace_is_restored_also_under_a_new_name(self):
        taken = self.backup()
        want = contents(self.nodes[0], "wins")
        with Cluster(1) as target:
            target.create_keyspace("wins", n=2)
            restore = ("cluster", "restore", "--only", "wins", self.path)
            self.assert_exit(1, target.cli(*restore), "--only KEYSPACE --as NEW")
            restored = self.gyre_json(target, *restore, "--as", "copy")
            self.assertEqual((restored["keys"], restored["written"]), (len(want), len(want)))
            self.assertLess(restored["files"], taken["files"])
            self.assertEqual([contents(target.nodes[0], name) for name in ("copy", "wins", "default")], [want, {}, {}])
            self.restore(target, "--only", "default")
            self.assertEqual(contents(target.nodes[0], "default"), contents(self.nodes[0], "default"))
            self.assert_exit(2, target.cli("cluster", "restore", self.path, "--only", "win"), "it has: default, wins")
            self.assert_exit(2, target.cli("cluster", "restore", self.path, "--as", "copy"), "exactly one")

    def test_again_sends_only_what_changed(self):
        first = self.backup()
        before = saved_chunks(self.path)
        copy = self.path + "-copy"
        subprocess.run(["cp", "-al", self.path, copy], check=True)
        changed = 5
        for i in range(changed):
            self.nodes[0].put(b"key-%d" % (i * 100), b"changed")
        self.cluster.cli("cluster", "repair", "--wait")
        second = self.backup("--keep", "1", "--keep-for", "0s")
        self.assertLessEqual(second["files"] - second["reused"], 3 * changed)
        self.assertGreaterEqual(second["reused"], first["files"] - 3 * changed)
        self.assertEqual(second["added_bytes"], sum(chunk.bytes for chunk in saved_chunks(self.path) - before))
        self.assertEqual(second["pruned"]["removed"], [1])
        with Cluster(1) as target:
            self.restore(target, path=copy)
            self.assertEqual(target.nodes[0].values(b"key-100"), [b"v-100"])
            self.restore(target, "--overwrite")
            self.assert_same(target)
        third = self.backup()
        self.assertEqual((third["reused"], third["files"]), (second["files"], second["files"]))
        for i in range(changed):
            self.nodes[0].put(b"key-%d" % (i * 100), b"v-%d" % (i * 100))

    def backup_as_whole(self, cluster=None):
        """Once more, and then into a directory that knows only how many rows a chunk has: both hold the same."""
        again = self.backup(cluster=cluster)
        with tempfile.TemporaryDirectory(prefix="gyre-backup-test-") as whole:
            shutil.copytree(os.path.join(self.path, "generations"), os.path.join(whole, "generations"))
            fresh = self.backup_beside_damage(whole, cluster)
            self.assertEqual(chunks_of(self.path), chunks_of(whole))
        self.assertEqual((again["nodes"], again["keys"], again["bytes"]), (fresh["nodes"], fresh["keys"], fresh["bytes"]))
        self.assertEqual(fresh["unread"], 0)
        return again

    def test_only_what_changed_is_read(self):
        node = self.nodes[0]
        wait_until("what other tests deleted is collected", lambda: collectible(self.cluster) == EXPIRING, LONG_SECONDS)
        keys = self.backup()["keys"]
        chunks = sum(map(len, chunks_of(self.path).values()))
        again = self.backup_as_whole()
        self.assertEqual((again["unread"], again["reused"], again["keys"]), (chunks, again["files"], keys))
        node.put(b"key-7", b"changed", w=ALL)
        again = self.backup_as_whole()
        self.assertLess(again["reused"], again["files"])
        self.assertGreater(again["unread"], chunks - 30)
        node.delete(b"key-8", w=ALL)
        self.assertEqual(self.backup()["keys"], keys - 1)
        wait_until("the tombstone is collected", lambda: collectible(self.cluster) == EXPIRING, LONG_SECONDS)
        self.assertEqual(self.backup_as_whole()["keys"], keys - 1)
        for ttl_ms in (3000, 12_000, 48_000):  # until the value outlives a backup
            node.put(b"key-8", b"v-8", ttl_ms=ttl_ms, w=ALL)
            saved = self.backup()["keys"]
            if node.values(b"key-8"):
                break
        self.assertEqual(saved, keys)
        wait_until("it has expired", lambda: node.values(b"key-8") == [], LONG_SECONDS)
        self.assertEqual(self.backup()["keys"], keys - 1)
        self.cluster.create_keyspace("dropped", n=3)
        node.put(b"key", b"value", keyspace="dropped", w=ALL)
        self.assertEqual(self.backup()["keys"], keys)
        self.cluster.drop_keyspace("dropped")
        wait_until("what expired is collected", lambda: collectible(self.cluster) == EXPIRING, LONG_SECONDS)
        self.assertEqual(self.backup_as_whole()["keys"], keys - 1)
        for i in (7, 8):
            node.put(b"key-%d" % i, b"v-%d" % i, w=ALL)

    def test_a_new_member_is_in_it(self):
        with Cluster(3) as cluster:
            load(cluster.nodes[0], b"key", KEYS)
            wait_converged(cluster)
            self.assertEqual(self.backup(cluster=cluster)["nodes"], 3)
            new = add_node(cluster)
            change(cluster, "--add", new.topology().answered_by)
            wait_converged(cluster)
            again = self.backup_as_whole(cluster)
            self.assertEqual((again["nodes"], again["keys"]), (4, KEYS))

    def test_a_file_that_changed_is_read_and_with_verify_all_are(self):
        def pack():
            """The one with the most chunks, and their number."""
            return collections.Counter(chunk.pack for chunk in saved_chunks(self.path)).most_common(1)[0]

        self.backup()
        for harm in (lambda path: flip_a_bit(path, in_silence=False), lambda path: os.truncate(path, 10), os.unlink):
            path, chunks = pack()
            harm(path)
            taken = self.backup()
            self.assertEqual((taken["damaged"], taken["files"] - taken["reused"]), (chunks, chunks))
        path, chunks = pack()
        if (int(path.name, 16) + taken["generation"]) % 10 == 0:  # the next backup would verify this pack in its turn
            self.backup()
        flip_a_bit(path, 0)
        self.assertEqual(self.backup()["damaged"], 0)
        taken = self.backup("--verify")
        self.assertEqual((taken["damaged"], taken["unread"]), (chunks, 0))
        # Damage that is met on the way is mended, and all other with it. The nodes hold different parts of "wins".
        for chunk in saved_chunks(self.path):
            flip_a_bit(chunk.pack, chunk.offset)
        self.assertEqual(self.backup()["damaged"], taken["files"])
        with Cluster(1) as target:
            self.restore(target)
            self.assert_same(target)

    def test_interrupted_anywhere_it_goes_on(self):
        load(self.nodes[0], b"many", MANY)
        # As if it was killed before its last step; backup_faults_test.py kills it anywhere.
        there = self.backup()["files"]
        for head in self.files("*/*.jsonl"):
            head.unlink()
        self.assert_exit(1, self.cluster.cli("cluster", "restore", self.path), "has no complete backup")
        taken = self.backup()
        self.assertGreaterEqual(taken["reused"], there - 10)
        with Cluster(5) as target:
            place = os.path.join(self.path, "restores/restore-%016x.json" % target.nodes[0].topology().cluster_id)

            def written():
                try:
                    with open(place, encoding="utf-8") as file:
                        return json.loads(file.readline())["written"]
                except FileNotFoundError:
                    return 0

            self.assertTrue(self.run_and_kill(target, lambda: written() > 0, "restore", self.path))
            self.assertTrue(self.run_and_kill(target, lambda before=written(): written() > before, "restore", self.path))
            before = written()
            self.assertGreater(before, 0)
            # What is lost meanwhile is restored, too.
            lost = [row.key for row in target.nodes[0].scan(prefix=b"many-")[:10]]
            for key in lost:
                target.nodes[0].delete(key)
            restored = self.restore(target)
            self.assertIs(restored["resumed"], True)
            self.assertEqual((restored["written"], restored["kept"], restored["differing"]), (taken["keys"], 0, 0))
            self.assertIn(sum(each["written"] for each in restored["keyspaces"]) - len(lost), range(taken["keys"] - before + 1))
            self.assertFalse(os.path.exists(place))
            self.assert_same(target)
        replies = self.nodes[0].session([{"delete": kv_pb2.DeleteRequest(key=b"many-%d" % i)} for i in range(MANY)])
        self.assertTrue(all(reply.code == 0 for reply in replies))

    def test_a_flipped_bit_is_found_and_named_before_anything_is_written(self):
        self.backup()
        self.files("spares/*")[0].unlink()
        with Cluster(1) as target:
            for pattern in ("packs/*/*", "manifests/*/*.page", "manifests/*/*.node", "generations/*"):
                path = self.files(pattern)[-1]
                flip_a_bit(path)
                result = target.cli("-o", "json", "cluster", "restore", self.path)
                self.assert_json_error(1, result, os.path.basename(path))
                self.assertEqual(target.nodes[0].scan(), [])
            taken = self.backup_beside_damage(self.path)
            self.assertEqual((taken["generation"], taken["reused"]), (2, 0))
            self.restore(target)
            self.assert_same(target)

    def test_nothing_leaves_the_directory(self):
        self.backup()
        outside = os.path.join(self.directory, "outside")
        os.makedirs(outside, exist_ok=True)
        name = self.files("packs/*/*")[0].name
        folder = os.path.join(self.path, "packs", name[:2])
        shutil.move(folder, os.path.join(outside, name[:2]))
        os.symlink(os.path.join(outside, name[:2]), folder)
        with Cluster(1) as target:
            self.assert_exit(1, target.cli("cluster", "restore", self.path), "symbolic link")
            self.assert_exit(1, self.cluster.cli("cluster", "backup", self.path), "symbolic link")
            self.assertEqual(target.nodes[0].scan(), [])
        self.assertIn(name, os.listdir(os.path.join(outside, name[:2])))

    def test_what_is_wrong_is_said(self):
        self.backup()
        self.assert_exit(2, self.cluster.cli("cluster", "backup"), "DIR")
        self.assert_exit(2, self.cluster.cli("cluster", "backup", ""), "empty")
        self.assert_exit(2, self.cluster.cli("cluster", "backup", self.path, "--without", "nobody"), "nobody")
        self.assert_exit(1, self.cluster.cli("cluster", "restore", self.path + "-missing"), "missing")
        strange = os.path.join(self.directory, "strange")
        os.makedirs(strange, exist_ok=True)
        with open(os.path.join(strange, "letter.txt"), "w", encoding="utf-8") as file:
            file.write("dear")
        self.assert_exit(1, self.cluster.cli("cluster", "backup", strange), "letter.txt")
        with Cluster(1) as other:
            self.assert_exit(1, other.cli("cluster", "backup", self.path), "another cluster")
            other.create_keyspace("wins", n=2)
            self.assert_exit(1, other.cli("cluster", "restore", self.path), "last-write-wins")
            self.assertEqual({keyspace.name for keyspace in other.nodes[0].topology().keyspaces}, {"default", "wins"})
            self.assertEqual(other.nodes[0].scan(), [])
        self.assert_json_error(5, self.cluster.cli("-o", "json", "cluster", "restore", self.path, "--endpoints",
                                                   "127.0.0.1:1", nodes=[]))

    def test_a_member_that_is_away_is_named_and_can_be_left_out(self):
        away = self.nodes[1]
        member = next(n.id for n in self.nodes[0].topology().nodes if n.address == away.address)
        away.kill()
        up = [self.nodes[0], self.nodes[2]]
        result = self.cluster.cli("cluster", "backup", self.path, "--wait", "0s", nodes=up)
        self.assert_exit(5, result, "--without " + member)
        result = self.cluster.cli("-o", "json", "cluster", "backup", self.path, "--without", member, nodes=up)
        self.assert_exit(0, result)
        self.assertEqual(json.loads(result.stdout)["nodes"], 2)
        away.start()
        self.cluster.wait_connected()
        with Cluster(1) as target:
            self.restore(target)
            self.assert_same(target)


if __name__ == "__main__":
    unittest.main()
