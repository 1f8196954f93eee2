"""A node that resumes does not begin the writes of plain gRPC clients that have given up meanwhile."""

import time
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, admin_pb2, kv_pb2

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
DEADLINE_SECONDS = 0.5


class AbandonedWrites(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("latest", n=3, conflict="last-write-wins")
        cls.cluster.create_keyspace("single", n=1, conflict="last-write-wins")

    def pause(self, node):
        node.get(b"opens the connection")
        node.pause()
        self.addCleanup(node.resume)

    def test_a_later_put_stays(self):
        paused, other, _ = self.nodes
        keys = [b"cart-%d" % i for i in range(40)]
        self.pause(paused)
        calls = [paused.kv.Put.future(kv_pb2.PutRequest(keyspace="latest", key=key, value=b"o" * 10_000), timeout=DEADLINE_SECONDS)
                 for key in keys]
        self.assertEqual({call.code() for call in calls}, {grpc.StatusCode.DEADLINE_EXCEEDED})
        for key in keys:
            other.put(key, b"new", keyspace="latest")
        paused.resume()
        self.cluster.wait_connected()
        paused.put(b"follows them on the connection", b"", keyspace="latest", w=ALL)
        self.assertEqual([key for key in keys if other.values(key, keyspace="latest", r=ALL) != [b"new"]], [])

    def test_a_forwarded_put_is_not_begun(self):
        paused, other, _ = self.nodes

        def replica_of(key):
            request = admin_pb2.LocateRequest(keyspace="single", key=key)
            return other.admin.Locate(request, timeout=CALL_SECONDS).primaries[0].address

        key = next(key for key in (b"forwarded-%d" % i for i in range(1000)) if replica_of(key) == paused.address)
        other.put(key, b"before", keyspace="single")
        self.pause(paused)
        code, _ = self.status(other.put, key, b"late", keyspace="single", timeout=DEADLINE_SECONDS)
        self.assertIn(code, (grpc.StatusCode.UNKNOWN, grpc.StatusCode.DEADLINE_EXCEEDED))
        paused.resume()
        self.cluster.wait_connected()
        other.put(b"follows it on the link", b"", w=ALL)
        self.assertEqual(other.values(key, keyspace="single"), [b"before"])

    def test_a_put_with_a_long_deadline_survives_a_short_pause(self):
        paused = self.nodes[0]
        self.pause(paused)
        call = paused.kv.Put.future(kv_pb2.PutRequest(key=b"patient", value=b"milk"), timeout=CALL_SECONDS)
        time.sleep(DEADLINE_SECONDS)  # the pause
        paused.resume()
        self.assertEqual(call.code(), grpc.StatusCode.OK)


if __name__ == "__main__":
    unittest.main()
