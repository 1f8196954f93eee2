"""What the SDK builds on in real nodes, the contract that InMemory shares with them, and `gyre lock`."""

import os
import signal
import subprocess
import unittest

import grpc

from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, Cluster, kv_pb2, run, wait_until

CONTRACT = os.environ.get("SDK_CONTRACT", os.path.join(os.path.dirname(GYRED), "tests/integration/sdk_contract"))


def is_gone(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
            return stat.read().rpartition(")")[2].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


class Sdk(ClusterTest):
    SETTINGS = {"log": {"slow_request_ms": 200}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        cls.cluster.create_keyspace("latest", n=3, conflict="last-write-wins")
        cls.cluster.create_keyspace("brief", n=3, ttl_ms=3_600_000)
        cls.cluster.create_keyspace("sorted", n=3, partition_until=b"/")

    def test_the_contract_holds_in_memory_and_on_nodes(self):
        for where in ({}, {"CONTRACT_NODE": self.nodes[0].address}):
            result = run([CONTRACT, "--gtest_brief=1"], seconds=180, environment={**ENVIRONMENT, **where})
            self.assertEqual(result.code, 0, f"{where}\n{result.stdout.decode()}{result.stderr}")
            self.assertIn(b"[  PASSED  ] 17 tests.", result.stdout)

    def test_forwarded_calls_keep_their_bounds_and_tell_what_they_found(self):
        for node in self.nodes:  # two of them forward
            for size, told in ((100, 1), (5000, 0)):
                self.assertGreater(node.put(b"name", b"v" * size, keyspace="exact", ttl_ms=60_000).expires_at_ms, 0)
                with self.assertRaises(grpc.RpcError) as refused:
                    node.put(b"name", b"", keyspace="exact", if_absent=True, tell_value_found=True)
                refusal = kv_pb2.Refusal.FromString(dict(refused.exception.trailing_metadata())["gyre-refusal-bin"])
                self.assertEqual([value.value for value in refusal.found.values], [b"v" * size] * told)
            add = kv_pb2.AddRequest(keyspace="exact", key=b"stock", delta=-1, lowest=0)
            self.assert_status(grpc.StatusCode.ABORTED, "the counter is 0", node.kv.Add, add)
        self.assert_exit(4, self.cluster.cli("-k", "exact", "add", "stock", "5", "--highest", "4"), "out of its bounds")

    def test_a_slow_call_is_told_its_name_in_the_log(self):
        self.nodes[2].pause()
        try:
            put = kv_pb2.PutRequest(key=b"slow", w=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL))
            reply = self.nodes[0].session([{"put": put}], timeout_ms=400)[0]
        finally:
            self.nodes[2].resume()
        wait_until("it is logged", lambda: f'request="{reply.slow_request}"' in self.nodes[0].log())

    def lock(self, key, *words):
        return self.cluster.cli("-k", "exact", "lock", key, *words)

    def holding(self, key, *through):
        """A `gyre lock`, and a child of its command. Neither of those two ends for SIGTERM."""
        words = ["--endpoints", self.cluster.endpoints(), "-k", "exact", "lock", key, "--ttl", "8s", "--holder", "ada", "--",
                 *through, "sh", "-c", "trap '' TERM; sleep 120 & echo $!; wait"]
        holder = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, GYRE, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                    stderr=subprocess.PIPE, env=ENVIRONMENT))
        self.addCleanup(holder.kill)
        return holder, int(holder.stdout.readline())

    def test_a_command_gets_its_words_and_a_rising_token_and_gives_its_exit_code(self):
        script = 'echo $GYRE_LOCK_TOKEN; printf "<%s>" "$@"; exit 9'
        first, second = (self.lock("job", "--", "sh", "-c", script, "sh", "[a,b]", "", "--ttl", "--", "-k") for _ in range(2))
        self.assertEqual((first.code, first.stdout.split()[1]), (9, b"<[a,b]><><--ttl><--><-k>"), first)
        self.assertGreater(int(second.stdout.split()[0]), int(first.stdout.split()[0]))
        self.assert_exit(127, self.lock("job", "--", "no-such-program"), "cannot be run")
        self.assert_exit(2, self.lock("job"), "COMMAND")
        self.assert_exit(2, self.lock("job", "echo", "--wait", "0"), "must follow --")
        self.assert_exit(2, self.lock("job", "--ttl", "15", "--", "true"), "--ttl: must be like")
        self.assert_exit(2, self.lock("job", "--ttl", "4s", "--", "true"), "from 5000 ms")
        self.assert_exit(2, self.cluster.cli("lock", "job", "--", "true"), "--conflict linearizable")
        self.assertEqual(self.nodes[0].values(b"job", keyspace="exact"), [])

    def test_the_command_is_gone_before_the_lock_passes_on(self):
        for number, through in ((signal.SIGKILL, []), (signal.SIGSTOP, ["timeout", "100"])):  # that makes a group of its own
            holder, child = self.holding(number.name, *through)
            self.assert_exit(4, self.lock(number.name, "--wait", "0", "--", "true"), 'held by "ada ')
            holder.send_signal(number)
            self.assert_exit(0, self.lock(number.name, "--", "true"))
            self.assertTrue(is_gone(child))
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(holder.wait(30), 6)
        self.assertIn(b"the lock was lost", holder.stderr.read())


class Levels(unittest.TestCase):
    def test_a_call_that_needs_a_later_release_is_refused(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        put = kv_pb2.PutRequest(key=b"cart", value=b"milk")
        (refused,) = node.session([{"put": put, "level": 9001}])
        self.assertIn("needs version 9.1.0", refused.message)
        self.assertEqual(node.scan(), [])
        self.assertEqual([reply.code for reply in node.session([{"put": put, "level": 4}])], [0])


if __name__ == "__main__":
    unittest.main()
