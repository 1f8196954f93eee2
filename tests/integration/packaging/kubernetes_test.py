"""Rolling restarts, lost disks and probes as Kubernetes has them, by the manifest of deploy/: no read fails.

With KUBERNETES_TEST_BYTES=3000000000 the nodes hold so much, and the manifest's times pass as they are.
"""

import concurrent.futures
import json
import os
import random
import subprocess
import threading
import time
import unittest

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, admin_pb2, wait_until
from kubelet import StatefulSet
from rotting import OUT_OF_SERVICE, RottingTest, flip, largest

BYTES = int(os.environ.get("KUBERNETES_TEST_BYTES", "2_000_000"))
SPEED = 1 if "KUBERNETES_TEST_BYTES" in os.environ else 10
SECONDS = 60 + BYTES / 3e6  # for what moves or reads all of it
BYTES_AT_ONCE = 10_000_000


class Client(threading.Thread):
    """Writes and reads without a pause through `gyre shell`, whose calls go to other nodes when one is away."""

    KEYS = 500

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.shell = subprocess.Popen([*DIE_WITH_PARENT, GYRE, "--endpoints", cluster.endpoints(), "--timeout", "2s",
                                       "-o", "json", "shell"],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=ENVIRONMENT,
                                      text=True, bufsize=1)
        self.reads = 0
        self.wrong = []  # what was asked, and the answer
        self.end = threading.Event()

    def ask(self, command):
        self.shell.stdin.write(command + "\n")
        return json.loads(self.shell.stdout.readline())

    def run(self):
        chance = random.Random(1)
        latest = {}
        for i in range(10**9):
            if self.end.wait(0.005):
                break
            key = f"cart-{i % self.KEYS}"
            put = self.ask(f"put {key} {i}")
            if "error" in put:
                self.wrong.append((f"put {key}", put))
            latest[key] = str(i)
            key = chance.choice(list(latest))
            got = self.ask(f"get {key}")
            if [value["value"] for value in got.get("values", [])] != [latest[key]]:
                self.wrong.append((f"get {key}, which is {latest[key]}", got))
            self.reads += 1
        self.shell.communicate(timeout=30)


class Kubernetes(RottingTest):
    VALUE_BYTES = max(10_000, BYTES // 30_000)

    def setUp(self):
        super().setUp()
        keys = BYTES // self.VALUE_BYTES
        at_once = BYTES_AT_ONCE // self.VALUE_BYTES
        for first in range(0, keys, at_once):
            self.put_all(min(first + at_once, keys), first)
        self.set = StatefulSet(self.nodes, SPEED)
        self.addCleanup(self.set.close)
        self.set.wait_until("all pods are ready", lambda: all(pod.is_ready() for pod in self.set.pods), 60)
        self.client = Client(self.cluster)
        self.client.start()
        self.addCleanup(self.client.end.set)
        wait_until("the client is at work", lambda: self.client.reads > 50)

    def check_client(self):
        self.client.end.set()
        self.client.join(30)
        wrong = self.client.wrong
        self.assertEqual(wrong, [], f"{len(wrong)} calls went wrong beside {self.client.reads} reads")
        self.assertEqual(self.client.shell.returncode, 0, "the client gave up")
        print(f"{self.client.reads} reads were right, and as many writes")

    def test_a_rolling_restart(self):
        self.set.rolling_restart(SECONDS)
        self.check_client()

    def test_a_rolling_restart_after_a_store_was_lost(self):
        """It is the last one's turn first, although the first one fills."""
        self.set.pods[0].lose_disk("store")
        self.set.rolling_restart(SECONDS)
        self.check_client()

    def test_a_rolling_restart_after_a_disk_was_lost(self):
        """Its pod is ready as a new node, which has nothing: the others stay until that has taken the place of the old one."""
        lost = self.set.pods[2]
        lost.lose_disk()
        with concurrent.futures.ThreadPoolExecutor(1) as operator:
            replaced = operator.submit(self.replace, lost.node)
            self.set.rolling_restart(SECONDS)
            replaced.result()
        self.check_client()

    def replace(self, lost):
        """What docs/operating/kubernetes.md says to do, once the next pod was told to end and reads went on for a while."""
        wait_until("the next pod is told to end", self.set.pods[1].ending.is_set, SECONDS)
        reads = self.client.reads
        wait_until("reads go on", lambda: self.client.reads > reads + 100, SECONDS)
        nodes = self.cli_json("cluster", "status", nodes=self.nodes[:2])["nodes"]
        old, new = sorted((node for node in nodes if node["address"] == lost.address), key=lambda node: node["state"] == "up")
        plan = os.path.join(self.cluster.directory, "plan.json")
        self.assert_exit(0, self.cluster.cli("cluster", "plan", "--replace", f"{old['id']}={new['id']}", "--out", plan))
        self.assert_exit(0, self.cluster.cli("cluster", "apply", plan, "--wait", seconds=SECONDS))

    def test_a_damaged_store_is_rebuilt_under_a_liveness_probe(self):
        sick = self.set.pods[2]
        sick.restart(SECONDS)  # a start writes what the log holds into tables
        self.set.wait_until("it is ready again", sick.is_ready, SECONDS)
        flip(largest(sick.node, ".sst"), 0.5)
        self.status(sick.node.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=SECONDS)  # or a merge met it before
        self.set.wait_until("it rebuilds its store", lambda: OUT_OF_SERVICE in sick.node.log(), 30)
        begun = time.monotonic()
        self.set.wait_until("it has rebuilt its store", lambda: "was rebuilt" in sick.node.log(), SECONDS)
        rebuilt = time.monotonic()
        self.set.wait_until("it is full", lambda: self.filling(sick.node) is False and sick.is_ready(), SECONDS)
        print(f"rebuilt in {rebuilt - begun:.1f} s, full after {time.monotonic() - rebuilt:.1f} s more; {sick.liveness.asked} "
              f"liveness probes: {sick.liveness.failed} failed, the slowest took {sick.liveness.slowest:.3f} s")
        self.check_client()


if __name__ == "__main__":
    unittest.main()
