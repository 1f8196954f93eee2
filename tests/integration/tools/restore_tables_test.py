"""DynamoDB tables are restored while a gateway runs: missing ones, and live ones."""

import os
import re
import tempfile
import unittest

from backing_up import Repository
from bank import STREAM, AnyFront, Consumer, by_id, key, leave_locks, open_accounts
from cluster import GYRE, Cluster, run, skip, wait_until
from fronts import PROGRAM, Front, Unsigned, table


class RestoredTables(unittest.TestCase):
    def setUp(self):
        self.repository = Repository(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(Cluster(1, {"limits": {"value_bytes": "4KiB", "clock_drift_ms": 1000}}))
        self.front = self.enterContext(Front(self.cluster, "--replicas", "1"))
        self.client = Unsigned(self.front.port)

    def ids(self, name, **more):
        return sorted(by_id(self.client.all_items("Scan", TableName=name, **more)))

    def test_a_missing_table_appears_last_and_whole_on_a_single_node(self):
        with Cluster(2) as source, Front(source, "--replicas", "2") as front:
            client = Unsigned(front.port)
            open_accounts(client, "savings", 2, **STREAM)
            client.must("PutItem", TableName="savings", Item={**key(2), "color": {"S": "red"}})
            leave_locks(source.nodes[0], client, "savings")
            source.create_keyspace("photos", n=1)
            source.nodes[0].put(b"large", b"x" * 5000, keyspace="photos")  # It interrupts the restore.
            self.assertTrue(any(self.repository.backup(source)["held"] for _ in range(5)))
        node = self.cluster.nodes[0]
        self.assertEqual(self.repository.restore(self.cluster, "--dry-run")["created_tables"], ["savings"])
        self.assertIn("resumes the restore", self.repository.run("restore", cluster=self.cluster).stderr)
        self.assertEqual(node.scan(keyspace="dynamodb"), [])

        node.put(b"large", b"smaller", keyspace="photos")
        self.assertEqual(self.repository.restore(self.cluster)["created_tables"], ["savings"])
        self.assertEqual((self.ids("savings"), self.ids("savings", IndexName="by-color")), (["1", "2"], ["2"]))
        consumer, any_front = Consumer(self.client, "savings"), AnyFront([self.front], 1)
        self.client.must("PutItem", TableName="savings", Item=key(9))
        wait_until("the stream has it", lambda: consumer.poll(any_front) or consumer.replay() == ({"9": key(9)}, 0))

        again = self.repository.restore(self.cluster)
        self.assertEqual((again["written"], again["live_tables"]), (0, ["savings"]))
        for written, warning in ((3, "N = 1"), (0, "is live")):
            copied = self.repository.restore(self.cluster, "--table", "savings", "--as", "copy")
            self.assertEqual((copied["written"], self.ids("copy")), (written, ["1", "2"]))
            self.assertIn(warning, copied["warnings"][0])

    def test_a_missing_table_gets_no_items_of_another_generation(self):
        with Cluster(1) as source, Front(source, "--replicas", "1") as front:
            client = Unsigned(front.port)
            open_accounts(client, "savings", 2)
            client.must("PutItem", TableName="savings", Item={**key(2), "photo": {"S": "x" * 5000}})  # It interrupts the restore.
            self.repository.backup(source)
            for number in (1, 2):
                client.must("DeleteItem", TableName="savings", Key=key(number))
            self.repository.backup(source)
        self.assertIn("resumes the restore", self.repository.run("restore", "--generation", 1, cluster=self.cluster).stderr)
        refused = self.repository.run("restore", cluster=self.cluster)
        self.assertEqual(refused.code, 1)
        keyspace, = re.findall(r'gyre keyspace drop: ([^"]+)', refused.stderr)
        self.assertEqual(run([GYRE, "--endpoints", self.cluster.endpoints(), "keyspace", "drop", keyspace, "--yes"]).code, 0)
        self.repository.restore(self.cluster)
        self.assertEqual(self.ids("savings"), ["0"])

    def test_a_deleted_table_comes_back_from_a_trimmed_and_encrypted_generation(self):
        self.repository.environment["GYRE_PASSPHRASE_COMMAND"] = "echo a passphrase for this test"
        open_accounts(self.client, "savings", 2, **STREAM)
        self.repository.backup(self.cluster, "--keep", 1, "--keep-for", "0s")
        self.client.must("DeleteTable", TableName="savings")
        wait_until("it is gone", lambda: self.client.must("ListTables")["TableNames"] == [], 90)
        self.assertEqual(self.repository.backup(self.cluster)["pruned"]["trimmed"], [1])
        self.repository.must("check")
        self.assertEqual(self.repository.restore(self.cluster, "--table", "savings")["generation"], 1)
        self.assertEqual(self.ids("savings"), ["0", "1"])

    def test_the_indexes_of_a_live_table_are_repaired(self):
        def index_status():
            return self.client.must("DescribeTable", TableName="orders")["Table"]["GlobalSecondaryIndexes"][0]["IndexStatus"]

        self.client.must("CreateTable", **table("orders", ("id",), id="S"), **STREAM)
        for number in range(3):
            self.client.must("PutItem", TableName="orders", Item={**key(number), "city": {"S": "Oslo"}})
        self.repository.backup(self.cluster)
        self.client.must("DeleteItem", TableName="orders", Key=key(0))
        self.client.must("PutItem", TableName="orders", Item=key(1))
        wanted = table("orders", ("id",), {"by-city": ("city",)}, city="S")
        self.client.must("UpdateTable", TableName="orders", AttributeDefinitions=wanted["AttributeDefinitions"],
                         GlobalSecondaryIndexUpdates=[{"Create": wanted["GlobalSecondaryIndexes"][0]}])
        wait_until("the index is filled", lambda: index_status() == "ACTIVE", 90)

        restored = self.repository.restore(self.cluster)
        self.assertEqual([restored[name] for name in ("written", "kept", "differing")], [1, 2, 1])
        self.assertIn("the table orders is live", restored["warnings"][-1])
        self.assertEqual(self.repository.restore(self.cluster, "--overwrite")["written"], 1)
        wait_until("the index has them", lambda: self.ids("orders", IndexName="by-city") == ["0", "1", "2"], 90)


if __name__ == "__main__":
    if not os.path.exists(PROGRAM):
        skip("gyre-dynamodb is not built: deploy/install-packages deploy/dynamodb-packages")
    unittest.main()
