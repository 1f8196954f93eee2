"""limits.shares: a client's calls in one keyspace stay within their limit, however they arrive, and others pass them."""

import collections
import concurrent.futures
import os
import pathlib
import re
import signal
import threading
import unittest

import grpc

from cluster import Cluster, kv_pb2, kv_pb2_grpc, open_channel, wait_until
from fronts import PROGRAM, Front, Unsigned, table
from secured import SecuredCluster

LIMIT = 256 << 10
VALUE = "v" * 20_000
ONE_CALL = 8 * len(VALUE) + (8 << 10)


def loads_of(node):
    """{keyspace: {"call_bytes": ..., "calls_waiting": ..., "calls_refused_total": ...}}"""
    loads = collections.defaultdict(dict)
    for name, keyspace, value in re.findall(r'^gyre_keyspace_(\w+){keyspace="([^"]+)"} (.+)$', node.http("/metrics", 30)[1], re.M):
        loads[keyspace][name] = float(value)
    return loads


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, {"limits": {"shares": ["* photos 256KiB", "* dynamodb.photos.* 256KiB"]}}))
        cls.node = cls.cluster.nodes[0]
        cls.cluster.create_keyspace("photos", n=1)

    def check(self, keyspace, loud, quiet, threads=8):
        """Repeats `loud` in so many threads, until calls were seen to wait ten times."""
        ended = threading.Event()
        full = []

        def repeat(number):
            while not ended.is_set():
                loud(number)

        def look():
            quiet()
            loads = loads_of(self.node)
            load = loads.pop(keyspace)
            self.assertLess(load["call_bytes"], LIMIT + ONE_CALL)
            self.assertEqual({each["calls_waiting"] + each["calls_refused_total"] for each in loads.values()}, {0})
            if load["calls_waiting"] > 0:
                full.append(load)
            return len(full) >= 10 or any(job.done() for job in jobs)

        with concurrent.futures.ThreadPoolExecutor(threads) as pool:
            jobs = [pool.submit(repeat, number) for number in range(threads)]
            try:
                wait_until("the share is full", look, 120, eager=True)
            finally:
                ended.set()
            for job in jobs:
                job.result()
        wait_until("all is given back", lambda: loads_of(self.node)[keyspace]["call_bytes"] == 0)

    @staticmethod
    def photos(number):
        return [kv_pb2.PutRequest(keyspace="photos", key=b"%d-%d" % (number, i), value=VALUE.encode()) for i in range(16)]

    def test_eight_sessions(self):
        def loud(number):
            for reply in self.node.session([{"put": put} for put in self.photos(number)], timeout_ms=120_000):
                self.assertTrue(reply.HasField("put"), reply)
        self.check("photos", loud, lambda: self.node.put(b"cart", b"milk"))

    def test_unary_calls(self):
        def loud(number):
            for call in [self.node.kv.Put.future(put, timeout=120) for put in self.photos(number)]:
                call.result()
        self.check("photos", loud, lambda: self.node.put(b"cart", b"milk"))

    @unittest.skipUnless(os.path.exists(PROGRAM), "gyre-dynamodb is not built")
    def test_one_table_of_the_gateway(self):
        front = self.enterContext(Front(self.cluster, "--replicas", "1"))
        client = Unsigned(front.port)
        for name in ("photos", "carts"):
            client.must("CreateTable", **table(name, ["id"], id="S"))
            wait_until("the table is active", lambda: client.must("DescribeTable", TableName=name)["Table"]["TableStatus"] == "ACTIVE")

        def loud(number):
            puts = [{"PutRequest": {"Item": {"id": {"S": f"{number}-{i}"}, "data": {"S": VALUE}}}} for i in range(8)]
            status, reply = Unsigned(front.port).ask("BatchWriteItem", RequestItems={"photos": puts})
            self.assertTrue(status == 200 or "limits.shares" in str(reply), reply)
        self.check(next(name for name in loads_of(self.node) if name.startswith("dynamodb.photos")), loud,
                   lambda: client.must("PutItem", TableName="carts", Item={"id": {"S": "cart"}}), threads=4)


class WithTls(unittest.TestCase):
    def test_a_reload_limits_one_client_and_a_refused_put_has_no_effect(self):
        cluster = self.enterContext(SecuredCluster(1, {"limits": {"shares": [], "requests_in_flight": 64}}, ["* * read+write"]))
        node = cluster.nodes[0]

        def refused_of(client, prefix):
            credentials = cluster.authority.credentials(cluster.authority.user("client", client))
            batch = kv_pb2.SessionBatch(requests=[
                kv_pb2.SessionRequest(id=i, timeout_ms=120_000, put=kv_pb2.PutRequest(key=b"%s-%d" % (prefix, i))) for i in range(40)])
            with open_channel(node.client_port, credentials) as channel:
                messages = kv_pb2_grpc.KvStub(channel).Session(iter([batch]), timeout=120)
                replies = [reply for message in messages for reply in message.replies]
            for reply in replies:
                self.assertEqual(node.values(b"%s-%d" % (prefix, reply.id)), [b""] if reply.HasField("put") else [])
                if not reply.HasField("put"):
                    self.assertEqual(reply.code, grpc.StatusCode.RESOURCE_EXHAUSTED.value[0])
                    self.assertIn('its share of keyspace "default" at this node (limits.shares)', reply.message)
            return sum(not reply.HasField("put") for reply in replies)

        self.assertEqual(refused_of("reports", b"before"), 0)
        config = pathlib.Path(node.config)
        config.write_text(config.read_text().replace("shares = []", 'shares = ["reports * 1"]'))
        node.process.send_signal(signal.SIGHUP)
        node.wait_logged("changed: limits.shares\n")
        self.assertEqual(refused_of("reports", b"limited"), 7)  # One runs, and 32 wait.
        self.assertEqual(refused_of("shop", b"other"), 0)
        self.assertEqual(loads_of(node)["default"], {"call_bytes": 0, "calls_waiting": 0, "calls_refused_total": 7})
        node.stop()


if __name__ == "__main__":
    unittest.main(verbosity=2)
