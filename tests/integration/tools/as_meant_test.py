"""Nothing is deleted, kept or repeated against the caller's will: what the command line and the protocol promise of that."""

import concurrent.futures
import gzip
import json
import os
import random
import tempfile
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, admin_pb2, free_ports, kv_pb2, run
from terminal import Terminal

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
HOUR_MS = 3_600_000
PIECES = [b"a", b"b", b"\n", b"\r", b"\t", b" ", b"\0", b"{", b"[", b'{"key":"keep"}', b"\xff", b"\xef\xbb\xbf", b"\x1b[0m", b"keep"]


def now_ms():
    return int(time.time() * 1000)


class Caller(ClusterTest):
    def setUp(self):
        super().setUp()
        self.command = [GYRE, "--endpoints", self.cluster.endpoints()]
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))

    def gyre(self, *words, stdin=b""):
        result = self.cluster.cli(*words, stdin=stdin)
        self.assert_exit(0, result)
        return result.stdout

    def held(self, keyspace):
        return {row.key: sorted((value.value, value.expires_at_ms) for value in row.values)
                for row in self.nodes[0].scan(keyspace=keyspace, r=ALL)}

    def on_terminal(self, *words):
        terminal = Terminal([*self.command, *words], ENVIRONMENT)
        self.addCleanup(terminal.close)
        return terminal


class RandomKeyspaces(Caller):
    def fill(self, keyspace, chance):
        def some(least):
            return b"".join(chance.choices(PIECES, k=chance.randint(least, 4)))

        for key in sorted({some(1) for _ in range(40)} | {b"x" + some(0) for _ in range(40)} | {b"keep"}):
            context = self.nodes[0].get(key, keyspace=keyspace).context
            for _ in range(chance.choice([1, 1, 2, 3])):
                expiry = chance.choice([{}, {"expires_at_ms": 0}, {"expires_at_ms": now_ms() + chance.randint(1, 99) * HOUR_MS}])
                self.nodes[0].put(key, some(0), keyspace=keyspace, context=context, w=ALL, **expiry)

    def test_are_equal_after_export_and_import_and_lose_exactly_the_listed_keys(self):
        for seed in range(8):
            with self.subTest(seed=seed):
                chance, source, copy = random.Random(seed), f"source{seed}", f"copy{seed}"
                fields = {"n": 3, "ttl_ms": chance.choice([0, HOUR_MS]), "conflict": chance.choice(["siblings"] * 3 + ["last-write-wins"])}
                for keyspace in (source, copy):
                    self.cluster.create_keyspace(keyspace, **fields)
                self.fill(source, chance)
                before, path = self.held(source), os.path.join(self.directory, "all.jsonl" + ".gz" * (seed % 2))
                self.gyre("-k", source, "export", path)
                self.gyre("-k", copy, "import", path)
                self.assertEqual(self.held(copy), before)

                self.assert_exit(2, self.cluster.cli("-k", copy, "delete", "--from", "-", stdin=self.gyre("-k", copy, "scan")))
                left = {key: values for key, values in before.items() if not key.startswith(b"x")}
                for keyspace, form in ((source, ["--keys-only"]), (copy, ["-o", "json"])):
                    listed = self.gyre("-k", keyspace, "scan", "--prefix", "x", *form)
                    said = self.gyre("-k", keyspace, "delete", "--from", "-", stdin=listed)
                    self.assertEqual((said, self.held(keyspace)), (b"deleted %d\n" % (len(before) - len(left)), left))
                self.gyre("-k", source, "delete", "--from", "-", stdin=self.gyre("-k", source, "scan", "--keys-only"))
                self.assertEqual(self.held(source), {})


class Expiry(Caller):
    def expiry(self, key, keyspace=""):
        return self.nodes[1].get(key, keyspace=keyspace).values[0].expires_at_ms

    def test_import_skips_what_has_expired_and_takes_a_ttl_for_the_rest(self):
        later = now_ms() + 5 * HOUR_MS
        rows = [{"key": "over", "expires_at": now_ms() - 1000}, {"key": "own", "expires_at": later}, {"key": "given"}]
        lines = "".join(json.dumps({**row, "value": "v"}) + "\n" for row in rows).encode()
        self.assertEqual(self.gyre("import", "-", "--ttl", "1h", stdin=lines), b"imported 2, failed 0, expired 1\n")
        self.assertEqual((self.nodes[0].values(b"over"), self.expiry(b"own")), ([], later))
        self.assertAlmostEqual(self.expiry(b"given"), now_ms() + HOUR_MS, delta=60_000)

    def test_a_put_can_keep_it(self):
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        for keyspace in ("default", "exact"):
            self.gyre("-k", keyspace, "put", "kept", "1", "--keep-expiry", "--ttl", "1h")
            first = self.expiry(b"kept", keyspace)
            self.gyre("-k", keyspace, "put", "kept", "2", "--keep-expiry", "--ttl", "9h")
            self.assertEqual((self.nodes[0].values(b"kept", keyspace=keyspace), self.expiry(b"kept", keyspace)), ([b"2"], first))
            self.assertGreater(first, now_ms())

    def test_what_an_update_keeps_yields_to_the_keyspace(self):
        self.cluster.create_keyspace("sessions", n=3, ttl_ms=HOUR_MS)
        later = now_ms() + 5 * HOUR_MS
        for keyspace in ("default", "sessions"):
            self.nodes[0].put(b"updated", b"v", keyspace=keyspace, else_expires_at_ms=later)
        self.assertEqual(self.expiry(b"updated"), later)
        self.assertAlmostEqual(self.expiry(b"updated", "sessions"), now_ms() + HOUR_MS, delta=60_000)

    def test_one_in_seconds_is_refused(self):
        seconds = now_ms() // 1000 + 3600
        self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, "seconds", self.nodes[0].put, b"k", b"v", expires_at_ms=seconds)
        line = json.dumps({"key": "k", "value": "v", "expires_at": seconds}).encode()
        self.assert_exit(2, self.cluster.cli("import", "-", stdin=line), "looks like seconds")


class Protocol(Caller):
    def test_a_new_keyspace_works_through_every_node_at_once(self):
        for number in range(30):
            keyspace = kv_pb2.Keyspace(name=f"new{number}", n=3, conflict="linearizable")
            self.nodes[0].admin.CreateKeyspace(admin_pb2.CreateKeyspaceRequest(keyspace=keyspace), timeout=30)
            self.nodes[number % 3].put(b"k%d" % number, b"v", keyspace=keyspace.name)

    def test_a_retry_from_before_all_memory_has_an_unknown_outcome(self):
        retry = {"write_id": b"0123456789abcdef", "retry": True}
        self.assert_status(grpc.StatusCode.UNKNOWN, "changed nothing", self.nodes[0].put, b"old", b"v",
                           stamp_ms=now_ms() - HOUR_MS, **retry)
        self.assertEqual(self.nodes[0].values(b"old"), [])
        self.nodes[0].put(b"old", b"v", **retry)
        self.assertEqual(self.nodes[0].values(b"old"), [b"v"])


class CommandLine(Caller):
    def test_a_key_of_several_columns_in_a_table_without_a_header(self):
        self.gyre("import", "-", "--columns", "customer,date,sum", "--key", "{customer}/{date}", stdin=b"ann,2026-01-02,5\n")
        self.assertEqual(self.nodes[0].values(b"ann/2026-01-02"), [b'{"sum":"5"}'])
        self.gyre("import", "-", "--no-header", stdin=b"first\tone\nsecond\ttwo\n")
        self.assertEqual(self.nodes[0].values(b"first"), [b"one"])

    def test_a_dry_run_checks_the_whole_file(self):
        table = b"key,value\n" + b"dry,v\n" * 100 + b"a,b,c\n"
        result = self.cluster.cli("import", "-", "--dry-run", stdin=table)
        self.assert_exit(2, result, "line 102 has 3 cells")
        self.assertEqual((len(result.stdout.splitlines()), self.nodes[0].values(b"dry")), (5, []))

    def test_a_write_is_not_mistaken_for_a_request_for_help(self):
        for line in ("put token -hX3k9", "-h 127.0.0.1 put token v", "-h put token v", "put token v --version 3"):
            result = self.cluster.cli(*line.split())
            self.assert_exit(2, result, "prints the")
            self.assertEqual(result.stdout, b"")
        for line in ("put -h", "-h put", "put token v -h", "put --help token"):
            self.assertEqual(self.gyre(*line.split()), self.gyre("help", "put"))
        self.gyre("put", "token", "--", "-hX3k9")
        self.assertEqual(self.gyre("get", "token"), b"-hX3k9")

    def test_an_empty_source_gets_a_warning(self):
        self.cluster.create_keyspace("vacant", n=3)
        for line, warning in (("export", "vacant has no keys"), ("import -", "has no rows")):
            self.assert_exit(0, self.cluster.cli("-k", "vacant", *line.split(), stdin=b""), warning)

    def assert_warns(self, warning, *words, stdin=b""):
        """Returns stdout."""
        result = self.cluster.cli(*words, stdin=stdin)
        self.assertEqual((result.code, result.stderr), (0, f"gyre: warning: {warning}\n" if warning else ""), result)
        return result.stdout

    def test_a_bulk_delete_that_deletes_nothing_gets_a_warning(self):
        for flags, stdin, said, why in (
                (["--from", "-"], b"", b"deleted 0\n", "the list of keys is empty"),
                (["--from", "-"], b"bulk,v\n", b"deleted 0, not there 1\n",
                 "keyspace default has no keys with these names; check the list and -k"),
                (["--prefix", "bulk*", "--yes"], b"", b"deleted 0\n", 'keyspace default has no keys that begin with "bulk*"')):
            self.assertEqual(self.assert_warns("nothing was deleted: " + why, "delete", *flags, stdin=stdin), said)
            self.assertEqual(json.loads(self.cluster.cli("-o", "json", "delete", *flags, stdin=stdin).stderr),
                             {"warning": {"message": "nothing was deleted: " + why}})
        for flags in (["--from", "-"], ["--prefix", "bulk", "--yes"]):
            self.gyre("put", "bulk", "v")
            self.assert_warns(None, "delete", *flags, stdin=b"bulk\nbulk-absent\n")

    def test_an_empty_file_is_stored(self):
        with open(os.path.join(self.directory, "empty"), "wb") as file:
            self.assert_warns(None, "put", "blank", "--file", file.name)
        self.assertEqual(self.nodes[0].values(b"blank"), [b""])

    def test_an_import_of_only_expired_rows_gets_a_warning(self):
        expired = b'{"key":"past","value":"v","expires_at":1700000000000}\n'
        said = self.assert_warns("nothing was imported, because all rows have expired; check their expires_at",
                                 "import", "-", stdin=expired)
        self.assertEqual(said, b"imported 0, failed 0, expired 1\n")
        self.assert_warns(None, "import", "-", stdin=expired + b'{"key":"present","value":"v"}\n')

    def test_keyspace_set_needs_a_setting(self):
        self.assert_exit(2, self.cluster.cli("keyspace", "set", "default"), "--r, --w, --ttl")
        self.assert_warns(None, "keyspace", "set", "default", "--sloppy")

    def test_profiles_are_not_ignored_for_lack_of_home(self):
        # In a private mount namespace, the account's home is our directory. An empty script connects to nothing.
        passwd = os.path.join(self.directory, "passwd")
        with open(passwd, "w", encoding="utf-8") as file:
            file.write(f"root:x:0:0::{self.directory}:/bin/sh\n")
        inside = ["unshare", "--map-root-user", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', passwd]
        if run([*inside, "true"]).code != 0:
            self.skipTest("there are no user namespaces here")

        def stderr(*words, code=0, **environment):
            result = run([*inside, GYRE, *words], environment={"PATH": os.environ["PATH"], **environment})
            self.assert_exit(code, result)
            return result.stderr

        endpoints = self.cluster.endpoints()
        self.assertEqual(stderr("shell"), "")
        stderr("profile", "add", "prod", "--endpoints", endpoints, HOME=self.directory)
        self.assertIn(f"{self.directory}/.config/gyre/profiles.toml would be ignored; set HOME, or give --endpoints",
                      stderr("shell", code=2))
        self.assertEqual([stderr("shell", HOME=self.directory), stderr("shell", GYRE_ENDPOINTS=endpoints),
                          stderr("shell", "--endpoints", endpoints), stderr("version")], [""] * 4)

    def test_a_delete_that_leaves_a_value_says_so(self):
        def put(value):
            return json.loads(self.gyre("-o", "json", "put", "contested", value))["context"]

        stale, current = put("old"), put("new")
        self.assert_exit(0, self.cluster.cli("delete", "contested", "--context", stale), "still has 1 value")
        self.assertEqual(json.loads(self.gyre("-o", "json", "delete", "contested", "--context", stale))["values_left"], 1)
        self.assertEqual(self.cluster.cli("delete", "contested", "--context", current).stderr, "")

    def test_a_connection_error_suggests_endpoints(self):
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        for line in ("get k", "cluster status"):
            result = run([GYRE, "--endpoints", closed, *line.split()])
            self.assert_exit(5, result, "Connection refused")
            self.assertIn("name another with --endpoints", result.stderr)
            self.assertNotIn("UNKNOWN", result.stderr)

    def test_counts_and_causes_are_true(self):
        self.cluster.create_keyspace("counted", n=3, conflict="linearizable")
        for keyspace in ("default", "counted"):
            self.gyre("-k", keyspace, "put", "there", "v")
            self.assertEqual(self.gyre("-k", keyspace, "delete", "there", "never"), b"deleted 1, not there 1\n")
        wide = ",".join(["key", *map(str, range(20_000))]).encode() + b"\n"
        self.assert_exit(2, self.cluster.cli("import", "-", stdin=wide), "more than 16384 columns")

    def test_the_lines_of_a_value_are_no_list_of_keys(self):
        self.nodes[0].put(b"lines", b"first\nvictim")
        self.nodes[0].put(b"victim", b"v")
        self.assert_exit(2, self.cluster.cli("delete", "--from", "-", stdin=self.gyre("scan", "--prefix", "lines")), "--keys-only")
        self.assertEqual(self.nodes[0].values(b"victim"), [b"v"])

    def test_a_terminal_is_shown_control_characters_and_a_pipe_gets_them(self):
        self.nodes[0].put(b"esc\x1b[2J", b"\x1b]0;title\x07")
        self.assertEqual(self.on_terminal("scan", "--prefix", "esc").read(), ("esc\\x1b[2J\t\\x1b]0;title\\x07\r\n", 0))
        self.assertEqual(self.gyre("scan", "--prefix", "esc"), b"esc\x1b[2J\t\x1b]0;title\x07\n")
        with open(os.path.join(self.directory, "table"), "wb") as file:
            file.write(b"\x1b[2Jid,name\n1,a\n")
        self.assertIn("Its header has: \\x1b[2Jid", self.on_terminal("import", file.name).read()[0])

    def test_the_shell_takes_no_comment_or_second_command_for_keys(self):
        self.gyre("put", "precious", "v")
        script = b'delete a # precious\nput note "1\ndelete precious\n2"\ndelete a; get precious\n'
        self.assert_exit(2, self.cluster.cli("shell", stdin=script), "line 5: this shell has no ;")
        self.assertEqual([self.nodes[0].values(key) for key in (b"precious", b"note")], [[b"v"], [b"1\ndelete precious\n2"]])

    def test_a_script_ends_when_it_could_not_change_the_keyspace(self):
        self.gyre("put", "kept", "v")
        self.assert_exit(2, self.cluster.cli("shell", stdin=b"use other;\ndelete kept\n"), "stopping, because the command failed")
        self.assertEqual(self.nodes[0].values(b"kept"), [b"v"])

    def test_dropping_a_keyspace_asks_on_a_terminal(self):
        self.cluster.create_keyspace("asked", n=3)
        for answer, code in (("\n", 1), ("y\n", 0)):
            terminal = self.on_terminal("keyspace", "drop", "asked")
            terminal.until('drop keyspace "asked" and all keys in it. Go ahead? [y/N] ', seconds=10)
            terminal.type(answer)
            self.assertEqual((terminal.read()[1], b"asked" in self.gyre("keyspace", "list")), (code, code == 1))

    def test_profiles_that_are_added_at_the_same_time_all_stay(self):
        environment = {**ENVIRONMENT, "XDG_CONFIG_HOME": self.directory}
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            codes = pool.map(lambda i: run([*self.command, "profile", "add", f"p{i}"], environment=environment).code, range(32))
        self.assertEqual(set(codes), {0})
        self.assertEqual(len(json.loads(run([GYRE, "-o", "json", "profile", "list"], environment=environment).stdout)), 32)

    def test_bash_completes_after_any_option(self):
        environment = {**ENVIRONMENT, "PATH": os.path.dirname(GYRE) + ":" + os.environ["PATH"], "HOME": self.directory}
        terminal = Terminal(["bash", "--norc", "-i"], environment)
        self.addCleanup(terminal.close)
        terminal.type("PS1='rea''dy> '; source <(gyre completion bash)\n")
        address = self.nodes[0].address
        for typed, completed in ((f"--endpoints {address} keysp", "ace"), (f"--endpoints={address} --keyspace=defa", "ult")):
            terminal.until("ready> ")
            terminal.until_keys()
            terminal.type(f"gyre {typed}\t")
            terminal.until(typed + completed, seconds=10)
            terminal.type("\x15\n")

    def test_an_export_to_gz_is_compressed(self):
        self.gyre("put", "packed", "v")
        path = os.path.join(self.directory, "all.gz")
        self.gyre("export", path)
        with gzip.open(path) as file:
            self.assertIn(b'{"key":"packed","value":"v"}\n', file.read())

    def test_pages_of_a_range_in_reverse(self):
        self.cluster.create_keyspace("paged", n=3, partition_until=b"/")
        for key in (b"o/9", b"p/1", b"p/2", b"p/3", b"p/4"):
            self.nodes[0].put(key, b"v", keyspace="paged")
        for words, page in ((["p/", "--after", "p/3"], b"p/2\np/1\n"), (["--after", "p/2"], b"p/1\n"), (["p/", "--after", "p/1"], b"")):
            self.assertEqual(self.gyre("-k", "paged", "range", "--reverse", "--keys-only", *words), page)


if __name__ == "__main__":
    unittest.main()
