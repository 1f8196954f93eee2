"""Backups, prunes and restores that are killed, whose bucket is unreliable, or whose nodes go away.

BACKUP_SEED chooses other moments.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import signal
import tempfile
import threading
import time
import unittest

from backing_up import ALL, LONG_SECONDS, Repository, contents, load
from buckets import FaultyProxy, Minio, need_minio
from cases import ClusterTest
from cluster import GYRED
from encrypting import PASSPHRASE, cheap_key_files

SEED = int(os.environ.get("BACKUP_SEED", 1))
KILLED_AT = os.path.join(os.path.dirname(GYRED), "tests/integration/libkilled_at.so")
KILLS_OF_EACH = 10
AS_COPY = ("--only", "default", "--as", "copy")
KEEP_ONE = ("--keep", 1, "--keep-for", "0s")


class Faults(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.minio = cls.enterClassContext(Minio())
        load(cls.nodes[0], b"key", 5000, w=ALL)
        for i in range(30):
            context = cls.nodes[0].get(b"cart-%d" % i).context
            for value in (b"milk", b"bread"):
                cls.nodes[0].put(b"cart-%d" % i, value, context=context, ttl_ms=3_600_000, w=ALL)

    def setUp(self):
        super().setUp()
        self.chance = random.Random(SEED)
        self.bucket = "s3://backups/" + self.id()
        self.proxy = self.enterContext(FaultyProxy(self.minio, SEED, rate=0))

    def change(self):
        """Returns what the cluster holds afterwards."""
        load(self.nodes[0], b"key", self.chance.choice((3, 30, 600)), self.chance.randbytes(20), w=ALL)
        self.nodes[0].delete(b"key-%d" % self.chance.randrange(5000), w=ALL)
        return contents(self.nodes[0])

    def assert_restores(self, repository, number, want):
        repository.restore(self.cluster, *AS_COPY, "--generation", number)
        self.assertTrue(contents(self.nodes[1], "copy") == want, f"generation {number}")
        self.cluster.drop_keyspace("copy")

    def kill_30_times(self, location, environment):
        """The first run of each command only counts its steps. A moment that a later one outlives is no kill."""
        repository = Repository(location, environment)
        states = {repository.backup(self.cluster)["generation"]: contents(self.nodes[0])}
        kills, steps = collections.Counter(), {}

        def kill(command, *flags, cluster=None):
            moment = self.chance.randint(1, steps[command]) if command in steps else 0
            dying = Repository(location, {**environment, "LD_PRELOAD": KILLED_AT, "KILLED_AT": str(moment)})
            result = dying.run(command, *flags, cluster=cluster)
            self.assertIn(result.code, (0, -signal.SIGKILL), result)
            kills[command] += result.code != 0
            if result.code == 0:
                steps[command] = int(result.stderr)
            repository.must("check")

        for _ in range(4 * KILLS_OF_EACH):
            if kills and min(kills.values()) >= KILLS_OF_EACH:
                break
            state = self.change()
            kill("backup", "--no-prune", cluster=self.cluster)
            newest = repository.backup(self.cluster, "--no-prune")["generation"]
            kill("prune", *KEEP_ONE)
            kill("restore", "--yes", *AS_COPY, "--generation", newest, cluster=self.cluster)
            for number in reversed(repository.numbers()):
                self.assert_restores(repository, number, states.setdefault(number, state))
            self.assertEqual(repository.must("prune", *KEEP_ONE)["postponed"], "")
        self.assertGreaterEqual(min(kills.values()), KILLS_OF_EACH, kills)
        print(f"seed {SEED}, kills: {dict(kills)}, of about so many steps: {steps}")

    def test_kills_in_a_directory(self):
        with tempfile.TemporaryDirectory(prefix="gyre-backup-test-") as path:
            self.kill_30_times(path, {})

    def test_kills_in_a_bucket(self):
        self.kill_30_times(self.bucket, self.minio.environment)

    def passphrase_in_a_file(self):
        """A passphrase command would be killed and counted, too."""
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-backup-test-")), "passphrase")
        file.write_text(PASSPHRASE)
        return {"GYRE_PASSPHRASE_FILE": str(file)}

    def test_kills_in_an_encrypted_directory(self):
        with tempfile.TemporaryDirectory(prefix="gyre-backup-test-") as path:
            pathlib.Path(path, "encrypted-keys").mkdir()
            for name, file in cheap_key_files().items():
                pathlib.Path(path, name).write_bytes(file)
            self.kill_30_times(path, self.passphrase_in_a_file())

    def test_kills_in_an_encrypted_bucket(self):
        for name, file in cheap_key_files().items():
            self.minio.s3.put_object(Bucket="backups", Key=f"{self.id()}/{name}", Body=file)
        self.kill_30_times(self.bucket, {**self.minio.environment, **self.passphrase_in_a_file()})

    def test_a_bucket_that_answers_503_cuts_replies_and_hangs(self):
        self.proxy.rate = 0.15
        repository = Repository(self.bucket, self.proxy.environment)
        states = {}
        for _ in range(3):
            state = self.change()
            taken = repository.backup(self.cluster, "--keep", 2, "--keep-for", "0s")
            self.assertEqual(taken["warnings"], [])
            states[taken["generation"]] = state
        self.assertEqual(repository.numbers(), [2, 3])
        for number in (2, 3):
            self.assert_restores(repository, number, states[number])
        self.assertEqual(self.proxy.faults.keys(), FaultyProxy.KINDS.keys())
        print(dict(self.proxy.faults))

    @contextlib.contextmanager
    def stopped_at(self, request, command, *flags):
        """The command stands at its first request with that method and part of a path. Then it must succeed: `result` is its JSON."""
        reached, go_on, answer = threading.Event(), threading.Event(), self.proxy.answer

        def gate(each):
            if each.command == request[0] and request[1] in each.path:
                reached.set()
                go_on.wait(LONG_SECONDS)
            return answer(each)

        self.proxy.answer = gate
        self.addCleanup(go_on.set)
        repository = Repository(self.bucket, {**self.proxy.environment, "S3_STALL_SECONDS": "120"})
        with repository.running(command, *flags, cluster=self.cluster) as process:
            self.assertTrue(reached.wait(LONG_SECONDS))
            yield Repository(self.bucket, self.minio.environment)
            go_on.set()
            said, errors = process.communicate(timeout=LONG_SECONDS)
            self.assertEqual(process.returncode, 0, errors)
        self.result = json.loads(said)

    def read_last(self):
        return max(self.nodes, key=lambda node: node.topology().answered_by)

    def test_a_backup_outlives_a_restart(self):
        for flag, end in (("--hold", "stop"), ("--no-hold", "kill")):
            state, node = self.change(), self.read_last()
            with self.stopped_at(("PUT", "/packs/"), "backup", flag) as repository:
                getattr(node, end)()
                node.start()
                restarted_ms = time.time() * 1000
            self.cluster.start()
            self.assertEqual((self.result["nodes"], self.result["held"]), (3, flag == "--hold"))
            self.assertGreater(repository.must("list")["generations"][-1]["made_at_ms"], restarted_ms)
            self.assert_restores(repository, self.result["generation"], state)

    def test_a_backup_goes_on_without_a_member_that_dies(self):
        state = self.change()
        with self.stopped_at(("PUT", "/packs/"), "backup", "--skip-down", "--wait", "0s") as repository:
            self.read_last().kill()
        self.cluster.start()
        self.assertEqual((self.result["nodes"], len(self.result["left_out"])), (2, 1))
        self.assert_restores(repository, 1, state)

    def test_a_prune_spares_a_running_backup_and_a_running_restore(self):
        Repository(self.bucket, self.minio.environment).backup(self.cluster)
        state = self.change()
        with self.stopped_at(("PUT", "/generations/"), "backup") as repository:
            self.assertIn("is running", repository.must("prune")["postponed"])
        with self.stopped_at(("GET", "/packs/"), "restore", *AS_COPY):
            self.change()
            self.assertEqual(repository.backup(self.cluster, *KEEP_ONE)["pruned"]["in_use"], [2])
            self.assert_exit(1, repository.run("forget", 2, "--yes"), "a restore is reading generation 2")
        self.assertTrue(contents(self.nodes[0], "copy") == state)
        self.cluster.drop_keyspace("copy")

    def test_a_resumed_restore_writes_again_what_was_deleted_behind_its_place(self):
        repository = Repository(self.bucket, self.minio.environment)
        repository.backup(self.cluster)
        with self.stopped_at(("DELETE", "/restores/"), "restore", *AS_COPY):
            place, = self.minio.s3.list_objects_v2(Bucket="backups", Prefix=self.id() + "/restores/")["Contents"]
            saved = self.minio.s3.get_object(Bucket="backups", Key=place["Key"])["Body"].read()
        self.minio.s3.put_object(Bucket="backups", Key=place["Key"], Body=saved)  # as if it had been killed there
        for key in list(contents(self.nodes[0], "copy"))[::50]:
            self.nodes[0].delete(key, keyspace="copy", w=ALL)
        self.assert_restores(repository, 1, contents(self.nodes[0]))

    def test_a_restore_does_not_go_on_with_a_backup_of_its_own_unfinished_work(self):
        repository = Repository(self.bucket, self.minio.environment)
        self.cluster.create_keyspace("orders", n=3, w=ALL, strict=True)
        self.addCleanup(self.cluster.drop_keyspace, "orders")
        self.nodes[0].put(b"order", b"paid", keyspace="orders")
        repository.backup(self.cluster)
        self.nodes[0].delete(b"order", keyspace="orders")
        self.nodes[2].kill()
        self.assert_exit((5, 6), repository.run("restore", "--only", "orders", "--timeout", "1s", cluster=self.cluster),
                         "resumes the restore")
        self.cluster.start()
        repository.backup(self.cluster)
        self.assert_exit(1, repository.run("restore", "--only", "orders", cluster=self.cluster), "Go on with --generation 1")
        self.assertTrue(repository.restore(self.cluster, "--only", "orders", "--generation", 1)["resumed"])
        self.assertEqual(self.nodes[0].values(b"order", keyspace="orders"), [b"paid"])


if __name__ == "__main__":
    need_minio()
    unittest.main()
