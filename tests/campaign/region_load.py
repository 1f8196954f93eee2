"""The clients of regions.py. Each stays in one region."""

import itertools
import json
import random
import threading
import time

import grpc

from cluster import GYRE, kv_pb2
from watching import Printing

# gRPC cancels a unary call that arrives while the node stops.
RETRIED = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNKNOWN, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED)


class Client:
    """A context that puts new keys, deletes a third of them later, and reads each write back through any node of its region."""

    numbers = itertools.count()

    def __init__(self, nodes, keyspace, linearizable=False, pause=0.05):
        self.nodes = list(nodes)
        self.keyspace = keyspace
        self.name = f"{nodes[0].region}-{keyspace}-{next(Client.numbers)}"
        self.present, self.deleted = set(), set()  # A key whose last write failed is in neither.
        self.failed, self.missed = [], []
        self.seconds = []  # of each call, with its retries
        self._linearizable = linearizable
        self._pause = pause
        self._chance = random.Random(self.name)
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        ran = self._thread.is_alive()
        self._ended.set()
        self._thread.join()
        assert ran, f"the client {self.name} has crashed"

    def __str__(self):
        ordered = sorted(self.seconds)
        return (f"{self.name}: {len(ordered)} calls, {len(self.failed)} failed, {len(self.missed)} missed; "
                f"median {1000 * ordered[len(ordered) // 2]:.0f} ms, slowest {1000 * ordered[-1]:.0f} ms")

    def _call(self, call):
        """Retries for five seconds, as the SDK does. Returns the number of attempts, or 0 if the call failed."""
        begun = time.monotonic()
        try:
            for attempt in itertools.count(1):
                try:
                    call(self._chance.choice(self.nodes), attempt > 1)
                    return attempt
                except grpc.RpcError as error:
                    if error.code() not in RETRIED or time.monotonic() - begun > 5:
                        self.failed.append(f"{error.code()} {error.details()}")
                        return 0
                    time.sleep(0.05)
        finally:
            self.seconds.append(time.monotonic() - begun)

    def _write(self, key, delete):
        once = {"write_id": self._chance.randbytes(16), "stamp_ms": int(1000 * time.time())}
        fields = {"keyspace": self.keyspace, "timeout": 5}

        def write(node, retry):
            if delete:
                node.delete(key, **fields, **({**once, "retry": retry} if self._linearizable else {}))
            else:
                node.put(key, key, retry=retry, **fields, **once)

        def read(node, _):
            if (found := set(node.values(key, **fields))) != (set() if delete else {key}):
                self.missed.append(f"{key} after a {'delete' if delete else 'put'}: {found} at node {node.index}")

        self.present.discard(key)
        if attempts := self._call(write):
            (self.deleted if delete else self.present).add(key)
            self._call(read)
        return attempts

    def _run(self):
        deletable = []
        for number in itertools.count():
            key = f"{self.name}/{number}".encode()
            # After a retry, the first attempt may still be on its way, and a delete would not cover it.
            if self._write(key, delete=False) == 1:
                deletable.append(key)
            if number % 3 == 2 and deletable:
                self._write(deletable.pop(self._chance.randrange(len(deletable))), delete=True)
            if self._ended.wait(self._pause):
                return

    def check_calls(self):
        print(f"  {self}")
        assert not self.failed and not self.missed, f"{self.name}: {self.failed[:3]} {self.missed[:3]}"

    def check_keys(self, node):
        found = {row.key for row in node.scan(keyspace=self.keyspace) if {each.value for each in row.values} == {row.key}}
        assert self.present and self.deleted, f"too few writes to tell: {self}"
        assert self.present <= found, f"lost in {node.region}: {sorted(self.present - found)[:5]}"
        assert not self.deleted & found, f"revived in {node.region}: {sorted(self.deleted & found)[:5]}"


class Puts(Printing):
    """`gyre bench`, which puts through the SDK at a steady rate."""

    def __init__(self, cluster, region, keyspace, rate, seconds, keys=100_000, value_bytes=100):
        super().__init__([GYRE, "--endpoints", cluster.endpoints(cluster.regions[region]), "-k", keyspace, "-o", "json", "bench",
                          "--op", "put", f"--rate={rate}", f"--seconds={seconds}", f"--keys={keys}", f"--value-bytes={value_bytes}"])
        self._seconds = seconds

    def finish(self):
        """Waits for its end. No put may have failed. Returns their number."""
        report = json.loads(self.line(self._seconds + 60))
        assert not report["errors"], f"{report} {self.end()}"
        return report["operations"]


def hints_held(cluster):
    return int(sum(node.metric("gyre_hints_held") for node in cluster.nodes))


def rows_of(node, keyspace):
    """What all copies in the node's region hold."""
    rows = node.scan(keyspace=keyspace, r=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL))
    return {row.key: sorted(each.value for each in row.values) for row in rows}
