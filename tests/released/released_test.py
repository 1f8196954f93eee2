"""Programs that were written against a release keep working, and data that a release stored opens whole."""

import atexit
import base64
import functools
import json
import lzma
import os
import pathlib
import re
import shlex
import shutil
import tempfile
import unittest

import fronts
import offered
import streams_of_0_4
import old_gateway
from cluster import ENVIRONMENT, GYRED, Cluster
from offered import output, wait_converged
from regional import RegionalCluster
from releases import needs_programs


def cut_to(then, now):
    """`now` without the fields that were added since `then`."""
    if isinstance(then, dict) and isinstance(now, dict):
        return {name: cut_to(then[name], value) for name, value in now.items() if name in then}
    if isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        return list(map(cut_to, then, now))
    return now


@functools.cache
def installed_sdk_flags():
    """Installs this build, and returns the compiler's flags for a program that links its SDK."""
    prefix = tempfile.mkdtemp(prefix="gyre-test-")
    atexit.register(shutil.rmtree, prefix)
    output("cmake", "--install", os.path.dirname(GYRED), "--prefix", prefix)
    environment = {**ENVIRONMENT, "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}
    flags = output("pkg-config", "--cflags", "--libs", "gyre", environment=environment)
    return [f"-Wl,-rpath,{prefix}/lib", *shlex.split(flags.decode())]


class Release:
    """The tests of one release, which lies in `folder`."""

    folder = None

    def setUp(self):
        self.scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))

    def assert_kept(self, then, now, of=""):
        self.assertEqual(set(then) - set(now), set(), f"{of} no longer has them")

    def unpack(self, name):
        """Returns the rows that it holds: {keyspace: {key: values}}."""
        output("tar", "-xf", self.folder / f"{name}.tar.xz", "-C", self.scratch, "--no-same-owner")
        rows = {}
        for keyspace, key, values in json.loads(lzma.decompress((self.folder / f"{name}.expected.json.xz").read_bytes())):
            rows.setdefault(keyspace, {})[base64.b64decode(key)] = sorted(map(base64.b64decode, values))
        return rows

    def assert_holds(self, cluster, rows):
        for keyspace, wanted in rows.items():
            held = {row.key: sorted(value.value for value in row.values) for row in cluster.nodes[0].scan(keyspace=keyspace)}
            self.assertEqual([key for key in held.keys() | wanted.keys() if held.get(key) != wanted.get(key)], [], keyspace)

    def test_wire(self):
        self.assert_kept(offered.wire(self.folder), offered.wire(offered.ROOT), "proto/")

    def test_flags(self):
        then, now = json.loads((self.folder / "flags.json").read_text()), offered.flags()
        self.assert_kept(then["gyred"], now["gyred"], "gyred")
        self.assert_kept(then["gyre"], now["gyre"], "gyre")
        for command, options in then["gyre"].items():
            self.assert_kept(options, now["gyre"][command], "gyre " + command)

    def test_metrics(self):
        self.assert_kept((self.folder / "metrics.txt").read_text().splitlines(), offered.metrics(), "/metrics")

    def test_answers(self):
        then = json.loads((self.folder / "answers.json").read_text())
        for asked, (code, fields) in then.items():
            code_now, fields_now = offered.answers()[asked]
            self.assertEqual(code_now, code, asked)
            self.assert_kept(fields, fields_now, asked)

    def test_program(self):
        program = self.scratch / "program"
        output("g++", "-std=c++20", self.folder / "program.cc", "-o", program, *installed_sdk_flags())
        with Cluster(3) as cluster:
            wait_converged(cluster)
            output(program, cluster.nodes[0].address)

    def test_stores(self):
        rows = self.unpack("stores")
        with Cluster(3, data_dirs=[f"{self.scratch}/node-{i}/data" for i in (1, 2, 3)]) as cluster:
            wait_converged(cluster)
            self.assert_holds(cluster, rows)

    def test_backup(self):
        rows = self.unpack("backup")
        with Cluster(3) as cluster:
            restored = cluster.cli("cluster", "restore", f"{self.scratch}/backup", seconds=120)
            self.assertEqual(restored.code, 0, restored)
            self.assert_holds(cluster, rows)


class ReleaseWithTables(Release):
    @unittest.skipUnless(os.path.exists(fronts.PROGRAM), "this build has no gyre-dynamodb")
    def test_tables(self):
        output("tar", "-xf", self.folder / "tables.tar.xz", "-C", self.scratch, "--no-same-owner")
        expected = json.loads(lzma.decompress((self.folder / "tables.expected.json.xz").read_bytes()))
        cluster = self.enterContext(Cluster(3, data_dirs=[f"{self.scratch}/node-{i}/data" for i in (1, 2, 3)]))
        wait_converged(cluster)
        front = self.enterContext(fronts.Front(cluster))
        client = fronts.Unsigned(front.port)
        for operation, request, then in expected["asked"]:
            code, answer = client.ask(operation, **request)
            if code != 200:
                answer = answer["__type"].rpartition("#")[2]
            elif operation == "Scan":
                answer = sorted(client.all_items(operation, **request), key=lambda item: json.dumps(item, sort_keys=True))
            self.assertEqual(cut_to(then, [code, answer]), then, (operation, request))
        helps = [output(fronts.PROGRAM, *command, "--help") for command in ([], ["import"], ["export"])]
        flags = re.findall(r"--[a-z-]+", b"".join(helps).decode())
        self.assert_kept(expected["offered"], flags + re.findall(r"# TYPE (.+)", front.get("/metrics")[1]), "gyre-dynamodb")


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


class Upgrade(unittest.TestCase):
    @needs_programs("GYRED_RELEASED")
    def test_upgrade_node_by_node_and_back(self):
        released = os.environ["GYRED_RELEASED"]
        cluster = Cluster(3)
        for node in cluster.nodes:
            node.program = released
        written = set()
        with cluster:
            for step, (index, program) in enumerate([(0, GYRED), (1, GYRED), (2, GYRED), (1, released), (1, GYRED)]):
                node = cluster.nodes[index]
                for key in (b"%d-%d" % (step, i) for i in range(200)):
                    node.put(key, b"value")
                    written.add(key)
                node.stop()
                node.program = program
                cluster.start()
                wait_converged(cluster)
                self.assertEqual({row.key for row in node.scan()}, written)


def load_tests(loader, tests, _):
    assert offered.releases(), "tests/released holds no release"
    for folder in offered.releases():
        kind = ReleaseWithTables if (folder / "tables.tar.xz").exists() else Release
        if (folder / "regions.tar.xz").exists():
            kind = ReleaseWithRegions
        tests.addTests(loader.loadTestsFromTestCase(type(f"Release {folder.name}", (kind, unittest.TestCase), {"folder": folder})))
    tests.addTests(loader.loadTestsFromModule(old_gateway))
    tests.addTests(loader.loadTestsFromModule(streams_of_0_4))
    return tests


if __name__ == "__main__":
    unittest.main()
