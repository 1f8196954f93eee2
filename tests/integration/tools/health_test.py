"""gRPC's own health service says at the client port what /readyz says, also to who watches, and keeps no node from ending."""

import unittest

import grpc

from cases import ClusterTest
from timing import note

WATCH = "/grpc.health.v1.Health/Watch"


class Health(ClusterTest):
    NODES = 1

    def test_who_watches_hears_that_the_node_ends(self):
        node = self.nodes[0]
        self.assertEqual(node.health(), "SERVING")
        states = node.channel(node.client_port).unary_stream(WATCH)(b"", timeout=30)
        self.assertEqual(next(states), b"\x08\x01")
        note("a node stops while its health is watched", node.stop(), 5)
        self.assertEqual(next(states), b"\x08\x02")
        with self.assertRaises(grpc.RpcError) as ended:
            next(states)
        self.assertNotEqual(ended.exception.code(), grpc.StatusCode.DEADLINE_EXCEEDED, "the node must end it")

    def test_peers_have_none(self):
        watch = self.nodes[0].channel(self.nodes[0].peer_port).unary_stream(WATCH)(b"", timeout=10)
        self.assert_status(grpc.StatusCode.UNIMPLEMENTED, "", next, watch)


if __name__ == "__main__":
    unittest.main()
