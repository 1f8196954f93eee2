"""A restore in pages of puts is exact: on several ranges, beside keys that exist, and when a node is killed."""

import concurrent.futures
import json
import os
import tempfile
import unittest

from cluster import Cluster, kv_pb2, wait_until

KEYS = 60_000
LONG_SECONDS = 120.0


def contents(node):
    rows = node.scan(r=kv_pb2.Replicas(name=kv_pb2.Replicas.ALL), timeout=LONG_SECONDS)
    return {row.key: [value.value for value in row.values] for row in rows}


def gyre(cluster, *arguments):
    result = cluster.cli("-o", "json", *arguments, seconds=LONG_SECONDS)
    assert result.code == 0, result
    return json.loads(result.stdout)


class PutPages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.path = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory()), "backup")
        with Cluster(1) as source:
            gyre(source, "bench", "--keys", str(KEYS), "--op", "get", "--load", "--in-flight", "1024", "--seconds", "0.001")
            gyre(source, "cluster", "backup", cls.path)
            cls.contents = contents(source.nodes[0])

    def test_five_nodes_take_pages(self):
        with Cluster(5) as target:
            self.assertEqual(gyre(target, "cluster", "restore", self.path)["written"], KEYS)
            self.assertLess(sum(node.metric("gyre_session_calls_total") for node in target.nodes), KEYS / 2)
            self.assertTrue(contents(target.nodes[0]) == self.contents)

    def test_keys_that_exist_are_kept(self):
        with Cluster(3) as target:
            kept = {key: [b"newer"] for key in list(self.contents)[100:5000:1000]}
            for key in kept:
                target.nodes[0].put(key, b"newer")
            self.assertEqual(gyre(target, "cluster", "restore", self.path, "--yes")["kept"], len(kept))
            self.assertTrue(contents(target.nodes[0]) == self.contents | kept)

    def test_a_node_is_killed(self):
        with Cluster(3) as target, concurrent.futures.ThreadPoolExecutor(1) as beside:
            victim = target.nodes[2]
            restore = beside.submit(gyre, target, "cluster", "restore", self.path)
            early_key = list(self.contents)[KEYS // 10]
            wait_until("it writes", lambda: restore.done() or victim.values(early_key), LONG_SECONDS, eager=True)
            victim.kill()
            self.assertEqual(restore.result()["written"], KEYS)
            victim.start()
            target.wait_connected()
            self.assertTrue(contents(target.nodes[0]) == self.contents)


if __name__ == "__main__":
    unittest.main()
