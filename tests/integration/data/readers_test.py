"""Nodes whose rows do not fit into their caches answer rightly, while files are compacted and a replica refills.

tests/sanitize node runs this under ThreadSanitizer.
"""

import concurrent.futures
import os
import random
import shutil
import unittest

from cluster import Cluster, admin_pb2, kv_pb2, wait_until

ROWS = 5000
PATIENCE = 120  # seconds; under a sanitizer everything is slow


def key_of(number):
    return b"%05d" % number


def value_of(number, version):
    return random.Random(2 * number + version).randbytes(5000)


class Readers(unittest.TestCase):
    def call(self, node, calls):
        replies = node.session(calls, timeout_ms=60_000, in_flight=128)
        self.assertEqual({reply.code for reply in replies}, {0})
        return replies

    def write(self, node, numbers, version):
        self.call(node, [{"put": kv_pb2.PutRequest(key=key_of(n), value=value_of(n, version))} for n in numbers])

    def read(self, node, numbers, version):
        replies = self.call(node, [{"get": kv_pb2.GetRequest(key=key_of(n))} for n in numbers])
        for number, reply in zip(numbers, replies):
            self.assertTrue([each.value for each in reply.get.values] == [value_of(number, version)], number)

    def compact(self, node):
        """Not by `gyre node compact`, which allows a node only one second for its first answer."""
        def has_ended(start):
            return node.admin.NodeCompact(admin_pb2.NodeCompactRequest(start=start), timeout=PATIENCE).ended

        if not has_ended(start=True):
            wait_until("the compaction has ended", lambda: has_ended(start=False), PATIENCE)

    def test_gets_puts_and_scans_beside_a_compaction_and_a_refill(self):
        with Cluster(3, {"storage": {"memory": "16MiB"}}) as cluster, concurrent.futures.ThreadPoolExecutor(4) as pool:
            first, second, third = cluster.nodes
            self.write(first, range(ROWS), 0)
            third.stop(PATIENCE)
            shutil.rmtree(os.path.join(third.data_dir, "store"))
            third.start()
            third.wait_serving(PATIENCE)

            kept, changed = range(0, ROWS, 2), range(1, ROWS, 2)
            scanned = pool.submit(lambda: len(second.scan(timeout=PATIENCE)))
            work = [pool.submit(self.read, first, kept, 0), pool.submit(self.write, second, changed, 1)]
            self.compact(first)
            for each in work:
                each.result()
            self.assertEqual(scanned.result(), ROWS)

            third.wait_ready(PATIENCE)
            first.stop(PATIENCE)
            self.read(third, changed, 1)
            wait_until("rows came from files", lambda: second.metric('gyre_row_reads_total{from="disk"}') > ROWS / 4)
            second.stop(PATIENCE)
            third.stop(PATIENCE)


if __name__ == "__main__":
    unittest.main()
