"""The audit trail, revoked certificates, and the role that only takes backups."""

import json
import os
import pathlib
import queue
import signal
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import CALL_SECONDS, GYRED, Cluster, admin_pb2, kv_pb2, kv_pb2_grpc, open_channel, run, wait_until
from http_gateway import Gateway
from secured import Authority, SecuredCluster

KEY, VALUE = "ada-lovelace", "4111-1111"


def records(node, **fields):
    lines = [json.loads(line) for line in node.log().splitlines(keepends=True) if line.startswith("{") and line.endswith("\n")]
    return [line for line in lines if fields.items() <= line.items()]


def wait_audited(node, **fields):
    wait_until(f"the audit trail has {fields}", lambda: records(node, **fields))


class OneNode(ClusterTest):
    """Each test has its own node, which logs only errors."""

    @classmethod
    def setUpClass(cls):
        pass

    def setUp(self):
        self.cluster = self.enterContext(SecuredCluster(1, {"log": {"level": "error"}}, ["shop default read+write", "nightly * read"]))
        self.node = self.cluster.nodes[0]
        self.user = self.cluster.authority.user
        self.backups = os.path.join(self.cluster.directory, "backups")

    def channel(self, user):
        return self.enterContext(open_channel(self.node.client_port, self.cluster.authority.credentials(user)))


class Audit(OneNode):
    def test_it_says_who_did_what_and_shows_no_data(self):
        export = os.path.join(self.cluster.directory, "export")
        left_over = pathlib.Path(export + ".gyre-part")
        left_over.touch()
        left_over.chmod(0o644)
        for name, command, expected in (
                ("creator", ["keyspace", "create", "people", "--n", "1"], {"event": "change", "call": "CreateKeyspaceRequest"}),
                ("writer", ["-k", "people", "put", KEY, VALUE], {"event": "write", "keyspace": "people"}),
                ("exporter", ["-k", "people", "export", export], {"event": "scan", "keyspace": "people"}),
                ("saver", ["cluster", "backup", self.backups], {"event": "backup", "keyspace": "people"}),
                ("dumper", ["-k", "people", "node", "dump", KEY], {"event": "call", "call": "/gyre.v1.Admin/NodeDump"}),
                ("deleter", ["-k", "people", "delete", KEY], {"event": "delete", "keyspace": "people"}),
                ("restorer", ["cluster", "restore", self.backups, "--only", "people", "--overwrite", "--yes"],
                 {"event": "write", "keyspace": "people"})):
            self.assert_exit(0, self.cluster.cli(*command, user=self.user("admin", name)))
            wait_audited(self.node, caller="admin " + name, **expected)
        self.assertEqual(os.stat(export).st_mode & 0o777, 0o600)

        shop = self.user("client", "shop")
        self.assert_exit(0, self.cluster.cli("put", KEY, VALUE, user=shop))
        self.assert_exit(0, self.cluster.cli("cluster", "status", user=self.user("admin", "poller")))
        self.assert_exit(7, self.cluster.cli("-k", "people", "get", KEY, user=shop))
        self.assert_exit(7, self.cluster.cli("cluster", "status", user=shop))
        self.node.stop()
        self.assertEqual({(each["event"], each["call"], each.get("keyspace"), each.get("address"))
                          for each in records(self.node, caller="client shop")},
                         {("denied", "read", "people", "127.0.0.1"), ("denied", "/gyre.v1.Admin/ClusterStatus", None, None)})
        self.assertEqual(records(self.node, caller="admin poller"), [])
        self.assertNotRegex(self.node.log(), f"{KEY}|{VALUE}")

    def test_many_denied_calls_add_few_lines_and_forge_none(self):
        channel = self.channel(self.user("client", "shop"))
        forged = 'a"}\n{"event":"change"}'
        self.assert_status(grpc.StatusCode.PERMISSION_DENIED, "", channel.unary_unary("/gyre.v1.Admin/DropKeyspace"),
                           admin_pb2.DropKeyspaceRequest(name=forged).SerializeToString(), timeout=CALL_SECONDS)
        batches = (kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest(id=i, get=kv_pb2.GetRequest(keyspace=f"k{i}", key=b"k"))
                                                 for i in range(first, first + 500)]) for first in range(0, 100_000, 500))
        codes = {reply.code for message in kv_pb2_grpc.KvStub(channel).Session(batches, timeout=120) for reply in message.replies}
        self.assertEqual(codes, {grpc.StatusCode.PERMISSION_DENIED.value[0]})
        self.node.stop()
        self.assertEqual(sum(each["count"] for each in records(self.node, event="denied", caller="client shop")), 100_001)
        self.assertLess(len(self.node.log().splitlines()), 100)
        self.assertEqual((len(records(self.node, call="manage", keyspace=forged)), records(self.node, event="change")), (1, []))

    def test_without_tls_it_has_the_address(self):
        with Cluster(1) as cluster:
            cluster.nodes[0].put(b"k", b"v")
            self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, "does not exist", cluster.nodes[0].kv.Scan,
                               kv_pb2.ScanRequest(keyspace="invented"), timeout=CALL_SECONDS)
            cluster.nodes[0].scan()
            wait_audited(cluster.nodes[0], event="scan", address="127.0.0.1", keyspace="default")
            self.assertEqual([(each["event"], each["keyspace"]) for each in records(cluster.nodes[0])], [("scan", "default")])


class Revoking(OneNode):
    def revoke(self, *names):
        config = pathlib.Path(self.node.config)
        kept = [line for line in config.read_text().splitlines() if not line.startswith("revoked")]
        config.write_text("\n".join(kept).replace("[security]", f"[security]\nrevoked = {json.dumps(names)}"))
        self.node.process.send_signal(signal.SIGHUP)

    def open_session(self, user):
        """A function that makes one get on the session, and the session's call."""
        batches = queue.SimpleQueue()
        self.addCleanup(batches.put, None)
        call = kv_pb2_grpc.KvStub(self.channel(user)).Session(iter(batches.get, None), timeout=120)

        def get():
            batches.put(kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest(id=1, get=kv_pb2.GetRequest(key=b"k"))]))
            return next(call).replies[0].code

        self.assertEqual(get(), 0)
        return get, call

    def test_a_reload_closes_the_connections_and_denies_new_ones(self):
        revoked = [self.user("admin", "alice"), self.user("client", "shop")]
        calls = [self.open_session(user)[1] for user in revoked]
        get_of_namesake, _ = self.open_session(self.user("admin", "shop"))
        self.revoke("admin alice", "client shop")
        self.assertEqual([call.code() for call in calls], [grpc.StatusCode.UNAVAILABLE] * 2)
        self.assertEqual(get_of_namesake(), 0)
        for user in revoked:
            self.assert_exit(7, self.cluster.cli("put", "k", "v", user=user), "revoked by security.revoked")
        wait_audited(self.node, event="denied", caller="admin alice")

        self.revoke()
        wait_until("the revocation has ended", lambda: self.cluster.cli("put", "k", "v", user=revoked[0]).code == 0)

    def test_a_client_stops_connecting_with_the_files_of_a_replaced_ca(self):
        authority = self.cluster.authority
        link = pathlib.Path(self.cluster.directory, "files")
        link.symlink_to(authority.directory)
        flags = [flag.replace(authority.directory, str(link)) for flag in authority.flags(self.user("client", "shop"))]
        gateway = self.enterContext(Gateway(self.cluster, *flags))

        new = Authority()
        self.addCleanup(new.close)
        new.make("node", self.node.id, self.node.host)
        new.user("client", "shop")
        self.node.stop()
        config = pathlib.Path(self.node.config)
        config.write_text(config.read_text().replace(authority.directory, new.directory))
        self.node.start()
        wait_until("the old files fail", lambda: "Handshake failed" in gateway.log_path.read_text())
        link.with_name("next").symlink_to(new.directory)
        link.with_name("next").replace(link)
        wait_until("the gateway has the new files", lambda: gateway.ask("PUT", "default/k", b"v").status == 200)
        first_seen = {}

        def is_quiet():
            """A channel that is left would try again within a second or two."""
            errors = gateway.log_path.read_text().count("Handshake failed")
            return time.monotonic() - first_seen.setdefault(errors, time.monotonic()) > 4

        wait_until("it logs no more failed handshakes", is_quiet)

    def test_a_name_without_a_role_is_refused(self):
        self.assert_exit(2, run([GYRED, "--config", self.node.config, "--check-config", "--security.revoked=alice"]), '"admin alice"')


class BackupRole(OneNode):
    def test_it_takes_backups_and_does_nothing_else(self):
        self.node.put(KEY.encode(), VALUE.encode())
        nightly = self.user("backup", "nightly")
        flags = ["--keep", "1", "--skip-down", "--wait", "1m"]
        taken = self.cluster.cli("-o", "json", "cluster", "backup", self.backups, *flags, user=nightly)
        self.assert_exit(0, taken)
        self.assertEqual(json.loads(taken.stdout)["keys"], 1)
        self.assert_exit(0, self.cluster.cli("cluster", "status", "--wait", user=nightly))
        self.assertEqual(records(self.node, event="denied"), [])
        for command in (["get", KEY], ["put", KEY, "v"], ["scan"], ["node", "dump", KEY], ["keyspace", "create", "new", "--n", "1"]):
            with self.subTest(command):
                self.assert_exit(7, self.cluster.cli(*command, user=nightly))
        self.assert_exit(5, self.cluster.cli("cluster", "restore", self.backups, "--overwrite", "--yes", user=nightly), "no permission")


if __name__ == "__main__":
    unittest.main()
