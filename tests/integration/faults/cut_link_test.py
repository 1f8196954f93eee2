"""A firewall stops connections from one node to another: the status names the link, and no command treats the node as lost."""

import unittest

import network
from cluster import Cluster, wait_until
from losing import advised, gyre, said, status, wait_status
from moving import id_of


class CutLink(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.hosts = network.Network(9)

    def test_a_node_that_others_reach_is_not_given_up(self):
        hosts = self.hosts
        cluster = self.enterContext(Cluster(3, {"security": {"allow_insecure": True}}, network=hosts))
        asked, third, far = cluster.nodes
        hosts.block(asked.index, far.index, far.peer_port)

        def names_the_link(now):
            self.assertNotIn("give-up", advised(now))
            return [(step["kind"], step["nodes"]) for step in now["advice"]] == [("restore-link", sorted([id_of(asked), id_of(far)]))]

        wait_status(cluster, "the link is named", names_the_link)
        wait_until("the third node names it", lambda: names_the_link(status(cluster, nodes=[third])))
        self.assertFalse(status(cluster, nodes=[third])["converged"])
        said(cluster, "cluster", "plan", "--remove", id_of(far), "--out", "plan.json", nodes=[asked])
        for command in (["give-up", id_of(far), "--yes"], ["take-over", "--keep", id_of(asked), id_of(third), "--yes"],
                        ["apply", "plan.json", "--force", "--yes"]):
            result = gyre(cluster, "cluster", *command, nodes=[asked])
            self.assertTrue(result.code != 0 and "runs, and is not lost" in result.stderr, result)

        hosts.heal()
        wait_status(cluster, "the link is back", lambda now: not now["advice"] and all(node["state"] == "up" for node in now["nodes"]))
        far.kill()
        wait_status(cluster, "the link has ended", lambda now: any(node["state"] != "up" for node in now["nodes"]))
        said(cluster, "cluster", "give-up", far.address, "--yes")  # at once: it waits until the heartbeats have stopped

    def test_a_large_cluster_notices_a_cut_link_without_pings(self):
        """Its links are pinged only after 30 seconds. The kernel breaks one whose bytes are not acknowledged."""
        cluster = self.enterContext(Cluster(9, {"security": {"allow_insecure": True}}, network=self.hosts))
        near, far = cluster.nodes[:2]
        self.hosts.cut([near.index], [far.index])
        wait_until("the link breaks", lambda: near.metric("gyre_peer_links_broken_total") > 0, 20)
        self.hosts.heal()
        cluster.wait_connected()


if __name__ == "__main__":
    network.enter()
    unittest.main()
