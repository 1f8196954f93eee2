"""A take-over on a copy of one node's disk leaves the cluster running from which the copy was made."""

import os
import shutil
import unittest

from cluster import GYRED, Cluster, Node, free_ports, wait_until
from losing import keys_of, put_keys, said, status, wait_status
from moving import id_of
from releases import needs_programs


class Drill(unittest.TestCase):
    def start_copy(self, cluster):
        """The copy keeps the original's addresses in its settings, so it reaches the others and gets no replies."""
        original = cluster.nodes[0]
        copy = Node(os.path.join(cluster.directory, "copy"), 4, free_ports(3))
        self.addCleanup(copy.close)
        original.stop()
        shutil.copytree(original.data_dir, copy.data_dir)
        original.start()
        cluster.wait_connected()
        copy.write_config(3, [node.peer_address for node in cluster.nodes],
                          {"listen": {"advertise_peer": original.peer_address}})
        copy.start()
        copy.wait_ready()
        return copy

    def play(self, program_of_others):
        cluster = Cluster(3)
        for node in cluster.nodes[1:]:
            node.program = program_of_others
        self.enterContext(cluster)
        keys = put_keys(cluster.nodes[0], "k", 10)
        production = status(cluster)["cluster"]
        original_id = id_of(cluster.nodes[0])

        copy = self.start_copy(cluster)
        said(cluster, "cluster", "take-over", "--keep", original_id, "--yes", nodes=[copy])
        said(cluster, "keyspace", "create", "scratch", nodes=[copy])
        for node in cluster.nodes[1:]:
            wait_until("the copy's new cluster has greeted it", lambda node=node: node.metric("gyre_peer_messages_refused_total"))
        copy.kill()

        for node in cluster.nodes:
            node.stop()
            node.start()
            cluster.wait_connected()
        now = wait_status(cluster, "it has settled", lambda now: now["converged"])
        self.assertEqual(now["cluster"], production)
        for node in cluster.nodes:
            self.assertNotIn("taken", node.log())
            self.assertEqual(keys_of(node), keys)

    def test_every_production_node_restarts_after_a_drill(self):
        self.play(GYRED)

    @needs_programs("GYRED_RELEASED")
    def test_members_of_the_last_release_restart_after_a_drill(self):
        self.play(os.environ["GYRED_RELEASED"])


if __name__ == "__main__":
    unittest.main()
