"""Nodes that have formed clusters of their own, and meet: each says so, as a warning, and what to do."""

import pathlib
import re
import unittest

from cluster import Cluster, wait_until
from losing import wait_status
from moving import add_node, id_of


class Strangers(unittest.TestCase):
    def test_both_warn(self):
        with Cluster(1) as one, Cluster(1) as other:
            caller, called = one.nodes[0], other.nodes[0]
            caller.stop()
            caller.write_config(2, [called.peer_address], {})
            caller.start()
            for node, stranger in ((caller, called), (called, caller)):
                warning = re.compile(rf" warning .* at {stranger.peer_address}.* cluster [0-9a-f]{{16}}.*; check the seeds of both")
                wait_until("it warns", lambda node=node, warning=warning: warning.search(node.log()))
                node.wait_logged(" warning This node has formed a cluster of its own")
                self.assertEqual(node.log().count(" warning This node has formed a cluster of its own"), 1)

    def test_a_node_with_only_seeds_joins_their_cluster(self):
        cluster, new = self.enterContext(Cluster(1)), Cluster(1)
        new.nodes[0].write_config(1, [cluster.nodes[0].peer_address], {})
        config = pathlib.Path(new.nodes[0].config)
        config.write_text(config.read_text().replace("bootstrap_expect = 1\n", ""))
        self.enterContext(new)
        self.assertEqual(new.nodes[0].topology().cluster_id, cluster.nodes[0].topology().cluster_id)

    def test_a_node_of_another_cluster_reports_its_seed_and_cannot_be_added(self):
        cluster = self.enterContext(Cluster(1))
        stranger = add_node(cluster, {"cluster": {"bootstrap_expect": 1}}, wait=False)
        wait_until("its first hello has arrived", lambda: len(cluster.nodes[0].topology().nodes) == 2)
        refused = cluster.cli("cluster", "plan", "--add", id_of(stranger), nodes=cluster.nodes[:1])
        self.assertIn("has not joined this cluster", refused.stderr)
        now = wait_status(cluster, "it is degraded", lambda now: now["verdict"] == "degraded", nodes=[stranger])
        self.assertEqual([each["kind"] for each in now["problems"]], ["foreign-seed"])

    def test_more_replicas_than_nodes_are_warned_of(self):
        cluster = self.enterContext(Cluster(1))
        self.assertEqual(cluster.cli("keyspace", "create", "plain").stderr, "")
        self.assertEqual(cluster.cli("keyspace", "create", "many", "--n", "3").stderr,
                         "gyre: warning: N is 3, but each key has only 1 replica until you add nodes\n")


if __name__ == "__main__":
    unittest.main()
