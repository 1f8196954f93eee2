"""One of three nodes runs, but cannot do its work: commands get past it, and load balancers are told."""

import os
import unittest

import grpc

import network
from cluster import Cluster, kv_pb2, wait_until
from losing import gyre, said
from mounts import SmallDisks

KV = b"gyre.v1.Kv"
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)


class SickNode(unittest.TestCase):
    def reason_of_put(self, node, **fields):
        with self.assertRaises(grpc.RpcError) as refused:
            node.put(b"cart", b"milk", **fields)
        return dict(refused.exception.trailing_metadata()).get("gyre-reason")

    def test_one_command_gets_past_a_full_disk(self):
        disks = self.enterContext(SmallDisks(3))
        directories = [os.path.join(path, "data") for path in disks.paths]
        cluster = self.enterContext(Cluster(3, {"limits": {"disk_reserve_bytes": 8 << 20}}, directories))
        full, other, _ = cluster.nodes
        disks.fill(0, spare=4 << 20)
        wait_until("it refuses writes", lambda: full.metric("gyre_writes_refused") == 1)
        self.assertEqual(self.reason_of_put(full), "REASON_DISK_FULL")
        self.assertEqual(self.reason_of_put(other, w=ALL), "REASON_REPLICA_EXHAUSTED")
        said(cluster, "put", "order", "bread", nodes=[full])
        self.assertEqual(other.values(b"order"), [b"bread"])

    def test_a_node_without_peers(self):
        hosts = network.Network(3)
        cluster = self.enterContext(Cluster(3, {"security": {"allow_insecure": True}}, network=hosts))
        alone, *others = cluster.nodes
        wait_until("all pass", lambda: all(node.http("/servingz") == (200, "ok\n") for node in cluster.nodes))
        hosts.cut([alone.index], [node.index for node in others])
        wait_until("its health service fails", lambda: alone.health(KV) == "NOT_SERVING", 30)
        status, why = alone.http("/servingz")
        self.assertEqual(status, 503)
        self.assertIn("reaches no other member", why)
        self.assertEqual((alone.http("/readyz?member=1")[0], alone.health()), (200, "SERVING"))
        self.assertEqual([(node.http("/servingz")[0], node.health(KV)) for node in others], [(200, "SERVING")] * 2)

        self.assertNotEqual(gyre(cluster, "keyspace", "create", "carts", nodes=[alone]).code, 0)
        said(cluster, "keyspace", "create", "orders")
        said(cluster, "put", "cart", "milk")

        hosts.heal()
        wait_until("it passes again", lambda: alone.health(KV) == "SERVING", 30)
        self.assertEqual(alone.http("/servingz")[0], 200)


if __name__ == "__main__":
    network.enter()
    unittest.main()
