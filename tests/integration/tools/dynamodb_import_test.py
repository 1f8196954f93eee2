"""gyre-dynamodb import and export, with directories and with S3."""

import itertools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

from bank import STREAM, AnyFront, Consumer, by_id, leave_locks, open_accounts
from buckets import BUCKET, Endpoint, Minio, error_reply, reply
from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, run, skip, wait_until
from exports import DESCRIBED, key, packed, parcel, read_export, write_export
from fronts import PROGRAM, Front, Unsigned, key_schema, table
from releases import programs_at_hand

NAMES = (f"table-{number}" for number in itertools.count())
OURS = {**key(0), "van": {"S": "written in Gyre"}}


def lines(*bounds):
    return [{"Item": parcel(number)} for number in range(*bounds)]


def change(number, **images):
    return {"Metadata": {"WriteTimestampMicros": {"N": "1772323200000000"}}, "Keys": key(number), **images}


def in_order(items):
    return sorted(items, key=lambda item: int(*item["id"].values()))


class Imports(ClusterTest):
    NODES = 1
    SETTINGS = {"limits": {"clock_drift_ms": 1000}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.front = cls.enterClassContext(Front(cls.cluster, "--replicas", "1"))

    def setUp(self):
        super().setUp()
        self.client = Unsigned(self.front.port)
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.name = next(NAMES)
        self.environment = ENVIRONMENT
        self.described = self.file("table.json", json.dumps(DESCRIBED))

    def file(self, name, text, encoding="utf-8"):
        (self.root / name).write_text(text, encoding)
        return self.root / name

    def command(self, verb, *arguments):
        more = ["--create-table", self.described] if self.described and verb == "import" else []
        return [PROGRAM, "--endpoints", self.cluster.endpoints(), verb, "--table", self.name, *map(str, [*arguments, *more])]

    def does(self, words, *arguments, code=0, verb="import"):
        result = run(self.command(verb, *arguments), seconds=120, environment=self.environment)
        self.assert_exit(code, result)
        said = result.stderr + result.stdout.decode()
        self.assertIn(words, said)
        return said

    def fails(self, words, *arguments):
        return self.does(words, *arguments, code=1)

    def export(self, destination, count):
        """Its folder, from `destination` on."""
        return self.does(f"exported {count}\n", destination, verb="export").split()[-1].removeprefix(str(destination)).strip("/")

    def items(self, **more):
        return in_order(self.client.all_items("Scan", TableName=self.name, **more))

    def assert_has(self, items):
        items = in_order(items)
        self.assertEqual(self.items(), items)
        self.assertEqual(self.items(IndexName="by-van"), [item for item in items if "S" in item.get("van", {})])

    def assert_no_table(self):
        self.assertNotIn(self.name, self.client.must("ListTables")["TableNames"])

    def import_with_a_pause(self, meanwhile, *flags, threads=1):
        """Imports 700 items from a read-only bucket, which calls meanwhile(process) before it serves the last 100 for loading."""
        def answer(request):
            path = self.root / request.path.removeprefix("/bucket/")
            if request.command != "GET" or not path.is_file():
                return error_reply(404, "NoSuchKey")
            if path.name.endswith("-1.json.gz") and request.headers["Range"] != "bytes=0-0" and next(readings) == 1:
                meanwhile(process)
            return reply(200, path.read_bytes())

        readings = itertools.count()
        folder = write_export(self.root, [lines(600), lines(600, 700)]).relative_to(self.root)
        with Endpoint(answer) as bucket:
            command = self.command("import", f"s3://bucket/{folder}", "--threads", threads, *flags)
            process = subprocess.Popen([*DIE_WITH_PARENT, *command],
                                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                       env={**ENVIRONMENT, **bucket.environment, "S3_STALL_SECONDS": "120"})
            said = process.communicate(timeout=200)[0]
        self.assertNotEqual(process.returncode, 0, said)
        return said

    def test_all_types_go_in_and_out_and_in_again(self):
        items = [*map(parcel, range(4900, 5000)), {**key(5000), "van": {"N": "1"}}]
        write_export(self.root / "aws", [[{"Item": item} for item in items], []])
        self.does("checked 101, rejected 0", self.root / "aws", "--dry-run")
        self.assert_no_table()
        said = self.does("added 101, replaced 0, deleted 0, unchanged 0, kept 0, rejected 0", self.root / "aws")
        self.assertRegex(said, "(?s)its stream is off.*importing: 0 of 101 items.*an index leaves out 1 item")
        self.assert_has(items)
        out = self.root / "out"
        first, _ = self.export(out, 101), self.export(out, 101)
        self.assertEqual(in_order(read_export(lambda name: (out / name).read_bytes(), first)), items)
        self.name, self.described = next(NAMES), None
        self.fails("with --create-table", self.root / "aws")
        self.fails("are both full exports", out)
        self.does("added 101", out / first / "manifest-summary.json")
        self.assert_has(items)

    def test_a_provisioned_table_keeps_its_definition(self):
        units = {"ProvisionedThroughput": {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}}
        request = {**table("original", ("depot", "id"), {"by-van": ("van",)}, depot="S", id="N", van="S"), **units}
        request["GlobalSecondaryIndexes"][0].update(units, KeySchema=key_schema("van") + key_schema("depot", "id"))
        request.update(BillingMode="PROVISIONED", DeletionProtectionEnabled=True, LocalSecondaryIndexes=[{
            "IndexName": "local", "KeySchema": key_schema("depot", "van"), "Projection": {"ProjectionType": "KEYS_ONLY"}}])
        self.client.must("CreateTable", **request)
        text = json.dumps(self.client.must("DescribeTable", TableName="original"))
        self.described = self.file("table.json", text, "utf-16")
        self.does("added 0", self.file("scan.json", '{"Items": []}'))
        own = {"TableId": "", "CreationDateTime": 0}
        self.assertEqual(self.client.must("DescribeTable", TableName=self.name)["Table"] | own,
                         json.loads(text.replace("original", self.name))["Table"] | own)

    @unittest.skipIf(shutil.which("minio") is None, "there is no minio here")
    def test_s3(self):
        minio = self.enterContext(Minio())
        self.environment = {**ENVIRONMENT, **minio.environment}
        full = write_export(self.root, [lines(10)])
        changes = write_export(self.root, [[change(9, OldImage=parcel(9))]], (0, 1))
        for path in filter(pathlib.Path.is_file, self.root.rglob("*")):
            minio.s3.put_object(Bucket=BUCKET, Key=str(path.relative_to(self.root)), Body=path.read_bytes())
        self.described = f"s3://{BUCKET}/table.json"
        self.does("added 10", f"s3://{BUCKET}/AWSDynamoDB/{full.name}/")
        self.does("deleted 1", f"s3://{BUCKET}/AWSDynamoDB/{changes.name}")
        self.assertEqual(self.does("", f"s3://{BUCKET}").count("already has"), 2)
        folder = "way/out/" + self.export(f"s3://{BUCKET}/way/out", 9)
        self.assertEqual(in_order(read_export(lambda name: minio.s3.get_object(Bucket=BUCKET, Key=name)["Body"].read(), folder)),
                         self.items())
        self.name, self.described = next(NAMES), None
        self.does("added 9", f"s3://{BUCKET}/way/out")
        self.assert_has(map(parcel, range(9)))

    def test_a_faulty_export_writes_nothing(self):
        files = [lines(3), lines(3, 6)]
        folder = write_export(self.root, files)
        last = max(folder.glob("data/*"))
        for content in (packed(lines(4, 7)), last.read_bytes()[:-20]):
            last.write_bytes(content)
            self.fails(f"{last} has a wrong checksum", folder)
        last.unlink()
        self.fails(f"{last} is missing", folder)
        for name in ("manifest-files.json", "manifest-summary.json"):
            (folder / name).write_text((folder / name).read_text() + "\n")
            self.fails(f"{name} has a wrong checksum", folder)
        self.fails("in Amazon Ion", write_export(self.root, files, outputFormat="ION"))
        self.fails("counts 6 items, but the summary counts 7", write_export(self.root, files, itemCount=7))
        self.fails("has 2 items, but the manifest counts 3", write_export(self.root, files, pack=lambda some: packed(some[1:])))
        self.fails("ends in the middle of its compressed data", write_export(self.root, files, pack=lambda some: packed(some)[:-4]))
        self.assert_no_table()

    def test_each_rejected_line_is_named_and_can_be_corrected(self):
        faulty = ['{"Item": {', {"Item": {"id": {"N": "2"}}}, "[" * 100_000, {"Item": {**key(4), "x": {"S": "x" * 410_000}}}]
        folder = write_export(self.root, [[*lines(1), *faulty, *lines(5, 6)]])
        for flags in (["--dry-run"], []):
            self.assertRegex(self.fails("rejected 4", folder, *flags), "gz:2: rejected: the input is not valid JSON.*\n.*gz:3: .*depot.*\n"
                                                                       ".*gz:4: .*too deeply.*\n.*gz:5: rejected: Item size")
        self.fails("except for 4 rejected", folder)
        self.does("added 4", self.file("fixed", "\n".join(map(json.dumps, lines(1, 5)))), "--existing", "reject")
        self.assert_has(map(parcel, range(6)))

    def test_the_output_of_a_scan(self):
        first = json.dumps({"Items": [parcel(0), parcel(1)], "Count": 2, "LastEvaluatedKey": key(1)}, indent=4)
        last = json.dumps({"Count": 1, "Items": [parcel(2)], "ConsumedCapacity": None}, indent=4)
        self.fails("the scan was not over", self.file("scan", first))
        self.fails("ends in the middle of its JSON", self.file("scan", first + last[:-1]), "--partial")
        self.fails("it is empty", self.file("scan", ""))
        self.fails("Amazon Ion", self.file("scan", "$ion_1_0 {Item:{id:1.}}"))
        self.fails("--encoding CP1252", self.file("scan", json.dumps([key(4)], ensure_ascii=False), "cp1252"))
        self.fails("save it in a file", "/dev/stdin")
        self.assert_no_table()
        self.does("added 2", self.file("scan", first), "--partial")
        self.does("added 2, replaced 0, deleted 0, unchanged 2", self.file("scan", first + last, "utf-16"),
                  self.file("array", json.dumps([parcel(3)])), "--existing", "reject")
        self.does("added 1", self.file("scan", json.dumps(key(4), ensure_ascii=False), "cp1252"), "--encoding=CP1252", "--existing=keep")
        self.assert_has([*map(parcel, range(4)), key(4)])

    def test_no_item_is_replaced_unasked(self):
        self.does("added 1", self.file("ours", json.dumps(OURS)))
        folder = write_export(self.root, [lines(2)])
        self.fails("is not empty", folder)
        self.assert_has([OURS])
        self.fails("gz:1: rejected: the table has a different item", folder, "--existing", "reject")
        self.does("unchanged 1, kept 1", folder, "--again", "--existing", "keep")
        self.assert_has([OURS, parcel(1)])
        self.does("replaced 1", folder, "--again", "--existing", "replace")
        self.assert_has([parcel(0), parcel(1)])

    def test_incremental_exports(self):
        moved = {**parcel(3), "van": {"S": "another"}}
        full = write_export(self.root, [lines(7)])
        first = write_export(self.root, [[change(3, OldImage=parcel(3), NewImage=moved), change(7, NewImage=parcel(7))]], (0, 1))
        second = write_export(self.root, [[change(number, OldImage=parcel(number)) for number in (0, 6, 7)]], (1, 2))
        self.fails("holds no full export", first)
        self.does("as of 2026-03-01T00:00:00.000Z", full)
        self.fails("would be missing", second)
        self.client.must("PutItem", TableName=self.name, Item=OURS)
        self.fails("deleted 2, unchanged 0, kept 0, rejected 1", self.root)
        self.does("already has", first)
        self.assert_has([OURS, moved, *map(parcel, (1, 2, 4, 5))])
        blind = write_export(self.root, [[change(0), change(3, NewImage=parcel(3))]], (3, 4), outputView="NEW_IMAGE")
        self.fails("has no old images", blind, "--ignore-order")
        self.does("replaced 1, deleted 1", blind, "--ignore-order", "--existing", "replace")
        self.assert_has(map(parcel, range(1, 6)))

    def test_conflicts_stop_the_chain_until_they_are_resolved(self):
        for rule, left in (("replace", []), ("keep", [OURS])):
            self.name, prefix = next(NAMES), self.root / rule
            self.does("added 1", write_export(prefix, [lines(1)]))
            self.client.must("PutItem", TableName=self.name, Item=OURS)
            write_export(prefix, [[change(0, OldImage=parcel(0))]], (0, 1))
            later = write_export(prefix, [[change(1, NewImage=parcel(1))]], (1, 2))
            self.fails("no later export is applied", prefix)
            self.does("added 0", self.file("unrelated", "[]"), "--existing", "keep")
            for arguments in ([prefix], [prefix, "--existing", "reject"], [later, "--existing", rule]):
                self.fails("no later export is applied", *arguments)
            self.assert_has([OURS])
            self.does("as of 2026-03-01T02:00:00.000Z", prefix, "--existing", rule)
            self.assertEqual(self.does("nothing was written", prefix).count("already has"), 3)
            self.assert_has([*left, parcel(1)])

    def test_invalid_items_do_not_stop_the_chain(self):
        write_export(self.root, [[{"Item": {"id": {"N": "2"}}}]])
        write_export(self.root, [[change(1, NewImage=parcel(1))]], (0, 1))
        self.fails("some lines were rejected", self.root)
        self.assert_has([parcel(1)])

    def test_a_gateway_with_too_many_replicas_leaves_nothing_unfinished(self):
        client = Unsigned(self.enterContext(Front(self.cluster)).port)
        request = table(self.name, ("id",), {}, id="S")
        status, answer = client.ask("CreateTable", **request)
        self.assertEqual((status, "--replicas" in str(answer)), (400, True), answer)
        self.client.must("CreateTable", **request)
        self.front.kill()  # With its --replicas 1, it would finish the other gateway's work.
        self.addCleanup(self.front.__enter__)
        self.front.log_path.write_text("")
        self.assertNotIn(b"dynamodb-streams", self.cluster.cli("keyspace", "list").stdout)
        client.must("UpdateTable", TableName=self.name, **STREAM)
        self.assertIn(b"dynamodb-streams  n 1", self.cluster.cli("keyspace", "list").stdout)

    def test_ignored_s3_settings_get_a_warning(self):
        bucket = self.enterContext(Endpoint(lambda _: reply(200, packed(lines(1)))))
        self.environment = {**ENVIRONMENT, **bucket.environment, "AWS_ROLE_ARN": "dummy"}
        self.does("warning: gyre ignores AWS_ROLE_ARN", "s3://bucket/items", "--dry-run")

    def test_an_export_with_a_wrong_period_can_be_replaced_under_its_prefix(self):
        deletes = [change(number, OldImage=parcel(number)) for number in range(3)]
        write_export(self.root, [lines(4)])
        for wrong, right, changes in (((1, 2), (0, 3), deletes[:2]), ((2, 4), (3, 5), deletes[2:])):
            write_export(self.root, [changes[-1:]], wrong)
            self.fails("Export again from the table's time", self.root)
            write_export(self.root, [changes], right)
            self.assertNotIn("--again", self.does(f"deleted {len(changes)}", self.root))
        self.assertIn("nothing was written", self.does("as of 2026-03-01T05:00:00.000Z", self.root))
        self.assert_has([parcel(3)])

    def test_an_accepted_gap_does_not_bring_back_the_full_export(self):
        write_export(self.root, [lines(4)])
        for number, hours, flags in ((0, (0, 1), []), (1, (2, 3), ["--ignore-order"]), (2, (3, 4), [])):
            write_export(self.root, [[change(number)]], hours, outputView="NEW_IMAGE")
            self.does("deleted 1", self.root, "--existing", "replace", *flags)
            self.assert_has(map(parcel, range(number + 1, 4)))

    def test_a_second_full_export_is_refused(self):
        self.does("added 2", write_export(self.root, [lines(2)]))
        later = write_export(self.root / "later", [lines(1, 3)], exportTime="2026-03-02T00:00:00.000Z")
        self.fails("deleted items could remain", later, "--existing", "replace")
        self.assert_has(map(parcel, range(2)))
        self.does("items that only the table has will stay", later, "--existing", "replace", "--ignore-order")
        self.assert_has(map(parcel, range(3)))

    def test_the_description_of_another_table_is_refused(self):
        folder = write_export(self.root, [lines(1)], tableArn="arn:aws:dynamodb:eu-north-1:000000000001:table/letters")
        result = run([word for word in self.command("import", folder) if word not in ("--table", self.name)])
        self.assert_exit(1, result)
        self.assertIn("of the table 'letters', but the description is of 'parcels'", result.stderr)
        self.does("added 1", folder)

    def test_updates_of_items_that_were_changed_in_gyre(self):
        self.does("added 2", write_export(self.root, [lines(2)]))
        self.client.must("PutItem", TableName=self.name, Item=OURS)
        self.client.must("DeleteItem", TableName=self.name, Key=key(1))
        changes = [change(number, OldImage=parcel(number), NewImage=key(number)) for number in range(2)]
        self.fails("updates 1 item(s) that the table lacked", write_export(self.root, [changes], (0, 1)))
        self.fails("give only the NewImage", self.file("fixed", json.dumps(changes[0])), "--existing", "replace")
        self.does("replaced 1", self.file("fixed", json.dumps(key(0))), "--existing", "replace")
        self.assert_has([key(0), key(1)])

    def test_an_unfinished_import_does_not_pass_for_nothing_new(self):
        def answer(request):
            is_loading = request.headers["Range"] != "bytes=0-0" and next(readings) == 1
            return error_reply(404, "NoSuchKey") if is_loading else reply(200, packed(lines(2)))

        readings = itertools.count()
        self.environment = {**ENVIRONMENT, **self.enterContext(Endpoint(answer)).environment}
        self.does("added 1", write_export(self.root, [lines(1)]))
        self.fails("The import is unfinished", "s3://bucket/items", "--existing", "keep")
        self.fails("unfinished import from s3://bucket/items", self.root)
        self.does("added 1", "s3://bucket/items", "--existing", "keep")
        self.does("nothing was written", self.root)

    def test_common_mistakes_are_named(self):
        data, = write_export(self.root, [lines(1)]).glob("data/*")
        self.fails("add nodes, or choose fewer replicas", data, "--replicas", 3)
        self.assert_no_table()
        self.does("not compared with a manifest", data, "--replicas", 1)
        self.does("cannot go to stdout", "-", verb="export", code=1)
        self.described = None
        self.assertIn("keys are checked only with", self.fails("'id' has no type", self.file("plain", '[{"id": 1}]'), "--dry-run"))

    def test_a_killed_import_resumes_and_spares_what_was_written_since(self):
        self.import_with_a_pause(subprocess.Popen.kill)
        for program in programs_at_hand("FRONT_RELEASED"):  # It must keep the checkpoint.
            with Front(self.cluster, program=program) as old:
                Unsigned(old.port).must("UpdateTable", TableName=self.name, TableClass="STANDARD")
        self.client.must("DeleteItem", TableName=self.name, Key=key(0))
        self.client.must("PutItem", TableName=self.name, Item=key(699))
        self.fails("unfinished import", self.file("other", "[]"))
        self.assertRegex(self.fails("rejected 1\n", self.root), "(?s)resuming after 256 items.*1.json.gz:100: rejected")
        self.assert_has([*map(parcel, range(1, 699)), key(699)])

    def test_an_import_that_has_kept_items_does_not_resume_with_replace(self):
        self.does("added 1", self.file("ours", json.dumps(OURS)))
        self.import_with_a_pause(subprocess.Popen.kill, "--existing", "keep")
        self.assertIn("--again", self.fails("has kept 1 existing item(s)", self.root, "--existing", "replace"))
        self.does("replaced 1,", self.root, "--again", "--existing", "replace")
        self.assert_has(map(parcel, range(700)))

    def test_an_empty_source_gets_a_warning_unless_it_is_incremental(self):
        self.does("has no items; check that it is the right source", write_export(self.root / "aws", [[]]))
        self.does(f"warning: the table '{self.name}' has no items", self.root / "out", verb="export")
        self.assertNotIn("warning", self.does("added 0", write_export(self.root / "aws", [[]], (0, 1))))

    def test_an_import_waits_for_a_node_that_restarts(self):
        def answer(request):
            if request.headers["Range"] != "bytes=0-0" and next(readings) == 1:
                self.nodes[0].kill()
            return reply(200, packed(lines(9)))

        readings = itertools.count()
        environment = {**ENVIRONMENT, **self.enterContext(Endpoint(answer)).environment}
        with subprocess.Popen(self.command("import", "s3://bucket/items"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, env=environment) as process:
            self.assertTrue(any("retrying a call" in line for line in process.stdout))
            self.cluster.start()
            self.assertIn("added 9", process.stdout.read())
        wait_until("the gateway is back", lambda: self.client.ask("DescribeTable", TableName=self.name)[0] == 200)
        self.assert_has(map(parcel, range(9)))

    def test_a_table_that_was_created_again_gets_all_items(self):
        def create_again(_):
            self.client.must("DeleteTable", TableName=self.name)
            self.client.must("CreateTable", **table(self.name, ("depot", "id"), {"by-van": ("van",)}, depot="S", id="N", van="S"))

        self.assertIn("was deleted meanwhile", self.import_with_a_pause(create_again))
        self.does("added 700", self.root)

    def test_a_file_that_changes_after_its_check_is_not_loaded(self):
        said = self.import_with_a_pause(lambda _: max(self.root.rglob("*.gz")).write_bytes(packed(lines(800, 900))))
        self.assertRegex(said, "has changed since it was checked.*the same command resumes it")
        self.does("resuming", write_export(self.root, [lines(600), lines(600, 700)]))
        self.assert_has(map(parcel, range(700)))

    def test_an_import_that_was_taken_for_dead_revives_no_item(self):
        def take_over(_):
            write_export(self.root, [[change(699, OldImage=parcel(699))]], (0, 1))
            self.does("deleted 1", self.root)

        self.assertIn("another import is writing", self.import_with_a_pause(take_over, threads=4))
        self.assert_has(map(parcel, range(699)))

    def test_expired_items_are_counted(self):
        self.does("created", self.file("none", "[]"))
        self.client.must("UpdateTimeToLive", TableName=self.name, TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"})
        items = [{**parcel(number), "until": {"N": str(int(time.time()) + ahead)}} for number, ahead in ((0, -9000), (3, 9000))]
        self.does("the time to live of 1 item(s) is over", self.file("scan", json.dumps(items)))
        self.assert_has(items[1:])

    def test_a_stream_gets_each_item_once(self):
        open_accounts(self.client, self.name, 3, **STREAM)
        items = self.items()
        self.client.must("DeleteItem", TableName=self.name, Key={"id": items[0]["id"]})
        self.fails("with other keys", self.file("scan", json.dumps(items)))
        self.described = None
        self.does("added 1, replaced 0, deleted 0, unchanged 2", self.root / "scan", "--existing", "replace")
        consumer, any_front = Consumer(self.client, self.name), AnyFront([self.front], 1)
        wait_until("the stream has it", lambda: consumer.poll(any_front) or consumer.replay() == (by_id(items), 0))

    def test_an_export_shows_only_what_transactions_have_committed(self):
        open_accounts(self.client, self.name, 2)
        leave_locks(self.nodes[0], self.client, self.name)
        folder = self.export(self.root, 1)
        self.assertEqual(list(read_export(lambda name: (self.root / name).read_bytes(), folder)), self.items())

    def test_an_export_to_full_storage_does_not_look_complete(self):
        def answer(request):
            if request.path.endswith("/3-0.json.gz"):
                return error_reply(507, "XMinioStorageFull")
            path = self.root / request.path.lstrip("/")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(request.body)
            return reply(200)

        self.does("added 9", write_export(self.root / "bucket", [lines(9)]))
        self.environment = {**ENVIRONMENT, **self.enterContext(Endpoint(answer)).environment}
        self.does("add space, or remove old backups or exports. The export is incomplete; remove s3://bucket/AWSDynamoDB/",
                  "s3://bucket", verb="export", code=1)
        self.fails("manifest-summary.json is missing, so that export is incomplete", self.root / "bucket")

    def test_the_command_lines(self):
        for verb in ("import", "export"):
            self.assertLessEqual(max(map(len, self.does("Example", "--help", verb=verb).splitlines())), 100)
            self.does("takes no value", "-h", "127.0.0.1", self.root, verb=verb, code=2)
            for wrong in ([], [""], [self.root, "--threads", 0], [self.root, "--ca", "x"], [self.root, "--existing", "x"]):
                self.does(f"gyre-dynamodb {verb} --help", *wrong, verb=verb, code=2)
        self.does("there is no table", self.root, verb="export", code=1)


if __name__ == "__main__":
    if not os.path.exists(PROGRAM):
        skip("gyre-dynamodb is not built: deploy/install-packages deploy/dynamodb-packages")
    unittest.main()
