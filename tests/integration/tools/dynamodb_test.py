"""gyre-dynamodb before real nodes: unmodified AWS clients, bad input, certificates, and a restore."""

import concurrent.futures
import contextlib
import functools
import json
import os
import re
import shutil
import socket
import sys
import unittest
import zlib

import npm
from cluster import ENVIRONMENT, GYRED, Cluster, run, skip, wait_until
from fronts import PROGRAM, Front, Unsigned, aws_environment, key_schema, table
from pages import ROOT, blocks, read
from secured import SecuredCluster

try:
    import boto3
    import botocore.config
    from botocore.exceptions import ClientError
except ImportError:
    skip("there is no boto3 here: apt-get install python3-boto3")

for name in [name for name in os.environ if name.startswith("AWS_")]:
    del os.environ[name]
os.environ.update(aws_environment("http://127.0.0.1:1"))  # each client is given its own port
EVERYTHING = "dummy dummy * read+write+delete+scan+manage\n"
ORDERS = table("orders", ("who", "n"), {"by-state": ("stage", "n")}, who="S", n="N", stage="S")


@functools.cache
def client_of(url, **more):
    return boto3.client("dynamodb", endpoint_url=url, config=botocore.config.Config(retries={"max_attempts": 0}), **more)


def order(who, n, stage="open"):
    return {"who": {"S": who}, "n": {"N": str(n)}, "stage": {"S": stage}}


def code_of(call, **parameters):
    try:
        call(**parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "OK"


class OneCluster(unittest.TestCase):
    """`front` checks signatures, and `open` does not. The latter may take 1 GB."""

    @classmethod
    def setUpClass(cls):
        running = contextlib.ExitStack()
        cls.addClassCleanup(running.close)
        cls.cluster = running.enter_context(Cluster(3))
        cls.front = running.enter_context(Front(cls.cluster, keys=EVERYTHING + "reader secret ord* read\n"))
        cls.open = running.enter_context(Front(cls.cluster, "--cors-origins", "https://shop.example", "--store-settings-without-effect",
                                               through=("prlimit", f"--data={10**9}")))
        cls.client = client_of(cls.front.url)
        cls.client.create_table(**ORDERS)

    def aws_run(self, *command):
        own = {name: value for name, value in ENVIRONMENT.items() if not name.startswith("AWS_")}
        result = run(command, environment={**own, **aws_environment(self.front.url)})
        self.assertEqual(result.code, 0, result)
        return result.stdout

    def connect(self):
        return self.enterContext(socket.create_connection(("127.0.0.1", self.open.port), timeout=30))

    def answer_to(self, request):
        connection = self.connect()
        connection.sendall(request)
        return connection.recv(65536).decode()

    def post(self, operation, body):
        return self.answer_to(f"POST / HTTP/1.1\r\nX-Amz-Target: {operation}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def test_boto3(self):
        client = self.client
        client.batch_write_item(RequestItems={"orders": [{"PutRequest": {"Item": order("ada", n)}} for n in range(-5, 15)]})
        client.update_item(TableName="orders", Key={"who": {"S": "ada"}, "n": {"N": "30e-1"}}, UpdateExpression="SET stage = :s",
                           ExpressionAttributeValues={":s": {"S": "paid"}})

        def pages(operation, **parameters):
            return [item for page in client.get_paginator(operation).paginate(TableName="orders", Limit=3, **parameters)
                    for item in page["Items"] if item["who"] == {"S": "ada"}]

        self.assertEqual(pages("query", IndexName="by-state", ScanIndexForward=False,
                               KeyConditionExpression="stage = :s AND n BETWEEN :a AND :b",
                               ExpressionAttributeValues={":s": {"S": "open"}, ":a": {"N": "-2"}, ":b": {"N": "10"}}),
                         [order("ada", n) for n in range(10, -3, -1) if n != 3])
        everything = [order("ada", n, "paid" if n == 3 else "open") for n in range(-5, 15)]
        for index in ({}, {"IndexName": "by-state"}):
            self.assertCountEqual([item for part in range(3) for item in pages("scan", Segment=part, TotalSegments=3, **index)], everything)
        found = client.batch_get_item(RequestItems={"orders": {"Keys": [{"who": {"S": "ada"}, "n": {"N": n}} for n in ("4", "99")]}})
        self.assertEqual((found["Responses"], found["UnprocessedKeys"]), ({"orders": [order("ada", 4)]}, {}))
        self.assertEqual(code_of(client.execute_statement, Statement="SELECT * FROM orders"), "OK")
        self.assertEqual(code_of(client.list_backups), "UnknownOperationException")

    def test_the_sdk_for_node(self):
        source, installed = ROOT / "tests/integration/programs/aws_sdk", os.path.join(os.path.dirname(GYRED), "aws_sdk")
        npm.install(source, installed)
        self.assertEqual(self.aws_run("node", shutil.copy(source / "use.mjs", installed)), b"ok")

    @unittest.skipUnless(shutil.which("aws"), "there is no AWS command line here: apt-get install awscli")
    def test_the_command_line(self):
        aws = ("aws", "--endpoint-url", self.front.url, "dynamodb")
        self.aws_run(*aws, "put-item", "--table-name", "orders", "--item", json.dumps(order("bob", 1)))
        got = self.aws_run(*aws, "get-item", "--table-name", "orders", "--key", '{"who": {"S": "bob"}, "n": {"N": "1"}}')
        self.assertEqual(json.loads(got), {"Item": order("bob", 1)})

    def test_the_example_of_the_manual(self):
        example, = blocks(read("docs/using/dynamodb.md"), "python")
        self.assertEqual(self.aws_run(sys.executable, "-c", example.replace("http://127.0.0.1:7403", self.open.url)), b"2\n")

    def test_a_table_that_is_made_again_works_at_once_through_another_front(self):
        other = Unsigned(self.open.port)
        for kind, value in (("S", "a"), ("S", "b"), ("N", "1")):
            self.client.create_table(**table("again", ("id",), id=kind))
            other.must("PutItem", TableName="again", Item={"id": {kind: value}})
            self.assertEqual(other.all_items("Scan", TableName="again"), [{"id": {kind: value}}])
            self.client.delete_table(TableName="again")
        # A gateway's job that has seen the table as CREATING may create its keyspace once more, and then drops it.
        wait_until("its keyspaces are gone", lambda: not any("again" in each.name for each in self.cluster.nodes[0].topology().keyspaces))

    def test_the_largest_items_fill_pages_and_batches(self):
        other = Unsigned(self.open.port)
        other.must("CreateTable", **table("large", ("id",), id="N"))
        keys = [{"id": {"N": str(n)}} for n in range(45)]
        for key in keys:
            other.must("PutItem", TableName="large", Item={**key, "v": {"S": "x" * 409_590}})
        self.assertEqual(other.must("Scan", TableName="large", Select="COUNT")["Count"], 3)
        first = other.must("BatchGetItem", RequestItems={"large": {"Keys": keys, "ConsistentRead": True}})
        rest = other.must("BatchGetItem", RequestItems=first["UnprocessedKeys"])
        self.assertEqual([len(reply["Responses"]["large"]) for reply in (first, rest)], [41, 4])
        other.must("DeleteTable", TableName="large")

    def test_items_of_very_many_values_fit_into_the_memory(self):
        other = Unsigned(self.open.port)
        other.must("CreateTable", **table("tiny", ("id",), id="N"))
        keys = [{"id": {"N": str(n)}} for n in range(4)]
        puts = [{"PutRequest": {"Item": {**key, "v": {"L": [{"S": ""}] * 400_000}}}} for key in keys]
        for _ in range(2):
            other.must("BatchWriteItem", RequestItems={"tiny": puts})
        found = other.must("BatchGetItem", RequestItems={"tiny": {"Keys": keys, "ProjectionExpression": "id"}})
        self.assertCountEqual(found["Responses"]["tiny"], keys)
        other.must("DeleteTable", TableName="tiny")

    def test_a_cancellation_needs_less_memory_than_its_json(self):
        other = Unsigned(self.open.port)
        other.must("CreateTable", **table("escaped", ("id",), id="N"))
        self.addCleanup(other.must, "DeleteTable", TableName="escaped")
        items = [{"id": {"N": str(n)}, "v": {"S": "\1" * 400_000}} for n in range(60)]
        for item in items:
            other.must("PutItem", TableName="escaped", Item=item)
        check = {"TableName": "escaped", "ConditionExpression": "id <> id",
                 "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
        fresh = self.enterContext(Front(self.cluster))
        before = fresh.peak_bytes()
        with self.assertRaises(ClientError) as raised:  # boto3 verifies the checksum.
            client_of(fresh.url).transact_write_items(
                TransactItems=[{"ConditionCheck": {**check, "Key": {"id": item["id"]}}} for item in items])
        reply = raised.exception.response
        self.assertTrue([reason["Item"] for reason in reply["CancellationReasons"]] == items)
        self.assertLess(fresh.peak_bytes() - before, int(reply["ResponseMetadata"]["HTTPHeaders"]["content-length"]))

    def test_access_keys_are_checked_and_read_again(self):
        def get(key, secret):
            client = client_of(self.front.url, aws_access_key_id=key, aws_secret_access_key=secret)
            got = code_of(client.get_item, TableName="orders", Key={"who": {"S": "a"}, "n": {"N": "1"}})
            return got, code_of(client.scan, TableName="orders")

        self.assertEqual(get("reader", "secret"), ("OK", "AccessDeniedException"))
        self.assertEqual(get("reader", "wrong")[0], "InvalidSignatureException")
        self.assertIn("MissingAuthenticationToken", Unsigned(self.front.port).ask("ListTables")[1]["__type"])
        path = self.front.keys_path
        granted = path.read_text()
        for revoke in (path.unlink, lambda: path.write_text(""), lambda: path.write_text("half a line\n" + EVERYTHING)):
            path.write_text(granted)
            wait_until("the key is granted", lambda: get("reader", "secret")[0] == "OK")
            revoke()
            wait_until("the key is revoked", lambda: get("reader", "secret")[0] == "UnrecognizedClientException")
        wait_until("it names the faulty line", lambda: "line 1: write four words" in self.front.log_path.read_text())
        self.assertEqual(code_of(self.client.list_tables), "OK")
        path.write_text(EVERYTHING)

    def test_http_as_other_clients_speak_it(self):
        connection = self.connect()
        connection.sendall(b"POST / HTTP/1.1\r\nX-Amz-Target: DynamoDB_20120810.DescribeLimits\r\nExpect: 100-continue\r\n"
                           b"Transfer-Encoding: chunked\r\n\r\n")
        self.assertEqual(connection.recv(100), b"HTTP/1.1 100 Continue\r\n\r\n")
        connection.sendall(b"1\r\n{\r\n1\r\n}\r\n0\r\n\r\n\r\nGET / HTTP/1.1\r\nHost: front\r\nConnection: close\r\n\r\n")
        both = connection.makefile("rb").read().decode()
        checksum, body = re.search(r"x-amz-crc32: (\d+).*?\r\n\r\n(\{.*\})HTTP/1.1 200", both, re.DOTALL).groups()
        self.assertEqual(int(checksum), zlib.crc32(body.encode()))
        self.assertTrue(both.endswith("healthy: front\n"), both)

    def test_only_listed_origins_may_call(self):
        def ask(method, origin):
            return self.answer_to(f"{method} / HTTP/1.1\r\nOrigin: {origin}\r\nAccess-Control-Request-Headers: x-a\r\n\r\n".encode())

        self.assertRegex(ask("OPTIONS", "https://shop.example"), r"(?s)200 OK.*Origin: https://shop.example\r.*Allow-Headers: x-a\r")
        self.assertIn("Access-Control-Allow-Origin: https://shop.example\r", ask("POST", "https://shop.example"))
        self.assertRegex(ask("OPTIONS", "https://shop.example.org"), r"(?s)403.*--cors-origins")
        for origin in ("https://shop.example.org", "null"):
            self.assertRegex(ask("POST", origin), r"(?s)^HTTP/1.1 403 (?!.*Access-Control).*--cors-origins")
        self.assertEqual(run([PROGRAM, "--cors-origins", "https://shop.example/"]).code, 2)

    def test_settings_without_effect_need_their_flag_only_to_be_switched_on(self):
        def switch(client, on):
            codes = (code_of(client.update_table, TableName="orders", SSESpecification={"Enabled": on}),
                     code_of(client.update_continuous_backups, TableName="orders",
                             PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": on}))
            recovery = client.describe_continuous_backups(TableName="orders")["ContinuousBackupsDescription"]
            return (*codes, "SSEDescription" in client.describe_table(TableName="orders")["Table"],
                    recovery["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"])

        self.assertEqual(switch(self.client, True), ("ValidationException", "ValidationException", False, "DISABLED"))
        self.assertEqual(switch(client_of(self.open.url), True), ("OK", "OK", True, "ENABLED"))
        self.assertEqual(switch(self.client, False), ("OK", "OK", False, "DISABLED"))
        self.assertIn("have no effect", self.open.log_path.read_text())
        self.assertEqual(code_of(self.client.update_contributor_insights, TableName="orders", ContributorInsightsAction="DISABLE"), "OK")
        self.assertEqual(code_of(self.client.disable_kinesis_streaming_destination, TableName="orders", StreamArn="a" * 37), "OK")

    def test_a_local_index_counts_what_it_holds_and_writes_estimate_their_collection(self):
        index = {"IndexName": "local", "KeySchema": key_schema("who", "stage"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
        self.client.create_table(**table("papers", ("who", "n"), who="S", n="N", stage="S"), LocalSecondaryIndexes=[index])
        puts = [{"PutRequest": {"Item": {**order("ada", n), "body": {"S": "x" * 400_000}}}} for n in range(5)]
        reply = self.client.batch_write_item(RequestItems={"papers": puts}, ReturnItemCollectionMetrics="SIZE")
        self.assertEqual(reply["ItemCollectionMetrics"],
                         {"papers": [{"ItemCollectionKey": {"who": {"S": "ada"}}, "SizeEstimateRangeGB": [0, 1]}]})
        self.assertEqual([self.client.scan(TableName="papers", IndexName="local", ProjectionExpression=wanted)["Count"]
                          for wanted in ("n", "body")], [5, 3])
        self.client.delete_table(TableName="papers")

    def test_bad_input_is_refused_within_the_memory(self):
        slow = [self.connect() for _ in range(3)]
        slow[0].sendall(b"POST / HTTP/1.1\r\nX-Amz-")
        slow[1].sendall(b"POST / HTTP/1.1\r\nContent-Length: 16000000\r\n\r\n{")
        for request, words in ((b"\x16\x03\x01\x02\x00\r\n\r\n", "not an HTTP/1.1 request"),
                               (b"POST / HTTP/1.1\r\nContent-Length: 16777217\r\n\r\n", "413"),
                               (b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1000001\r\n", "413"),
                               (b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;" + b"x" * 40_000, "400"),
                               (b"POST / HTTP/1.1\r\nX: " + b"x" * 17_000 + b"\r\n\r\n", "over 16 KB"),
                               (b"POST /other HTTP/1.1\r\n\r\n", "404")):
            self.assertIn(words, self.answer_to(request))
        put = '{"TableName":"orders","Item":{"a":%s}%s}'
        cases = [("[" * 16_000_000, "nested too deeply"), ("[" + "0," * 8_000_000 + "0]", "too many JSON values"),
                 (put % ('{"L":[' + '{"L":[{"NULL":true}]},' * 400_000 + '{"N":"1"}]}', ""), "400 KB"),
                 (put % ('{"N":"' + "1" * 16_000_000 + '"}', ""), "overflow"),
                 (put % ('{"N":"1"}', ',"ConditionExpression":"' + "(" * 16_000_000 + '"'), "the limit is 4096")]
        with concurrent.futures.ThreadPoolExecutor(len(cases)) as clients:
            for answer, (_, words) in zip(clients.map(lambda case: self.post("PutItem", case[0]), cases), cases):
                self.assertIn(words, answer)

        hoarders = [self.connect() for _ in range(24)]  # together they would hold more than the front has for buffers
        for hoarder in hoarders:
            with contextlib.suppress(ConnectionError):
                hoarder.sendall(b"POST / HTTP/1.1\r\nContent-Length: 16000000\r\n\r\n" + b" " * 15_000_000)
        self.assertIn("ThrottlingException", hoarders[-1].recv(65536).decode())
        self.assertIn("TableNames", Unsigned(self.open.port).must("ListTables"))
        for hoarder in hoarders:
            hoarder.close()
        self.assertEqual([each.recv(1) for each in slow[:2]], [b"", b""])
        self.assertEqual(self.open.metric("gyre_dynamodb_http_timeouts_total"), 2)
        wait_until("its buffers are free", lambda: self.open.metric("gyre_dynamodb_buffer_bytes") < 100_000)

    def test_the_manual_names_every_metric_and_flag(self):
        page = read(ROOT / "docs/using/dynamodb.md")
        names = re.findall(r"^# TYPE (\S+)", self.front.get("/metrics?with=query")[1], re.MULTILINE)
        flags = re.findall(r"^  (?:-h,)?(--[a-z-]+)", run([PROGRAM, "--help"]).stdout.decode(), re.MULTILINE)
        self.assertEqual((len(names), len(flags)), (19, 22))
        self.assertEqual([name for name in names + flags if name not in page and name not in ("--help", "--version")], [])

    def test_one_table_is_restored_while_the_front_runs(self):
        def restore(*flags):
            return self.cluster.cli("cluster", "restore", backup, "--table", name, *flags)

        def assert_has(table_name, want):
            self.assertCountEqual(self.client.scan(TableName=table_name)["Items"], want)
            self.assertCountEqual(self.client.scan(TableName=table_name, IndexName="by-state")["Items"], want)

        def index_status(table_name):
            return self.client.describe_table(TableName=table_name)["Table"]["GlobalSecondaryIndexes"][0]["IndexStatus"]

        name, backup = "alone" * 8, os.path.join(self.cluster.directory, "generations")
        self.client.create_table(**{**ORDERS, "TableName": name})
        items = [order(f"c{n % 7}", n) for n in range(50)]
        for item in items:
            self.client.put_item(TableName=name, Item=item)
        self.assertEqual(self.cluster.cli("cluster", "backup", backup).code, 0)
        self.assertIn("the cluster has a table", restore().stderr)
        self.assertIn("would share its indexes", restore("--as", name + "-2").stderr)
        self.assertEqual(restore("--as", "beside").code, 0)
        self.assertEqual(index_status("beside"), "ACTIVE")
        self.client.put_item(TableName="beside", Item=order("c0", 0, "paid"))
        assert_has("beside", [order("c0", 0, "paid"), *items[1:]])
        assert_has(name, items)

        # Without the hold, a generation may lack the entry of an item.
        node = self.cluster.nodes[0]
        index = max((each for each in node.topology().keyspaces if name in each.name), key=lambda each: each.id).name
        node.delete(node.scan(keyspace=index)[0].key, keyspace=index)
        self.assertEqual(self.cluster.cli("cluster", "backup", backup, "--no-hold").code, 0)
        self.client.delete_table(TableName=name)
        self.assertEqual(self.cluster.cli("cluster", "backup", backup).code, 0)
        self.assertIn("has no table", restore("--generation", "3").stderr)
        self.assertIn(b"generation 2", restore().stdout)
        wait_until("a front has walked over it", lambda: index_status(name) == "ACTIVE", 90)
        assert_has(name, items)
        for each in (name, "beside"):
            self.client.delete_table(TableName=each)

    def test_tables_survive_a_restore_into_a_cluster_with_certificates(self):
        """There the front has only a client's certificate, and serves HTTPS."""
        self.client.create_table(**{**ORDERS, "TableName": "kept", "Tags": [{"Key": "team", "Value": "shop"}]})
        items = [order(f"c{n % 7}", n) for n in range(50)]
        for item in items:
            self.client.put_item(TableName="kept", Item=item)
        # A backup without the hold may lack an entry whose item it has.
        index = max((each for each in self.cluster.nodes[0].topology().keyspaces if ".kept." in each.name), key=lambda each: each.id).name
        self.cluster.nodes[0].delete(self.cluster.nodes[0].scan(keyspace=index)[0].key, keyspace=index)
        backup = os.path.join(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.cli("cluster", "backup", backup).code, 0)

        with SecuredCluster(3, permissions=["front dynamodb* read+write+delete+scan+manage"]) as other:
            restored = other.cli("cluster", "restore", backup)
            self.assertEqual(restored.code, 0, restored)
            flags = other.authority.flags(other.authority.user("client", "front"))
            https = ("--https-cert", other.certificate_of(other.nodes[0]), "--https-key", other.key_of(other.nodes[0]))
            with Front(other, *flags, *https, keys=EVERYTHING) as front:
                client = client_of(front.url.replace("http:", "https:"), verify=other.authority.path("ca.pem"))
                self.assertCountEqual(client.scan(TableName="kept")["Items"], items)
                self.assertEqual(client.scan(TableName="kept", IndexName="by-state")["Count"], 49)
                mended = run([PROGRAM, "--endpoints", other.endpoints(), *flags, "--mend-indexes"])
                self.assertEqual(mended.code, 0, mended)
                self.assertEqual(client.scan(TableName="kept", IndexName="by-state")["Items"], items)
                arn = client.describe_table(TableName="kept")["Table"]["TableArn"]
                self.assertEqual(client.list_tags_of_resource(ResourceArn=arn)["Tags"], [{"Key": "team", "Value": "shop"}])
                self.assertEqual(client.create_table(**table("new", ("id",), id="S"))["TableDescription"]["TableStatus"], "ACTIVE")
                front.process.terminate()
                self.assertEqual(front.process.wait(15), 0)
                front.process = None


if __name__ == "__main__":
    if not os.path.exists(PROGRAM):
        skip("gyre-dynamodb is not built: deploy/install-packages deploy/dynamodb-packages")
    unittest.main()
