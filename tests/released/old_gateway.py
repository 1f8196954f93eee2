"""The gateway of 0.4 beside a table whose index has a key of several attributes. released_test.py runs this."""

import json
import os
import tempfile
import time
import unittest

from backing_up import Repository
from bank import STREAM, AnyFront, Consumer, by_id, key, leave_locks, open_accounts
from cluster import Cluster, run, wait_until
from fronts import PROGRAM, Front, Unsigned, table
from releases import needs_programs

SAVINGS = {"TableName": "savings"}
REFUSAL = "a later gyre-dynamodb has written it"
RED = {"color": {"S": "red"}}
RED_IN_OSLO = {**RED, "city": {"S": "Oslo"}}
# If 0.4 read this index, it would take the city for a sort key.
BY_PLACE = {"IndexName": "by-place", "Projection": {"ProjectionType": "ALL"},
            "KeySchema": [{"AttributeName": name, "KeyType": role}
                          for name, role in (("color", "HASH"), ("city", "HASH"), ("id", "RANGE"))]}


def query(index, values):
    return {"IndexName": index,
            "KeyConditions": {name: {"ComparisonOperator": "EQ", "AttributeValueList": [value]} for name, value in values.items()}}


@unittest.skipUnless(os.path.exists(PROGRAM), "this build has no gyre-dynamodb")
@needs_programs("FRONT_0_4", "CLI_0_4")
class OldGateway(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, {"limits": {"clock_drift_ms": 1000}}))
        self.old_gateway = self.enterContext(Front(self.cluster, "--replicas", "1", program=os.environ["FRONT_0_4"]))
        self.old = Unsigned(self.old_gateway.port)
        self.red = {}  # all items that were acknowledged

    def rows(self, keyspace):
        return {row.key: [value.value for value in row.values] for row in self.cluster.nodes[0].scan(keyspace=keyspace)}

    def description(self):
        return self.rows("dynamodb")[b"tables/savings"][0]

    def await_planned_walk(self):
        """After this the description stays as it is until the walk begins. Returns that time, in seconds."""
        wait_until("the walk has its time", lambda: json.loads(self.description())["walk"]["start_ms"])
        return json.loads(self.description())["walk"]["start_ms"] / 1000

    def paint(self, client):
        item = {**key(f"red-{len(self.red)}"), **RED_IN_OSLO}
        status, _ = client.ask("PutItem", **SAVINGS, Item=item)
        if status == 200:
            self.red.update(by_id([item]))
        return status

    def assert_finds_all(self, client, index, values, name="savings"):
        self.assertEqual(by_id(client.all_items("Query", TableName=name, Limit=3, **query(index, values))), self.red)

    def test_tables_with_index_keys_of_several_attributes(self):
        open_accounts(self.old, "savings", 2, **STREAM)
        open_accounts(self.old, "plain", 1)
        with Front(self.cluster, "--replicas", "1") as gateway:
            new = Unsigned(gateway.port)
            self.check_that_a_plain_table_keeps_its_bytes(new)
            leave_locks(self.cluster.nodes[0], new, "savings")
            self.assertEqual(self.paint(self.old), 200)  # It caches the description, and goes on writing by that.
            new.must("UpdateTable", **SAVINGS, GlobalSecondaryIndexUpdates=[{"Create": BY_PLACE}],
                     AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("color", "city", "id")])
            wait_until("0.4 refuses the table", lambda: self.paint(self.old) == 500)
            backfill_at = self.await_planned_walk()
        self.check_that_it_leaves_the_table_alone(backfill_at)

        new = Unsigned(self.enterContext(Front(self.cluster, "--replicas", "1")).port)
        wait_until("the index is filled", lambda: new.ask("Scan", **SAVINGS, IndexName="by-place")[0] == 200, 90)
        self.assertEqual(self.paint(new), 200)
        self.assert_finds_all(new, "by-place", RED_IN_OSLO)
        self.check_that_only_this_release_restores_it(new)
        self.check_the_way_back(new)

    def check_that_a_plain_table_keeps_its_bytes(self, new):
        self.await_planned_walk()
        before = self.description()
        for protected in (True, False):
            new.must("UpdateTable", **SAVINGS, DeletionProtectionEnabled=protected)
        self.assertEqual(self.description(), before)
        for writer, reader in ((self.old, new), (new, self.old)):
            self.assertEqual(self.paint(writer), 200)
            self.assert_finds_all(reader, "by-color", RED)

    def check_that_it_leaves_the_table_alone(self, backfill_at):
        """No other gateway runs. The table has a backfill to do, a stream, and the locks of two transactions."""
        def stored():
            described = json.loads(self.description())
            # Any gateway may abort a pending transaction. A committed one must keep its record while it has locks.
            catalog = {name: values for name, values in self.rows("dynamodb").items()
                       if name != b"tables/plain" and not values[0].startswith(b"\x01\x00")}
            return [catalog] + [self.rows(f"dynamodb.savings.{each['id'][-12:]}") for each in (described, *described["indexes"])]

        def failures():
            return self.old_gateway.metric("gyre_dynamodb_job_failures_total")

        before, item = stored(), {**SAVINGS, "Key": key("red-0")}
        for operation, request in {
            "GetItem": item, "UpdateItem": item, "DeleteItem": item, "PutItem": {**SAVINGS, "Item": key("red-0")},
            "Query": {**SAVINGS, **query("by-place", RED_IN_OSLO)}, "Scan": SAVINGS, "DescribeTable": SAVINGS, "DeleteTable": SAVINGS,
            "BatchGetItem": {"RequestItems": {"savings": {"Keys": [key("red-0")]}}},
            "BatchWriteItem": {"RequestItems": {"savings": [{"DeleteRequest": {"Key": key("red-0")}}]}},
            "TransactGetItems": {"TransactItems": [{"Get": item}]},
            "TransactWriteItems": {"TransactItems": [{"Delete": {"TableName": "plain", "Key": key(0)}}, {"Delete": item}]},
            "CreateTable": table("savings", ("id",), id="S"), "UpdateTable": {**SAVINGS, "DeletionProtectionEnabled": True},
            "UpdateTimeToLive": {**SAVINGS, "TimeToLiveSpecification": {"AttributeName": "n", "Enabled": True}},
        }.items():
            status, reply = self.old.ask(operation, **request)
            self.assertEqual((status, REFUSAL in str(reply)), (500, True), (operation, reply))
        mended = run([os.environ["FRONT_0_4"], "--endpoints", self.cluster.endpoints(), "--mend-indexes", "--new-streams"])
        self.assertEqual(mended.code, 1)
        self.assertRegex(mended.stderr, f"unfinished transactions: .*{REFUSAL}.*\ntable savings: .*{REFUSAL}")
        wait_until("the backfill is due", lambda: time.time() > backfill_at, 60)
        so_far = failures()
        wait_until("its jobs have run twice more", lambda: failures() >= so_far + 2)
        self.assertEqual(stored(), before)
        self.assertEqual(self.old_gateway.get("/")[0], 200)
        self.assertEqual(self.old.must("Scan", TableName="plain")["Count"], 1)

    def check_that_only_this_release_restores_it(self, new):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        repository, as_copy = Repository(directory), ("--table", "savings", "--as", "copy")
        repository.backup(self.cluster)
        refused = run([os.environ["CLI_0_4"], "--endpoints", self.cluster.endpoints(), "cluster", "restore", directory, *as_copy])
        self.assertIn("a later gyre-dynamodb has described the table", refused.stderr)
        repository.restore(self.cluster, *as_copy)
        wait_until("the copy has its index", lambda: new.ask("Scan", TableName="copy", IndexName="by-place")[0] == 200, 90)
        self.assert_finds_all(new, "by-place", RED_IN_OSLO, "copy")
        self.assertEqual(self.old.ask("Scan", TableName="copy")[0], 500)

    def check_the_way_back(self, new):
        """Delete the index through a gateway of this release, and wait until DescribeTable no longer lists it."""
        new.must("UpdateTable", **SAVINGS, GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-place"}}])
        wait_until("the index is gone", lambda: "by-place" not in str(new.must("DescribeTable", **SAVINGS)))
        self.old.must("DeleteItem", **SAVINGS, Key=key(self.red.popitem()[0]))
        self.assertEqual(self.paint(self.old), 200)
        self.assert_finds_all(self.old, "by-color", RED)
        # The deletion of account 0 was committed, and that of account 1 was not.
        self.assertEqual(by_id(self.old.all_items("Scan", **SAVINGS)), {**self.red, "1": key(1)})
        consumer, through_old = Consumer(self.old, "savings"), AnyFront([self.old_gateway], 1)
        wait_until("the stream has it all", lambda: consumer.poll(through_old) or set(consumer.replay()[0]) == {*self.red, "1"})
