"""A lost store is streamed from the other replicas: it shows how far it is, survives kill -9, and works beside the last release."""

import json
import os
import unittest

from cases import ClusterTest
from cluster import Cluster, wait_until
from losing import keys_of, put_keys, set_rate, wipe_store
from moving import wait_converged
from releases import needs_programs

KEYS = 8000
STREAMED = "gyre_refill_keys_received_total"
REPAIRED = "gyre_repair_records_sent_total"


class Refill(ClusterTest):
    @classmethod
    def setUpClass(cls):
        pass

    def setUp(self):
        pass  # each test begins a cluster of its own

    def begin(self, released=None):
        """Node 0 is down and has lost its store. Node `released` runs the gyred of the last release."""
        self.cluster = Cluster(3)
        self.nodes = self.cluster.nodes
        if released is not None:
            self.nodes[released].program = os.environ["GYRED_RELEASED"]
        self.enterContext(self.cluster)
        put_keys(self.nodes[1], "key", KEYS)
        self.repaired = [node.metric(REPAIRED) for node in self.nodes[1:]]
        wipe_store(self.nodes[0])
        self.nodes[0].close()
        return self.nodes[0]

    def assert_full(self, lost):
        lost.wait_ready(60)
        wait_converged(self.cluster)
        digests = json.loads(self.cluster.cli("-o", "json", "cluster", "digests").stdout)
        self.assertEqual((len(digests), len({each["sum"] for each in digests})), (3, 1))
        self.assertEqual(len(keys_of(lost)), KEYS)

    def moves(self):
        return json.loads(self.cluster.cli("-o", "json", "cluster", "moves", nodes=self.nodes[1:]).stdout)

    def test_it_tells_how_far_it_is_and_goes_on_after_kills(self):
        lost = self.begin()
        set_rate(self.cluster, 400 << 10, self.nodes[1:])  # 400 rows a second from each
        lost.start()
        wait_until("a time left is told", lambda: any(move["eta_seconds"] for move in self.moves()))
        self.assertRegex(self.cluster.cli("cluster", "moves").stdout, rb"(?s)no rebalance runs.*refills its store")
        wait_until("a part is durable", lambda: sum(move["keys_done"] for move in self.moves()) > KEYS // 4)
        self.assertEqual(lost.metric("gyre_move_ranges_left"), 0, "that is of rebalances")
        lost.kill()
        set_rate(self.cluster, 16 << 30, self.nodes[1:])
        lost.start()
        self.assert_full(lost)
        self.assertLess(lost.metric(STREAMED), KEYS * 0.8)
        self.assertEqual([node.metric(REPAIRED) for node in self.nodes[1:]], self.repaired)
        self.assertEqual(self.moves(), [])

    @needs_programs("GYRED_RELEASED")
    def test_the_last_release_is_streamed_from(self):
        lost = self.begin(released=1)
        lost.start()
        self.assert_full(lost)
        self.assertEqual(lost.metric(STREAMED), KEYS)

    @needs_programs("GYRED_RELEASED")
    def test_the_last_release_streams_from_this_one(self):
        lost = self.begin(released=0)
        lost.start()
        self.assert_full(lost)
        self.assertEqual(lost.metric(STREAMED), KEYS)


if __name__ == "__main__":
    unittest.main()
