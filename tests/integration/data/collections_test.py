"""Sets and maps on real nodes: many writers, what they leave behind, copies of them, and the command line."""

import json
import os
import tempfile
import unittest

from backing_up import Repository
from cases import ClusterTest
from cluster import GYRED, kv_pb2, run, wait_until

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
SHOPPERS = os.path.join(os.path.dirname(GYRED), "tests/integration/shoppers")
# Together they add and remove 10,000 members. Connecting takes most of the time, so the default is few clients.
SHORT_LIVED = int(os.environ.get("TEST_SHORT_LIVED_CLIENTS", "200"))
FIELDS = 10_000


class Collections(ClusterTest):
    def keyspace(self, name):
        self.gyre("keyspace", "create", name, "--partition-until", "/")
        self.cluster.wait_epoch(max(node.topology().layout_epoch for node in self.nodes))
        self.addCleanup(self.cluster.drop_keyspace, name)

    def gyre(self, *words, stdin=b""):
        result = self.cluster.cli(*words, stdin=stdin, seconds=180)
        self.assert_exit(0, result)
        return result.stdout.decode()

    def shop(self, *words):
        self.assert_exit(0, run([SHOPPERS, self.nodes[0].address, *map(str, words)], seconds=500))

    def calls(self, node, calls):
        replies = node.session(calls, timeout_ms=60_000)
        self.assertEqual({reply.message for reply in replies if reply.code != 0}, set())
        return replies

    def put_siblings(self, keys, values):
        """In that order, each through another node."""
        gets = self.calls(self.nodes[0], [{"get": kv_pb2.GetRequest(keyspace="shop", key=key)} for key in keys])
        for node, value in zip(self.nodes, values):
            puts = [kv_pb2.PutRequest(keyspace="shop", key=key, value=value, context=got.get.context, w=ALL)
                    for key, got in zip(keys, gets)]
            self.calls(node, [{"put": put} for put in puts])

    def test_a_crowd_of_short_lived_clients_leaves_no_row(self):
        self.keyspace("shop")
        self.shop("cart", 32, SHORT_LIVED, 10_000 // SHORT_LIVED)
        self.assertEqual(self.gyre("-k", "shop", "range", "cart/", "--count", "-r", "all"), "0\n")

        def rows():
            return [(node.facts.keys, node.facts.keys_exact) for node in self.nodes[0].topology().nodes]
        wait_until("all is collected", lambda: not any(node.metric("gyre_collectible_rows") for node in self.nodes), 120)
        wait_until("no node has a row", lambda: rows() == [(0, True)] * 3, 120)

    def test_none_of_64_writers_is_refused_and_removed_items_stay_removed(self):
        self.keyspace("shop")
        self.shop("cart", 64, 64, 10, "keep")
        kept = [f"cart/{writer}-{item}" for writer in range(64) for item in range(0, 10, 2)]
        self.assertEqual(self.gyre("-k", "shop", "range", "cart/", "--keys-only").split(), sorted([*kept, "cart/bag"]))

    def test_conflicting_fields_read_the_same_in_a_copy(self):
        def assert_same(keyspace):
            rows = self.nodes[0].scan(keyspace=keyspace, timeout=60)
            self.assertEqual(sorted(row.key for row in rows), sorted(keys))
            self.assertEqual({tuple(value.value for value in row.values) for row in rows}, {values}, keyspace)

        self.keyspace("shop")
        self.keyspace("imported")
        keys, values = [b"map%d/%d" % (i % 7, i) for i in range(FIELDS)], (b"3", b"1", b"2")
        self.put_siblings(keys, values)
        assert_same("shop")
        repository = Repository(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        repository.backup(self.cluster)
        self.gyre("-k", "imported", "import", "-", stdin=self.gyre("-k", "shop", "export").encode())
        assert_same("imported")
        repository.restore(self.cluster, "--only", "shop", "--as", "restored")
        self.addCleanup(self.cluster.drop_keyspace, "restored")
        assert_same("restored")
        self.put_siblings(keys[:2000], (b"changed",))
        self.put_siblings(keys[2000:2100], values[::-1])
        repository.restore(self.cluster, "--only", "shop", "--overwrite")
        assert_same("shop")

    def test_latest_and_sum(self):
        def shop(*words):
            return self.gyre("-k", "shop", *words)

        self.keyspace("shop")
        self.put_siblings([b"sold/a", b"sold/b"], (b"many", b"9", b"-4"))
        self.assertEqual(shop("get", "sold/a", "--latest"), "-4")
        for keys in (["sold/a"], ["sold/a", "sold/b"]):
            lines = shop("-o", "json", "get", *keys, "--latest").splitlines()
            self.assertEqual([each["value"] for line in lines for each in json.loads(line)["values"]], ["-4"] * len(keys))
        self.assertEqual(shop("range", "sold/", "--latest"), "sold/a\t-4\nsold/b\t-4\n")
        self.assertEqual(shop("range", "sold/", "--latest", "--keys-only"), "sold/a\nsold/b\n")
        self.assertEqual(shop("range", "sold/", "--sum"), "-8\n")
        self.assertEqual(json.loads(shop("-o", "json", "range", "sold/", "--sum", "--limit", "1")), {"sum": -4})
        self.assertEqual(shop("range", "none/", "--sum"), "0\n")
        self.assert_exit(3, self.cluster.cli("-k", "shop", "get", "sold/c", "--latest"))
        for words in ("get sold/a --latest --siblings", "range sold/ --sum --count", "range sold/ --sum --keys-only",
                      "range sold/ --sum --delete --yes", "range sold/ --latest --delete --yes"):
            self.assert_exit(2, self.cluster.cli("-k", "shop", *words.split()))
        for value, code, why in ((b"1.5", 1, '"sold/c" is not a 64-bit'), (b"%d" % -2**63, 2, "does not fit")):
            self.put_siblings([b"sold/c"], (value,))
            result = self.cluster.cli("-k", "shop", "range", "sold/", "--sum")
            self.assert_exit(code, result, why)
            self.assertEqual(result.stdout, b"")


if __name__ == "__main__":
    unittest.main()
