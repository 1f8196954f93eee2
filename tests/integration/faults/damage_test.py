"""Rotten files: a node whose store is damaged goes out of service, rebuilds it and fills from the others; nothing
acknowledged is lost and no read is wrong while it does."""

import os
import pathlib
import random
import shutil
import unittest

import grpc

from cluster import admin_pb2, wait_until
from losing import wait_collected
from releases import needs_programs
from rotting import FULL_SECONDS, ONE, OUT_OF_SERVICE, Prober, Reader, RottingTest, flip, key_of, largest, store, value_of


class Damage(RottingTest):
    def test_G79_a_block_rots_under_a_node_that_serves(self):
        keys = 20_000
        self.put_all(keys)
        sick = self.nodes[2]
        self.into_tables(sick)
        prober = Prober(sick)
        prober.start()
        flip(largest(sick, ".sst"), 0.5)  # before anybody reads, or the block may still be in memory
        code, message = self.status(sick.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)
        self.assertEqual(code, grpc.StatusCode.DATA_LOSS, message)
        self.assertIn(".sst", message)
        reader = Reader(self.nodes, keys)
        reader.start()
        wait_until("it says what it does", lambda: OUT_OF_SERVICE in sick.log())
        wait_until("it has rebuilt its store", lambda: "was rebuilt" in sick.log())
        wait_until("it serves again", lambda: self.filling(sick) is not None)
        self.assertGreaterEqual(sick.metric("gyre_store_damage_total"), 1)
        self.wait_full(sick)
        reader.end.set()
        reader.join(30)
        self.assertEqual(reader.wrong, [])
        self.assertGreater(reader.right, 100)
        print(f"{reader.right} reads were right, {reader.failed} were tried again")
        prober.end.set()
        prober.join(30)
        self.assertEqual(prober.alive, {(200, "ok\n")})
        self.assertLessEqual({(200, "ok\n"), (503, "this node opens its store, and rebuilds it first if it is damaged\n")},
                             prober.ready)
        # What it could read did not travel. (Each of a block's keys comes from one of the others.)
        self.assertLess(sum(node.metric("gyre_repair_records_sent_total") for node in self.nodes), keys / 2)
        self.check_all_equal(keys)

    def test_G79_damage_is_met_by_reads_after_a_start_and_the_rebuild_is_killed(self):
        keys = 5_000
        self.put_all(keys)
        sick = self.nodes[2]
        self.into_tables(sick)
        sick.stop()
        flip(largest(sick, ".sst"), 0.3)
        sick.start()
        self.cluster.wait_connected()
        for i in range(keys):  # no read of a quorum is wrong, also while the damage is not known
            if OUT_OF_SERVICE in sick.log():
                break
            code, answer = self.status(self.nodes[i % 3].values, key_of(i))
            self.assertTrue(code is not None or answer == [value_of(i)], f"key {i}: {answer}")
            self.status(sick.values, key_of(i), r=ONE)
        wait_until("it sets its store aside", lambda: os.path.exists(store(sick, "store.damaged")), eager=True)
        sick.kill()
        sick.start()
        self.wait_full(sick)
        self.check_all_equal(keys)

    def test_G84_a_log_rots_in_the_middle(self):
        keys = 5_000
        self.put_all(keys)
        sick = self.nodes[1]
        sick.kill()
        flip(largest(sick, ".log"), 0.5)
        reader = Reader([self.nodes[0], self.nodes[2]], keys)
        reader.start()
        sick.start()
        sick.wait_serving()
        sick.wait_logged("was rebuilt")
        self.assertGreaterEqual(sick.metric("gyre_store_damage_total"), 1)
        self.wait_full(sick)
        reader.end.set()
        reader.join(30)
        self.assertEqual(reader.wrong, [])
        self.check_all_equal(keys)

    def test_tombstones_whose_erasure_rots_are_collected_again(self):
        self.lose_erasures_and_refill()

    @needs_programs("GYRED_RELEASED")
    def test_a_node_goes_back_to_the_last_release_right_after_a_rebuild(self):
        self.lose_erasures_and_refill(released=os.environ["GYRED_RELEASED"])

    def lose_erasures_and_refill(self, released=None):
        self.put_all(1_000)
        sick, away = self.nodes[:2]
        away.stop()  # so that the tombstones are not collected before they are in an SST file
        for i in range(700, 1_000):
            sick.delete(key_of(i))
        sick.stop()
        self.cluster.start()
        wait_collected(self.cluster)
        sick.stop()
        before = set(os.listdir(store(sick)))
        self.cluster.start()  # which writes the erasures to SST files
        sick.stop()
        flushed = [os.path.join(store(sick), name) for name in set(os.listdir(store(sick))) - before if name.endswith(".sst")]
        (erasures,) = [path for path in flushed if b"namerows" in pathlib.Path(path).read_bytes()]
        os.remove(erasures)
        sick.start()
        wait_until("it has rebuilt its store", lambda: "intact SST files were kept" in sick.log())
        if released:
            sick.close()
            sick.program = released
            sick.start()
        self.wait_full(sick)
        self.check_all_equal(700)

    def test_a_full_disk_is_not_kept_full_by_the_damaged_store(self):
        self.put_all(1_000)
        sick, away = self.nodes[1:]
        if shutil.disk_usage(sick.data_dir).free >= 1 << 40:
            self.skipTest("no reserve makes this disk full")
        self.cluster.kill_all([sick, away])
        flip(largest(sick, ".log"), 0.5)
        seeds = [node.peer_address for node in self.nodes]
        sick.write_config(3, seeds, {"limits": {"disk_reserve_bytes": "1024GiB"}})
        sick.start()
        wait_until("it makes room", lambda: "removed early" in sick.log())
        self.assertEqual((self.filling(sick), os.path.exists(store(sick, "store.damaged"))), (True, False))
        sick.stop()
        sick.write_config(3, seeds, {})
        sick.start()
        away.start()
        self.wait_full(sick)
        self.check_all_equal(1_000)

    def test_G84_all_three_rot_in_different_places(self):
        keys = 5_000
        self.put_all(keys // 2)
        self.into_tables(self.nodes[2])
        self.put_all(keys, first=keys // 2)
        self.cluster.kill_all()
        flip(largest(self.nodes[0], ".log"), 0.3)
        flip(largest(self.nodes[1], ".log"), 0.7)
        flip(largest(self.nodes[2], ".sst"), 0.5)
        self.start_all()
        for node in self.nodes[:2]:
            node.wait_logged("was rebuilt")
        self.wait_full(*self.nodes[:2])
        # The third one's damage is met when somebody looks.
        self.status(self.nodes[2].admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)
        wait_until("it has rebuilt its store", lambda: "was rebuilt" in self.nodes[2].log(), FULL_SECONDS)
        self.wait_full(*self.nodes)
        self.check_all_equal(keys)

    def test_G81_the_logs_of_all_three_end_in_rubbish(self):
        keys = 3_000
        self.put_all(keys)
        self.cluster.kill_all()
        # A batch of which the half was written; bytes that nobody wrote; a batch whose checksum is wrong. None of them
        # was ever synced.
        endings = [b"\x01\x02\x03\x04\xff\x00\x01" + b"half", random.Random(7).randbytes(300),
                   b"\x01\x02\x03\x04\x32\x00\x01" + bytes(50)]
        for node, ending in zip(self.nodes, endings):
            with open(largest(node, ".log"), "ab") as log:
                log.write(ending)
        self.start_all()
        self.wait_full(*self.nodes)
        self.check_all_equal(keys)

    def test_G90_a_store_that_cannot_be_opened_is_refused_with_the_way_out(self):
        keys = 1_000
        self.put_all(keys)
        sick = self.nodes[0]
        sick.stop()
        manifest = next(name for name in os.listdir(store(sick)) if name.startswith("MANIFEST"))
        flip(os.path.join(store(sick), manifest), 0)
        sick.start()
        self.assertEqual(sick.process.wait(30), 1)
        sick.process = None
        sick.wait_logged("move that directory away and start again")
        shutil.move(store(sick), os.path.join(sick.directory, "away"))
        sick.start()
        self.wait_full(sick)
        self.check_all_equal(keys)


class BlobFiles(RottingTest):
    SETTINGS = {"storage": {"blob_files": True}}
    VALUE_BYTES = 100_000

    def test_they_are_backed_up_and_a_rotten_one_costs_one_row(self):
        self.put_all(100)
        for node in self.nodes:
            self.into_tables(node)
        self.assertEqual(self.cli_json("cluster", "backup", f"{self.cluster.directory}/backup", "--verify")["keys"], 100)
        sick = self.nodes[2]
        flip(largest(sick, ".blob"), 0.505)
        self.assert_status(grpc.StatusCode.DATA_LOSS, "damaged", sick.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)
        wait_until("it has rebuilt its store", lambda: "was rebuilt: 99 rows" in sick.log())
        self.wait_full(sick)
        self.nodes[1].program = os.environ.get("GYRED_RELEASED", sick.program)  # the last release reads them, too
        self.nodes[1].write_config(3, [node.peer_address for node in self.nodes], {})
        self.into_tables(self.nodes[1])
        self.check_all_equal(100)


if __name__ == "__main__":
    unittest.main()
