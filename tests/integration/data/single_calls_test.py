"""A node with little to do lends its turns to gRPC's threads and the commit thread. No call is lost and no stream stalls
when it changes between that and its own thread, or stops meanwhile.

tests/sanitize node runs this under ThreadSanitizer.
"""

import concurrent.futures
import contextlib
import os
import random
import threading
import unittest

import grpc

from cluster import GYRED, Cluster, kv_pb2, open_channel, wait_until
from releases import needs_programs
from secured import SecuredCluster

PATIENCE = 120  # seconds; under a sanitizer everything is slow
BORROWED = "gyre_lane_borrowed_seconds_total"
LARGE = random.Random(1).randbytes(8 << 20)
LIMITS = {"value_bytes": "8MiB", "record_bytes": "12MiB"}
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
ONE = kv_pb2.Replicas(name=kv_pb2.Replicas.ONE)


class SingleCalls(unittest.TestCase):
    def by_session(self, node, keys, value, in_flight=1):
        """Puts the keys on all replicas, and reads them back."""
        how = {"timeout_ms": 60_000, "batch": in_flight, "in_flight": in_flight}
        puts = node.session([{"put": kv_pb2.PutRequest(key=key, value=value, w=ALL)} for key in keys], **how)
        gets = node.session([{"get": kv_pb2.GetRequest(key=key)} for key in keys], **how)
        self.assertEqual([reply.message for reply in puts + gets if reply.code != 0], [])
        self.assertTrue(all([each.value for each in reply.get.values] == [value] for reply in gets))

    def single_calls(self, node):
        key = b"cart-%d" % node.index
        self.by_session(node, [key] * 5, b"milk")
        node.put(key, b"bread", timeout=PATIENCE, w=ALL)
        self.assertEqual(node.values(key, timeout=PATIENCE), [b"bread"])

    def wait_until_all_lend(self, cluster):
        for node in cluster.nodes:
            if node.program == GYRED:
                before = node.metric(BORROWED)
                wait_until(f"node {node.index} lends turns", lambda: self.single_calls(node) or node.metric(BORROWED) > before, PATIENCE)

    @contextlib.contextmanager
    def meanwhile(self, work, nodes):
        """Repeats `work` for each node, on a thread each."""
        over = threading.Event()

        def repeat(node):
            while not over.is_set():
                work(node)

        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            callers = [pool.submit(repeat, node) for node in nodes]
            try:
                yield
            finally:
                over.set()
            for caller in callers:
                caller.result()

    def mix_loads(self, cluster):
        self.wait_until_all_lend(cluster)
        with self.meanwhile(self.single_calls, cluster.nodes[:2]):
            for node in cluster.nodes[:2]:
                self.by_session(node, [b"photo-%d" % node.index], LARGE)
                self.by_session(node, [b"%d-%d" % (node.index, n) for n in range(256)], b"small", in_flight=64)
        self.wait_until_all_lend(cluster)

    def test_beside_bursts_and_large_values_with_tls(self):
        with SecuredCluster(3, {"limits": LIMITS}) as cluster:
            self.mix_loads(cluster)
            for node in cluster.nodes:
                node.stop(PATIENCE)

    @needs_programs("GYRED_RELEASED")
    def test_beside_a_node_of_the_last_release(self):
        cluster = Cluster(3, {"limits": LIMITS})
        cluster.nodes[0].program = os.environ["GYRED_RELEASED"]
        with cluster:
            self.mix_loads(cluster)

    def test_every_stream_ends_at_the_limit_of_network_memory(self):
        """Sixteen connections send twice the limit at once. The node may refuse or close them, but not leave them waiting."""
        refusals = {grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.UNAVAILABLE}

        def may_be_refused(work):
            try:
                work()
            except grpc.RpcError as error:
                self.assertIn(error.code(), refusals, error)

        with Cluster(3, {"limits": {**LIMITS, "network_bytes": "64MiB"}}) as cluster, contextlib.ExitStack() as stack:
            node = cluster.nodes[0]
            self.wait_until_all_lend(cluster)
            # Its keyspace does not exist, so it fills the network's buffers and not the disk.
            put = kv_pb2.SessionRequest(id=1, put=kv_pb2.PutRequest(keyspace="none", key=b"photo", value=LARGE))
            batch = kv_pb2.SessionBatch(requests=[put]).SerializeToString()
            sessions = [stack.enter_context(open_channel(node.client_port)).stream_stream("/gyre.v1.Kv/Session") for _ in range(16)]
            with self.meanwhile(lambda node: may_be_refused(lambda: node.get(b"cart-1", timeout=PATIENCE)), [node]):
                for replies in [session(iter([batch]), timeout=PATIENCE) for session in sessions]:
                    may_be_refused(lambda: self.assertEqual(len(list(replies)), 1))
            cluster.wait_connected(seconds=PATIENCE)
            self.mix_loads(cluster)
            for each in cluster.nodes:
                each.stop(PATIENCE)

    def test_nodes_stop_cleanly_between_single_calls(self):
        acknowledged = []

        def put(node):
            key = b"%d" % len(acknowledged)
            with contextlib.suppress(grpc.RpcError):
                node.put(key, b"milk", timeout=PATIENCE)
                acknowledged.append(key)

        with Cluster(3) as cluster:
            first, second, third = cluster.nodes
            self.wait_until_all_lend(cluster)
            with self.meanwhile(put, [first]):
                for end in (third.kill, lambda: first.stop(PATIENCE)):
                    enough = len(acknowledged) + 50
                    wait_until("puts succeed", lambda: len(acknowledged) >= enough, PATIENCE)
                    end()
            kept = second.session([{"get": kv_pb2.GetRequest(key=key, r=ONE)} for key in acknowledged[-40:]], timeout_ms=60_000)
            self.assertEqual([[each.value for each in reply.get.values] for reply in kept], [[b"milk"]] * 40)
            second.stop(PATIENCE)


if __name__ == "__main__":
    unittest.main()
