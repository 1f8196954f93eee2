"""Damage that no client meets is found by a scrub, shown by the status, and healed."""

import os
import pathlib
import time
import unittest

import grpc

from cluster import GYRED, admin_pb2, wait_until
from losing import said, wait_status
from releases import needs_programs
from rotting import RottingTest, flip, largest, store

KEYS = 300


def manifest_of(node):
    return pathlib.Path(store(node), pathlib.Path(store(node), "CURRENT").read_text().strip())


class Scrubs(RottingTest):
    def setUp(self):
        super().setUp()
        self.sick = self.nodes[2]
        self.into_tables(self.sick)
        self.put_all(KEYS)
        self.into_tables(self.sick)

    def shown(self, field):
        """(the status, the sick node in it), once that field is set."""
        def entry(now):
            return next(node for node in now["nodes"] if node["address"] == self.sick.address)

        now = wait_status(self.cluster, f"the status shows {field}", lambda now: entry(now)[field])
        return now, entry(now)

    def test_rot_in_a_resting_row_is_found_and_healed_without_an_operator(self):
        begun_ms = time.time() * 1000
        self.sick.write_config(3, [node.peer_address for node in self.nodes], {"storage": {"scrub_interval_ms": 500}})
        self.into_tables(self.sick)
        self.assertGreater(self.shown("scrubbed_ms")[1]["scrubbed_ms"], begun_ms)
        self.assertGreater(self.sick.metric("gyre_scrub_completed_timestamp_seconds"), begun_ms / 1000 - 1)
        self.check_all_equal(KEYS)  # all blocks are cached now
        flip(largest(self.sick, ".sst"), 0.5)
        wait_until("it has rebuilt its store", lambda: "was rebuilt" in self.sick.log())
        self.wait_full(self.sick)
        self.check_all_equal(KEYS)
        wait_until("the status tells of it", lambda: "found damage in its store earlier" in said(self.cluster, "cluster", "status"))

    def test_a_node_whose_manifest_rots_keeps_serving_and_says_so(self):
        wait_status(self.cluster, "it converges", lambda now: now["converged"])
        flip(manifest_of(self.sick), 0.5)
        self.assert_status(grpc.StatusCode.DATA_LOSS, "MANIFEST", self.sick.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)
        now, sick = self.shown("rebuild_obstacle")
        self.assertEqual((now["converged"], sick["damaged"], sick["state"], sick["scrubbed_ms"]), (False, True, "up", 0))
        self.assertIn("MANIFEST", sick["damage"])
        self.assertIn("not rebuilt yet, because a rebuild cannot", said(self.cluster, "cluster", "status", nodes=[self.sick]))
        self.assertEqual(self.sick.metric("gyre_store_damaged"), 1)

    def test_rows_that_only_the_sums_remember_come_back(self):
        self.sick.stop()
        manifest = manifest_of(self.sick)
        os.truncate(manifest, manifest.read_bytes().index(b"key-"))
        os.remove(os.path.join(store(self.sick), "SYNCED"))  # as after 0.3, so that the start cannot tell
        self.cluster.start()
        self.assertGreater(self.sick.admin.NodeVerify(admin_pb2.NodeVerifyRequest(), timeout=60).differences, 0)
        wait_until("it has rebuilt its store", lambda: "was rebuilt" in self.sick.log())
        self.wait_full(self.sick)
        self.check_all_equal(KEYS)

    @needs_programs("GYRED_RELEASED")
    def test_going_back_to_the_last_release_and_forward_is_no_damage(self):
        for program in (os.environ["GYRED_RELEASED"], GYRED) * 2:
            self.sick.kill()
            self.sick.program = program
            self.cluster.start()
        self.check_all_equal(KEYS)
        self.assertNotIn("damaged", self.sick.log())


if __name__ == "__main__":
    unittest.main()
