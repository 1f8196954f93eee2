"""What a node has to do for many keys at once, it does in bounded memory: in a control group it would be killed else."""

import contextlib
import os
import unittest

from cases import ClusterTest
from cluster import Cluster, kv_pb2, skip, wait_until

VERSION_2 = os.path.exists("/sys/fs/cgroup/cgroup.controllers")
GROUPS, LIMIT_FILE = ("/sys/fs/cgroup", "memory.max") if VERSION_2 else ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
LIMIT_BYTES = 256 << 20
KEYS = int(os.environ.get("MEMORY_KEYS", "30000"))  # the case has 500,000, which takes some minutes
CALLS = 20_000  # in one go
STANDSTILL_SECONDS = 60  # how fast the repair is depends on the machine, and is measured by tests/bench/bulk


class Group:
    """A control group of its own that may use so much memory, without swap."""

    def __init__(self, name):
        self.path = os.path.join(GROUPS, f"gyre-test-{os.getpid()}-{name}")

    def __enter__(self):
        os.mkdir(self.path)
        try:
            self.write(LIMIT_FILE, LIMIT_BYTES)
        except OSError:
            os.rmdir(self.path)
            raise
        return self

    def __exit__(self, *_):
        # Whoever was in it has ended; the kernel may take a moment to notice.
        def removed():
            with contextlib.suppress(OSError):
                os.rmdir(self.path)
            return not os.path.exists(self.path)
        wait_until("the control group is gone", removed)

    def write(self, name, value):
        with open(os.path.join(self.path, name), "w", encoding="ascii") as file:
            file.write(str(value))


def check_groups():
    """Whether this test can run here at all."""
    try:
        with Group("probe"):
            pass
    except OSError as error:
        skip(f"control groups for memory cannot be made: {error}")


class Memory(ClusterTest):
    @classmethod
    def setUpClass(cls):
        """The test has a cluster of its own, whose nodes end before their control groups."""

    def setUp(self):
        """See setUpClass."""

    def delete_all(self, node):
        for begin in range(0, KEYS, CALLS):
            calls = [{"delete": kv_pb2.DeleteRequest(key=b"deleted-%d" % i)}
                     for i in range(begin, min(begin + CALLS, KEYS))]
            replies = node.session(calls, timeout_ms=60_000)
            self.assertTrue(all(reply.HasField("delete") for reply in replies))

    def sent(self, nodes):
        for node in nodes:
            node.check_running()
        return sum(node.metric("gyre_repair_records_sent_total") for node in nodes)

    def test_deletes_of_large_linearizable_values_wait_for_memory(self):
        cluster = self.enterContext(Cluster(3, {"storage": {"memory": "128MiB"}}))
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        keys = [b"%d" % i for i in range(900)]
        for key in keys:
            cluster.nodes[0].put(key, bytes(1_000_000), keyspace="exact")
        replies = cluster.nodes[0].session([{"delete": kv_pb2.DeleteRequest(keyspace="exact", key=key)} for key in keys], timeout_ms=60_000)
        self.assertEqual([reply for reply in replies if not reply.HasField("delete")], [])
        self.assertLess(max(node.peak_bytes() for node in cluster.nodes) >> 20, 640)

    def test_D42_a_long_run_of_tombstones_is_repaired_in_bounded_memory(self):
        groups = [self.enterContext(Group(str(i))) for i in range(3)]
        # Without hints, so that comparing replicas is all that can help the node that was away.
        cluster = self.enterContext(Cluster(3, {"limits": {"hint_bytes": 0}}))
        behind = cluster.nodes[2]
        behind.stop()
        self.delete_all(cluster.nodes[0])
        for node in cluster.nodes[:2]:
            node.stop()
        for node, group in zip(cluster.nodes, groups):
            node.start()
            group.write("cgroup.procs", node.process.pid)
        for node in cluster.nodes:
            node.wait_ready()
        while (sent := self.sent(cluster.nodes)) < KEYS:
            goal = min(sent + 1000, KEYS)
            wait_until(f"{goal} of the rows that it missed were sent to it", lambda: self.sent(cluster.nodes) >= goal, STANDSTILL_SECONDS)
        for node in cluster.nodes:
            self.assertLess(node.peak_bytes(), LIMIT_BYTES)


if __name__ == "__main__":
    check_groups()
    unittest.main(verbosity=2)
