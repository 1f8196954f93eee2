"""What a service manager does to a node or a front: a reload, a log that nobody reads, a hidden /proc, a certificate that is replaced."""

import os
import pathlib
import queue
import re
import shutil
import signal
import ssl
import unittest

import grpc

from cluster import GYRED, Cluster, kv_pb2, kv_pb2_grpc, open_channel, run, wait_until
from fronts import Front
from releases import programs_at_hand
from secured import Authority, SecuredCluster


def reload(node, old, new):
    config = pathlib.Path(node.config)
    config.write_text(config.read_text().replace(old, new))
    before = node.log().count("the settings were")
    node.process.send_signal(signal.SIGHUP)
    wait_until("the node has read its settings", lambda: node.log().count("the settings were") > before)


class Service(unittest.TestCase):
    def test_a_reload_changes_what_it_can_and_a_faulty_file_nothing(self):
        node = self.enterContext(Cluster(1, {"limits": {"value_bytes": 2048, "connections": 2048}})).nodes[0]
        self.assertEqual(node.metric("gyre_config_last_reload_successful"), 1)
        reload(node, "= 2048", "= 1024")
        node.wait_logged("need a restart: limits.connections\n")
        node.wait_logged("changed: limits.value_bytes\n")
        reload(node, "value_bytes = 1024", "value_bytes = 4096\nsibblings = 3")
        node.wait_logged(re.compile("not reloaded.*did you mean limits.siblings"))
        with self.assertRaisesRegex(grpc.RpcError, "the limit is 1024"):
            node.put(b"key", bytes(2000))
        self.assertEqual(node.metric("gyre_config_last_reload_successful"), 0)
        reload(node, "sibblings = 3", "")
        self.assertEqual(node.metric("gyre_config_last_reload_successful"), 1)
        node.put(b"key", bytes(2000))

    def test_the_check_refuses_the_files_that_a_start_would(self):
        cluster = self.enterContext(SecuredCluster(1))
        node = cluster.nodes[0]
        absent = os.path.join(cluster.directory, "absent")
        certificate, key = (cluster.authority.path(cluster.admin + end) for end in (".pem", "-key.pem"))
        cluster.authority.make("node", "00000000000000ab", "127.0.0.1")
        other = cluster.authority.path("node-00000000000000ab")
        for flags, code, words in (
                ([], 0, ""), ([f"--node.data_dir={absent}"], 0, ""), (["--node.zone="], 0, ""),
                (["--node.zone"], 2, "needs a value"),
                *(([f"--security.{name}={absent}"], 2, f"{absent} cannot be read") for name in ("ca", "certificate", "key")),
                ([f"--security.certificate={node.config}"], 2, "must be PEM"),
                ([f"--security.key={key}"], 2, "does not belong"),
                ([f"--security.ca={certificate}"], 2, "cannot be verified"),
                ([f"--security.certificate={other}.pem", f"--security.key={other}-key.pem"], 2, f"gyre:node:{node.id}"),
                ([f"--node.data_dir={node.config}"], 2, "Not a directory")):
            result = run([GYRED, "--config", node.config, *flags, "--check-config"])
            self.assertEqual((result.code, result.stdout), (code, b""), result)
            self.assertIn(words, result.stderr)
        self.assertFalse(os.path.exists(absent))

    def test_a_client_sees_and_may_do_what_the_permissions_say_now(self):
        cluster = self.enterContext(SecuredCluster(1, permissions=["shop carts read"]))
        node = cluster.nodes[0]
        cluster.create_keyspace("carts", n=1)
        node.put(b"secret", b"value")
        wait_until("the row is counted", lambda: node.topology().nodes[0].facts.keys == 1)
        credentials = cluster.authority.credentials(cluster.authority.user("client", "shop"))
        shop = kv_pb2_grpc.KvStub(self.enterContext(open_channel(node.client_port, credentials)))
        batches = queue.Queue()
        self.addCleanup(batches.put, None)
        session = shop.Session(iter(batches.get, None), timeout=60)

        def sees():
            batches.put(kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest(get=kv_pb2.GetRequest(keyspace="carts", key=b"k"))]))
            topology = shop.Topology(kv_pb2.TopologyRequest(), timeout=10).topology
            self.assertEqual(len(topology.keyspaces) + topology.hidden_keyspaces, 2)
            facts = topology.nodes[0].facts
            self.assertEqual(facts.keys + facts.bytes + sum(each.rows for each in facts.rows), 0)
            return [keyspace.name for keyspace in topology.keyspaces], next(session).replies[0].code

        self.assertEqual(sees(), (["carts"], 0))
        reload(node, "shop carts read", "other carts read")
        self.assertEqual(sees(), ([], grpc.StatusCode.PERMISSION_DENIED.value[0]))
        for program in programs_at_hand("CLI_RELEASED"):
            for call in (["get", "k"], ["add", "k", "1"], ["scan"]):
                older = run([program, "--endpoints", node.address, *cluster.authority.flags("client-shop"), *call])
                self.assertEqual(older.code, 7, older)

    def test_a_log_that_nobody_reads_holds_nothing_up(self):
        cluster = SecuredCluster(1, permissions=[f"client{i} {'?' * 60} read" for i in range(2000)])  # a warning for each
        node = cluster.nodes[0]
        pipe = os.path.join(cluster.directory, "pipe")
        os.mkfifo(pipe)
        self.addCleanup(os.close, os.open(pipe, os.O_RDWR))
        node.through = ["sh", "-c", 'exec "$@" 2>"$0"', pipe]
        self.enterContext(cluster)
        wait_until("lines are dropped", lambda: node.process.send_signal(signal.SIGHUP) or node.metric("gyre_log_lines_dropped_total"))
        cluster.create_keyspace("other", n=1)
        node.put(b"key", b"value", keyspace="other")
        node.stop()

    def test_a_node_says_what_it_cannot_learn_of_its_machine(self):
        hide = 'mount -t tmpfs none /sys/fs/cgroup && mount -t proc -o subset=pid proc /proc && exec "$@"'
        hidden = ["unshare", "--mount", "sh", "-c", hide, "-"]
        if run([*hidden, "true"]).code != 0:
            self.skipTest("nothing can be mounted here")
        cluster = Cluster(1, {"storage": {"memory": "25%"}})
        cluster.nodes[0].through = hidden
        node = self.enterContext(cluster).nodes[0]
        sizes = wait_until("the sizes are logged", lambda: re.search("the store has .*", node.log()))[0]
        quarter = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 22
        self.assertAlmostEqual(sum(map(int, re.findall(r"(\d+) MiB", sizes))), quarter, delta=3)
        node.wait_logged("cannot determine the limits of its cgroup")

    def test_the_front_keeps_its_certificate_when_an_expired_one_comes(self):
        authority = Authority()
        self.addCleanup(authority.close)
        good, key, expired = map(authority.path, ("ca.pem", "ca-key.pem", "expired.pem"))
        self.assertEqual(run(["openssl", "x509", "-in", good, "-key", key, "-days", "-1", "-out", expired]).code, 0)
        front = self.enterContext(Front(self.enterContext(Cluster(1)), "--replicas", "1", "--https-cert", good, "--https-key", key))
        served = ssl.get_server_certificate(("127.0.0.1", front.port))
        shutil.move(expired, good)
        wait_until("the front refuses it", lambda: "the certificate has expired; " in front.log_path.read_text())
        self.assertEqual(ssl.get_server_certificate(("127.0.0.1", front.port)), served)


if __name__ == "__main__":
    unittest.main()
