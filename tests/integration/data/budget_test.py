"""Whatever clients ask for at a time, a node with 1 GiB of memory lives through it: it serves, or refuses in time."""

import threading
import unittest

import grpc

from cases import ClusterTest
from cluster import kv_pb2, wait_until

INVALID = grpc.StatusCode.INVALID_ARGUMENT
OK, EXHAUSTED = 0, grpc.StatusCode.RESOURCE_EXHAUSTED.value[0]
PEAK_BYTES_MAX = 1 << 30
ROWS, ROW_BYTES = 5000, 10_000
LARGE, LARGE_BYTES = 100, 1_000_000


class Budget(ClusterTest):
    SETTINGS = {"storage": {"memory": PEAK_BYTES_MAX // 4}}  # as on a machine of that size

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.fill("row", ROWS, ROW_BYTES)
        cls.fill("large", LARGE, LARGE_BYTES)

    @classmethod
    def fill(cls, prefix, count, size):
        puts = [{"put": kv_pb2.PutRequest(key=b"%s%05d" % (prefix.encode(), i), value=b"%05d" % i * (size // 5))}
                for i in range(count)]
        batch = max(1, 250_000 // size)
        for reply in cls.nodes[0].session(puts, timeout_ms=60_000, batch=batch, in_flight=max(8, batch)):
            assert reply.code == OK, reply.message

    def ask_at_once(self, calls):
        """The codes of all these calls of one batch: each is answered, and there is always somebody who is served."""
        codes = [reply.code for reply in self.nodes[0].session(calls, batch=len(calls), in_flight=len(calls))]
        self.assertLessEqual(set(codes), {OK, EXHAUSTED})
        self.assertIn(OK, codes)
        for node in self.nodes:
            self.assertLess(node.peak_bytes(), PEAK_BYTES_MAX)
        wait_until("all that was charged is given back", lambda: self.nodes[0].metric("gyre_call_bytes") == 0)

    def test_scans(self):
        self.ask_at_once([{"scan": kv_pb2.ScanRequest(limit=1000)}] * 2000)

    def test_gets_of_large_values(self):
        self.ask_at_once([{"get": kv_pb2.GetRequest(key=b"large%05d" % (i % LARGE))} for i in range(3000)])

    def test_a_message_of_millions_of_empty_parts(self):
        empty = kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest()] * 1_000_000)
        for _ in range(3):
            self.assert_status(INVALID, "fields", lambda: list(self.nodes[0].kv.Session(iter([empty]), timeout=20)))
        contexts = kv_pb2.GetRequest(key=b"k", contexts=[b""] * 1_000_000)
        self.assert_status(INVALID, "fields", self.nodes[0].kv.Get, contexts, timeout=20)
        self.assertLess(self.nodes[0].peak_bytes(), PEAK_BYTES_MAX)

    def test_a_client_that_takes_no_replies_is_given_up(self):
        node = self.nodes[0]
        ended = threading.Event()
        scans = [kv_pb2.SessionRequest(id=i, timeout_ms=60_000, scan=kv_pb2.ScanRequest(limit=1000)) for i in range(2000)]

        def asks():
            yield kv_pb2.SessionBatch(requests=scans)
            ended.wait(60)

        replies = node.kv.Session(asks(), timeout=60)
        try:
            next(replies)
            wait_until("its replies are in the way", lambda: node.metric("gyre_calls_waiting") > 0)
            for i in range(10):
                self.assertEqual(node.values(b"row%05d" % i), [b"%05d" % i * (ROW_BYTES // 5)])
            wait_until("it is given up", lambda: node.metric("gyre_call_bytes") == 0, seconds=40)
        finally:
            ended.set()
            replies.cancel()
        self.assertLess(node.peak_bytes(), PEAK_BYTES_MAX)


if __name__ == "__main__":
    unittest.main()
