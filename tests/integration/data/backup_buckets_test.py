"""The real programs against buckets with lifecycle rules, and with settings that gyre ignores.

backup_lifecycle_test.cc plays 400 nights in memory. NIGHTS=400 plays them here, in some minutes.
"""
import contextlib
import email.utils
import os
import re
import tempfile
import time
import unittest
import urllib.parse

from backing_up import Repository, contents, load
from buckets import Endpoint, error_reply, reply
from cases import ClusterTest
from cluster import GYRE, run
from wall_clocks import HOUR, WallClock, cluster_with, need_wall_clocks

DAY = 24 * HOUR
NIGHTS = int(os.environ.get("NIGHTS", 9))
RULE_DAYS, KEPT_DAYS = (30, 7) if NIGHTS > 30 else (5, 1)


class RuledBucket(Endpoint):
    """Takes objects after RULE_DAYS. An expiry shows only in a header, and archiving only in the bucket's rules."""

    def __init__(self, archives=False):
        super().__init__(self._answer)
        self.archives, self.ahead, self.objects = archives, 0, {}

    def _is_due(self, written):
        return written + RULE_DAYS * DAY <= time.time() + self.ahead

    def set_ahead(self, seconds):
        self.ahead = seconds
        self.objects = {key: each for key, each in self.objects.items() if self.archives or not self._is_due(each[1])}

    def _list(self, prefix):
        entries = (f"<Contents><Key>{key}</Key><Size>{len(body)}</Size>"
                   f"<LastModified>{time.strftime('%FT%TZ', time.gmtime(written))}</LastModified>"
                   f"<StorageClass>{'GLACIER' if self._is_due(written) else 'STANDARD'}</StorageClass></Contents>"
                   for key, (body, written) in self.objects.copy().items() if key.startswith(prefix))
        return reply(200, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode())

    def _answer(self, request):
        url = urllib.parse.urlsplit(request.path)
        key = url.path.removeprefix("/backups/")
        if url.query == "lifecycle=":
            rules = (f"<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>shop/</Prefix><Transition><Days>{RULE_DAYS}</Days>"
                     "<StorageClass>GLACIER</StorageClass></Transition></Rule></LifecycleConfiguration>")
            return reply(200, rules.encode()) if self.archives else error_reply(403, "AccessDenied")
        if not key:
            return self._list(urllib.parse.parse_qs(url.query)["prefix"][0])
        if request.command == "PUT":
            self.objects[key] = request.body, time.time() + self.ahead
            return reply(200)
        if request.command == "DELETE":
            self.objects.pop(key, None)
            return reply(204)
        if key not in self.objects:
            return error_reply(404, "NoSuchKey")
        body, written = self.objects[key]
        if self.archives:
            return error_reply(403, "InvalidObjectState") if self._is_due(written) else reply(200, body)
        date = email.utils.formatdate(written + RULE_DAYS * DAY, usegmt=True)
        return reply(200, body, [("x-amz-expiration", f'expiry-date="{date}", rule-id="old"')])


def threatened(warnings):
    runs = re.findall(r"(\d+)(?: to (\d+))?", " ".join(re.findall(r"will break (.*?), which", " ".join(warnings))))
    return {number for first, last in runs for number in range(int(first), int(last or first) + 1)}


class Nights(unittest.TestCase):
    def test_with_a_keyspace_for_each_day_and_a_total_loss(self):
        clock, bucket = self.enterContext(WallClock()), self.enterContext(RuledBucket())
        repository = Repository("s3://backups/shop", {**bucket.environment, **clock.environment})
        machines = self.enterContext(contextlib.ExitStack())
        cluster = machines.enter_context(cluster_with(clock, 1, 1))
        load(cluster.nodes[0], b"kept", 100)
        kept, warned, taken, adopt = contents(cluster.nodes[0]), set(), set(), []
        for night in range(1, NIGHTS + 1):
            today = f"day-{night}"
            cluster.create_keyspace(today, n=1)
            load(cluster.nodes[0], b"event", 3, today.encode(), keyspace=today)
            expected = {"default": kept, today: contents(cluster.nodes[0], today)}
            result = repository.backup(cluster, "--keep", 1, "--keep-for", f"{KEPT_DAYS}d", *adopt)
            warned |= threatened(result["warnings"])
            self.assertNotIn(night, warned)
            taken = (taken | {night}) - set(result["pruned"]["removed"])
            self.assertLessEqual(sum("/packs/" in key for key in bucket.objects), RULE_DAYS + 3)

            # Each night begins a minute later, so that no object expires while a command runs.
            clock.set_ahead(night * (DAY + 60))
            bucket.set_ahead(night * (DAY + 60))
            adopt = ["--adopt"] if night == NIGHTS * 3 // 4 else []
            if adopt:
                machines.close()
                cluster = machines.enter_context(cluster_with(clock, 1, 1))
            else:
                cluster.drop_keyspace(today)
            self.assertEqual(repository.restore(cluster)["keys"], 103)
            self.assertEqual({name: contents(cluster.nodes[0], name) for name in expected}, expected)
            cluster.drop_keyspace(today)
            checked = repository.run("check", "--quick").stdout
            sound = {int(number) for number in re.findall(rb'"generation":(\d+),"damage":\[\]', checked)}
            self.assertLessEqual(taken - sound, warned, night)
        self.assertGreaterEqual(len(taken - sound), NIGHTS - RULE_DAYS)


class Buckets(ClusterTest):
    NODES = 1

    def test_no_pack_is_shared_that_is_archived_or_soon_will_be(self):
        load(self.nodes[0], b"key", 10)
        bucket = self.enterContext(RuledBucket(archives=True))
        repository = Repository("s3://backups/shop", bucket.environment)
        self.assertEqual(repository.backup(self.cluster, "--keep", 1, "--keep-for", "1d")["warnings"], [])
        self.assertEqual(repository.backup(self.cluster)["added_bytes"], 0)
        for days, words in ((RULE_DAYS - 0.5, "will break generations 1 to 2"), (3 * RULE_DAYS, "archived objects of generations 1 to 3")):
            bucket.set_ahead(days * DAY)
            taken = repository.run("backup", cluster=self.cluster)
            self.assertEqual(taken.code, int(days > RULE_DAYS), taken)  # Archived objects block the prune.
            self.assertIn(words, taken.stdout.decode())
            bucket.set_ahead((days + 1) * DAY)
            self.assertEqual(repository.restore(self.cluster)["keys"], 10)
        self.assertIn("restore-object", repository.run("restore", "--generation", 1, cluster=self.cluster).stderr)

    def test_a_backup_warns_until_it_may_read_the_rules(self):
        load(self.nodes[0], b"key", 10)
        bucket = self.enterContext(RuledBucket())
        repository = Repository("s3://backups/shop", bucket.environment)
        [warning] = repository.backup(self.cluster, "--keep", 1, "--keep-for", "1d")["warnings"]
        self.assertIn("grant them s3:GetLifecycleConfiguration", warning)
        bucket.archives = True  # such a bucket shows its rules
        self.assertEqual(repository.backup(self.cluster)["warnings"], [])

    def test_each_command_warns_of_an_ignored_setting(self):
        bucket = self.enterContext(RuledBucket())
        repository = Repository("s3://backups/shop", {**bucket.environment, "AWS_ROLE_ARN": "arn:aws:iam::1:role/dummy"})
        results = [repository.backup(self.cluster), repository.restore(self.cluster)]
        for result in (*results, *map(repository.must, ("list", "check", "prune"))):
            self.assertIn("gyre ignores AWS_ROLE_ARN", " ".join(result["warnings"]))

    def test_a_scheme_of_another_tool_is_refused(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for location, code, warns in (("b2:shop", 1, True), ("gs:bucket/shop", 1, True), ("./b2:shop", 0, False), ("at-03:00", 0, False),
                                      ("nas01:9000/shop", 1, True)):
            result = run(["env", "-C", folder, GYRE, "--endpoints", self.cluster.endpoints(), "cluster", "backup", location])
            self.assertEqual((min(result.code, 1), "s3://BUCKET/PREFIX" in result.stderr), (code, warns), result)


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
