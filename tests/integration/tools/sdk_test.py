"""What the SDK builds on in real nodes, the contract that InMemory shares with them, and `gyre lock`."""

import os
import shutil
import signal
import subprocess
import unittest

import grpc

from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, Cluster, free_ports, kv_pb2, wait_until
from relays import Relays
from secured import SecuredCluster
from watching import Printing

CONTRACT = os.environ.get("SDK_CONTRACT", os.path.join(os.path.dirname(GYRED), "tests/integration/sdk_contract"))


def is_gone(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as stat:
            return stat.read().rpartition(")")[2].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


def create_keyspaces(cluster):
    cluster.create_keyspace("exact", n=len(cluster.nodes), conflict="linearizable")
    cluster.create_keyspace("latest", n=3, conflict="last-write-wins")
    cluster.create_keyspace("brief", n=3, ttl_ms=3_600_000)
    cluster.create_keyspace("sorted", n=3, partition_until=b"/")


class Contract(unittest.TestCase):
    CASES = 28

    def assert_holds(self, skipped, steps=None, **setting):
        """`steps`: what to do when the program prints each of these lines."""
        program = self.enterContext(Printing([CONTRACT, "--gtest_brief=1"], {**ENVIRONMENT, **setting}))
        lines = [""]
        while not lines[-1].startswith("[  PASSED  ]"):
            lines.append(program.line(seconds=180))
            if steps and lines[-1] in steps:
                steps[lines[-1]]()
        code, said = program.end()
        self.assertEqual((code, lines[-1]), (0, f"[  PASSED  ] {self.CASES - skipped} tests."), "\n".join([*lines, said]))

    def started(self, cluster):
        create_keyspaces(self.enterContext(cluster))
        return cluster

    def test_the_contract_holds_in_memory(self):
        self.assert_holds(skipped=4)

    def test_the_contract_holds_directly(self):
        self.assert_holds(skipped=2, CONTRACT_NODE=self.started(Cluster(3)).nodes[0].address)

    def test_the_contract_holds_through_one_forwarded_port(self):
        cluster = self.started(Cluster(3).hidden())
        port, = free_ports(1)
        self.enterContext(Relays({port: cluster.nodes[0].client_port}))
        self.assert_holds(skipped=2, CONTRACT_NODE=f"127.0.0.1:{port}")

    def test_the_contract_holds_with_tls_behind_forwarders_across_an_outage(self):
        cluster = self.started(SecuredCluster(3).hidden())
        self.enterContext(Relays({int(node.advertised.split(":")[1]): node.client_port for node in cluster.nodes}))

        def start():
            cluster.start()
            cluster.nodes[0].put(b"whole", b"")

        self.assert_holds(skipped=1, steps={"kill the nodes": cluster.kill_all, "start the nodes": start},
                          CONTRACT_NODE=cluster.nodes[0].advertised, CONTRACT_CERTIFICATES=cluster.authority.directory)

    def test_the_contract_holds_on_a_single_node_that_is_replaced(self):
        cluster = self.started(Cluster(1))
        node, = cluster.nodes

        def replace():
            node.close()
            shutil.rmtree(node.data_dir)
            cluster.start()
            node.put(b"whole", b"")

        def await_poll():
            wait_until("the watch polls the new node", lambda: node.metric("gyre_watch_questions_waiting") == 1)
            create_keyspaces(cluster)  # Only now, so that the client has met a lower epoch than it knew.
            node.put(b"polled", b"")

        self.assert_holds(skipped=1, steps={"replace the cluster": replace, "await a poll": await_poll},
                          CONTRACT_NODE=node.address, CONTRACT_REPLACES="1")


class Sdk(ClusterTest):
    SETTINGS = {"log": {"slow_request_ms": 200}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        create_keyspaces(cls.cluster)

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
