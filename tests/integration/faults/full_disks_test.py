"""All disks of a cluster are full: one short round of the campaign, and what clients are told."""

import concurrent.futures
import os
import pathlib
import random
import sys
import unittest

from cluster import Cluster, wait_until
from fronts import Front, Unsigned, table
from mounts import SmallDisks

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "campaign"))

from full_disks import MIB, Plan, play  # noqa: E402


class FullDisks(unittest.TestCase):
    def test_one_round_of_the_campaign(self):
        play(Plan(disk_mib=64, reserve_mib=16, value_bytes=100_000, conflict="linearizable", blob_files=True, ttl_ms=0,
                  overwrites=0, kill="reclaiming", drops=False), random.Random(1))

    def begin(self, nodes):
        self.disks = self.enterContext(SmallDisks(nodes))
        self.cluster = self.enterContext(Cluster(nodes, data_dirs=[os.path.join(path, "data") for path in self.disks.paths]))

    def leave_free(self, mib):
        for index in range(len(self.cluster.nodes)):
            self.disks.fill(index, spare=mib * MIB)
        wait_until("the nodes notice", lambda: all(
            node.metric("gyre_writes_refused") and node.metric("gyre_disk_free_bytes") <= mib * MIB for node in self.cluster.nodes))

    def test_bulk_deletes_wait_for_room(self):
        self.begin(1)
        node = self.cluster.nodes[0]
        for key in (b"a1", b"a2", b"b1", b"b2", b"stays"):
            node.put(key, b"v")
        self.leave_free(24)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            commands = [pool.submit(self.cluster.cli, "delete", *words) for words in (["--prefix", "a", "--yes"], ["b1", "b2"])]
            wait_until("the deletes are repeated", lambda: node.metric("gyre_calls_failed_total") > 16)
            self.disks.free(0)
            for result in (command.result() for command in commands):
                self.assertEqual((result.code, result.stdout), (0, b"deleted 2\n"), result)
                self.assertRegex(result.stderr, "waiting after 0 keys: .* the disk of")
        self.assertEqual([row.key for row in node.scan()], [b"stays"])

    def test_the_gateway_names_the_disk_and_still_reads_and_deletes(self):
        self.begin(3)
        gateway = Unsigned(self.enterContext(Front(self.cluster)).port)
        gateway.must("CreateTable", **table("carts", ["id"], {"owners": ["owner"]}, id="S", owner="S"))
        gateway.must("CreateTable", **table("streamed", ["id"], id="S"),
                     StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        old, new = {"id": {"S": "old"}}, {"id": {"S": "new"}}
        item = {**old, "owner": {"S": "alice"}}
        for name in ("carts", "streamed"):
            gateway.must("PutItem", TableName=name, Item=item)
        self.leave_free(50)
        self.assertRegex(str(gateway.ask("PutItem", TableName="carts", Item=new)), "nothing was changed.*a disk that is full")
        self.assertEqual(gateway.must("GetItem", TableName="carts", Key=old, ConsistentRead=True)["Item"], item)
        self.assertRegex(str(gateway.ask("DeleteItem", TableName="streamed", Key=old)), "nothing was changed.*disk")
        gateway.must("DeleteItem", TableName="carts", Key=old)
        self.assertEqual(gateway.must("Scan", TableName="carts", ConsistentRead=True)["Items"], [])


if __name__ == "__main__":
    unittest.main()
