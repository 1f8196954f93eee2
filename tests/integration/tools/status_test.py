"""`gyre cluster status` of real nodes, on a terminal and in a pipe, and beside the console.

tests/client/cli/cli_status_screens_test.cc has the screens of states that pass too quickly to catch here.
"""

import contextlib
import json
import re
import tempfile
import unittest

from cluster import ENVIRONMENT, GYRE, Cluster, wait_until
from losing import status, wait_status
from moving import Load
from terminal import Terminal

HEALTHY = "Healthy: 3 of 3 nodes are up. Tolerates one node failure.\n"
ONE_DOWN = """\
Degraded: 2 of 3 nodes are up. Every key has a quorum, but some have no replica to spare.

Problem: node-3 is down.
  node-1 cannot reach it. Writes acknowledged at their keyspace's current W are safe. 100.0% of the
  keys have 2 of 3 copies.
  Restart it, and it catches up automatically:
      deploy/local start 3 --dir DIR
  If it is permanently lost, declare it dead. The status then shows how to replace it:
      gyre cluster give-up node-3
"""
TWO_DOWN = """\
Unavailable: 1 of 3 nodes is up. Reads and writes lack a quorum for 100.0% of the keys in keyspace
"default".

Problem: 2 nodes are down: node-2, node-3.
  node-1 cannot reach them. Recent writes to 100.0% of the keys in keyspace "default" may exist only
  on the down nodes, so keep their disks. 100.0% of the keys have 1 of 3 copies.
  Restart them, and they catch up automatically:
      deploy/local start 2 --dir DIR
      deploy/local start 3 --dir DIR
  If they are permanently lost, and not just unreachable, let the remaining nodes take over:
      gyre cluster take-over --keep node-1

Problem: Members and keyspaces cannot be changed.
  Only 1 of 3 voters can be reached, and 2 are needed.
  Bring all members up. Their votes are then restored automatically.
"""


class Status(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        # On a busy machine calls really are slow, and the status would warn of that.
        self.cluster = self.enterContext(Cluster(3, {"log": {"slow_request_ms": 0}}).named())
        self.nodes = self.cluster.nodes

    def piped(self, *flags):
        return self.cluster.cli("--timeout", "20s", "cluster", "status", *flags, seconds=120)

    def on_terminal(self, no_color="1"):
        command = [GYRE, "--endpoints", self.nodes[0].address, "--timeout", "20s", "cluster", "status"]
        with contextlib.closing(Terminal(command, {**ENVIRONMENT, "NO_COLOR": no_color})) as terminal:
            shown, code = terminal.read()
        self.assertEqual(code, 0, shown)
        return shown.replace("\r", "")

    def assert_screen(self, verdict, *states):
        above, table = self.on_terminal().split("\nNODE ")
        self.assertEqual(re.sub(r" \(began \w+ ago\)", "", above),
                         verdict.replace("  gyre ", f"  gyre --endpoints {self.nodes[0].address} ").replace("DIR", self.cluster.directory))
        rows = "".join(rf"node-{node.index}  [0-9a-f]{{8}}  {node.address}  {state} +\d\d\.\d% +~?[\d,]+ +[\d.]+ \w+  [\d.]+\n"
                       for node, state in zip(self.nodes, states))
        self.assertRegex(table, rf"^ +ID +ADDRESS +STATE +SHARE +KEYS +DISK +VERSION\n{rows}\nLast complete backup: none\n$")

    def assert_no_problem(self):
        self.assert_screen(HEALTHY, "up", "up", "up")
        result = self.piped("--check")
        lines = result.stdout.decode().splitlines(keepends=True)
        self.assertRegex(lines[0], r"^cluster [0-9a-f]{16}  layout 1  (not )?converged$")
        self.assertEqual(" ".join(lines[1].split()),
                         "NODE ADDRESS ZONE STATE TOKENS OWNED KEYS COLLECTIBLE BYTES HINTS HELD OWED OCCUPIED VERSION SCRUBBED")
        self.assertEqual([line.split()[3] for line in lines[2:5]], ["up"] * 3)
        self.assertEqual((result.code, lines[5:]), (0, ["last complete backup: none\n", HEALTHY]))

    def assert_console_agrees(self, verdict):
        told = status(self.cluster, nodes=self.nodes[:1])
        self.assertEqual(told["verdict"], verdict)

        def gist(summary, findings):
            return summary, [(each["kind"], each["title"], each["steps"]) for each in findings]

        def agrees():
            code, body = self.nodes[0].http("/api/cluster", seconds=10)
            shown = code == 200 and json.loads(body)["health"]
            return shown and gist(shown["summary"], shown["findings"]) == gist(told["summary"], told["problems"] + told["notes"])
        wait_until("the console says the same", agrees)

    def kill(self, node, advice):
        node.kill()
        wait_status(self.cluster, f"it advises {advice}", lambda now: [step["kind"] for step in now["advice"]] == [advice])

    def test_new_idle_and_under_load(self):
        self.assert_no_problem()
        wait_status(self.cluster, "it is idle", lambda now: now["converged"])
        self.assert_no_problem()
        self.assertRegex(self.on_terminal(no_color=""), r"^\x1b\[[\d;]+mHealthy\x1b\[0?m: [^\x1b]*$")
        self.assert_console_agrees("healthy")
        with Load(self.nodes):
            wait_status(self.cluster, "keys arrive", lambda now: all(node["keys"] for node in now["nodes"]))
            self.assert_no_problem()

    def test_a_removed_node_reports_its_own_handover(self):
        wait_status(self.cluster, "it is idle", lambda now: now["converged"])
        removed = self.nodes[:1]
        plan = self.enterContext(tempfile.TemporaryDirectory()) + "/plan"
        self.assertEqual(self.cluster.cli("cluster", "plan", "--remove", "node-1", "--out", plan).code, 0)
        applied = self.cluster.cli("-o", "json", "cluster", "apply", plan, "--wait", "--yes", nodes=removed, seconds=120)
        self.assertEqual(applied.code, 0, applied)
        leavers = json.loads(applied.stdout)["leavers"]
        self.assertEqual([(each["name"], each["handed_over"]) for each in leavers], [("node-1", True)])
        wait_until("it may be stopped", lambda: "left" in [each["kind"] for each in status(self.cluster, nodes=removed)["notes"]])

    def test_nodes_go_down_and_return(self):
        wait_status(self.cluster, "it is idle", lambda now: now["converged"])
        self.kill(self.nodes[2], "give-up")
        self.assert_screen(ONE_DOWN, "up", "up", "down")
        self.assert_console_agrees("degraded")
        self.assertEqual(self.piped("--check").code, 1)
        waited = self.piped("--wait", "--max-wait", "1s")
        self.assertEqual(waited.code, 1)
        self.assertIn("still degraded after 1s", waited.stderr)
        self.nodes[0].put(b"missed", b"v")

        self.kill(self.nodes[1], "take-over")
        self.assert_screen(TWO_DOWN, "up", "down", "down")
        self.assert_console_agrees("unavailable")
        self.assertEqual(self.piped("--check").code, 5)

        self.nodes[0].kill()
        self.assertEqual(self.piped("--wait", "--max-wait", "100ms").code, 5)
        for node in self.nodes:
            node.start()
        waited = self.piped("--wait", "--max-wait", "90s")
        self.assertEqual(waited.code, 0, waited)
        self.assertIn(HEALTHY, waited.stdout.decode())
        self.assertEqual(self.cluster.cli("get", "missed", "-r", "all").stdout, b"v")
        for wrong in (["--max-wait", "1s"], ["--wait", "--max-wait", "soon"], ["--wait", "--watch"]):
            self.assertEqual(self.piped(*wrong).code, 2, wrong)


if __name__ == "__main__":
    unittest.main()
