"""A node's errors carry a reason for programs, and keep the phrases that released programs search for."""

import unittest
from collections.abc import Callable

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, kv_pb2


class Reasons(ClusterTest):
    def assert_refused(self, call: Callable[[], object], reason: str, pattern: str) -> None:
        with self.assertRaises(grpc.RpcError) as refused:
            call()
        self.assertEqual(dict(refused.exception.trailing_metadata()).get("gyre-reason"), reason)
        self.assertRegex(refused.exception.details(), pattern)

    def test_a_context_of_another_key(self) -> None:
        context = self.nodes[0].put(b"cart", b"milk").context
        self.assert_refused(lambda: self.nodes[0].get(b"card", contexts=[context]),
                            "REASON_FOREIGN_CONTEXT", "another key or keyspace")

    def test_siblings_that_are_too_large_together(self) -> None:
        nothing = self.nodes[0].get(b"popular").context

        def put_siblings() -> None:
            for _ in range(40):
                self.nodes[0].put(b"popular", b"v" * 1_000_000, context=nothing)
        self.assert_refused(put_siblings, "REASON_TOO_MANY_SIBLINGS", "limits.record_bytes")

    def test_more_replicas_than_members(self) -> None:
        self.assert_refused(lambda: self.cluster.create_keyspace("five", n=5, conflict="linearizable"),
                            "REASON_TOO_FEW_MEMBERS", "needs a member for each")

    def test_a_poll_that_cannot_be_relayed(self) -> None:
        poll = kv_pb2.ChangesRequest(node=1, relay=True)
        self.assert_refused(lambda: self.nodes[0].kv.Changes(poll, timeout=CALL_SECONDS),
                            "REASON_RELAY_FAILED", "^node .* has no link")


if __name__ == "__main__":
    unittest.main()
