"""Transactions and streams of gyre-dynamodb: the manual's examples, a dead front, a restore, and the last release."""

import contextlib
import json
import os
import re
import sys
import unittest

from bank import BALANCE, STREAM, AnyFront, Consumer, add, at_work, by_id, key, leave_locks, open_accounts, total, transfer
from cluster import ENVIRONMENT, Cluster, run, skip, wait_until
from fronts import PROGRAM, Front, Unsigned, aws_environment, table
from losing import said
from pages import blocks, read
from releases import needs_programs
from shard_consumer import ShardConsumer


class Transactions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        running = contextlib.ExitStack()
        cls.addClassCleanup(running.close)
        cls.cluster = running.enter_context(Cluster(3))
        cls.front = running.enter_context(Front(cls.cluster))
        # Ending a stream takes half a minute, so it begins now for the last test.
        client = Unsigned(cls.front.port)
        open_accounts(client, "back", 5, **STREAM)
        client.must("DeleteItem", TableName="back", Key=key(4))
        client.must("UpdateTable", TableName="back", StreamSpecification={"StreamEnabled": False})

    def setUp(self):
        self.client = Unsigned(self.front.port)

    def mend(self, *flags):
        mended = run([PROGRAM, "--endpoints", self.cluster.endpoints(), "--mend-indexes", *flags])
        self.assertEqual(mended.code, 0, mended)
        return mended.stdout.decode()

    def ids(self, name, client=None):
        return sorted(by_id((client or self.client).all_items("Scan", TableName=name)))

    def test_a_front_dies_amid_transfers(self):
        accounts, answers = open_accounts(self.client, "savings", 6, **STREAM), []

        def pay(front, _):
            answers.append(front.ask("TransactWriteItems", TransactItems=transfer(front.chance, accounts))[0])

        with Front(self.cluster) as doomed, at_work([doomed], [pay] * 3):
            wait_until("some transfers are done", lambda: answers.count("OK") >= 20)
            doomed.kill()
        self.mend()
        found = self.client.must("TransactGetItems", TransactItems=[{"Get": each} for each in accounts])["Responses"]
        items = [each["Item"] for each in found]
        self.assertEqual(total(items), 6 * BALANCE)
        consumer, front = Consumer(self.client, "savings"), AnyFront([self.front], 1)
        wait_until("the stream has all changes", lambda: consumer.poll(front) or consumer.replay() == (by_id(items), 0))
        self.assertIn("savings: it has a new stream", self.mend("--new-streams"))
        self.assertEqual(len(self.client.must("ListStreams", TableName="savings")["Streams"]), 2)

    def test_dropping_the_streams_warns_and_the_error_names_the_repair(self):
        with Cluster(3) as cluster:
            item = {"TableName": "orders", "Item": key(1)}
            with Front(cluster) as front:
                client = Unsigned(front.port)
                open_accounts(client, "orders", 1, **STREAM)
                dropped = cluster.cli("-o", "json", "keyspace", "drop", "dynamodb-streams")
                self.assertEqual(dropped.code, 2, dropped)
                self.assertIn("--mend-indexes --new-streams", json.loads(dropped.stderr)["error"]["message"])
                self.assertEqual(cluster.cli("keyspace", "drop", "dynamodb-streams", "--yes").code, 0)
                wait_until("a write names the repair", lambda: "--mend-indexes --new-streams" in str(client.ask("PutItem", **item)))
            mended = run([PROGRAM, "--endpoints", cluster.endpoints(), "--mend-indexes", "--new-streams"])
            self.assertEqual(mended.code, 0, mended)
            with Front(cluster) as front:
                Unsigned(front.port).must("PutItem", **item)

    def test_mending_says_how_to_remove_a_foreign_row(self):
        open_accounts(self.client, "foreign", 1)
        table_id = self.client.must("DescribeTable", TableName="foreign")["Table"]["TableId"]
        self.cluster.nodes[0].put(b"a\0\xff", b"no item", keyspace=f"dynamodb.foreign.{table_id[-12:]}")
        refused = run([PROGRAM, "--endpoints", self.cluster.endpoints(), "--mend-indexes"])
        self.assertEqual(refused.code, 1)
        self.assertEqual(self.cluster.cli(*re.search("remove it: gyre (.*)", refused.stderr).group(1).split()).code, 0)
        self.assertIn("foreign: its indexes agree", self.mend())

    def test_one_table_is_restored_with_what_was_committed_and_without_its_stream(self):
        open_accounts(self.client, "saved", 4, **STREAM)
        self.client.must("DeleteItem", TableName="saved", Key=key(3))
        leave_locks(self.cluster.nodes[0], self.client, "saved")
        backup = os.path.join(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.cli("cluster", "backup", backup).code, 0)
        for record in self.cluster.nodes[0].scan(keyspace="dynamodb", prefix=b"t."):  # as ten minutes after their ends
            self.cluster.nodes[0].delete(record.key, keyspace="dynamodb")
        self.assertEqual(self.cluster.cli("cluster", "restore", backup, "--table", "saved", "--as", "copy").code, 0)
        self.assertEqual(self.ids("copy"), ["1", "2"])
        self.assertNotIn("LatestStreamArn", self.client.must("DescribeTable", TableName="copy")["Table"])

    def test_a_readers_stub_is_neither_exported_nor_restored_and_keeps_out_no_saved_item(self):
        account, = open_accounts(self.client, "looked", 1)
        gets = [{"Get": account}, {"Get": {**account, "Key": key(7)}}]
        self.client.must("TransactGetItems", TransactItems=gets)
        backup, export = (os.path.join(self.cluster.directory, name) for name in ("backup-with-stub", "export"))
        self.assertEqual(self.cluster.cli("cluster", "backup", backup).code, 0)
        exported = run([PROGRAM, "export", "--endpoints", self.cluster.endpoints(), "--table", "looked", export])
        self.assertIn(b"exported 1\n", exported.stdout, exported)
        self.client.must("DeleteItem", **account)
        self.client.must("TransactGetItems", TransactItems=gets)
        restored = self.cluster.cli("cluster", "restore", backup, "--yes")
        self.assertEqual(restored.code, 0, restored)
        self.assertEqual(self.ids("looked"), ["0"])

    def test_a_transaction_of_a_million_tiny_values_adds_under_64_mib(self):
        self.client.must("CreateTable", **table("tiny", ("id",), id="S"))
        nulls = {"L": [{"NULL": True}] * 10_000}
        puts = [{"Put": {"TableName": "tiny", "Item": {**key(i), "v": nulls}}} for i in range(100)]
        updates = [{"Statement": f"UPDATE tiny SET w = ? WHERE id = '{i}'", "Parameters": [nulls]} for i in range(100)]
        gets = [{"Get": {"TableName": "tiny", "Key": key(i)}} for i in range(100)]
        for operation, request in (("TransactWriteItems", {"TransactItems": puts}), ("ExecuteTransaction", {"TransactStatements": updates}),
                                   ("TransactGetItems", {"TransactItems": gets})):
            with self.subTest(operation), Front(self.cluster) as front:
                before = front.peak_bytes()
                wait_until("it is served", lambda: Unsigned(front.port).ask(operation, **request)[0] == 200)
                self.assertLess(front.peak_bytes() - before, 64 << 20)

    def test_shards_close_also_after_a_restore(self):
        def assert_closed_shards_get(*names):
            wait_until("the table takes a write", lambda: client.ask("PutItem", **rolling, Item=key(names[-1]))[0] == 200)
            consumer = ShardConsumer(client.must("DescribeTable", **rolling)["Table"]["LatestStreamArn"], only_closed=True)
            wait_until("the write is in a closed shard", lambda: consumer.poll(AnyFront([front], 1)) or names[-1] in consumer.replay()[0])
            self.assertEqual(consumer.replay(), (by_id(map(key, names)), 0))

        cluster = self.enterContext(Cluster(1))
        rolling, backup = {"TableName": "rolling"}, os.path.join(cluster.directory, "backup")
        with Front(cluster, "--replicas=1", "--stream-shards=1", "--stream-shard-seconds=1") as front:
            client = Unsigned(front.port)
            client.must("CreateTable", **table("rolling", ("id",), id="S"), **STREAM)
            assert_closed_shards_get("first")
        said(cluster, "cluster", "backup", backup)
        with Front(cluster) as front:  # The stream keeps its own period, whatever the flags of this front.
            client = Unsigned(front.port)
            assert_closed_shards_get("first", "second")
            client.must("DeleteTable", **rolling)
            wait_until("the table is gone", lambda: client.must("ListTables")["TableNames"] == [])
            said(cluster, "cluster", "restore", backup, "--table", "rolling")
            assert_closed_shards_get("restored")

    def test_the_examples_of_the_manual(self):
        own = {name: value for name, value in ENVIRONMENT.items() if not name.startswith("AWS_")}
        for page, printed in (("transactions", b"['None', 'ConditionalCheckFailed']\n"), ("streams", b"INSERT milk\nMODIFY eggs\n"),
                              ("partiql", b"[{'id': {'S': 'milk'}}]\n")):
            example, = blocks(read(f"docs/using/{page}.md"), "python")
            result = run([sys.executable, "-c", example.replace("http://127.0.0.1:7403", self.front.url)],
                         environment={**own, **aws_environment(self.front.url)})
            self.assertEqual(result.stdout, printed, result)

    def test_when_a_stream_has_ended_the_locks_of_dead_fronts_are_mended(self):
        def described():
            return self.client.must("DescribeTable", TableName="back")["Table"]

        def locked():
            return [row.key for row in self.cluster.nodes[0].scan(keyspace=keyspace) if row.values[0].value.startswith(b"\x02")]

        wait_until("its stream has gone", lambda: "LatestStreamArn" not in described(), 90)
        keyspace = "dynamodb.back." + described()["TableId"][-12:]
        leave_locks(self.cluster.nodes[0], self.client, "back")
        self.front.kill()
        self.addCleanup(self.front.start)
        self.mend()
        self.assertEqual(locked(), [])
        with Front(self.cluster) as front:
            self.assertEqual(self.ids("back", Unsigned(front.port)), ["1", "2", "3"])

    @needs_programs("FRONT_RELEASED")
    def test_the_front_of_the_last_release_shares_a_table(self):
        name = "shared"
        account, = open_accounts(self.client, name, 1, **STREAM)
        with Front(self.cluster, program=os.environ["FRONT_RELEASED"]) as released:
            clients = (Unsigned(released.port), self.client)
            for client in clients:
                client.must("TransactWriteItems", TransactItems=[add(account, 1)])
            for client in clients:
                items = client.all_items("Scan", TableName=name, ConsistentRead=True)
                self.assertEqual(total(items), BALANCE + 2)
            for client in clients:
                client.must("TransactWriteItems", TransactItems=[add(account, 1)], ClientRequestToken=name)
            self.assertEqual(total(self.client.all_items("Scan", TableName=name)), BALANCE + 3)

    @needs_programs("FRONT_RELEASED")
    def test_the_front_of_the_last_release_takes_a_readers_stub_for_no_item(self):
        open_accounts(self.client, "stubs", 1)
        absent = {"TableName": "stubs", "Key": key(7)}
        with Front(self.cluster, program=os.environ["FRONT_RELEASED"]) as released:
            old = Unsigned(released.port)
            for client in (self.client, old, self.client):
                self.assertEqual(client.must("TransactGetItems", TransactItems=[{"Get": absent}])["Responses"], [{}])
            self.assertEqual((old.must("GetItem", **absent), self.ids("stubs", old)), ({}, ["0"]))
            old.must("PutItem", TableName="stubs", Item=key(7), ConditionExpression="attribute_not_exists(id)")
            self.assertEqual(self.ids("stubs"), ["0", "7"])

    @needs_programs("FRONT_RELEASED")
    def test_reserving_updates_race_the_transactions_of_the_last_release(self):
        accounts, paid, updated = open_accounts(self.client, "raced", 2, **STREAM), [], []

        def pay(front, _):
            paid.append(front.ask("TransactWriteItems", TransactItems=transfer(front.chance, accounts))[0])

        def update(front, _):
            updated.append(front.ask("UpdateItem", **add(accounts[0], 1)["Update"])[0])

        with Front(self.cluster, program=os.environ["FRONT_RELEASED"]) as released:
            with at_work([released], [pay]), at_work([self.front], [update]):
                wait_until("both get through", lambda: min(paid.count("OK"), updated.count("OK")) >= 20)
            old = Unsigned(released.port)
            items = old.all_items("Scan", TableName="raced", IndexName="by-color")
            self.assertIn(total(items) - 2 * BALANCE, range(updated.count("OK"), len(updated) + 1))
            consumer, front = Consumer(old, "raced"), AnyFront([released], 1)
            wait_until("the stream has all changes", lambda: consumer.poll(front) or consumer.replay() == (by_id(items), 0))


if __name__ == "__main__":
    if not os.path.exists(PROGRAM):
        skip("gyre-dynamodb is not built: deploy/install-packages deploy/dynamodb-packages")
    unittest.main()
