"""The log and the errors explain an incident: a start, a stop, lost peers, a wrong address, an odd zone."""

import os
import re
import unittest

from cases import ClusterTest
from cluster import CALL_SECONDS, ENVIRONMENT, GYRE, GYRED, Cluster, admin_pb2, run, wait_until
from losing import wipe_store
from moving import id_of
from secured import SecuredCluster
from terminal import Terminal

ISOLATED = "gyre_isolated_since_start_seconds"
LATIN_1 = os.fsdecode(b"Z\xfcrich")


class LostPeers(unittest.TestCase):
    def test_the_log_follows_an_outage(self):
        cluster = Cluster(3)
        ant, bee, cat = cluster.nodes
        for node, name in zip(cluster.nodes, ("ant", "bee", "cat")):
            node.write_config(3, [each.peer_address for each in cluster.nodes], {"node": {"name": name}})
        self.enterContext(cluster)
        ant.wait_logged(run([GYRED, "--version"]).stdout.decode().strip() + " is starting")

        cat.kill()
        ant.wait_logged(re.compile(r" warning Node \w+ \(cat\) at \S+ is down"))
        bee.stop()
        self.assertRegex(bee.log(), r"(?s)received SIGTERM: shutting down\n.*gyred has stopped as requested\n")
        ant.wait_logged(" warning The quorum is lost for keys of keyspace 'default', because this node cannot reach nodes ")
        self.assertEqual(ant.metric(ISOLATED), 0, "it has reached them before")

        terminal = Terminal([GYRE, "--endpoints", ant.address, "get", "cart"], ENVIRONMENT)
        self.addCleanup(terminal.close)
        self.assertRegex(terminal.read()[0], r"\(down: (bee, cat|cat, bee)\)")
        self.assertRegex(cluster.cli("get", "cart", nodes=[ant]).stderr, r"\(down: \w{16}, \w{16}\)")

        bee.start()
        ant.wait_logged("The quorum is restored")
        self.assertEqual(ant.log().count("The quorum is lost"), 1, "one node of three costs no quorum")

        cluster.kill_all([ant, bee])
        cat.start()
        cat.wait_logged("The quorum is lost")
        self.assertGreaterEqual(cat.metric(ISOLATED), 4)
        ant.start()
        wait_until("it has reached a member", lambda: cat.metric(ISOLATED) == 0)

    def test_the_log_explains_a_crash_a_refill_and_a_removal(self):
        cluster = self.enterContext(Cluster(4).named())
        witness, crashed, wiped, removed = cluster.nodes
        crashed.put(b"before", b"v")
        crashed.kill()
        witness.wait_logged(re.compile(r"\(node-2\) at \S+ is down"))
        for i in range(20):
            witness.put(b"missed-%d" % i, b"v")
        wait_until("the hints have waited", lambda: witness.admin.NodeStats(
            admin_pb2.NodeStatsRequest(), timeout=CALL_SECONDS).lasting_ms.get("hints_held", 0) > 4000)
        crashed.start()
        crashed.wait_logged("the previous run did not shut down cleanly")
        witness.wait_logged(re.compile(r"no more hints \(missed writes\) for node \w+ \(node-2\); delivered: [1-9]"))
        since_down = witness.wait_logged(re.compile(r"(?s)is down.*\(node-2\) at \S+ is up")).split("is down", 1)[1]
        self.assertNotRegex(since_down, r"info +Node .* is no longer connected")

        wiped.stop()
        self.assertNotIn("is no longer connected", wiped.log().split("received SIGTERM")[1])
        wipe_store(wiped)
        wiped.start()
        self.assertNotIn("did not shut down cleanly", wiped.wait_logged("the refill is complete"))
        for node in cluster.nodes:  # A plan that precedes this layout would be refused.
            node.wait_logged("It only renews the list of voters")

        plan = os.path.join(cluster.directory, "plan")
        leaver = id_of(removed)
        self.assertEqual(cluster.cli("cluster", "plan", "--remove", "node-4", "--out", plan).code, 0)
        applied = cluster.cli("cluster", "apply", plan, "--wait", seconds=120)
        self.assertEqual(applied.code, 0, applied)
        witness.wait_logged(f"3 members, 1 keyspace. Removed: node {leaver} (node-4). Rebalancing from epoch")
        witness.wait_logged("is complete: all data has moved.")


class WrongCallers(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SecuredCluster(1))
        cls.nodes = cls.cluster.nodes

    def assert_unreachable(self, endpoint, words):
        flags = self.cluster.authority.flags(self.cluster.admin)
        for command in (["get", "cart"], ["cluster", "status"]):
            self.assert_exit(5, run([GYRE, "--endpoints", endpoint, *flags, *command]), words)

    def test_a_client_at_the_peer_port(self):
        self.assert_unreachable(self.nodes[0].peer_address, "is probably the peer port")

    def test_a_host_name_that_the_certificate_lacks(self):
        self.assert_unreachable(f"localhost:{self.nodes[0].client_port}", "its certificate does not list that host name")


class ZoneNames(ClusterTest):
    def test_a_new_name_must_be_printable(self):
        unused = os.path.join(self.cluster.directory, "unused")
        gyred = [GYRED, "--config", self.nodes[0].config, f"--node.data_dir={unused}"]
        for zone in (LATIN_1, "a\tb", "a\x7f", "a\u009b"):
            with self.subTest(ascii(zone)):
                for flags in ([], ["--check-config"]):
                    result = run([*gyred, f"--node.zone={zone}", *flags])
                    self.assertEqual((result.code, "node.zone must be" in result.stderr), (2, True), result)
                self.assert_exit(2, self.cluster.cli("cluster", "plan", "--zone", f"{id_of(self.nodes[0])}={zone}"), "printable UTF-8")
        self.assertFalse(os.path.exists(unused))
        self.assert_exit(0, run([*gyred, "--node.zone=Zürich § 東", "--check-config"]))
        self.assert_exit(0, self.cluster.cli("cluster", "plan", "--zone", f"{id_of(self.nodes[0])}=Zürich § 東"))

    def test_a_member_with_an_odd_name_starts_and_is_heard(self):
        first, _, odd = self.nodes
        odd.stop()
        odd.through = ["env", f"GYRE_NODE_ZONE={LATIN_1}", "GYRE_NODE_NAME=renamed"]
        odd.start()
        odd.wait_logged(r' warning node.zone must be printable UTF-8, not "Z\xfcrich"')
        wait_until("its gossip arrives", lambda: "renamed" in [node.name for node in first.topology().nodes])
        self.cluster.wait_connected()


if __name__ == "__main__":
    unittest.main()
