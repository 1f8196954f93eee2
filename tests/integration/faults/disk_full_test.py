"""A full disk refuses writes and loses none; reads go on; when there is space again, so do writes, by themselves."""

import json
import os
import re
import resource
import tempfile
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import Cluster, kv_pb2, wait_until
from mounts import Faulty, SmallDisks

EXHAUSTED = grpc.StatusCode.RESOURCE_EXHAUSTED
UNKNOWN = grpc.StatusCode.UNKNOWN
UNAVAILABLE = grpc.StatusCode.UNAVAILABLE
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
ONE = kv_pb2.Replicas(name=kv_pb2.Replicas.ONE)
VALUE = b"\xa5" * 60_000


class ReadOnly(unittest.TestCase):
    def test_a_node_notices_that_nobody_writes_to(self):
        root = self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-disks-"))
        disk = self.enterContext(Faulty(os.path.join(root, "disk")))
        node = self.enterContext(Cluster(1, data_dirs=[os.path.join(disk.place, "data")])).nodes[0]
        self.assertEqual(node.metric("gyre_writes_refused"), 0)
        disk.fail()
        wait_until("it says so", lambda: node.metric("gyre_writes_refused") == 1, 5)
        node.wait_logged("the file system is read-only")
        node.stop()
        node.wait_logged(re.compile("(?i)could not be saved.*read-only"))
        self.assertNotIn("full", node.log())


class NoDescriptors(unittest.TestCase):
    def test_a_node_says_so_and_recovers(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        limits = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        with self.assertRaises(grpc.RpcError):
            for number in range(100):  # until it needs a new write-ahead log
                node.put(b"%d" % number, bytes(1 << 20))
        wait_until("it says so", lambda: "this node refuses writes" in node.log())
        wait_until("its status says why", lambda: node.topology().nodes[0].facts.refuses_writes)
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, limits)
        wait_until("it says so", lambda: "this node takes writes again" in node.log())


class FailedLog(unittest.TestCase):
    def test_changes_of_keyspaces_name_the_disk_and_the_node_stops(self):
        disks = self.enterContext(SmallDisks(1))
        cluster = self.enterContext(Cluster(1, {"limits": {"disk_reserve_bytes": 0}}, [os.path.join(disks.paths[0], "data")]))
        node = cluster.nodes[0]
        cluster.create_keyspace("old", n=1)
        disks.fill(0)
        with self.assertRaises(grpc.RpcError):
            for number in range(100):  # until the space that the log has preallocated is used up
                node.put(b"%d" % number, bytes(1 << 20))
        disks.fill(0)
        for code, ending in ((UNKNOWN, "may still take effect"), (EXHAUSTED, "nothing was changed")):
            with self.assertRaises(grpc.RpcError) as raised:
                cluster.drop_keyspace("old")
            self.assertEqual(raised.exception.code(), code)
            self.assertRegex(raised.exception.details(), f"the disk of .* is full.*{ending}$")
        node.stop()


class DiskFull(ClusterTest):
    """`reserve` is what the nodes want left: with none they run into the end of the disk itself."""

    @classmethod
    def setUpClass(cls):
        pass  # each test has disks of its own

    def setUp(self):
        pass

    def begin(self, reserve):
        self.disks = self.enterContext(SmallDisks(3))
        self.cluster = self.enterContext(Cluster(3, {"limits": {"disk_reserve_bytes": reserve}},
                                                 [os.path.join(path, "data") for path in self.disks.paths]))
        self.nodes = self.cluster.nodes
        self.acknowledged = []
        self.tried = 0

    def put_next(self, node=0, **fields):
        key = b"key-%05d" % self.tried
        self.tried += 1
        code, answer = self.status(self.nodes[node].put, key, key + VALUE, **fields)
        if code is None:
            self.acknowledged.append(key)
        return code, answer

    def check_acknowledged(self, node=1, **fields):
        for key in self.acknowledged:
            self.assertEqual(self.nodes[node].values(key, **fields), [key + VALUE], key)

    def put_until_refused(self):
        """The codes of the refusals, in order, up to the first that says that the disk is full."""
        codes = []
        deadline = time.monotonic() + 30
        while EXHAUSTED not in codes:
            self.assertLess(time.monotonic(), deadline, f"the disk is full and nobody says so: {codes[-10:]}")
            code, message = self.put_next()
            if code is not None:
                codes.append(code)
        return codes, message

    def resumed(self):
        return all(self.put_next(node, w=ALL)[0] is None for node in range(3))

    def fill_all_and_recover(self):
        for _ in range(50):
            self.assertIsNone(self.put_next(w=ALL)[0])
        for i in range(3):
            self.disks.fill(i, spare=1 << 20)
        codes, message = self.put_until_refused()
        self.assertLessEqual(set(codes), {EXHAUSTED, UNKNOWN, UNAVAILABLE})
        self.assertRegex(message, "disk|space")
        for node in range(3):
            self.check_acknowledged(node)
        result = self.cluster.cli("put", "k", "v")
        self.assert_exit((1, 5, 6), result)
        for i in range(3):
            self.disks.free(i)
        wait_until("writes go on by themselves", self.resumed, 20)
        self.check_acknowledged(r=ALL)
        self.cluster.kill_all()
        self.cluster.start()
        for node in range(3):
            self.check_acknowledged(node, r=ALL)

    def refusals(self):
        """By address, as another node sees it."""
        result = self.cluster.cli("-o", "json", "cluster", "status", nodes=self.nodes[:1])
        self.assert_exit(0, result)
        return {node["address"]: node["refuses_writes"] for node in json.loads(result.stdout)["nodes"] if node["refuses_writes"]}

    def check_told(self, full):
        """Its log, its metrics, its cluster and the errors of clients say that it refuses writes, and why."""
        wait_until("the others hear of it", self.refusals)
        self.assertEqual(list(self.refusals()), [full.address])
        self.assertIn("disk", self.refusals()[full.address])
        self.assertRegex(self.cluster.cli("cluster", "status").stdout.decode(), r" up, .*refuses writes ")
        self.assertEqual(full.metric("gyre_writes_refused"), 1)
        full.wait_logged("this node refuses writes")
        self.assertEqual(full.log().count("this node refuses writes"), 1)
        self.assertEqual(full.http("/readyz"), (200, "ok\n"))  # it answers reads
        code, message = self.put_next(w=ALL)
        self.assertEqual(code, EXHAUSTED)  # The full node coordinates, so nothing is stored.
        self.assertRegex(message, "disk|space")

    def test_reserve_reached(self):
        self.begin(reserve=8 << 20)
        self.fill_all_and_recover()

    def test_really_full(self):
        self.begin(reserve=0)
        self.fill_all_and_recover()

    def test_one_of_three_full(self):
        for reserve in (8 << 20, 0):
            with self.subTest(reserve=reserve):
                self.begin(reserve)
                for _ in range(20):
                    self.assertIsNone(self.put_next(w=ALL)[0])
                self.disks.fill(2)
                refused = lambda: self.status(self.nodes[2].put, b"probe", VALUE, w=ALL)[0] is not None  # noqa: E731
                wait_until("the full node notices", refused)
                self.check_told(self.nodes[2])
                for i in range(100):
                    code, message = self.put_next(node=i % 3)  # The full node forwards.
                    self.assertIsNone(code, message)
                for node in range(3):
                    self.check_acknowledged(node)
                self.disks.free(2)
                wait_until("the full node goes on by itself", self.resumed, 20)
                self.check_acknowledged(2, r=ALL)
                self.assertEqual(self.nodes[2].metric("gyre_writes_refused"), 0)
                self.nodes[2].wait_logged("this node takes writes again")
                self.assertEqual(self.nodes[2].log().count("this node takes writes again"), 1)
                wait_until("the others hear that it takes writes", lambda: self.refusals() == {})


if __name__ == "__main__":
    unittest.main()
