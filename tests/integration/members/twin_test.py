"""Peers know a later process of a node than the one that runs: for its clock was wrong, or for it was cloned."""

import os
import shutil
import time
import unittest

from cases import ClusterTest
from cluster import Node, free_ports, kv_pb2, peer_pb2, wait_until

KEYS = 300
HOUR_MS = 3_600_000


class Twin(ClusterTest):
    def put_all(self, prefix):
        calls = [{"put": kv_pb2.PutRequest(key=b"%s%d" % (prefix, i), value=prefix)} for i in range(KEYS)]
        for reply in self.nodes[0].session(calls):
            self.assertEqual(reply.code, 0, reply.message)

    def check_all(self, *prefixes):
        for node in self.nodes:
            for prefix in prefixes:
                for i in range(KEYS):
                    self.assertEqual(node.values(b"%s%d" % (prefix, i)), [prefix])

    def test_a_clock_that_was_ahead_before_the_store_was_lost(self):
        """The others are told of a life of the node that began in an hour: its clock must have been wrong, then or now."""
        self.put_all(b"before")
        lost = self.nodes[2]
        own = next(node for node in lost.topology().nodes if node.address == lost.address)
        lost.kill()
        shutil.rmtree(os.path.join(lost.data_dir, "store"))
        known = [peer_pb2.NodeInfo(id=0x77, address="127.0.0.1:1", peer_address="127.0.0.1:2", generation=1),
                 peer_pb2.NodeInfo(id=int(own.id, 16), address=own.address, peer_address=own.peer_address, heartbeat=1,
                                   generation=time.time_ns() // 1_000_000 + HOUR_MS)]
        for node in self.nodes[:2]:
            node.peer.Tell(peer_pb2.ControlMessage(**{"from": 0x77}, from_address="127.0.0.1:2", format=1,
                                                   hello=peer_pb2.Hello(known=known)), timeout=10)
        lost.start()
        wait_until("it is believed", lambda: "this node restarts" in lost.log(), 20)
        lost.wait_ready(60)
        self.cluster.wait_connected()
        self.check_all(b"before")

    def test_the_original_serves_again_when_its_clone_has_ended(self):
        original = self.nodes[1]
        self.put_all(b"before")
        original.stop()
        clone = Node(os.path.join(self.cluster.directory, "clone"), 9, free_ports(3))
        self.addCleanup(clone.close)
        shutil.copytree(original.data_dir, clone.data_dir)
        clone.write_config(3, [node.peer_address for node in self.nodes], {})
        original.start()
        original.wait_ready()
        self.cluster.wait_connected()
        pid = original.process.pid

        clone.start()
        clone.wait_ready()
        wait_until("the original keeps away from clients", lambda: original.http("/readyz")[0] == 503)
        original.wait_logged("stop one of them")
        self.put_all(b"meanwhile")
        clone.stop()

        wait_until("the original serves again", lambda: original.http("/readyz")[0] == 200, 60)
        self.cluster.wait_connected()
        self.assertEqual(original.process.pid, pid)
        self.check_all(b"before", b"meanwhile")


if __name__ == "__main__":
    unittest.main()
