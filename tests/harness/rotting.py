"""Stores that rot: what the tests of damaged and lost stores share."""

import json
import os
import random
import threading

import grpc

from cases import ClusterTest
from cluster import Cluster, admin_pb2, kv_pb2, wait_until

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
ONE = kv_pb2.Replicas(name=kv_pb2.Replicas.ONE)
FULL_SECONDS = 120.0
OUT_OF_SERVICE = "stops serving"


def key_of(i):
    return b"key-%05d" % i


def value_of(i, size=200):
    return random.Random(i).randbytes(size)  # not to be compressed


def store(node, name="store"):
    return os.path.join(node.data_dir, name)


def largest(node, extension):
    files = [os.path.join(store(node), name) for name in os.listdir(store(node)) if name.endswith(extension)]
    return max(files, key=os.path.getsize)


def flip(path, fraction):
    """Three bytes rot, at this fraction of the file."""
    with open(path, "r+b") as file:
        place = int(os.path.getsize(path) * fraction)
        file.seek(place)
        rotten = bytes(byte ^ 0x55 for byte in file.read(3))
        file.seek(place)
        file.write(rotten)


def flip_bit(path, place):
    """One bit rots, so many bytes from the beginning, or if negative from the end."""
    with open(path, "r+b") as file:
        place %= os.path.getsize(path)
        file.seek(place)
        byte = file.read(1)[0]
        file.seek(place)
        file.write(bytes([byte ^ 1]))


class Reader(threading.Thread):
    """Reads keys from a quorum, through any node, until it is told to end. Whoever does not answer is asked again."""

    def __init__(self, nodes, keys):
        super().__init__(daemon=True)
        self.nodes = nodes
        self.keys = keys
        self.right = 0
        self.failed = 0
        self.wrong = []
        self.end = threading.Event()

    def run(self):
        chance = random.Random(1)
        while not self.end.is_set():
            i = chance.randrange(self.keys)
            try:
                values = chance.choice(self.nodes).values(key_of(i), timeout=2)
            except grpc.RpcError:
                self.failed += 1
                self.end.wait(0.01)
                continue
            if values == [value_of(i)]:
                self.right += 1
            else:
                self.wrong.append((i, values))


class Prober(threading.Thread):
    """Asks a node whether it lives and whether it is ready, as who runs it would, until it is told to end."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.alive = set()
        self.ready = set()
        self.end = threading.Event()

    def run(self):
        while not self.end.wait(0.01):
            self.alive.add(self.node.http("/livez"))
            self.ready.add(self.node.http("/readyz"))


class RottingTest(ClusterTest):
    """Three nodes for each test, and the keys from 0 on with the values that belong to them."""

    VALUE_BYTES = 200

    @classmethod
    def setUpClass(cls):
        pass  # each test has a cluster of its own: a store is not rebuilt twice in an hour

    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, self.SETTINGS))
        self.nodes = self.cluster.nodes
        self.cluster.start()

    def put_all(self, keys, first=0):
        calls = [{"put": kv_pb2.PutRequest(key=key_of(i), value=value_of(i, self.VALUE_BYTES), w=ALL)} for i in range(first, keys)]
        for reply in self.nodes[0].session(calls, timeout_ms=30_000):
            self.assertEqual(reply.code, 0, reply.message)

    def into_tables(self, node):
        """A start writes what the log holds into tables."""
        node.stop()
        node.start()
        node.wait_ready()
        self.cluster.wait_connected()

    def filling(self, node):
        """None while it does not serve."""
        node.check_running()
        try:
            return node.metric("gyre_filling") == 1
        except AssertionError:
            return None

    def wait_full(self, *nodes):
        for node in nodes:
            wait_until(f"node {node.index} is full and has let go of what it set aside",
                       lambda node=node: self.filling(node) is False and not os.path.exists(store(node, "store.damaged")),
                       FULL_SECONDS)
        self.cluster.wait_connected()

    def cli_json(self, *arguments, nodes=None):
        result = self.cluster.cli("-o", "json", *arguments, seconds=120, nodes=nodes)
        self.assert_exit(0, result)
        return json.loads(result.stdout)

    def check_all_equal(self, keys):
        """All values are there, from a quorum and on each node, and the replicas are byte for byte the same."""
        for node in self.nodes:
            for r in (None, ONE):
                calls = [{"get": kv_pb2.GetRequest(key=key_of(i), r=r)} for i in range(keys)]
                for i, reply in enumerate(node.session(calls, timeout_ms=30_000)):
                    values = [value.value for value in reply.get.values]
                    self.assertTrue(reply.code == 0 and values == [value_of(i, self.VALUE_BYTES)],
                                    f"key {i} at node {node.index}, r={r}: {reply.code}, {reply.message}, {len(values)} values")
        self.assertEqual(self.cli_json("cluster", "repair", "--wait")["records_sent"], 0)
        by_range = {}
        for digest in self.cli_json("cluster", "digests"):
            by_range.setdefault((digest["keyspace"], digest["range"]), set()).add(digest["sum"])
        self.assertTrue(by_range and all(len(sums) == 1 and "" not in sums for sums in by_range.values()), by_range)
        for node in self.nodes:
            verified = node.admin.NodeVerify(admin_pb2.NodeVerifyRequest(), timeout=60)
            self.assertEqual(verified.differences, 0)
            self.assertGreaterEqual(verified.rows, keys)

    def start_all(self):
        for node in self.nodes:
            if not node.running():
                node.start()
        for node in self.nodes:
            node.wait_serving()
        self.cluster.wait_connected()
