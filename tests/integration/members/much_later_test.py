"""What an operator is told when days pass between a fault and its repair."""

import json
import unittest

from cluster import GYRE, Cluster, kv_pb2, run, wait_until
from losing import kill_for_good, wait_collected
from moving import change, id_of
from secured import SecuredCluster
from wall_clocks import HOUR, AllClocks, need_wall_clocks

ONE = kv_pb2.Replicas(name=kv_pb2.Replicas.ONE)


class MuchLater(unittest.TestCase):
    def begin(self, cluster):
        self.clocks = self.enterContext(AllClocks())
        for node in cluster.nodes:
            node.through = self.clocks.through
        return cluster

    def test_a_removed_node_admits_that_its_writes_were_refused(self):
        cluster = self.enterContext(self.begin(Cluster(4)))
        cluster.make_default_sloppy()
        *others, leaver = cluster.nodes
        old = id_of(leaver)
        kill_for_good(cluster, *others)
        for number in range(20):
            leaver.put(b"%d" % number, b"only here", w=ONE)
        leaver.kill()
        for node in others:
            node.close()
            node.start()
        cluster.wait_connected(others)
        change(cluster, "--remove", old, nodes=others, flags=())
        wait_until("the rebalance has ended", lambda: all(node.topology().active_layouts == 1 for node in others), 60)
        wait_until("a heartbeat has followed", lambda: others[0].metric("gyre_stable_cut_is_suspended") == 1)
        for node in others:  # To them the jump is a pause anyway, after which they refuse writes for a second.
            node.pause()
        self.clocks.advance(2 * HOUR)
        for node in others:
            node.resume()
        cluster.wait_connected(others)
        wait_collected(cluster)

        for _ in range(2):  # It remembers that at its next start.
            leaver.start()
            self.assertEqual(leaver.process.wait(60), 3)
            leaver.close()
            self.assertRegex(leaver.log_tail(1), r"could not hand over all \(\d+ records were not taken.* may hold the only copy")
        self.assertNotIn("handed over all", leaver.log())
        self.assertEqual(others[0].scan(), [])

    def test_an_expired_certificate_is_called_expired(self):
        cluster = self.begin(SecuredCluster(3))
        healthy, _, expiring = cluster.nodes
        cluster.authority.make("node", expiring.id, "127.0.0.1", "--days", "1")
        brief = cluster.authority.user("admin", "brief", "--days", "1")
        self.enterContext(cluster)

        def gyre(node, *words, user=cluster.admin):
            return run([*self.clocks.through, GYRE, "--endpoints", node.address, *cluster.authority.flags(user), *words])

        def certificates():
            now = json.loads(gyre(healthy, "-o", "json", "cluster", "status").stdout or "{}")
            return [(each["nodes"], each["title"]) for each in now.get("problems", []) if each["kind"] == "certificate"]

        wait_until("its expiry is gossiped", lambda: any(
            node.facts.certificate_expires_s for node in healthy.topology().nodes if node.id == expiring.id))
        self.clocks.advance(48 * HOUR)
        refused = gyre(expiring, "get", "cart")
        self.assertEqual(refused.code, 7, refused)
        self.assertIn(f"the certificate of node {expiring.address} expired at ", refused.stderr)
        self.assertIn("has expired", gyre(healthy, "get", "cart", user=brief).stderr)
        (nodes, title), = wait_until("the status reports it", certificates)
        self.assertEqual(nodes, [expiring.id])
        self.assertIn("has expired", title)


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
