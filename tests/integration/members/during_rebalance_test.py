"""During a rebalance keyspaces and tables come and go, and whole zones restart. No client notices."""

import concurrent.futures
import os
import pathlib
import subprocess
import unittest

from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, Cluster, run, wait_until
from fronts import Front, Unsigned, table
from moving import add_node, change, id_of
from releases import needs_programs

LOAD = os.path.join(os.path.dirname(GYRED), "tests/integration/steady_load")
ROLLING_RESTART = pathlib.Path(__file__).parents[3] / "deploy/rolling-restart"
# The nodes belong to this process, so the command asks for each restart by a file.
ASK = 'touch "$0/$NODE_ADDRESS"; while [ -e "$0/$NODE_ADDRESS" ]; do sleep 0.1; done'


class DuringRebalance(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(4, zones=["a", "a", "b", "c"]))
        cls.nodes = cls.cluster.nodes

    def gyre(self, *arguments):
        self.assert_exit(0, self.cluster.cli(*arguments, seconds=90))

    def restart(self, zone):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: node.stop(), zone))
        for node in zone:
            node.start()
        for node in zone:
            node.wait_ready()

    def restart_by_zone(self, zones):
        asked = pathlib.Path(self.cluster.directory)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            script = pool.submit(run, [ROLLING_RESTART, "--gyre", GYRE, "--by-zone", "sh", "-c", ASK, asked], seconds=120,
                                 environment={**ENVIRONMENT, "GYRE_ENDPOINTS": self.cluster.endpoints()})

            def step():
                for zone in [zone for zone in zones if all((asked / node.address).exists() for node in zone)]:
                    self.restart(zone)
                    zones.remove(zone)
                    for node in zone:
                        (asked / node.address).unlink()
                return script.done()

            wait_until("all zones are restarted", step, 130)
        self.assert_exit(0, script.result())
        self.assertEqual(zones, [])

    def test_keyspaces_change_and_zones_restart(self):
        self.cluster.create_keyspace("old", n=3)
        newcomer = add_node(self.cluster, {"node": {"zone": "b"}})
        self.gyre("cluster", "moves", "pause")
        change(self.cluster, "--add", id_of(newcomer), flags=())

        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.gyre("keyspace", "set", "default", "--ttl", "7d")
        self.cluster.drop_keyspace("old")
        tables = Unsigned(self.enterContext(Front(self.cluster)).port)
        tables.must("CreateTable", **table("visits", ["id"], id="N"))
        wait_until("the table is active", lambda: tables.must("DescribeTable", TableName="visits")["Table"]["TableStatus"] == "ACTIVE")
        for number in range(20):
            tables.must("PutItem", TableName="visits", Item={"id": {"N": str(number)}})

        load = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, LOAD, self.nodes[0].address, "15"],
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT))
        self.addCleanup(load.kill)
        self.assertEqual(load.stdout.readline(), "ready\n")
        self.restart_by_zone([self.nodes[:2], [self.nodes[2], newcomer], [self.nodes[3]]])
        self.assertEqual(newcomer.topology().active_layouts, 2)

        self.cluster.wait_connected()
        self.gyre("cluster", "moves", "resume")
        wait_until("the rebalance has ended", lambda: all(node.topology().active_layouts == 1 for node in self.nodes), 90)
        self.gyre("cluster", "can-restart", "--zone", "a", "--wait")
        self.restart(self.nodes[:2])
        said = load.communicate(timeout=60)[0]
        self.assertEqual(load.returncode, 0, said)
        tables.connection.close()  # The gateway may have ended it as idle.
        self.assertEqual(tables.must("Scan", TableName="visits")["Count"], 20)


@needs_programs("GYRED_RELEASED")
class BesideTheLastRelease(ClusterTest):
    def test_its_node_follows_changed_keyspaces_and_can_go_back(self):
        older = os.environ["GYRED_RELEASED"]
        node = add_node(self.cluster, program=older)
        self.assert_exit(0, self.cluster.cli("cluster", "moves", "pause"))
        change(self.cluster, "--add", id_of(node), flags=())
        first = self.nodes[0]
        wait_until("the rebalance has begun", lambda: first.topology().active_layouts == 2)
        self.cluster.create_keyspace("orders", n=3)
        for program in (GYRED, older):
            node.kill()
            node.program = program
            node.start()
            node.wait_ready()
            self.cluster.wait_connected([node])
            self.assertIn("orders", [keyspace.name for keyspace in node.topology().keyspaces])


if __name__ == "__main__":
    unittest.main()
