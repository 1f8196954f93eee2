"""Linearizable keyspaces as people use them: command line, unary calls, backups, lost stores and the release before."""

import json
import os
import re
import shutil
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, Cluster, kv_pb2, wait_until
from moving import id_of

EVENT = re.compile(r"\{:index (\d+), :time \d+, :process (\d+), :type :(\w+), :f :(\w+), :value \[(\d) (nil|\d+|\[\d+ \d+\])\]\}")


class Linearizable(ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster.create_keyspace("names", n=3, conflict="linearizable", partition_until=b"/")
        self.addCleanup(self.cluster.drop_keyspace, "names")

    def gyre(self, command, code=0, cluster=None):
        result = (cluster or self.cluster).cli("-k", "names", "-o", "json", *command.split())
        self.assertEqual(result.code, code, result)
        return json.loads(result.stdout or result.stderr.splitlines()[-1])

    def test_a_condition_says_what_is_there_instead(self):
        first = self.gyre("put ada 1 --if-absent")["version"]
        self.assertEqual(self.gyre("put ada 2 --if-absent", 4)["error"], {
            "code": "ABORTED", "version": first,
            "message": f"the condition does not hold: the key has version {first}; nothing was changed"})
        second = self.gyre(f"put ada 3 --if-version {first}")["version"]
        self.assertEqual(self.gyre(f"delete ada --if-version {first}", 4)["error"]["version"], second)
        self.assertEqual(self.gyre("get ada")["version"], second)
        self.assertGreater(self.gyre(f"delete ada --if-version {second}")["version"], second)
        self.assertEqual(self.gyre(f"put ada 4 --if-version {second}", 4)["error"]["version"], 0)

    def test_what_cannot_be_is_refused(self):
        self.gyre("put word x")
        self.assertEqual([self.gyre(f"add n {delta}")["value"] for delta in ("5", "-2", "")], [5, 3, 4])
        for command, code, words in [
                ("add word", 1, "64-bit decimal"), (f"add n {2**63 - 1}", 2, "does not fit"), ("add n 1.5", 2, "whole number"),
                ("get n -r one", 2, "majority"), ("put n 1 -w all", 2, "majority"), ("delete a b --if-version 1", 2, "single key"),
                ("put n 1 --if-absent --if-version 1", 2, "excludes"), ("keyspace set names --w one", 2, "majority"),
                ("keyspace create five --conflict linearizable --n 5", 1, "a member for each"),
                (f"cluster plan --remove {id_of(self.nodes[2])}", 1, "a member for each")]:
            self.assertIn(words, self.gyre(command, code)["error"]["message"])
        for command in ("add n", "put n 1 --if-absent", "delete n --if-version 1"):
            self.assert_exit(2, self.cluster.cli(*command.split()), "--conflict linearizable")

    def test_unary_calls_at_any_node(self):
        add = kv_pb2.AddRequest(keyspace="names", key=b"n", delta=5, write_id=b"0123456789abcdef", stamp_ms=int(1000 * time.time()))
        for node in self.nodes:
            added = node.kv.Add(add, timeout=CALL_SECONDS)
            add.retry = True
            self.assertEqual([(each.value, each.version) for each in node.get(b"n", keyspace="names").values], [(b"5", added.version)])
            with self.assertRaises(grpc.RpcError) as refused:
                node.put(b"n", b"0", keyspace="names", if_absent=True)
            refusal = kv_pb2.Refusal.FromString(dict(refused.exception.trailing_metadata())["gyre-refusal-bin"])
            self.assertEqual((refused.exception.code(), refusal.version, added.value), (grpc.StatusCode.ABORTED, added.version, 5))

    def test_a_lock_expires_and_its_fencing_number_goes_on(self):
        begun = time.monotonic()
        first = self.gyre("put lock a --if-absent --ttl 1s")["version"]
        wait_until("it is free", lambda: self.cluster.cli(*"-k names put lock b --if-absent".split()).code == 0)
        self.assertGreater(time.monotonic() - begun, 1)
        self.assertGreater(self.gyre("get lock")["version"], first)

    def test_backup_and_export_carry_values_and_nothing_deleted(self):
        ahead = int(1000 * time.time() + 50_000) << 10  # as of a cluster whose clocks are fast
        version = self.nodes[0].put(b"a/1", b"one", keyspace="names", version_above=ahead, ttl_ms=3_600_000).version
        self.gyre("put a/2 two")
        self.gyre("delete a/2")
        self.assertEqual(self.cluster.cli(*"-k names range a/ --keys-only".split()).stdout, b"a/1\n")
        self.gyre(f"cluster backup {self.cluster.directory}/backup")
        self.assert_exit(0, self.cluster.cli("-k", "names", "export", f"{self.cluster.directory}/rows"))
        with Cluster(1) as other:
            restore = f"cluster restore {self.cluster.directory}/backup"
            self.assertIn("needs 3 nodes", self.gyre(restore, 1, other)["error"]["message"])
            other.create_keyspace("names", n=1, conflict="linearizable", partition_until=b"/")
            self.gyre(restore, cluster=other)
            (row,) = other.nodes[0].scan(keyspace="names")
            self.assertEqual((row.key, row.values[0].value), (b"a/1", b"one"))
            self.assertEqual(row.values[0].expires_at_ms, self.gyre("get a/1")["values"][0]["expires_at"])
            self.assertTrue(row.values[0].version > version > ahead)
            self.gyre("delete --prefix a/ --yes", cluster=other)
            self.assertEqual(self.gyre(f"import {self.cluster.directory}/rows", cluster=other), {"imported": 1, "failed": 0})
            self.assertEqual(other.nodes[0].values(b"a/1", keyspace="names"), [b"one"])

    def test_a_history_pairs_each_call_with_its_end(self):
        report = self.gyre(f"bench --history {self.cluster.directory}/history --keys 2 --in-flight 8 --seconds 1")
        under_way, ends = {}, []
        with open(f"{self.cluster.directory}/history", encoding="ascii") as lines:
            for number, line in enumerate(lines):
                index, process, kind, function, key, value = EVENT.fullmatch(line.rstrip()).groups()
                self.assertEqual(value == "nil", function == "read" and kind != "ok", line)  # a checker takes nil for any value
                self.assertEqual((int(index), under_way.pop(process, None)), (number, None if kind == "invoke" else (function, key)))
                if kind == "invoke":
                    under_way[process] = function, key
                else:
                    ends.append(f"{kind} {function}")
        self.assertEqual((under_way, set(ends)), ({}, {"ok read", "ok write", "ok cas", "fail cas"}))
        self.assertEqual(len(ends), report["operations"] + report["refused"])


class Operators(unittest.TestCase):
    def test_two_lost_stores_of_three_close_keys_until_that_is_accepted(self):
        cluster = self.enterContext(Cluster(3))
        cluster.create_keyspace("names", n=3, conflict="linearizable")
        self.assertEqual(cluster.cli(*"-k names add n 5".split()).stdout, b"5\n")
        self.assertEqual(cluster.cli(*"cluster repair --wait".split()).code, 0)
        cluster.kill_all(cluster.nodes[1:])
        for node in cluster.nodes[1:]:
            shutil.rmtree(os.path.join(node.data_dir, "store"))
            node.start()
        wait_until("both are closed", lambda: cluster.cli("cluster", "status").stdout.count(b", closed ") == 2)
        self.assertEqual((cluster.nodes[1].http("/readyz")[0], cluster.nodes[1].metric("gyre_consensus_closed")), (503, 1))
        self.assertEqual(cluster.cli(*"--timeout 5s -k names add n".split()).code, 5)
        self.assertEqual(cluster.cli("put", "other", "keyspaces").code, 0)
        self.assertIn("is closed", cluster.cli("cluster", "backup", f"{cluster.directory}/backup").stderr)
        self.assertIn("--yes", cluster.cli("cluster", "accept-loss").stderr)
        self.assertEqual(cluster.cli("cluster", "accept-loss", "--yes").code, 0)
        cluster.start()
        self.assertEqual(cluster.cli(*"-k names add n".split()).stdout, b"6\n")


if __name__ == "__main__":
    unittest.main()
