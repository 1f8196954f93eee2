"""The gateway and the `gyre` of 0.4 beside streams whose shards close. released_test.py runs it."""

import json
import os
import unittest

import fronts
from bank import STREAM, AnyFront, Consumer, by_id, key
from cluster import Cluster, run, wait_until
from fronts import Front, Unsigned, table
from releases import needs_programs
from shard_consumer import ShardConsumer


@needs_programs("FRONT_0_4", "CLI_0_4")
@unittest.skipUnless(os.path.exists(fronts.PROGRAM), "this build has no gyre-dynamodb")
class StreamsBeside04(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.old_front = self.enterContext(Front(self.cluster, "--replicas=1", program=os.environ["FRONT_0_4"]))
        self.old = Unsigned(self.old_front.port)

    def new_front(self):
        return Front(self.cluster, "--replicas=1", "--stream-shards=1", "--stream-shard-seconds=1")

    def create(self, client, name):
        client.must("CreateTable", **table(name, ("id",), id="S"), **STREAM)
        wait_until("the table takes a write", lambda: client.ask("PutItem", TableName=name, Item=key("first"))[0] == 200)

    def stored(self, name):
        """The descriptions of a table and of its stream."""
        def read(row):
            return json.loads(self.cluster.nodes[0].get(row.encode(), keyspace="dynamodb").values[0].value)

        description = read(f"tables/{name}")
        return description, read("streams/" + description["stream"]["id"])

    def age_notes(self, name, minutes):
        stream = self.stored(name)[1]
        for note in stream["notes"]:
            note["at_ms"] -= minutes * 60_000
        self.cluster.nodes[0].put(b"streams/" + stream["id"].encode(), json.dumps(stream).encode(), keyspace="dynamodb")

    def await_hourly_note(self, name):
        count = len(self.stored(name)[1]["notes"])
        self.age_notes(name, 60)
        wait_until("a job adds a note", lambda: len(self.stored(name)[1]["notes"]) > count)

    def assert_closed_shards_get(self, front, *names):
        client, any_front = Unsigned(front.port), AnyFront([front], 1)
        wait_until("the table takes a write", lambda: client.ask("PutItem", TableName="rolling", Item=key(names[-1]))[0] == 200)
        consumer = ShardConsumer(client.must("ListStreams", TableName="rolling")["Streams"][0]["StreamArn"], only_closed=True)
        wait_until("the write is in a closed shard", lambda: consumer.poll(any_front) or names[-1] in consumer.replay()[0])
        self.assertEqual(consumer.replay(), (by_id(map(key, names)), 0))
        return consumer

    def test_streams_that_roll_over_are_refused_and_left_whole(self):
        self.create(self.old, "fixed")
        with self.new_front() as front:
            new = Unsigned(front.port)
            self.create(new, "rolling")
            consumer = self.assert_closed_shards_get(front, "first", "second")
            seek = {"StreamArn": consumer.arn, "ShardId": min(consumer.shards), "ShardIteratorType": "TRIM_HORIZON"}
            iterator = new.must("GetShardIterator", **seek)
        self.await_hourly_note("fixed")  # meanwhile the last write of the killed gateway has landed
        self.age_notes("rolling", 60)
        before, rolling = self.stored("rolling"), {"TableName": "rolling"}
        for operation, request in {
                "DescribeStream": {"StreamArn": consumer.arn}, "GetShardIterator": seek, "ListStreams": rolling, "Scan": rolling,
                "PutItem": {**rolling, "Item": key("old")}, "DeleteItem": {**rolling, "Key": key("first")},
                "TransactWriteItems": {"TransactItems": [{"Put": {**rolling, "Item": key("old")}}]},
                "UpdateTable": {**rolling, "DeletionProtectionEnabled": True}, "DeleteTable": rolling,
                "CreateTable": table("rolling", ("id",), id="S")}.items():
            self.assertRegex(str(self.old.ask(operation, **request)), "500.*a later gyre-dynamodb", operation)
        self.assertEqual(self.old.ask("GetRecords", **iterator)[0], 400)
        for _ in range(2):  # so its jobs have made one whole pass
            self.await_hourly_note("fixed")
        endpoints = ["--endpoints", self.cluster.endpoints()]
        self.assertEqual(run([os.environ["FRONT_0_4"], *endpoints, "--mend-indexes", "--new-streams"]).code, 1)
        self.assertEqual(self.stored("rolling"), before)

        backup, old_gyre = os.path.join(self.cluster.directory, "backup"), [os.environ["CLI_0_4"], *endpoints]
        self.assertEqual(run([*old_gyre, "cluster", "backup", backup]).code, 0)
        restore = ["cluster", "restore", backup, "--table", "rolling"]
        self.assertIn("a later gyre-dynamodb", str(run([*old_gyre, *restore, "--as", "copy"])))
        with Front(self.cluster) as front:
            self.assert_closed_shards_get(front, "first", "second", "third")
            Unsigned(front.port).must("DeleteTable", **rolling)
            wait_until("the table is gone", lambda: self.old.must("ListTables")["TableNames"] == ["fixed"])
            restored = self.cluster.cli(*restore)
            self.assertEqual(restored.code, 0, restored)
            self.assert_closed_shards_get(front, "restored")
        with Cluster(1) as other:  # the gyre of 0.4 restores the catalog byte for byte
            restored = run([old_gyre[0], "--endpoints", other.endpoints(), "cluster", "restore", backup])
            self.assertEqual(restored.code, 0, restored)
            with Front(other) as front:
                self.assert_closed_shards_get(front, "first", "second", "elsewhere")

    def test_streams_of_0_4_keep_their_shards_and_numbers(self):
        self.create(self.old, "fixed")
        self.await_hourly_note("fixed")
        self.age_notes("fixed", 1)
        with self.new_front() as front:
            new = Unsigned(front.port)
            new.must("PutItem", TableName="fixed", Item=key("second"))
            wait_until("the new gateway has rewritten the notes", lambda: "is_checked" in self.stored("fixed")[1]["notes"][-1])
            arn = new.must("ListStreams")["Streams"][0]["StreamArn"]
            self.assertEqual(new.must("DescribeStream", StreamArn=arn), self.old.must("DescribeStream", StreamArn=arn))
            of_old, of_new = Consumer(self.old, "fixed"), Consumer(new, "fixed")
            for consumer, reader in ((of_old, front), (of_new, self.old_front)):  # each takes the other's iterators
                wait_until("it has both records", lambda: consumer.poll(AnyFront([reader], 1)) or len(consumer.replay()[0]) == 2)
            self.assertEqual(of_old.records, of_new.records)
