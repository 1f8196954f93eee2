"""Data that any release stored opens whole, and the protocol of the last release is still spoken."""

import base64
import json
import lzma
import os
import pathlib
import shutil
import tempfile
import unittest

import fronts
import wire
from backing_up import Repository
from bank import AnyFront
from cluster import Cluster, run, wait_until
from losing import wait_status
from regional import RegionalCluster
from shard_consumer import ShardConsumer, is_closed

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
RELEASES = sorted(HERE.glob("*.*.*/"), key=lambda folder: [int(part) for part in folder.name.split(".")])
KEEP_ONE = ("--keep", 1, "--keep-for", "0s")

needs_gateway = unittest.skipUnless(os.path.exists(fronts.PROGRAM), "this build has no gyre-dynamodb")


def wait_converged(cluster):
    wait_status(cluster, "the cluster has converged", lambda now: now["converged"], 90)


def cut_to(then, now):
    """`now` without the fields that were added since `then`."""
    if isinstance(then, dict) and isinstance(now, dict):
        return {name: cut_to(then[name], value) for name, value in now.items() if name in then}
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        return list(map(cut_to, then, now))
    return now


def sloppy_keyspaces(cluster):
    return [each.name for each in cluster.nodes[0].topology().keyspaces if not each.strict and each.conflict != "linearizable"]


class Recorded:
    """Unpacks the files of the release that lies in `folder`."""

    folder = None

    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))

    def extract(self, name):
        """Returns what its expected file says."""
        extracted = run(["tar", "-xf", self.folder / f"{name}.tar.xz", "-C", self.scratch, "--no-same-owner"])
        self.assertEqual(extracted.code, 0, extracted)
        return json.loads(lzma.decompress((self.folder / f"{name}.expected.json.xz").read_bytes()))

    def unpack(self, name):
        """Returns the rows that it holds: {keyspace: {key: values}}."""
        rows = {}
        for keyspace, key, values in self.extract(name):
            rows.setdefault(keyspace, {})[base64.b64decode(key)] = sorted(map(base64.b64decode, values))
        return rows

    def start_on_stores(self):
        cluster = self.enterContext(Cluster(3, data_dirs=[f"{self.scratch}/node-{i}/data" for i in (1, 2, 3)]))
        wait_converged(cluster)
        return cluster

    def assert_holds(self, cluster, rows):
        for keyspace, wanted in rows.items():
            held = {row.key: sorted(value.value for value in row.values) for row in cluster.nodes[0].scan(keyspace=keyspace)}
            self.assertEqual([key for key in held.keys() | wanted.keys() if held.get(key) != wanted.get(key)], [], keyspace)


class Release(Recorded):
    def test_stores(self):
        rows = self.unpack("stores")
        cluster = self.start_on_stores()
        self.assert_holds(cluster, rows)
        wait_until("no keyspace is sloppy", lambda: not sloppy_keyspaces(cluster))

    def test_backup(self):
        rows = self.unpack("backup")
        with Cluster(3) as cluster:
            restored = cluster.cli("cluster", "restore", f"{self.scratch}/backup", seconds=120)
            self.assertEqual(restored.code, 0, restored)
            self.assert_holds(cluster, rows)
            self.assertEqual(sloppy_keyspaces(cluster), [])


class ReleaseWithTables(Release):
    @needs_gateway
    def test_tables(self):
        expected = self.extract("tables")
        front = self.enterContext(fronts.Front(self.start_on_stores()))
        client = fronts.Unsigned(front.port)
        for operation, request, then in expected["asked"]:
            code, answer = client.ask(operation, **request)
            if code != 200:
                answer = answer["__type"].rpartition("#")[2]
            elif operation == "Scan":
                answer = sorted(client.all_items(operation, **request), key=lambda item: json.dumps(item, sort_keys=True))
            self.assertEqual(cut_to(then, [code, answer]), then, (operation, request))


class ReleaseWithRegions(ReleaseWithTables):
    SIZES = {"east": 2, "west": 1}

    def test_stores_of_regions(self):
        rows = self.unpack("regions")
        with RegionalCluster(self.SIZES) as cluster:
            cluster.kill_all()
            for node in cluster.nodes:
                shutil.rmtree(node.data_dir)
                shutil.move(self.scratch / f"node-{node.index}", node.data_dir)
            cluster.start()
            wait_converged(cluster)
            self.assert_holds(cluster, rows)

    def test_encrypted_backup_of_regions(self):
        rows = self.unpack("regions")
        with RegionalCluster(self.SIZES) as cluster:
            cluster.gyre("cluster", "restore", f"{self.scratch}/vault", "--passphrase-command", "echo only for this check")
            wait_converged(cluster)
            self.assert_holds(cluster, rows)


class FormerLayouts(Recorded, unittest.TestCase):
    """What no later release writes. A release's stores are those of the cluster that took its backup."""

    def open_repository(self, release):
        """Returns the cluster, its repository, and the rows of the last backup."""
        self.folder = HERE / release
        self.extract("stores")
        rows = self.unpack("backup")
        return self.start_on_stores(), Repository(self.scratch / "backup"), rows

    def test_a_backup_without_generations_becomes_the_first_one(self):
        cluster, repository, rows = self.open_repository("0.3.0")
        self.assertEqual(repository.backup(cluster, "--keep", 2)["unread"], 0, "its marks were never checked against the rows")
        self.assertEqual(repository.numbers(), [0, 1])
        repository.restore(cluster, "--generation", 0, "--only", "default", "--as", "copy")
        self.assert_holds(cluster, {"copy": rows["default"]})
        self.assertEqual(repository.backup(cluster, *KEEP_ONE, "--yes")["pruned"]["removed"], [0, 1])
        self.assertEqual([*self.scratch.glob("backup/manifest.*"), *self.scratch.glob("backup/chunks/*/*")], [])

    def test_a_backup_with_mixed_packs_stays_whole_while_it_is_a_last_copy(self):
        cluster, repository, rows = self.open_repository("0.4.0")
        cluster.drop_keyspace("orders")
        taken = repository.backup(cluster, *KEEP_ONE)
        self.assertEqual((taken["pruned"]["removed"], taken["pruned"]["trimmed"]), ([1], []))
        self.assertRegex(" ".join(taken["warnings"]), "last copy of a dropped keyspace .* gyre backups forget: 2$")
        repository.must("check")
        self.assertEqual(repository.restore(cluster, "--only", "orders")["generation"], 2)
        self.assert_holds(cluster, {"orders": rows["orders"]})
        self.assertEqual(repository.must("forget", 2, "--yes")["removed"], [2])
        self.assertEqual(repository.must("prune")["warnings"], [])
        repository.must("check")

    @needs_gateway
    def test_a_stream_with_fixed_shards_keeps_them(self):
        self.folder = HERE / "0.4.0"
        self.extract("tables")
        front = self.enterContext(fronts.Front(self.start_on_stores(), "--stream-shards=1", "--stream-shard-seconds=1"))
        client, item = fronts.Unsigned(front.port), {"k": {"S": "new"}}
        client.must("PutItem", TableName="ledger", Item=item)
        consumer = ShardConsumer(client.must("DescribeTable", TableName="ledger")["Table"]["LatestStreamArn"])

        def has_the_record():
            consumer.poll(AnyFront([front], 1))
            return item in [record.get("NewImage") for records in consumer.records.values() for record in records]

        wait_until("the stream has the write", has_the_record)
        self.assertEqual({name: is_closed(shard) for name, shard in consumer.shards.items()},
                         {f"shardId-00000001798751548538-a2d3c90{i}": False for i in range(4)})


class Wire(unittest.TestCase):
    def test_wire_of_the_last_release(self):
        announced = wire.breaking_changes((ROOT / "CHANGELOG.md").read_text())
        self.assertEqual(wire.breaks(wire.describe(RELEASES[-1]), wire.describe(ROOT), announced), [])

    def test_wire_loses_a_field_only_if_that_is_reserved_and_announced(self):
        def described(fields):
            root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
            (root / "a.proto").write_text(f'syntax = "proto3"; package p; message Row {{ {fields} }}')
            return wire.describe(root, ["a.proto"])

        then = described("bytes key = 1;")
        for fields, section, broken in (("bytes key = 1; bytes more = 2;", "### Added", []),
                                        ("reserved 1;", "### Breaking changes", []),
                                        ("reserved 1;", "### Added", ["p.Row.key"]),
                                        ("reserved 2;", "### Breaking changes", ["p.Row.key"]),
                                        ("string key = 1;", "### Breaking changes", ["p.Row.key"])):
            announced = wire.breaking_changes(f"# Changes\n## 2.0\n{section}\n`Row.key`\n## 1.0\n### Breaking changes\n`key`\n")
            self.assertEqual(wire.breaks(then, described(fields), announced), broken, (fields, section))


def load_tests(loader, tests, _):
    assert RELEASES, "tests/released holds no release"
    for folder in RELEASES:
        kind = ReleaseWithTables if (folder / "tables.tar.xz").exists() else Release
        if (folder / "regions.tar.xz").exists():
            kind = ReleaseWithRegions
        tests.addTests(loader.loadTestsFromTestCase(type(f"Release {folder.name}", (kind, unittest.TestCase), {"folder": folder})))
    return tests


if __name__ == "__main__":
    unittest.main()
