"""Nodes are restarted one after the other under load, and no client notices.

ROLLING_RESTARTS (1) and LOCK_SECONDS (15) make it harder. A lock of 5 seconds must be renewed within 0.4 s, which needs a quiet machine.
"""

import concurrent.futures
import json
import os
import subprocess
import threading
import unittest

from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, kv_pb2, wait_until
from fronts import Front, Unsigned, table
from releases import needs_programs

LOAD = os.path.join(os.path.dirname(GYRED), "tests/integration/steady_load")
ROWS = 6000


def count_in_table(port, ended):
    client, count = Unsigned(port), 0
    while not ended.is_set():
        reply = client.must("UpdateItem", TableName="visits", Key={"id": {"N": str(count % 10)}}, UpdateExpression="ADD seen :one",
                            ExpressionAttributeValues={":one": {"N": "1"}}, ReturnValues="ALL_NEW")
        assert reply["Attributes"]["seen"] == {"N": str(count // 10 + 1)}, reply
        count += 1
    return count


class Restarts(ClusterTest):
    def test_rolling_restarts_under_load(self):
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        front = self.enterContext(Front(self.cluster))
        tables = Unsigned(front.port)
        tables.must("CreateTable", **table("visits", ["id"], id="N"))
        wait_until("the table is active", lambda: tables.must("DescribeTable", TableName="visits")["Table"]["TableStatus"] == "ACTIVE")
        load = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, LOAD, self.nodes[0].address, os.environ.get("LOCK_SECONDS", "15")],
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT))
        self.addCleanup(load.kill)
        self.assertEqual(load.stdout.readline(), "ready\n")
        ended = threading.Event()
        updates = self.enterContext(concurrent.futures.ThreadPoolExecutor(1)).submit(count_in_table, front.port, ended)
        self.addCleanup(ended.set)
        stops = []
        for node in self.nodes * int(os.environ.get("ROLLING_RESTARTS", "1")):
            self.assert_exit(0, self.cluster.cli("cluster", "can-restart", node.address, "--wait", seconds=90))
            stops.append(node.stop())
            node.start()
            node.wait_ready()
        ended.set()
        said = load.communicate(timeout=60)[0]
        print(f"{len(stops)} restarts, the longest stop {max(stops):.1f} s; {updates.result()} updates of items; {said}")
        self.assertEqual(load.returncode, 0, said)

    def overwrite(self, program, value, meanwhile):
        lines = [json.dumps({"key": f"row{i}", "value": value}).encode() + b"\n" for i in range(ROWS)]
        with subprocess.Popen([*DIE_WITH_PARENT, program, "--endpoints", self.cluster.endpoints(), "--timeout", "30s", "import", "-"],
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, env=ENVIRONMENT) as importing:
            importing.stdin.writelines(lines[:ROWS * 2 // 3])
            meanwhile()
            importing.communicate(b"".join(lines[ROWS * 2 // 3:]), timeout=90)
        self.assertEqual(importing.returncode, 0)

    def coordinator_of_old_values(self, program):
        calls = [node.metric("gyre_session_calls_total") for node in self.nodes]
        self.overwrite(program, "old", lambda: None)
        coordinator = max(self.nodes, key=lambda node: node.metric("gyre_session_calls_total") - calls[node.index - 1])
        self.assert_exit(0, self.cluster.cli("cluster", "repair", "--wait", seconds=90))
        written = coordinator.topology()
        wait_until("the values are well in the past", lambda: coordinator.topology().now_ms > written.now_ms + 2 * written.clock_drift_ms)
        return coordinator

    def assert_overwritten_despite(self, program, end):
        coordinator = self.coordinator_of_old_values(program)
        self.overwrite(program, "new", lambda: end(coordinator.process))
        coordinator.process.wait(15)
        self.cluster.start()
        rows = coordinator.scan(prefix=b"row", r=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL))
        self.assertEqual((len(rows), {value.value for row in rows for value in row.values}), (ROWS, {b"new"}))

    def test_a_retry_after_a_crash_replaces_the_old_value(self):
        self.assert_overwritten_despite(GYRE, subprocess.Popen.kill)

    def test_the_first_attempts_that_a_paused_node_runs_late_replace_no_later_write(self):
        coordinator = self.coordinator_of_old_values(GYRE)
        try:
            self.overwrite(GYRE, "new", coordinator.pause)
            self.overwrite(GYRE, "later", lambda: None)
        finally:
            coordinator.resume()
        self.cluster.wait_connected()
        self.assert_exit(0, self.cluster.cli("cluster", "repair", "--wait", seconds=90))
        rows = coordinator.scan(prefix=b"row", r=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL))
        # A value that is only seconds older may stay as a sibling.
        self.assertEqual((len(rows), {frozenset(value.value for value in row.values) - {b"new"} for row in rows}),
                         (ROWS, {frozenset([b"later"])}))

    @needs_programs("CLI_RELEASED")
    def test_an_sdk_of_the_last_release_is_sent_elsewhere_in_time(self):
        self.assert_overwritten_despite(os.environ["CLI_RELEASED"], subprocess.Popen.terminate)


if __name__ == "__main__":
    unittest.main()
