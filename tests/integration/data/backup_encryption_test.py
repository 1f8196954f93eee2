"""Encrypted repositories, in a directory and in a bucket. Their kills are in backup_faults_test.py."""

import contextlib
import hashlib
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import termios
import unittest

from backing_up import ALL, LONG_SECONDS, Repository, contents, saved_nodes
from buckets import BUCKET, Minio, need_minio
from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, GYRED
from encrypting import PASSPHRASE, SAMPLE_KEY, WITH_PASSPHRASE, Key, cheap_key_files, load_orders
from pages import read
from releases import needs_programs
from terminal import Terminal

KEYSPACE = "purchases"
AS_COPY = ("--only", KEYSPACE, "--as", "copy")
EXIT_PERMISSION = 7


def vectors():
    chunk = bytes.fromhex("010d0000000100000000000000056b017247e57c9533ee2a1d")
    frame = bytes.fromhex("28b52ffd2019c90000") + chunk
    return {"key file": SAMPLE_KEY.file(PASSPHRASE, 4, bytes([1] * 24)),
            "object": SAMPLE_KEY.header + SAMPLE_KEY.seal(b"hello", b"objectrestores/a", bytes([2] * 24)),
            "chunk": SAMPLE_KEY.seal(frame, b"chunk" + hashlib.sha256(chunk).digest(), bytes([3] * 24)),
            "hidden name": SAMPLE_KEY.derive(b"namehello")[:8]}


class InDirectory(Repository):
    def objects(self):
        root = pathlib.Path(self.location)
        return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}

    def write(self, objects):
        for name, content in objects.items():
            path = pathlib.Path(self.location, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)

    def remove(self, name):
        pathlib.Path(self.location, name).unlink()


class InBucket(Repository):
    def __init__(self, minio, prefix):
        super().__init__(f"s3://{BUCKET}/{prefix}", {**minio.environment, **WITH_PASSPHRASE})
        self.s3, self.prefix = minio.s3, prefix + "/"

    def objects(self):
        return {each["Key"].removeprefix(self.prefix): self.s3.get_object(Bucket=BUCKET, Key=each["Key"])["Body"].read()
                for each in self.s3.list_objects_v2(Bucket=BUCKET, Prefix=self.prefix)["Contents"]}

    def write(self, objects):
        for name, content in objects.items():
            self.s3.put_object(Bucket=BUCKET, Key=self.prefix + name, Body=content)

    def remove(self, name):
        self.s3.delete_object(Bucket=BUCKET, Key=self.prefix + name)


def without_passphrase(repository):
    return Repository(repository.location, dict(repository.environment.items() - WITH_PASSPHRASE.items()))


class Encrypted(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.minio = cls.enterClassContext(Minio())
        cls.cluster.create_keyspace(KEYSPACE, n=3)
        load_orders(cls.nodes[0], 2000, keyspace=KEYSPACE, w=ALL)

    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-backup-test-")))
        self.directory = InDirectory(self.home / "vault", WITH_PASSPHRASE)
        self.both = (self.directory, InBucket(self.minio, self.id()))

    def begin(self, repository):
        repository.write(cheap_key_files())
        self.assertEqual(repository.backup(self.cluster)["warnings"], [])
        return repository.objects()

    def assert_restores(self, repository, *flags):
        repository.restore(self.cluster, *AS_COPY, *flags)
        self.assertTrue(contents(self.nodes[0], "copy") == contents(self.nodes[0], KEYSPACE))
        self.cluster.drop_keyspace("copy")

    def assert_all_commands_fail(self, repository, code, words):
        for command in ("backup", "restore"):
            self.assert_exit(code, repository.run(command, cluster=self.cluster), words)
        for flags in (["list"], ["check"], ["prune"], ["forget", 1, "--yes"]):
            self.assert_exit(code, repository.run(*flags), words)

    def test_the_manual_has_the_test_vectors(self):
        self.assertIn("".join(f"{name}\n{each.hex()}\n" for name, each in vectors().items()), read("docs/design/backup-format.md"))

    def test_it_shows_nothing_takes_half_the_space_and_shares_chunks(self):
        plain = InDirectory(self.home / "plain")
        plain.backup(self.cluster)
        plain_bytes = b"".join(plain.objects().values())
        for repository in self.both:
            first = repository.backup(self.cluster)
            stored = b"".join(name.encode() + content for name, content in repository.objects().items())
            for secret in (KEYSPACE.encode(), b"order-", b"example.com", self.nodes[0].topology().answered_by.encode()):
                self.assertEqual((secret in plain_bytes, secret in stored), (True, False), secret)
            print(f"{len(stored)} bytes instead of {len(plain_bytes)}")
            self.assertLessEqual(len(stored), len(plain_bytes) / 2)
            self.nodes[0].put(b"order-7", b"{}", keyspace=KEYSPACE, w=ALL)
            self.assertEqual(repository.backup(self.cluster)["reused"], first["files"] - 1)
            self.assert_restores(repository)

    def test_another_implementation_reads_it(self):
        self.directory.backup(self.cluster)
        objects = self.directory.objects()
        file, = {objects.pop(name) for name in list(objects) if "keys/" in name}
        self.assertEqual(file[13], 17)
        key = Key.of_file(file, PASSPHRASE)
        opened = InDirectory(self.home / "opened")
        opened.write({name.removeprefix("encrypted-"): content if "packs/" in name else key.open_object(name, content)
                      for name, content in objects.items()})
        keys = 0
        for chunk in next(saved_nodes(opened.location)).runs[""]:
            content = key.open_chunk(bytes.fromhex(chunk.sha256), chunk.pack.read_bytes()[chunk.offset:][:chunk.bytes])
            self.assertEqual(hashlib.sha256(content).hexdigest(), chunk.sha256)
            keys += content.count(b"order-")
        self.assertEqual(keys, 2000)

    def test_a_changed_swapped_or_cut_object_stops_a_restore_before_it_writes(self):
        for repository in self.both:
            first = self.begin(repository)
            self.nodes[0].put(b"order-8", b"{}", keyspace=KEYSPACE, w=ALL)
            repository.backup(self.cluster)
            objects = repository.objects()
            for kind in ("packs/", ".page", ".node", ".jsonl", "keys/"):
                names = [name for name in first if kind in name][:2 if kind in (".jsonl", "keys/") else 1]
                other = next((objects[name] for name in objects if kind in name and name not in first), objects[min(objects)])
                sound = objects[names[0]]
                for bad in (sound[:60] + bytes([sound[60] ^ 1]) + sound[61:], other, sound[:-1]):
                    repository.write(dict.fromkeys(names, bad))
                    result = repository.run("restore", *AS_COPY, "--generation", 1, cluster=self.cluster)
                    self.assert_exit(1, result, "DATA_LOSS")
                    self.assertRegex(result.stderr, f"({'|'.join(names)}) is damaged")
                    self.assert_exit(1, repository.run("check"), "DATA_LOSS")
                repository.write({name: objects[name] for name in names})
            self.assertNotIn("copy", [each.name for each in self.nodes[0].topology().keyspaces])
            self.assertTrue(repository.objects() == objects)

    def test_without_the_passphrase_or_the_key_nothing_changes(self):
        for repository in self.both:
            objects = self.begin(repository)
            wrong = Repository(repository.location, {**repository.environment, "GYRE_PASSPHRASE_COMMAND": "echo wrong horse"})
            self.assert_all_commands_fail(wrong, EXIT_PERMISSION, "the passphrase is wrong")
            self.assert_all_commands_fail(without_passphrase(repository), 2, "give --passphrase-file")
            for name in cheap_key_files():
                repository.remove(name)
            for each in (repository, without_passphrase(repository)):
                self.assert_all_commands_fail(each, 1, "its key files are missing. Put a copy of encrypted-keys/ back")
            repository.write(cheap_key_files())
            self.assertTrue(repository.objects() == objects)
            repository.must("check")

    @needs_programs("CLI_RELEASED")
    def test_the_last_release_reads_it(self):
        for repository in self.both:
            self.begin(repository)
            Repository(repository.location, repository.environment, [os.environ["CLI_RELEASED"]]).must("check")

    def test_a_change_of_the_passphrase_touches_only_the_key_files(self):
        for repository in self.both:
            objects = self.begin(repository)
            self.assertEqual(repository.must("passphrase", "--new-passphrase-command", "echo battery staple")["warnings"], [])
            changed = objects.items() ^ repository.objects().items()
            self.assertEqual([name.partition("/")[0] for name, _ in changed], ["encrypted-keys"] * 4)
            self.assert_exit(EXIT_PERMISSION, repository.run("list"))
            self.assert_restores(repository, "--passphrase-command", "echo battery staple")

    def test_two_first_backups_at_once(self):
        for repository in self.both:
            with contextlib.ExitStack() as stack:
                both = [stack.enter_context(repository.running("backup", cluster=self.cluster)) for _ in range(2)]
                said = [each.communicate(timeout=LONG_SECONDS)[0] for each in both]
            self.assertCountEqual(repository.must("check")["generations"],
                                  [{"generation": json.loads(each)["generation"], "damage": []} for each in said if each])

    def test_the_checkpoint_of_a_restore_shows_nothing(self):
        self.begin(self.directory)
        plain = InDirectory(self.home / "plain")
        plain.backup(self.cluster)
        self.cluster.create_keyspace("copy", n=3, w=ALL, strict=True)
        self.nodes[2].kill()
        found = []
        for repository in (plain, self.directory):
            self.assert_exit((5, 6), repository.run("restore", *AS_COPY, "--timeout", "1s", cluster=self.cluster))
            found += [(os.path.basename(name), b"row_key" in each) for name, each in repository.objects().items() if "restores/" in name]
        self.cluster.start()
        self.addCleanup(self.cluster.drop_keyspace, "copy")
        self.assertEqual(list(dict(found).values()), [True, False], "the names must differ, too")
        self.assertTrue(self.directory.restore(self.cluster, *AS_COPY)["resumed"])

    def test_a_damaged_checkpoint_gets_warnings_and_stops_nothing(self):
        self.begin(self.directory)
        plain = InDirectory(self.home / "plain")
        plain.backup(self.cluster)
        for repository, folder in ((plain, "restores"), (self.directory, "encrypted-restores")):
            name = f"{folder}/restore-{self.nodes[0].topology().cluster_id:016x}.json"
            repository.write({name: b"damaged"})
            warning, = repository.must("prune")["warnings"]
            self.assertIn(name + " is damaged", warning)
            restored = repository.run("restore", "--yes", cluster=self.cluster)
            self.assert_exit(0, restored)
            self.assertIn("interrupted restore is damaged", json.loads(restored.stdout)["warnings"][0])
            self.assertEqual(repository.must("prune")["warnings"], [])

    def test_a_command_that_generates_a_passphrase_locks_nothing(self):
        generate, words = "cat /proc/sys/kernel/random/uuid", "the same passphrase twice"
        self.assert_exit(2, self.directory.run("backup", "--passphrase-command", generate, cluster=self.cluster), words)
        self.assertEqual(self.directory.objects(), {})
        objects = self.begin(self.directory)
        self.assert_exit(2, self.directory.run("passphrase", "--new-passphrase-command", generate), words)
        self.assertTrue(self.directory.objects() == objects)

    def test_a_node_accepts_all_variables_of_the_command_line(self):
        names = re.findall(r"GYRE_[A-Z_]+", subprocess.check_output([GYRE, "help", "environment"], env=ENVIRONMENT, text=True))
        self.assertIn("GYRE_PASSPHRASE_FILE", names)
        variables = dict.fromkeys([*names, "GYRE_PASSPHRASE"], "x")
        subprocess.check_output([GYRED, "--check-config"], env={**ENVIRONMENT, **variables}, cwd=self.home)

    def test_passphrase_files_as_people_save_them(self):
        self.begin(self.directory)
        file, text = self.home / "pass word.txt", PASSPHRASE.encode()
        for saved in (text, text + b"\n", text + b" \r\n", b"\xef\xbb\xbf" + text + b"\r", b"\n\t" + text + b"\n\n",
                      PASSPHRASE.encode("utf-16")):
            file.write_bytes(saved)
            without_passphrase(self.directory).must("list", "--passphrase-file", file)
        new = InDirectory(self.home / "new")
        for saved, words in ((b" \n", "is empty"), (b"# for backups\n" + text, "several lines"), (b"null\n", "fewer than 8"),
                             (PASSPHRASE.encode("utf-16-le"), "save it as UTF-8"),
                             (text + b"\xe4", "save it as UTF-8"), (text + b"\x1a", "control"), (text * 100, "more than 1024")):
            file.write_bytes(saved)
            result = new.run("backup", "--passphrase-file", file, cluster=self.cluster)
            self.assert_exit(2, result, words)
            self.assertNotIn("horse", result.stderr)
        self.assertEqual(new.objects(), {})

    def test_no_slip_leads_to_plain_text(self):
        for environment, flags, words in (({}, ["--passphrase-file", ""], "--passphrase-file"), ({}, ["--encrypt"], "no terminal"),
                                          ({}, ["--passphrase-file", self.home / "missing"], "cannot read"),
                                          ({}, ["--passphrase-command", "echo not logged in; exit 3"], "code 3"),
                                          ({"GYRE_PASSPHRASE_FILE": ""}, [], "is empty"),
                                          ({"GYRE_PASSPHRASE_FILE": "a", **WITH_PASSPHRASE}, [], "both set"),
                                          ({"GYRE_PASSPHRASE": PASSPHRASE}, [], "'printenv GYRE_PASSPHRASE'")):
            new = InDirectory(self.home / "new", environment)
            self.assert_exit((1, 2), new.run("backup", *flags, cluster=self.cluster), words)
            self.assertEqual(new.objects(), {})
        self.begin(self.directory)
        Repository(self.directory.location, new.environment).must("list", "--passphrase-command", "printenv GYRE_PASSPHRASE")
        Repository(new.location).backup(self.cluster)
        self.assert_all_commands_fail(Repository(new.location, WITH_PASSPHRASE), 1, "is not encrypted")
        self.assert_exit(1, Repository(new.location).run("passphrase"), "is not encrypted")

    def test_the_prompt(self):
        def ask(words, *answers):
            command = [GYRE, "--endpoints", self.cluster.endpoints(), *words.split(), self.directory.location]
            with contextlib.closing(Terminal(command, ENVIRONMENT)) as terminal:
                for answer in answers:
                    terminal.until(": ")
                    terminal.type(answer)
                shown, code = terminal.read()
                self.assertNotIn("horse", shown)
                self.assertTrue(termios.tcgetattr(terminal.main)[3] & termios.ECHO)
                return code

        line = PASSPHRASE + "\n"
        self.assertEqual(ask("cluster backup --encrypt", line, "another horse\n"), 2)
        self.assertEqual(ask("cluster backup --encrypt", "half a horse\3"), -signal.SIGINT)
        self.assertEqual(self.directory.objects(), {})
        self.assertEqual(ask("cluster backup --encrypt", line, line), 0)
        self.assertEqual(ask("cluster backup", line), 0)
        self.assertEqual(self.directory.numbers(), [1, 2])


if __name__ == "__main__":
    need_minio()
    unittest.main()
