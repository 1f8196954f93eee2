"""A block rots on one node while the cluster recovers from the loss of another: that recovery ends first, then the store is
rebuilt, and nobody has to accept a loss."""

import unittest

import grpc

from cluster import admin_pb2
from losing import Operator, keys_of, kill_for_good, put_keys, wipe_store
from rotting import RottingTest, flip, key_of, largest

KEYS = 3_000


class SecondFault(RottingTest):
    def lose_one_and_rot_another(self):
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.healthy, self.sick, self.lost = self.nodes
        self.put_all(KEYS)
        self.into_tables(self.sick)
        self.exact = put_keys(self.healthy, "lock", 10, "exact")
        kill_for_good(self.cluster, self.lost)
        flip(largest(self.sick, ".sst"), 0.5)
        self.assert_status(grpc.StatusCode.DATA_LOSS, "damaged", self.sick.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)

    def check_recovery(self, commands):
        operator = Operator(self.cluster, self.healthy)
        operator.recover()
        self.sick.wait_logged("was rebuilt")
        self.assertEqual((operator.done, operator.told), (commands, []))
        self.assertEqual(keys_of(self.healthy, "exact"), self.exact)
        self.assertEqual({row.key for row in self.healthy.scan()}, set(map(key_of, range(KEYS))))

    def test_during_a_refill(self):
        self.lose_one_and_rot_another()
        wipe_store(self.lost)
        self.lost.start()
        self.check_recovery([])

    def test_during_a_replacement(self):
        self.lose_one_and_rot_another()
        self.check_recovery(["give-up", "replace"])


if __name__ == "__main__":
    unittest.main()
