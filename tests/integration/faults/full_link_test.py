"""A link that is full of data stays up, although no ping would get through in time."""

import random
import unittest

from cluster import Cluster, admin_pb2, free_ports, kv_pb2, wait_until
from relays import Relays

BYTES_PER_SECOND = 100_000
BROKEN = "gyre_peer_links_broken_total"


class FullLink(unittest.TestCase):
    def test_a_value_that_takes_six_seconds_arrives(self):
        cluster = Cluster(2)
        nodes, ports = cluster.nodes, free_ports(2)
        addresses = [f"127.0.0.1:{port}" for port in ports]
        for node, address in zip(nodes, addresses):
            node.write_config(2, addresses, {"listen": {"advertise_peer": address}})
        self.enterContext(Relays({port: node.peer_port for port, node in zip(ports, nodes)}, bytes_per_second=BYTES_PER_SECOND))
        self.enterContext(cluster)
        before = [node.metric(BROKEN) for node in nodes]

        def has_arrived():
            self.assertEqual([node.metric(BROKEN) for node in nodes], before)
            first, second = (node.admin.Digests(admin_pb2.DigestsRequest(), timeout=10).digests for node in nodes)
            return list(first) == list(second)

        nodes[0].put(b"key", random.Random(1).randbytes(6 * BYTES_PER_SECOND), w=kv_pb2.Replicas(name=kv_pb2.Replicas.ONE))
        self.assertFalse(has_arrived())
        wait_until("both nodes have the value", has_arrived, 60)


if __name__ == "__main__":
    unittest.main()
