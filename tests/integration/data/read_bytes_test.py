"""A read moves about as many bytes between the nodes as it returns."""

import re
import subprocess
import unittest

from cases import ClusterTest
from cluster import CALL_SECONDS, kv_pb2
from fronts import Front, Unsigned, table

ALL = kv_pb2.Replicas(count=3)
VALUE = b"v" * 50_000
LITTLE = 25_000  # bytes: half of one value, and more than gossip sends during a call


class ReadBytes(ClusterTest):
    def received(self):
        """The bytes that the nodes have received from each other so far."""
        ports = " or ".join(f"{side} = :{node.peer_port}" for side in ("sport", "dport") for node in self.nodes)
        counts = re.findall(r"bytes_received:(\d+)", subprocess.check_output(["ss", "-tinH", ports], text=True))
        self.assertTrue(counts)
        return sum(map(int, counts))

    def moved_by(self, call):
        """The least of five calls, because background work may add to any one of them."""
        costs = []
        for _ in range(5):
            before = self.received()
            call()
            costs.append(self.received() - before)
        return min(costs)

    def fill(self, name, keys, value=VALUE, **rule):
        self.cluster.create_keyspace(name, n=3, **rule)
        for key in keys:
            self.nodes[0].put(key, value, keyspace=name, w=None if "conflict" in rule else ALL)

    def test_a_scan_moves_only_what_it_returns(self):
        keys = [b"%s%02d" % (b"a" if i < 2 else b"b", i) for i in range(40)]
        self.fill("scanned", keys)

        def scan(expected, **fields):
            return self.moved_by(lambda: self.assertEqual(sorted(row.key for row in self.nodes[0].scan(keyspace="scanned", **fields)),
                                                          expected))
        self.assertGreater(scan(keys), 40 * len(VALUE))
        self.assertLess(scan(keys, keys_only=True), LITTLE)
        self.assertLess(scan(keys[:2], prefix=b"a"), 2 * len(VALUE) + LITTLE)
        self.assertLess(scan([], prefix=b"c"), LITTLE)

    def test_a_linearizable_scan_leaves_out_other_prefixes(self):
        self.fill("exact", [b"a"] + [b"b%d" % i for i in range(20)], conflict="linearizable")
        moved = self.moved_by(lambda: self.assertEqual([row.key for row in self.nodes[0].scan(keyspace="exact", prefix=b"a")], [b"a"]))
        self.assertLess(moved, len(VALUE) + LITTLE)

    def test_a_delete_reads_no_value(self):
        keys = [b"%d" % i for i in range(5)]
        self.fill("deleted", keys)
        self.assertLess(self.moved_by(lambda: self.nodes[0].delete(keys.pop(), keyspace="deleted", w=ALL)), LITTLE)
        self.assertEqual(self.nodes[0].scan(keyspace="deleted"), [])

    def test_a_range_fetches_little_beyond_its_tombstones(self):
        keys = [b"queue/%03d" % i for i in range(200)]
        self.fill("queued", keys, b"v" * 2000, partition_until=b"/")
        for deleted in (1, 60):
            for key in keys[:deleted]:
                self.nodes[0].delete(key, keyspace="queued", w=ALL)

            def head(expected=keys[deleted]):
                page = self.nodes[0].kv.Range(kv_pb2.RangeRequest(keyspace="queued", prefix=b"queue/", limit=1), timeout=CALL_SECONDS)
                self.assertEqual([row.key for row in page.rows], [expected])
            self.assertLess(self.moved_by(head), LITTLE)

    def test_a_full_page_of_a_query_is_fetched_once(self):
        with Front(self.cluster) as front:
            gateway = Unsigned(front.port)
            gateway.must("CreateTable", **table("mail", ["box", "at"], box="S", at="N"))
            for at in range(50):
                gateway.must("PutItem", TableName="mail", Item={"box": {"S": "ada"}, "at": {"N": str(at)}, "body": {"S": VALUE.decode()}})
            moved = self.moved_by(lambda: self.assertEqual(21, gateway.must(
                "Query", TableName="mail", KeyConditionExpression="box = :b", ExpressionAttributeValues={":b": {"S": "ada"}})["Count"]))
        self.assertLess(moved, 22 * len(VALUE))


if __name__ == "__main__":
    unittest.main()
