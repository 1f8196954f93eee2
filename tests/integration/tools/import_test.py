"""What people bring, take away and delete in bulk: rows arrive once, and what was there before is lost to no failure."""

import gzip
import json
import os
import shlex
import signal
import subprocess
import unittest

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, kv_pb2, run, wait_until
from terminal import Terminal

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
ROWS = 60000


class Bulk(ClusterTest):
    def setUp(self):
        super().setUp()
        self.command = [GYRE, "--endpoints", self.cluster.endpoints()]

    def path(self, name, content=None):
        path = os.path.join(self.cluster.directory, name)
        if content is not None:
            with open(path, "wb") as file:
                file.write(content)
        return path

    def rows(self, prefix):
        """The values of all keys that begin so."""
        return {row.key: [value.value for value in row.values] for row in self.nodes[0].scan(prefix=prefix, r=ALL)}


class Import(Bulk):
    def test_a_table_without_a_header_is_read_as_meant(self):
        def read(text, *flags):
            shown = self.cluster.cli("import", "-", "--dry-run", *flags, stdin=text.encode())
            self.assert_exit(0, shown)
            return {row["key"]: row["value"] for row in map(json.loads, shown.stdout.splitlines())}

        self.assertEqual(read("Ada,7\n", "--columns", "name, id", "--key-field", "id"), {"7": '{"name":"Ada"}'})
        self.assertEqual(read('\ufeffa,1\n\ufeff"b",2\n', "--no-header"), {"a": "1", "b": "2"})
        self.assertEqual(read('a,"x\n1,2,3\ny"\nb,z\n', "--no-header"), {"a": "x\n1,2,3\ny", "b": "z"})
        self.assert_exit(2, self.cluster.cli("import", "-", "--key-field", "1", stdin=b"1,Ada\n2,Bo\n"), "say --no-header")
        self.assertEqual(read("1,Ada\n", "--key-field", "1", "--no-header"), {"1": '{"2":"Ada"}'})
        self.assertEqual(read("1,name\n7,Ada\n", "--key-field", "1", "--skip-lines", "1", "--columns", "1,name"), {"7": '{"name":"Ada"}'})
        self.assert_exit(2, self.cluster.cli("import", "-", "--dry-run", "--key-field", "1", stdin=b"0,1\na,b\n"), "looks like a row")

    def test_stray_spaces_and_repeated_keys_are_told(self):
        table = b"twice,1\nspaced ,2\ntwice,3\n"
        said = self.cluster.cli("import", "-", "--no-header", "--duplicates", "last", stdin=table)
        self.assert_exit(0, said, "part of the key: 1, first in line 2")
        self.assert_exit(0, said, "replace the earlier row: 1, first in line 3")
        self.assertEqual(json.loads(self.cluster.cli("import", "-", "--no-header", "--duplicates", "last", "-o", "json",
                                                     stdin=table).stdout),
                         {"imported": 3, "failed": 0, "keys_with_spaces": 1, "repeated_keys": 1})
        for row, flags in ((b'{"key":"spaced ","value":"x"}', []), (b"key,value\nspaced ,eA==", ["--base64", "value"])):
            self.assert_exit(0, self.cluster.cli("import", "-", *flags, stdin=row + b"\n"), "part of the key: 1")
        self.assert_exit(0, self.cluster.cli("delete", "--from", "-", stdin=b"twice\nspaced \n"), "part of the key: 1, first in line 2")

    def test_tables_and_arrays(self):
        table = self.path("people.csv", "Staff\r\n\r\nid;name\r\n7;Zoë\r\n8;\"a;b\"\r\n".encode("utf-16"))
        self.assert_exit(2, self.cluster.cli("import", table), "Its header has: id, name")
        shown = self.cluster.cli("import", table, "--key-field", "id", "--dry-run")
        self.assert_exit(0, shown)
        self.assertEqual(json.loads(shown.stdout.splitlines()[0]), {"key": "7", "value": '{"name":"Zoë"}'})
        self.assert_exit(3, self.cluster.cli("get", "7"))
        self.assertEqual(self.cluster.cli("import", table, "--key-field", "id", "--value-field", "name").stdout, b"imported 2, failed 0\n")
        self.assertEqual(self.cluster.cli("get", "7").stdout, "Zoë".encode())
        self.assertEqual(self.cluster.cli("get", "8").stdout, b"a;b")
        packed = self.path("array.json.gz", gzip.compress(b'[{"key": "z", "flags": 0, "value": "eA=="}]'))
        said = self.cluster.cli("import", packed)
        self.assert_exit(0, said)
        self.assertEqual(self.cluster.cli("get", "z").stdout, b"eA==")
        self.assert_exit(0, self.cluster.cli("import", packed, "--base64", "value"))
        self.assertEqual(self.cluster.cli("get", "z").stdout, b"x")

    def test_the_last_row_of_a_key_stays(self):
        lines = b"".join(b'{"key":"same","value":"%d"}\n' % i for i in range(1000))
        self.assertEqual(self.cluster.cli("import", "-", "--duplicates", "last", stdin=lines).stdout, b"imported 1000, failed 0\n")
        self.assertEqual(self.nodes[0].values(b"same", r=ALL), [b"999"])

    def test_rows_of_one_key_must_be_identical(self):
        self.assert_exit(0, self.cluster.cli("import", "-", stdin=b"key,value\nu1,a\nu1,a\n"))
        self.assert_exit(2, self.cluster.cli("import", "-", stdin=b"key,value\nu2,a\nu2,b\n"), "line 3: repeats the key")
        self.assertEqual(self.rows(b"u"), {b"u1": [b"a"], b"u2": [b"a"]})
        revoked = b"key,value,expires_at\nu3,live,\nu3,revoked,1000000000000\n"
        self.assert_exit(0, self.cluster.cli("import", "-", "--duplicates", "last", stdin=revoked))
        self.assertEqual(self.nodes[0].values(b"u3"), [])
        many = b"key,value\n" + b"".join(b"%d,v\n" % i for i in range(900_001))
        self.assert_exit(0, self.cluster.cli("import", "-", "--dry-run", stdin=many, seconds=60), "only the first 900,000 keys")

    def test_rejected_rows_can_be_imported_again(self):
        long = "x" * (2 << 20)
        source = self.path("mixed.jsonl", b'{"key":"r1","value":"1"}\nnonsense\n{"key":"r2","value":"%s"}\n' % long.encode())
        rejects = self.path("rejects.jsonl")
        self.assert_exit(2, self.cluster.cli("import", source, "--rejects", source), "names the input file")
        self.assert_exit(2, self.cluster.cli("import", source, "--rejects", rejects), "line 3")
        with open(rejects, encoding="utf-8") as file:
            wrong, large = [json.loads(line) for line in file]
        self.assertEqual(wrong, {"text": "nonsense", "line": 2, "error": "is not a JSON object"})
        self.assertEqual((large["key"], large["value"], large["line"]), ("r2", long, 3))
        self.path("rejects.jsonl", json.dumps({**large, "value": "short"}).encode())
        self.assertEqual(self.cluster.cli("import", rejects).stdout, b"imported 1, failed 0\n")
        table = self.path("cells.csv", b"id,name\n1,a\n2,b,c\n")
        self.assert_exit(2, self.cluster.cli("import", table, "--key-field", "id", "--rejects", rejects), "rows of another import")
        os.unlink(rejects)
        self.assert_exit(2, self.cluster.cli("import", table, "--key-field", "id", "--rejects", rejects), "has 3 cells")
        with open(rejects, encoding="utf-8") as file:
            mended = file.read().replace("2,b,c", "r3,b")
        self.assertEqual(self.cluster.cli("import", "-", stdin=mended.encode()).stdout, b"imported 1, failed 0\n")
        self.assertEqual(self.rows(b"r"), {b"r1": [b"1"], b"r2": [b"short"], b"r3": [b'{"name":"b"}']})

    def test_a_corrected_reject_has_the_value_of_a_clean_row(self):
        for number, (table, flags, value) in enumerate((
                (b'key\tvalue\nc0\t"v"\tstray\n', ["--no-quotes"], b'"v"'),
                (b"key\tvalue\nc1\t1\\n2\tstray\n", ["--escapes"], b"1\n2"),
                (b"0,a,x\n1,c2,y,stray\n", ["--columns", ",key,value"], b"y"))):
            rejects = self.path(f"corrected{number}.jsonl")
            self.assert_exit(2, self.cluster.cli("import", "-", *flags, "--rejects", rejects, stdin=table))
            with open(rejects, "rb") as file:
                corrected = file.read().replace(b"\\tstray", b"").replace(b",stray", b"")
            self.assert_exit(0, self.cluster.cli("import", "-", stdin=corrected))
            self.assertEqual(self.nodes[0].values(b"c%d" % number), [value])

    def test_advice_gives_the_values_of_a_clean_file(self):
        table = "Report\n\nid;it's a name\nq1;a\nq2;\"b\nq7;0%s\nq3;c\n"
        stopped = self.cluster.cli("import", "-", "--key-field", "id", stdin=(table % "").encode())
        self.assert_exit(2, stopped, "line 5 has a quote that is not closed")
        self.assertEqual(set(self.rows(b"q")), {b"q1"})
        options = shlex.split(stopped.stderr.split("from that row, add ")[1].split(" (INVALID_ARGUMENT)")[0])
        resumed = self.cluster.cli("import", "-", "--key-field", "id", *options, stdin=(table % '"').encode())
        self.assertEqual(resumed.stdout, b"imported 2, failed 0\n")
        names = {b"q1": b"a", b"q2": rb"b\nq7;0", b"q3": b"c"}
        self.assertEqual(self.rows(b"q"), {key: [b'{"it\'s a name":"%s"}' % name] for key, name in names.items()})
        number = b'{"key":41,"value":"Ada"}\n'
        advice = self.cluster.cli("import", "-", stdin=number).stderr.split("not a string: ")[1].split(" takes it")[0]
        self.assert_exit(0, self.cluster.cli("import", "-", *advice.split(), stdin=number))
        self.assertEqual(self.nodes[0].values(b"41"), [b"Ada"])

    def test_each_doubt_is_an_error_whose_option_settles_it(self):
        for table, option, value in ((rb'a,say \"hi\"', ["--escapes"], 'say "hi"'),
                                     (b"a\tC:\\temp", ["--no-escapes"], "C:\\temp"),
                                     (b"a;1,5\nb;2,5", ["--separator", ";"], "1,5"),
                                     (b'a\t"Hello" she said', ["--no-quotes"], '"Hello" she said'),
                                     (b'a\t"1\nb\t2"', ["--quotes"], "1\nb\t2")):
            command = ("import", "-", "--no-header", "--dry-run")
            self.assert_exit(2, self.cluster.cli(*command, stdin=table), option[0])
            settled = self.cluster.cli(*command, *option, stdin=table)
            self.assert_exit(0, settled)
            self.assertEqual(json.loads(settled.stdout.splitlines()[0]), {"key": "a", "value": value})
        self.assert_exit(2, self.cluster.cli("delete", "--from", "-", stdin=b"Zo\xeb\n"), "line 1 is not UTF-8")

    def test_a_killed_import_goes_on(self):
        source = self.path("many.csv", b"key,value\n" + b"".join(b"m%d,%d\n" % (i, i) for i in range(ROWS)))
        place = source + ".gyre-import"

        def done():
            try:
                with open(place, encoding="utf-8") as file:
                    return json.load(file)["done"]
            except FileNotFoundError:
                return 0

        process = subprocess.Popen([*self.command, "import", source], stdout=subprocess.DEVNULL, env=ENVIRONMENT)
        wait_until("some thousand rows are written", lambda: done() > 3000, eager=True)
        process.send_signal(signal.SIGKILL)
        process.wait(10)
        before = done()
        self.assertLess(before, ROWS)
        result = self.cluster.cli("-o", "json", "import", source, "--resume", seconds=60)
        self.assert_exit(0, result)
        self.assertEqual(json.loads(result.stdout), {"imported": ROWS - before, "failed": 0})
        self.assertEqual(self.rows(b"m"), {b"m%d" % i: [b"%d" % i] for i in range(ROWS)})
        self.assertFalse(os.path.exists(place))
        self.assert_exit(2, self.cluster.cli("import", "-", "--resume", stdin=b""), "needs a file")

    def interrupted(self, keyspace):
        """Imports an invalid row, a row that misses its quorum, and another invalid row. Returns the command that resumes."""
        self.cluster.create_keyspace(keyspace, n=3, w=ALL, strict=True)
        command = ("-k", keyspace, "import", self.path(keyspace + ".csv", b"key,value\n,1\ngood,2\n,3\n"), "--resume")
        self.nodes[2].kill()
        for _ in range(2):
            self.assert_exit((5, 6), self.cluster.cli("--timeout", "1s", *command), "--resume continues after row 1 ")
        self.cluster.start()
        return command

    def test_a_resumed_import_counts_earlier_failures_once(self):
        result = self.cluster.cli(*self.interrupted("flawed"))
        self.assert_exit(2, result, "warning: rows that failed before the interruption are not counted here: 1. ")
        self.assertEqual(result.stdout, b"imported 1, failed 1\n")

    def test_it_does_not_resume_in_a_keyspace_that_was_created_again(self):
        command = self.interrupted("again")
        self.cluster.drop_keyspace("again")
        self.cluster.create_keyspace("again", n=3)
        self.assert_exit(1, self.cluster.cli(*command), "so it lacks the earlier rows; import the whole file, without --resume")
        self.assertEqual(self.nodes[0].values(b"good", keyspace="again"), [])
        with open(self.path("again.csv.gyre-import"), encoding="utf-8") as file:
            saved = json.load(file)
        as_in_0_5 = {name: saved[name] for name in ("of", "done", "begun", "rejects_bytes")}
        self.path("again.csv.gyre-import", json.dumps(as_in_0_5).encode())
        self.assertEqual(self.cluster.cli(*command).stdout, b"imported 1, failed 1\n")

    def test_goes_on_while_a_replica_is_down(self):
        source = self.path("down.csv", b"key,value\n" + b"".join(b"w%d,%d\n" % (i, i) for i in range(100)))
        self.cluster.kill_all()
        failed = self.cluster.cli("--timeout", "200ms", "-o", "json", "import", source)
        self.assertEqual((failed.code, list(json.loads(failed.stderr.splitlines()[-1]))), (5, ["error"]))
        self.assert_exit(5, self.cluster.cli("--timeout", "200ms", "import", source), "--resume continues")
        for node in self.nodes[:2]:
            node.start()
        self.cluster.wait_connected(self.nodes[:2])
        self.assert_exit(0, self.cluster.cli("import", source, "--resume"))
        self.assertEqual(self.nodes[0].values(b"w99"), [b"99"])

    def test_goes_on_after_an_outage(self):
        source = self.path("outage.jsonl", b"".join(b'{"key":"o%d","value":"%d"}\n' % (i, i) for i in range(ROWS)))
        process = subprocess.Popen([*self.command, "--timeout", "500ms", "import", source], stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, env=ENVIRONMENT)
        wait_until("some rows are written", lambda: self.nodes[0].values(b"o2000"), eager=True)
        for node in self.nodes:
            node.kill()
        said = process.communicate(timeout=60)[1]
        self.assertIn(process.returncode, (5, 6), said)
        self.assertIn(b"--resume continues", said)
        # This one rejects its first row, and is long enough to give up before its end.
        faulty = self.path("faulty.csv", b"key,value\n,0\n" + b"".join(b"z%d,v\n" % i for i in range(1600)))
        with_rejects = ("import", faulty, "--rejects", self.path("faulty-rejects.jsonl"))
        self.assert_exit(5, self.cluster.cli("--timeout", "200ms", *with_rejects), "--resume continues")
        self.cluster.start()
        self.assert_exit(0, self.cluster.cli(*with_rejects, "--resume"), "rows that failed before the interruption")
        result = self.cluster.cli("import", source, "--resume", seconds=60)
        self.assert_exit(0, result)
        self.assertEqual(self.rows(b"o"), {b"o%d" % i: [b"%d" % i] for i in range(ROWS)})

    def test_rows_are_written_as_they_come(self):
        process = subprocess.Popen([*self.command, "import", "-"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=ENVIRONMENT)
        process.stdin.write(b'{"key":"slow","value":"1"}\n')
        process.stdin.flush()
        wait_until("the row is there", lambda: self.nodes[0].values(b"slow"))
        self.assertEqual((process.communicate(timeout=10)[0], process.returncode), (b"imported 1, failed 0\n", 0))


class Export(Bulk):
    def test_a_file_is_replaced_when_the_new_one_is_whole(self):
        self.cluster.cli("put", "k", "v")
        kept = self.path("kept.jsonl")
        self.assert_exit(0, self.cluster.cli("export", kept))
        with open(kept, "rb") as file:
            before = file.read()
        self.assertIn(b'{"key":"k","value":"v"}\n', before)
        self.assert_exit(2, self.cluster.cli("-k", "absent", "export", kept), "absent")
        for node in self.nodes:
            node.pause()
        self.assert_exit(5, self.cluster.cli("--timeout", "200ms", "export", kept))
        for node in self.nodes:
            node.resume()
        with open(kept, "rb") as file:
            self.assertEqual(file.read(), before)
        self.assertEqual([name for name in os.listdir(self.cluster.directory) if name.endswith(".gyre-part")], [])

    def test_a_replaced_file_keeps_its_owner(self):
        owned = self.path("owned.jsonl", b"")
        owner = (65534, 65534) if os.getuid() == 0 else (os.getuid(), max(os.getgroups(), default=os.getgid()))
        os.chown(owned, *owner)
        os.chmod(owned, 0o640)
        self.assert_exit(0, self.cluster.cli("export", owned))
        now = os.stat(owned)
        self.assertEqual((now.st_uid, now.st_gid, now.st_mode & 0o777), (*owner, 0o640))

    def test_stdout_by_a_name(self):
        self.cluster.cli("put", "named", "v")
        link = os.path.join(self.cluster.directory, "link")
        os.symlink("/proc/self/fd/1", link)
        both = self.path("both", b"before\n")
        result = run(["bash", "-c", '("$@" "$0"; "$@" "$0") >> ' + both, link, *self.command, "export"])
        self.assertEqual(result.code, 0, result)
        with open(both, "rb") as file:
            lines = file.read().splitlines()
        self.assertEqual((lines[0], lines.count(b'{"key":"named","value":"v"}')), (b"before", 2))
        self.assertTrue(os.path.islink(link))

    def test_one_that_has_read_enough_ends_a_scan(self):
        lines = b"".join(b'{"key":"h%d","value":"%s"}\n' % (i, b"x" * 200) for i in range(3000))
        self.assert_exit(0, self.cluster.cli("import", "-", stdin=lines))
        result = run(["bash", "-c", '"$@" | head -1; echo "${PIPESTATUS[0]}"', "bash", *self.command, "scan"])
        self.assertEqual((result.stderr, result.stdout.splitlines()[1]), ("", b"141"))


class Warnings(Bulk):
    def test_a_repository_named_dash(self):
        result = run(["env", "-C", self.cluster.directory, *self.command, "cluster", "backup", "-"])
        self.assert_exit(2, result, "./-")

    def test_an_invisible_character_in_a_new_passphrase(self):
        backup = ("cluster", "backup", self.path("vault"), "--passphrase-file", self.path("pasted", "seven green\u00a0lanterns".encode()))
        self.assert_exit(0, self.cluster.cli(*backup), "no-break space")
        again = self.cluster.cli(*backup)
        self.assertEqual((again.code, "no-break space" in again.stderr), (0, False))

    def test_create_a_keyspace_if_it_does_not_exist(self):
        create = ("-o", "json", "keyspace", "create", "once", "--if-not-exists", "--r", "one", "--w", "2")
        first, second = self.cluster.cli(*create), self.cluster.cli(*create)
        self.assertEqual((first.code, second.code, second.stderr, second.stdout), (0, 0, "", first.stdout))
        self.assert_exit(2, self.cluster.cli(*create, "--ttl", "30ms"), "--ttl")
        self.assert_exit(1, self.cluster.cli(*create, "--partition-until", "/"), "partition")
        other = self.cluster.cli(*create, "--ttl", "30s")
        self.assert_exit(0, other, "was not changed: ttl_ms is 0, not 30000")
        self.assertEqual(other.stdout, first.stdout)
        self.assertNotEqual(self.cluster.cli("keyspace", "create", "once").code, 0)


class ManyKeys(Bulk):
    def test_a_key_in_brackets(self):
        for key in ("[x]", "x", "[]"):
            self.assert_exit(0, self.cluster.cli("put", key, key))
        self.assertEqual(self.cluster.cli("get", "[x]").stdout, b"[x]")
        self.assertEqual([json.loads(line)["key"] for line in self.cluster.cli("get", "[x]", "[]").stdout.splitlines()], ["[x]", "[]"])
        self.assert_exit(0, self.cluster.cli("delete", "[x]"))
        self.assertEqual([self.cluster.cli("get", key).code for key in ("[x]", "x", "[]")], [3, 0, 0])

    def test_get(self):
        self.cluster.cli("put", "g1", "1")
        self.cluster.cli("put", "g2", "2")
        result = self.cluster.cli("get", "g2", "absent", "g1")
        self.assertEqual(result.code, 3)
        self.assertEqual([(row["key"], [value["value"] for value in row["values"]]) for row in map(json.loads, result.stdout.splitlines())],
                         [("g2", ["2"]), ("absent", []), ("g1", ["1"])])
        for keys in (b"g1\r\n \ng2\n", b'{"key":"g1"}\n{"key":"g2","value":"2"}\n'):
            listed = self.cluster.cli("get", "--from", "-", stdin=keys)
            self.assert_exit(0, listed)
            self.assertEqual([json.loads(line)["key"] for line in listed.stdout.splitlines()], ["g1", "g2"])
        self.assert_exit(2, self.cluster.cli("get", "--from", "-", stdin=b'{"key":"g1"}\n{"key":"g2"\n'), "line 2 is not JSON")
        self.assert_exit(2, self.cluster.cli("get", "--from", "-", stdin=b'[\n{"key":"g1"}\n]\n'), "JSON array")
        listed = b'["no\\nsuch", 404, {"key": "none"}]'
        refused = self.cluster.cli("delete", "--from", "-", stdin=listed)
        self.assert_exit(2, refused, "JSON array")
        converted = run(["jq", "-c", refused.stderr.split("'")[1]], stdin=listed).stdout
        self.assertEqual(converted, b'{"key":"no\\nsuch"}\n{"key":"404"}\n{"key":"none"}\n')
        self.assert_exit(0, self.cluster.cli("delete", "--from", "-", stdin=converted))
        self.assert_exit(2, self.cluster.cli("delete", "--from", "-", stdin=b'"g1"\n'), "line 1 is in quotes")

    def test_delete(self):
        for i in range(5):
            self.cluster.cli("put", f"d{i}", "v")
        self.assertEqual(self.cluster.cli("delete", "d0", "d1").stdout, b"deleted 2\n")
        self.assertEqual(self.cluster.cli("-o", "json", "delete", "--from", self.path("keys", b"d2\n")).stdout,
                         b'{"deleted":1,"failed":0}\n')
        self.assertEqual(set(self.rows(b"d")), {b"d3", b"d4"})
        self.assert_exit(2, self.cluster.cli("delete", "--prefix", "d"), "--yes")
        self.assert_exit(2, self.cluster.cli("delete", "--prefix", "d", "d3"), "cannot be combined with other keys")
        self.assertEqual(set(self.rows(b"d")), {b"d3", b"d4"})
        for answer, code, left in (("\n", 1, {b"d3", b"d4"}), ("y\n", 0, set())):
            terminal = Terminal([*self.command, "delete", "--prefix", "d"], ENVIRONMENT)
            self.addCleanup(terminal.close)
            terminal.until('delete 2 keys of keyspace "default" that begin with "d". Go ahead? [y/N] ')
            terminal.type(answer)
            self.assertEqual(terminal.read()[1], code)
            self.assertEqual(set(self.rows(b"d")), left)
        self.cluster.cli("put", "d5", "v")
        self.assertEqual(self.cluster.cli("delete", "--prefix", "d", "--yes").stdout, b"deleted 1\n")


if __name__ == "__main__":
    unittest.main()
