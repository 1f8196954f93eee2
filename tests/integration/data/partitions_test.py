"""Full partitions: refused, named, moved, backed up, restored and mended. PARTITION_ROWS says how large they are."""

import json
import os
import re
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, Cluster, admin_pb2, kv_pb2, wait_until
from moving import add_node, change, id_of
from rotting import flip, largest

ROWS = int(os.environ.get("PARTITION_ROWS", 4000))
LIMITS = {"limits": {"partition_rows": ROWS}}
FIRST = "bench-000000000/"


class Partitions(ClusterTest):
    @classmethod
    def setUpClass(cls):
        pass

    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, LIMITS))
        self.nodes = self.cluster.nodes
        self.cluster.wait_epoch(self.gyre("keyspace", "create", "orders", "--partition-until", "/")["layout"])

    def gyre(self, *arguments, cluster=None):
        result = (cluster or self.cluster).cli("-o", "json", "--keyspace", "orders", *arguments, seconds=300)
        self.assert_exit(0, result)
        return json.loads(result.stdout)

    def fill(self, partitions):
        self.gyre("bench", "--op=range", "--load", f"--keys={partitions * ROWS}", f"--partition-rows={ROWS}", "--in-flight=256",
                  "--seconds=0.01")
        for node in self.nodes:
            wait_until("they are counted", lambda: [ROWS] * partitions == [
                each.rows for each in node.admin.NodeStats(admin_pb2.NodeStatsRequest(), timeout=CALL_SECONDS).partitions])

    def counts(self, partitions, **where):
        return [self.gyre("range", f"bench-{i:09}/", "--count", **where)["count"] for i in range(partitions)]

    def test_a_full_one_is_named_and_takes_no_new_keys_until_some_are_collected(self):
        self.fill(1)
        node, new = self.nodes[0], FIRST.encode() + b"new"
        self.assert_status(grpc.StatusCode.RESOURCE_EXHAUSTED, "limits.partition_rows", node.put, new, b"v", keyspace="orders")
        self.gyre("put", FIRST + "000000000", "again")
        self.assertEqual([(each["partition"], each["rows"]) for each in self.gyre("node", "stats")["partitions"]], [(FIRST, ROWS)])
        token = self.gyre("locate", FIRST + "any")["token"]
        node.wait_logged(re.compile(f"a partition is full.*{token}"))
        self.assertIn(f'gyre_partition_fullness{{keyspace="orders",token="{token}"', node.http("/metrics")[1])
        node.kill()
        self.cluster.start()
        wait_until("it is counted anew", lambda: node.metric("gyre_partition_fullness_max") == 1)
        self.assertEqual(self.gyre("range", FIRST, "--limit=900", "--delete", "--yes")["deleted"], 900)
        head = node.kv.Range(kv_pb2.RangeRequest(keyspace="orders", prefix=FIRST.encode(), limit=1), timeout=CALL_SECONDS)
        self.assertEqual([row.key.decode() for row in head.rows], [FIRST + "000000900"])
        wait_until("it takes the key", lambda: self.status(node.put, new, b"v", keyspace="orders")[0] is None, 90)

    def test_a_hot_one_is_named_although_no_key_is_hot(self):
        node = self.nodes[0]
        gets = [{"get": kv_pb2.GetRequest(keyspace="orders", key=b"hot/%d" % i)} for i in range(5000)]
        wait_until("it is noticed", lambda: node.session(gets) and node.metric("gyre_partition_calls_per_second_max") > 0, 60)
        self.assertEqual([each["partition"] for each in self.gyre("node", "stats")["partitions"]], ["hot/"])
        node.wait_logged(re.compile("a partition is hot.*" + self.gyre("locate", "hot/1")["token"]))

    def test_leaving_damage_backup_and_restore(self):
        self.fill(3)
        more = [kv_pb2.PutRequest(keyspace="orders", key=f"{FIRST}+{i}".encode(), beyond_partition_limit=True) for i in range(2000)]
        self.nodes[0].session([{"put": put} for put in more])
        whole = [ROWS + 2000, ROWS, ROWS]
        change(self.cluster, "--add", id_of(add_node(self.cluster, LIMITS)), "--remove", id_of(self.nodes[2]))
        self.nodes.pop(2).close()
        self.assertEqual(self.gyre("node", "verify")["rows"], 3 * sum(whole))

        rotten = self.nodes[0]
        for damage in (lambda: None, lambda: flip(largest(rotten, ".sst"), 0.5)):  # a start makes SST files of the log
            rotten.stop()
            damage()
            self.cluster.start()
        self.cluster.cli("node", "verify")
        wait_until("it is rebuilt", lambda: "has finished its refill" in rotten.log(), 120)
        self.assertEqual(self.gyre("node", "verify")["rows"], 3 * sum(whole))

        backup = os.path.join(self.cluster.directory, "backup")
        self.gyre("cluster", "backup", backup)
        self.gyre("put", FIRST + "000000007", "changed")
        self.assertEqual(self.gyre("cluster", "backup", backup)["keys"], sum(whole))
        other = self.enterContext(Cluster(1, LIMITS))
        other.create_keyspace("orders", n=3)
        self.assert_exit(1, other.cli("cluster", "restore", backup), "is partitioned differently")
        other.drop_keyspace("orders")
        self.gyre("cluster", "restore", backup, cluster=other)
        self.assertEqual(self.counts(3, cluster=other), whole)
        self.assertEqual(other.nodes[0].values(FIRST.encode() + b"000000007", keyspace="orders"), [b"changed"])

    def test_what_names_a_partition_and_what_does_not(self):
        self.assertEqual(self.gyre("bench", "--workload=e", "--load", "--keys=3000", "--seconds=0.2")["errors"], {})
        self.gyre("put", "a/1", "v")
        page = self.nodes[0].kv.Scan(kv_pb2.ScanRequest(keyspace="orders", prefix=b"a/"), timeout=CALL_SECONDS)
        self.assertEqual(([row.key for row in page.rows], page.next_cursor), ([b"a/1"], b""))
        self.assertEqual(self.gyre("locate", "a/1")["partition"], "a/")
        self.assertEqual([self.gyre("range", flag, "a/1", "--count")["count"] for flag in ("--from", "--after")], [1, 0])
        self.assertIn(b"until base64:AA==", self.cluster.cli("keyspace", "create", "nul", "--partition-until-base64", "AA==").stdout)
        for arguments, words in [("range a", "must name a partition"), ("range a/ --from 1", "with PREFIX, a/"),
                                 ("range a/ --delete", "--yes"), ("range --from a/0 --to a:1 --delete --yes", "not in the partition"),
                                 ("range --from a/2 --to a/1", "also with --reverse"), ("range a/ --limit 0", "from 1 to"),
                                 ("keyspace create long --partition-until " + "x" * 17, "1 to 16 bytes")]:
            self.assert_exit(2, self.cluster.cli("--keyspace", "orders", *arguments.split()), words)
        self.assert_exit(2, self.cluster.cli("range", "a/"), "has no partitions")


if __name__ == "__main__":
    unittest.main()
