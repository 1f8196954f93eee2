"""A peer may send requests as soon as it has welcomed a node's link. The node must answer them, even if that welcome arrives later."""

import concurrent.futures
import threading
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, READY_SECONDS, peer_pb2, peer_pb2_grpc, wait_until

FORMAT = 2
PING = 4242


class LateWelcome(peer_pb2_grpc.PeerServicer):
    """Stands in for a member, and welcomes the link of `caller` only when told to."""

    def __init__(self, own, caller):
        self.own, self.caller = own, caller
        self.introduced, self.may_welcome = threading.Event(), threading.Event()
        self.ops = []

    def Link(self, frames, context):
        if getattr(next(frames), "from") != self.caller:
            return
        self.introduced.set()
        self.may_welcome.wait(READY_SECONDS)
        yield peer_pb2.LinkWelcome(node=self.own, format=FORMAT)
        for frame in frames:
            self.ops += [message.op for message in frame.messages]


class OpeningLink(ClusterTest):
    def test_a_reply_waits_for_the_welcome(self):
        node, member, other = self.nodes
        topology = node.topology()
        fake = LateWelcome(int(member.topology().answered_by, 16), int(topology.answered_by, 16))
        member.kill()
        other.kill()  # so that the counters below change only by this test's request
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), options=[("grpc.http2.max_ping_strikes", 0)])
        peer_pb2_grpc.add_PeerServicer_to_server(fake, server)
        server.add_insecure_port(member.peer_address)
        server.start()
        self.addCleanup(server.stop, None)
        self.addCleanup(fake.may_welcome.set)
        self.assertTrue(fake.introduced.wait(READY_SECONDS))

        def replies():
            return node.metric("gyre_peer_messages_sent_total") + node.metric("gyre_peer_messages_dropped_total")

        before = replies()
        head = {"cluster_id": topology.cluster_id, "from": fake.own, "layout_epoch": topology.layout_epoch, "format": FORMAT}
        ping = peer_pb2.PeerMessage(op=PING, compare_sums=peer_pb2.CompareSums())
        list(node.peer.Link(iter([peer_pb2.Frame(**head), peer_pb2.Frame(messages=[ping], **head)]), timeout=CALL_SECONDS))
        wait_until("the node has replied", lambda: replies() > before)
        fake.may_welcome.set()
        wait_until("the reply arrives", lambda: PING in fake.ops, CALL_SECONDS)


if __name__ == "__main__":
    unittest.main()
