"""Ranges are what a sorted map gives after the same random writes, also while members join, fail and leave."""

import base64
import json
import random
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, kv_pb2, wait_until
from moving import add_node, change, id_of

LETTERS = [b"\0", b"/", b"a", b"b", b"\xff"]
PASSING = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.UNKNOWN)


def b64(data):
    return base64.b64encode(data).decode()


class Model:
    """One keyspace, and the map that it has to be."""

    def __init__(self, test, name, partitions, strays, **rule):
        test.cluster.create_keyspace(name, n=3, strict=True, **rule)
        self.test, self.name, self.partitions, self.strays = test, name, partitions, strays
        self.random = random.Random(name)
        self.values = {}
        self.rows_compared = 0

    def call(self, method, request):
        """Again where a node has just gone, as the SDK would."""
        def answered():
            try:
                return [getattr(self.test.nodes[0].kv, method)(request, timeout=CALL_SECONDS)]
            except grpc.RpcError as error:
                self.test.assertIn(error.code(), PASSING, error)
                if method == "Put":
                    request.retry = True
        request.keyspace = self.name
        return wait_until(method, answered)[0]

    def key_in(self, partition, letters=3):
        return partition + b"".join(self.random.choices(LETTERS, k=self.random.randint(0, letters)))

    def write(self):
        key = self.random.choice(self.strays) if self.random.random() < 0.05 else self.key_in(self.random.choice(self.partitions))
        context = self.call("Get", kv_pb2.GetRequest(key=key)).context
        self.values.pop(key, None)
        kind = self.random.choice(["delete", "expired", "siblings", "put", "put", "put"])
        if kind == "delete":
            return self.call("Delete", kv_pb2.DeleteRequest(key=key, context=context))
        values = sorted(b"%d" % self.random.getrandbits(40) for _ in range(2 if kind == "siblings" else 1))
        for value in values:
            self.call("Put", kv_pb2.PutRequest(key=key, value=value, context=context, write_id=self.random.randbytes(16),
                                               expires_at_ms=int(time.time() - 1) * 1000 if kind == "expired" else 0))
        if kind != "expired":
            self.values[key] = values

    def expected(self, beginning, low, high, reverse):
        return sorted(((key, values) for key, values in self.values.items()
                       if key.startswith(beginning) and low <= key and (not high or key < high)), reverse=reverse)

    def maybe(self, value):
        return value if self.random.random() < 0.5 else type(value)()

    def read_by_pages(self):
        partition = self.random.choice(self.partitions)
        prefix = self.maybe(self.key_in(partition, 1))
        low = self.maybe(self.key_in(self.random.choice(self.partitions))) if prefix else self.key_in(partition)
        request = kv_pb2.RangeRequest(prefix=prefix, **{"from": low}, to=self.maybe(self.key_in(partition)), reverse=self.maybe(True),
                                      limit=self.random.choice([0, 1, 3, 20]), keys_only=self.maybe(True))
        rows = []
        for _ in range(1000):
            page = self.call("Range", request)
            self.test.assertLessEqual(len(page.rows), request.limit or 1000)
            rows += [(row.key, sorted(value.value for value in row.values)) for row in page.rows]
            request.cursor = page.next_cursor
            if not request.cursor:
                break
        self.test.assertEqual(rows, [(key, [b""] * len(values) if request.keys_only else values)
                                     for key, values in self.expected(prefix or partition, low, request.to, request.reverse)], request)
        self.rows_compared += len(rows)

    def command(self, mode):
        prefix = self.key_in(self.random.choice(self.partitions), 1)
        low, high = map(self.maybe, sorted([self.key_in(prefix), self.key_in(prefix)]))
        reverse, limit = self.maybe(True), self.maybe(self.random.randint(1, 9))
        flags = [f"--{flag}={value}" for flag, value in {"from": b64(low), "to": b64(high), "limit": limit}.items() if value]
        result = self.test.cluster.cli("-o", "json", "--keyspace", self.name, "range", "--base64", b64(prefix), *flags, *mode.split(),
                                       *["--reverse"] * reverse, nodes=self.test.nodes[:1])
        self.test.assert_exit(0, result)
        lines = [json.loads(line) for line in result.stdout.splitlines()]
        wanted = self.expected(prefix, low, high, reverse)[:limit or None]
        if mode == "--count":
            return self.test.assertEqual(lines, [{"count": len(wanted)}])
        if mode == "--delete --yes":
            self.values = {key: values for key, values in self.values.items() if key not in dict(wanted)}
            return self.test.assertEqual(lines[0]["deleted"], len(wanted))
        rows = [(line["key"].encode() if "key" in line else base64.b64decode(line["key_base64"]),
                 sorted(each["value"] for each in line.get("values", [line]) if "value" in each)) for line in lines]
        self.test.assertEqual(rows, [(key, [] if mode else [value.decode() for value in values]) for key, values in wanted])

    def round(self):
        for mode in ("", "--keys-only", "--count", "--delete --yes"):
            for _ in range(5):
                for _ in range(5):
                    self.write()
                self.read_by_pages()
            self.command(mode)


class Ranges(ClusterTest):
    maxDiff = None

    def test_against_a_sorted_map(self):
        models = [Model(self, "until", [b"/", b"a/", b"ab/", b"\xff\0/"], [b"a", b"ab", b"a0", b"\xff"], partition_until=b"/"),
                  Model(self, "bytes", [b"\0\0", b"ab", b"a\xff", b"\xff\xff"], [b"a", b"\xff"], partition_bytes=2)]

        def play(until=lambda: True):
            wait_until("the phase ends", lambda: [model.round() for model in models] and until(), 120, eager=True)

        def move(*what):
            self.cluster.cli("cluster", "moves", "pause")
            change(self.cluster, *what, flags=())
            play()
            self.cluster.cli("cluster", "moves", "resume")
            play(lambda: self.nodes[0].topology().active_layouts == 1)

        play()
        move("--add", id_of(add_node(self.cluster)), "--add", id_of(add_node(self.cluster)))
        for node in self.nodes[1:3]:  # the second goes while the first still lacks what it missed
            node.kill()
            play()
            self.cluster.start()
        move("--remove", id_of(self.nodes[1]))
        play()
        for model in models:
            self.assertGreater(model.rows_compared, 300)
            self.assertCountEqual([row.key for row in self.nodes[0].scan(keyspace=model.name, limit=7)], model.values)


if __name__ == "__main__":
    unittest.main()
