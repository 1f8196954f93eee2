"""Clients of gyre-http notice no fault of one node, and a write that they abandon undoes no later one.

With HTTP_AT_SIZE=1, each client makes 500 calls a second, each node is hit in turn, and 3,000 writes are abandoned.
"""

import concurrent.futures
import json
import os
import shutil
import signal
import subprocess
import sys
import unittest

import network
from cluster import DIE_WITH_PARENT, Cluster, wait_until
from http_gateway import Gateway, receive, send
from losing import said
from pages import ROOT

AT_SIZE = "HTTP_AT_SIZE" in os.environ
RATE, WRITES = (500, 3000) if AT_SIZE else (30, 60)
FAULT_SECONDS = 7  # longer than a call's timeout
CLIENTS = ROOT / "tests/integration/programs/http_clients"
KINDS = ("siblings", "last-write-wins", "linearizable")
OLD, NEW = b"o" * 10_000, b"n" * 10_000


class Faults(unittest.TestCase):
    def test_no_call_fails_and_counters_are_exact(self):
        if not shutil.which("node"):
            self.skipTest("there is no Node here")
        hosts = network.Network(3)
        cluster = self.enterContext(Cluster(3, {"security": {"allow_insecure": True}}, network=hosts))
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        gateway = self.enterContext(Gateway(cluster))
        loads = [self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, program, CLIENTS / name, str(gateway.port), str(RATE)],
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                 for program, name in ((sys.executable, "load.py"), ("node", "load.mjs"))]

        def calls():
            lines = gateway.ask("GET", "/metrics").body.decode().splitlines()
            return sum(float(line.split()[-1]) for line in lines if line.startswith("gyre_http_requests_total{"))

        def serve(seconds):
            enough = calls() + seconds * RATE * len(loads)
            wait_until("the clients have made their calls", lambda: calls() >= enough)

        def cut(node):
            hosts.cut([node.index], [other.index for other in cluster.nodes if other is not node])

        faults = [(lambda node: node.pause(), lambda node: node.resume()), (lambda node: node.kill(), lambda node: node.start()),
                  (cut, lambda _: hosts.heal())]
        serve(1)
        for place, (begin, end) in enumerate(faults):
            for node in cluster.nodes if AT_SIZE else [cluster.nodes[place]]:
                begin(node)
                serve(FAULT_SECONDS)
                end(node)
                node.wait_ready()
                cluster.wait_connected()
                serve(3)
        reports = [json.loads(load.communicate(timeout=60)[0]) for load in loads]
        print([f"{report['calls']} calls in {report['seconds']:.0f} s" for report in reports])
        self.assertEqual([report["errors"] for report in reports], [[], []])
        expected = [sum(len(range(3 * counter + 2, report["calls"], 300)) for report in reports) for counter in range(100)]
        self.assertEqual([int(gateway.ask("POST", f"exact/{counter}?add=0").json()["value"]) for counter in range(100)], expected)


class AbandonedWrites(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        for kind in KINDS:
            self.cluster.create_keyspace(kind, n=3, conflict=kind)
        self.gateway = self.enterContext(Gateway(self.cluster))
        self.paths = [f"{KINDS[number % 3]}/{number}" for number in range(WRITES)]
        for path in self.paths:
            self.assertEqual(self.gateway.ask("PUT", path, b"first").status, 200)

    def old_write(self, path):
        return ("PUT", path, OLD) if self.paths.index(path) % 2 else ("DELETE", path)

    def assert_none_is_lost(self):
        said(self.cluster, "cluster", "hints", "--wait")
        reads = {path: self.gateway.ask("GET", path + ("" if path.startswith("linearizable") else "?r=all")) for path in self.paths}
        self.assertEqual([(path, response.status, response.body[:80]) for path, response in reads.items() if response.body != NEW], [])

    def status_within_500_ms(self, *request):
        try:
            return self.gateway.ask(*request, seconds=0.5).status
        except TimeoutError:
            return None

    def write_twice_while_paused(self, first, second):
        """Pauses the nodes `first` for the old writes, and `second` for both. Returns how many old ones were abandoned."""
        def write_again(path):
            wait_until("the later write succeeds", lambda: self.status_within_500_ms("PUT", path, NEW) == 200)

        for node in first + second:
            node.pause()
        with concurrent.futures.ThreadPoolExecutor(WRITES) as pool:
            statuses = list(pool.map(lambda path: self.status_within_500_ms(*self.old_write(path)), self.paths))
            for node in first:
                node.resume()
            list(pool.map(write_again, self.paths))
        for node in second:
            node.resume()
        self.cluster.wait_connected()
        print(f"{statuses.count(None)} of {WRITES} first writes were abandoned")
        return statuses.count(None)

    def test_while_a_node_is_paused(self):
        self.write_twice_while_paused([], self.cluster.nodes[:1])
        self.assert_none_is_lost()

    def test_while_two_nodes_are_paused(self):
        """The SDK gets past one node in time. Without a quorum, the callers do give up."""
        self.assertGreater(self.write_twice_while_paused(self.cluster.nodes[1:2], self.cluster.nodes[:1]), WRITES / 2)
        self.assert_none_is_lost()

    def test_while_the_gateway_is_paused(self):
        # These are open already, so the gateway reads their requests before it accepts the older ones.
        connections = [self.gateway.connect() for _ in self.paths]
        for connection in connections:
            self.addCleanup(connection.close)
            send(connection, "GET", "/")
            receive(connection)
        self.gateway.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.gateway.process.pid, os.WUNTRACED)

        def abandon(path):
            with self.assertRaises(TimeoutError):
                self.gateway.ask(*self.old_write(path), seconds=0.5)

        with concurrent.futures.ThreadPoolExecutor(WRITES) as pool:
            list(pool.map(abandon, self.paths))
        for connection, path in zip(connections, self.paths):
            send(connection, "PUT", path, NEW)
        self.gateway.process.send_signal(signal.SIGCONT)
        self.assertEqual({receive(connection).status for connection in connections}, {200})
        wait_until("it has dropped the old writes",
                   lambda: f"\ngyre_http_abandoned_writes_total {WRITES}\n".encode() in self.gateway.ask("GET", "/metrics").body)
        self.assert_none_is_lost()


if __name__ == "__main__":
    network.enter()
    unittest.main()
