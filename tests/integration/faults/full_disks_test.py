"""All disks of a cluster are full: one short round of the campaign, and what clients are told."""

import concurrent.futures
import os
import pathlib
import random
import subprocess
import sys
import unittest

import grpc

from cluster import Cluster, kv_pb2, wait_until
from fronts import Front, Unsigned, table
from losing import gyre, said, status, wait_status
from mounts import SmallDisks
from moving import id_of, plan

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "campaign"))

from full_disks import MIB, Plan, play  # noqa: E402


class FullDisks(unittest.TestCase):
    def test_one_round_of_the_campaign(self):
        play(Plan(disk_mib=64, reserve_mib=16, value_bytes=100_000, conflict="linearizable", blob_files=True, ttl_ms=0,
                  overwrites=0, kill="reclaiming", drops=False), random.Random(1))

    def begin(self, nodes, mib=160):
        self.disks = self.enterContext(SmallDisks(nodes, mib * MIB))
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

    def test_the_gateway_deletes_an_index_a_stream_and_a_table(self):
        self.begin(3)
        gateway = Unsigned(self.enterContext(Front(self.cluster)).port)
        gateway.must("CreateTable", **table("carts", ["id"], {"owners": ["owner"]}, id="S", owner="S"),
                     StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        gateway.must("PutItem", TableName="carts", Item={"id": {"S": "old"}, "owner": {"S": "alice"}})
        self.leave_free(50)

        def described():
            return gateway.ask("DescribeTable", TableName="carts")[1].get("Table")

        def keyspaces():
            return [each.name for each in self.cluster.nodes[0].topology().keyspaces if each.name.startswith("dynamodb.")]

        gateway.must("UpdateTable", TableName="carts", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "owners"}}])
        wait_until("the index is gone", lambda: "GlobalSecondaryIndexes" not in described() and len(keyspaces()) == 1, 60)
        gateway.must("UpdateTable", TableName="carts", StreamSpecification={"StreamEnabled": False})
        wait_until("the stream is off", lambda: described()["TableStatus"] == "ACTIVE", 60)
        gateway.must("DeleteItem", TableName="carts", Key={"id": {"S": "old"}})
        gateway.must("DeleteTable", TableName="carts")
        wait_until("the table is gone", lambda: not described() and not keyspaces(), 60)

    def test_a_removal_that_does_not_fit_is_announced_and_can_be_aborted(self):
        self.begin(4, 400)
        first = self.cluster.nodes[0]
        values = random.Random(1)
        calls = [{"put": kv_pb2.PutRequest(key=b"%d" % i, value=values.randbytes(32 << 10))} for i in range(4500)]
        self.assertEqual({reply.code for reply in first.session(calls, timeout_ms=60_000, in_flight=64)}, {0})
        leaver = id_of(self.cluster.nodes[3])
        self.assertEqual(plan(self.cluster, "--remove", leaver)[0]["warnings"], [])

        said(self.cluster, "node", "compact")  # so that no log is deleted later, which would free space
        for index, node in enumerate(self.cluster.nodes[:3]):
            self.disks.fill(index, spare=int(node.metric("gyre_disk_reserve_bytes")) + 3 * MIB)
        wait_until("the plan warns of all three", lambda: len(plan(self.cluster, "--remove", leaver)[0]["warnings"]) == 3)
        apply = ("cluster", "apply", plan(self.cluster, "--remove", leaver)[1])
        self.assertEqual(gyre(self.cluster, *apply).code, 2)
        applied = gyre(self.cluster, *apply, "--yes")
        self.assertEqual(applied.code, 0, applied)
        self.assertRegex(applied.stderr, r"warning: .* lacks disk space: it would receive about \d+ MiB")

        def advised(now):
            return {command for problem in now["problems"] for step in problem["steps"] for command in step["commands"]}

        wait_status(self.cluster, "it advises aborting", lambda now: "gyre cluster moves abort" in advised(now))
        said(self.cluster, "cluster", "moves", "abort")
        wait_status(self.cluster, "no node refuses writes", lambda now: now["active_layouts"] == 1 and not any(
            node["refuses_writes"] for node in now["nodes"]), 120)
        first.put(b"cart", b"milk")
        self.assertEqual(len(first.scan(keys_only=True)), len(calls) + 1)

    def test_a_full_node_deletes_the_log_that_its_last_snapshot_had_to_keep(self):
        self.begin(1)
        node = self.cluster.nodes[0]
        # The sixth value brings the log over a 32nd of the disk, so the hashes are saved while its log file is in use.
        for i in range(6):
            node.put(b"%d" % i, random.Random(i).randbytes(1_000_000))
        self.leave_free(24)

        def large_logs():
            return subprocess.run(["find", node.data_dir, "-name", "*.log", "-size", "+500k"], capture_output=True, check=False).stdout
        wait_until("the flushed logs are deleted", lambda: not large_logs())

    def test_a_lack_of_inodes_is_named(self):
        self.begin(1)
        node = self.cluster.nodes[0]
        disk = os.statvfs(self.disks.paths[0])
        self.disks.resize(0, f"nr_inodes={disk.f_files - disk.f_ffree}")
        with self.assertRaises(grpc.RpcError):
            for number in range(60):  # until it needs a new file
                node.put(b"%d" % number, bytes(MIB))
        now = wait_status(self.cluster, "it names the cause", lambda now: "no free inodes (df -i)" in str(now["problems"]))
        self.assertNotRegex(str(now["problems"]), "damaged|df -h")
        self.disks.resize(0, "nr_inodes=1000")
        wait_until("writes resume", lambda: status(self.cluster)["verdict"] == "healthy")
        node.put(b"cart", b"milk")


if __name__ == "__main__":
    unittest.main()
