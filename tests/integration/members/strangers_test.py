"""Nodes that have formed clusters of their own, and meet: each says so, as a warning, and what to do."""

import pathlib
import re
import shutil
import unittest

from cluster import Cluster, Node, free_ports, wait_until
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

    def start_with_only_seeds(self, cluster, settings):
        node = Node(f"{cluster.directory}/new", 2, free_ports(3))
        self.addCleanup(node.close)
        node.write_config(1, [cluster.nodes[0].peer_address], settings)
        config = pathlib.Path(node.config)
        config.write_text(config.read_text().replace("bootstrap_expect = 1\n", ""))
        node.start()
        return node

    def test_a_node_with_only_seeds_joins_their_cluster(self):
        cluster = self.enterContext(Cluster(1))
        node = self.start_with_only_seeds(cluster, {})
        node.wait_ready()
        self.assertEqual(node.topology().cluster_id, cluster.nodes[0].topology().cluster_id)

    def test_a_node_that_its_seed_cannot_call_back_waits(self):
        cluster = self.enterContext(Cluster(1))
        node = self.start_with_only_seeds(cluster, {"listen": {"advertise_peer": f"127.0.0.1:{free_ports(1)[0]}"}})
        node.wait_logged("knows of an existing cluster")
        self.assertEqual(node.http("/readyz")[0], 503)

    def test_a_node_of_another_cluster_reports_its_seed_and_cannot_be_added(self):
        cluster = self.enterContext(Cluster(1))
        stranger = add_node(cluster, {"cluster": {"bootstrap_expect": 1}}, wait=False)
        wait_until("its first hello has arrived", lambda: len(cluster.nodes[0].topology().nodes) == 2)
        refused = cluster.cli("cluster", "plan", "--add", id_of(stranger), nodes=cluster.nodes[:1])
        self.assertIn("has not joined this cluster", refused.stderr)
        now = wait_status(cluster, "it is degraded", lambda now: now["verdict"] == "degraded", nodes=[stranger])
        self.assertEqual([each["kind"] for each in now["problems"]], ["foreign-seed"])

    def reinstall_only_seed(self, expectation):
        """Returns a cluster whose first node is new, and has the address that the others know as their only seed."""
        cluster = Cluster(3)
        seed = cluster.nodes[0]
        for node in cluster.nodes:
            node.write_config(3, [seed.peer_address], {})
        self.enterContext(cluster)
        seed.close()
        shutil.rmtree(seed.data_dir)
        seed.write_config(1, [seed.peer_address], {})
        config = pathlib.Path(seed.config)
        config.write_text(config.read_text().replace("bootstrap_expect = 1\n", expectation))
        seed.start()
        seed.wait_ready()
        return cluster

    def test_a_reinstalled_seed_joins_the_members_that_greet_it(self):
        seed, member, _ = self.reinstall_only_seed("").nodes
        self.assertEqual(seed.topology().cluster_id, member.topology().cluster_id)

    def test_a_reinstalled_seed_that_was_told_to_form_a_cluster_is_degraded(self):
        cluster = self.reinstall_only_seed("bootstrap_expect = 1\n")
        seed, member, _ = cluster.nodes
        now = wait_status(cluster, "it is degraded", lambda now: now["verdict"] == "degraded", nodes=[seed])
        self.assertEqual([each["kind"] for each in now["problems"]], ["foreign-greeting"])

        # As the status advises.
        seed.close()
        shutil.rmtree(seed.data_dir)
        seed.write_config(3, [member.peer_address], {})
        seed.start()
        seed.wait_ready()
        self.assertEqual(seed.topology().cluster_id, member.topology().cluster_id)

    def test_a_node_whose_seed_is_down_waits_for_it(self):
        cluster = self.enterContext(Cluster(1))
        seed = cluster.nodes[0]
        seed.stop()
        node = self.start_with_only_seeds(cluster, {})
        node.wait_logged("waits until one answers")
        seed.start()
        node.wait_ready()
        self.assertEqual(node.topology().cluster_id, seed.topology().cluster_id)

    def test_more_replicas_than_nodes_are_warned_of(self):
        cluster = self.enterContext(Cluster(1))
        self.assertEqual(cluster.cli("keyspace", "create", "plain").stderr, "")
        self.assertEqual(cluster.cli("keyspace", "create", "many", "--n", "3").stderr,
                         "gyre: warning: N is 3, but each key has only 1 replica until you add nodes\n")


if __name__ == "__main__":
    unittest.main()
