"""Nodes reach each other directly, whatever proxy their machine uses on its way out."""

import unittest

from cluster import Cluster, kv_pb2

PROXIES = ["http_proxy", "https_proxy", "grpc_proxy"]


class Proxy(unittest.TestCase):
    def test_peers_need_none(self):
        cluster = Cluster(3)
        for node in cluster.nodes:
            node.through = ["env", *(f"{name}=http://127.0.0.1:1" for name in PROXIES)]  # where nobody listens
        with cluster:
            everywhere = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
            cluster.nodes[0].put(b"key", b"value", w=everywhere)
            self.assertEqual(cluster.nodes[1].values(b"key", r=everywhere), [b"value"])


if __name__ == "__main__":
    unittest.main()
