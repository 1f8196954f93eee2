"""Two regions serve through a cut link and converge, and the status leads out of each fault. tests/campaign/regions.py has longer runs."""

import json
import shlex
import time
import unittest

from cluster import Cluster, wait_until
from fronts import Front, Unsigned, table
from losing import gyre, said, wait_status
from regional import RegionalCluster

LAG = 'gyre_region_lag_seconds{peer_region="west"}'


def last_commands(status, kind):
    """The words of each command in the last step of that finding."""
    finding, = [each for each in status["problems"] + status["notes"] if each["kind"] == kind]
    return [shlex.split(command)[1:] for command in finding["steps"][-1]["commands"]]


def states(status):
    return {region["name"]: region["state"] for region in status["regions"]}


class Regions(unittest.TestCase):
    def test_one_region_shows_no_word_about_regions(self):
        with Cluster(1) as cluster:
            for text in (said(cluster, "cluster", "status"), said(cluster, "-o", "json", "cluster", "status"),
                         cluster.nodes[0].http("/metrics")[1]):
                self.assertNotIn("region", text.lower())

    def test_a_restart_without_a_majority_keeps_tables_readable(self):
        cluster = self.enterContext(RegionalCluster({"east": 1, "west": 1}))
        east, west = cluster.nodes
        gateway = Unsigned(self.enterContext(Front(cluster, "--replicas", "1")).port)
        item = {"id": {"S": "milk"}}
        gateway.must("CreateTable", **table("carts", ["id"], id="S"))
        gateway.must("PutItem", TableName="carts", Item=item)
        west.kill()
        east.stop()
        east.start()
        east.wait_ready()
        wait_status(cluster, "it names the clock", lambda now: "clock-unverified" in [each["kind"] for each in now["problems"]])
        wait_until("the item is read", lambda: gateway.ask("GetItem", TableName="carts", Key=item) == (200, {"Item": item}))
        self.assertEqual(gateway.must("Scan", TableName="carts")["Items"], [item])
        self.assertEqual(gateway.must("DescribeTable", TableName="carts")["Table"]["TableStatus"], "ACTIVE")
        self.assertIn("does not report its time", gateway.ask("DeleteItem", TableName="carts", Key=item)[1]["message"])

    def test_a_link_is_cut_and_healed_and_then_a_region_is_lost(self):
        self.cluster = cluster = self.enterContext(RegionalCluster({"east": 3, "west": 2}, round_trip_ms=60))
        self.east, self.west = (nodes[0] for nodes in cluster.regions.values())
        cluster.create("carts", "east=3,west=2", "--quorums", "local")
        begun = time.monotonic()
        self.west.put(b"crosses", b"the link")
        self.assertGreaterEqual(time.monotonic() - begun, 0.06)
        cluster.link.delay(0)
        self.align_dynamodb_keyspaces()
        self.serve_through_a_cut()
        self.converge()
        self.miss_a_sender()
        self.lose_the_west()

    def wait_status(self, what, holds):
        return wait_status(self.cluster, what, holds, 120, nodes=[self.east])

    def follow(self, kind):
        for words in last_commands(self.cluster.status(), kind):
            said(self.cluster, *words, nodes=[self.east])

    def carts(self, node):
        return {row.key: sorted(each.value for each in row.values) for row in node.scan(keyspace="carts")}

    def align_dynamodb_keyspaces(self):
        self.cluster.create("dynamodb", "east=3")
        self.cluster.create("dynamodb-streams", "west=2")
        self.follow("dynamodb-copies")
        self.assertNotIn("dynamodb-copies", [each["kind"] for each in self.cluster.status()["notes"]])

    def serve_through_a_cut(self):
        cluster, east, west = self.cluster, self.east, self.west
        east.put(b"old", b"tea", keyspace="carts")
        wait_until("the put has crossed", lambda: self.carts(west))
        cluster.link.cut("west")
        cluster.wait_cut("west")
        for node, value in ((east, b"milk"), (west, b"bread")):
            node.put(b"cart", value, keyspace="carts", context=node.get(b"cart", keyspace="carts").context)
        west.delete(b"old", keyspace="carts")
        self.assertEqual(self.carts(east), {b"old": [b"tea"], b"cart": [b"milk"]})
        self.assertEqual(self.carts(west), {b"cart": [b"bread"]})

        status = self.wait_status("the hints are counted", lambda now: now["regions"][1]["hints_owed"] >= 2 and east.metric(LAG) > 0)
        self.assertEqual(states(status), {"east": "healthy", "west": "unreachable"})
        self.assertIsNone(status["regions"][0]["lag_seconds"])
        self.assertGreater(status["regions"][1]["lag_seconds"], 0)
        self.assertIn("default", status["regions"][0]["loss"])
        self.assertEqual(east.metric('gyre_region_members_up{peer_region="west"}'), 0)
        for node, command, other in ((east, "give-up", "west"), (west, "take-over", "east")):
            words, = last_commands(cluster.status(node.region), "region-unreachable")
            self.assertEqual(words[1], command)
            preview = json.loads(gyre(cluster, "-o", "json", *words, nodes=[node]).stdout)
            self.assertFalse(preview["applied"])
            self.assertRegex(preview["warnings"][0], f"^If region {other} is only cut off, .* discards those writes")
            self.assertIn("keyspace 'carts'", " ".join(preview["loss"]))

    def converge(self):
        self.cluster.link.heal()
        self.wait_status("no region is behind",
                         lambda now: now["converged"] and [each["lag_seconds"] for each in now["regions"]] == [0, 0])
        for node in (self.east, self.west):
            self.assertEqual(self.carts(node), {b"cart": [b"bread", b"milk"]})

    def miss_a_sender(self):
        self.cluster.regions["east"][2].kill()
        status = self.wait_status("the lag rises", lambda now: now["regions"][1]["lag_seconds"] > 1)
        self.assertEqual([each["lag_is_unknown"] for each in status["regions"]], [False, True])
        self.cluster.start()

    def back_up_the_east(self):
        """A backup that lacks a region prunes nothing."""
        repository = f"{self.cluster.directory}/backups"
        for number in (1, 2):
            taken = self.cluster.cli("cluster", "backup", repository, "--skip-down", "--wait=1s", "--keep=1", "--keep-for=1ms")
            self.assertIn(f"generation {number} was stored, but only in part", taken.stderr)
        listed = self.cluster.gyre("backups", "list", repository, "--keyspaces")
        self.assertEqual(listed.count("carts (in part)"), 2, listed)

    def lose_the_west(self):
        cluster = self.cluster
        cluster.create("only-there", "west=2")
        cluster.kill_all(cluster.regions["west"])
        cluster.wait_cut("west")
        self.back_up_the_east()
        cluster.gyre(*last_commands(cluster.status(), "region-unreachable")[0], "--yes")
        self.wait_status("the west is lost", lambda now: states(now)["west"] == "lost")
        self.follow("given-up")  # the copies
        self.follow("given-up")  # the members
        cluster.wait_healthy()
        self.assertNotIn("regions", cluster.status())
        self.assertEqual(self.carts(self.east), {b"cart": [b"bread", b"milk"]})


if __name__ == "__main__":
    unittest.main()
