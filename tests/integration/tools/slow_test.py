"""What takes long is in the log, under one name on all nodes that worked on it, and in the metrics."""

import json
import unittest

from cases import ClusterTest
from cluster import kv_pb2, wait_until

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
VALUE = b"v" * (1 << 20)  # takes a disk longer than the millisecond from which on it is told
CALL = "a put took"
PART = "a replica's part in a call took"


class SlowTest(ClusterTest):
    SETTINGS = {"log": {"format": "json", "slow_request_ms": 1}}

    def lines(self, node, sentence):
        entries = [json.loads(line) for line in node.log().splitlines() if line.startswith("{")]
        return [entry for entry in entries if entry["message"].startswith(sentence)]

    def test_a_slow_put_has_one_name_on_all_nodes(self):
        """So many lines a second are written and no more: puts go on until both nodes told of the same one."""
        puts = 0

        def told():
            nonlocal puts
            puts += 1
            self.nodes[0].put(b"slow \xff %d" % puts, VALUE, w=ALL)
            for node in self.nodes:
                calls = {line["request"]: line for line in self.lines(node, CALL)}
                for other in self.nodes:
                    for part in self.lines(other, PART):
                        if other is not node and part["request"] in calls:
                            return calls[part["request"]], part
            return None

        call, part = wait_until("a put and a replica's part in it are told of", told)
        self.assertEqual(call["level"], "warning")
        self.assertEqual((call["operation"], call["keyspace"], call["code"]), ("put", "default", "OK"))
        self.assertRegex(call["token"], r"^[0-9a-f]{16}$")
        self.assertGreaterEqual(call["took_ms"], 1)
        self.assertEqual((part["work"], part["token"]), ("store", call["token"]))
        self.assertLessEqual(part["took_ms"], call["took_ms"])
        slow = sum(node.metric('gyre_slow_requests_total{operation="put"}') for node in self.nodes)
        self.assertGreaterEqual(slow, 1)

    def test_calls_are_counted_and_timed(self):
        node = self.nodes[0]
        asked = 'gyre_requests_total{code="OK",operation="get",quorum="all"}'
        timed = 'gyre_request_seconds_count{operation="get"}'
        refused = 'gyre_requests_total{code="INVALID_ARGUMENT",operation="get",quorum="default"}'
        node.get(b"counted", r=ALL)
        counted, times = node.metric(asked), node.metric(timed)
        for _ in range(3):
            node.get(b"counted", r=ALL)
        self.assertEqual(node.metric(asked), counted + 3)
        self.assertEqual(node.metric(timed), times + 3)
        code, _ = self.status(node.get, b"")
        self.assertIsNotNone(code)
        self.assertEqual(node.metric(refused), 1)
        self.assertGreater(node.metric("gyre_commit_seconds_count"), 0)

    def test_who_waits_for_a_repair_is_no_get(self):
        node = self.nodes[0]
        times = node.metric('gyre_request_seconds_count{operation="get"}')
        self.assert_exit(0, self.cluster.cli("cluster", "repair", "--wait", nodes=[node]))
        self.assertEqual(node.metric('gyre_request_seconds_count{operation="get"}'), times)


if __name__ == "__main__":
    unittest.main()
