"""The console names each trouble with its cause and its command, in a real browser; and tells strangers nothing.

CONSOLE_SECONDS: how soon after a fault it must. tests/bench/console says 3; here the machine may be busy.
"""

import http.client
import os
import pathlib
import re
import shlex
import shutil
import time
import unittest
import urllib.parse

import grpc

from browser import SCREENS, Browser, console, large_cluster, running
from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, Cluster, admin_pb2, kv_pb2, run, wait_until
from mounts import SmallDisks
from losing import begin_slow_rebalance, kill_for_good, put_keys
from moving import add_node, change, id_of
from regional import RegionalCluster
from secured import SecuredCluster

SECONDS = float(os.environ.get("CONSOLE_SECONDS", 30))
QUIET = "Healthy: 3 of 3 nodes are up. Tolerates one node failure"
MARKUP = "<b>x</b>"


def answers(node):
    try:
        return bool(node.health())
    except grpc.RpcError:
        return False


class InABrowser(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(Browser())

    def tearDown(self):
        self.browser.open("about:blank")
        self.assertEqual(self.browser.errors(), [])

    def watch(self, cluster, *flags):
        self.browser.open(self.enterContext(console(cluster.nodes[0].address, *flags)))
        self.browser.sees(QUIET)
        self.assertEqual([card.text for card in self.browser.find(".trouble")], [])

    def names(self, *words):
        begun = time.monotonic()
        self.browser.go("overview")
        self.browser.sees(*words, seconds=SECONDS)
        print(f"{time.monotonic() - begun:.1f} s: {words[0]}")

    def inspect(self, name, screen, *words):
        self.browser.go(screen)
        self.browser.sees(*words)
        self.assertEqual(self.browser.inspect(name), [])
        self.assertEqual(self.browser.find("b"), [])

    def follow(self, cluster, beginning, *more, without=None):
        """Runs the command of the page that begins so."""
        command = next(each for each in self.browser.commands() if each.startswith(beginning))
        result = run(["env", "-C", cluster.directory, GYRE, *(word for word in shlex.split(command)[1:] if word != without), *more])
        self.assertEqual(result.code, 0, result)
        return result.stdout.decode() + result.stderr

    def test_a_quiet_cluster_at_the_port_of_a_node(self):
        cluster = self.enterContext(Cluster(3, zones=[MARKUP, "b", "c"]).named())
        node = cluster.nodes[0]
        self.assertEqual(cluster.cli("keyspace", "create", MARKUP).code, 2)
        node.put(MARKUP.encode(), b"v" * 20480)
        node.session([{"get": kv_pb2.GetRequest(key=b"\xff hot")}] * 2000)
        self.assertEqual(node.metric('gyre_keyspace_calls_total{keyspace="default",operation="get"}'), 2000)
        self.browser.open(f"http://127.0.0.1:{node.http_port}/")
        self.names(QUIET)
        large = re.findall(r"[0-9a-f]{16}", cluster.cli("locate", MARKUP).stdout.decode())[0]
        self.inspect("quiet-keyspaces", "keyspaces", f"token {large} default 20 KiB", "gyre console shows the names")
        self.browser.go("ring")
        self.browser.find("input")[0].send_keys("a+b &c")
        token = re.search(r"[0-9a-f]{16}", cluster.cli("locate", "a+b &c").stdout.decode())[0]
        self.inspect("quiet-ring", self.browser.run("return location.hash.slice(1)"), token, f"node-1 holds a copy in zone {MARKUP}")
        self.inspect("quiet-repair", "repair", "Converged yes")
        self.inspect("quiet-node", f"nodes/{id_of(node)}", MARKUP, "p99")
        self.inspect("quiet", "overview", QUIET, "p99", "Errors by code", "Free disk")
        wait_until("the lane has worked for a tick of the kernel", lambda: node.session([{"get": kv_pb2.GetRequest(key=b"k")}] * 2000)
                   and node.metric('gyre_thread_busy_seconds_total{thread="lane"}') > 0)

    def test_a_region_is_cut_off(self):
        cluster = self.enterContext(RegionalCluster({"east": 2, "west": 1}))
        cluster.create("carts", "east=2,west=1", "--quorums", "local")
        cluster.create("dynamodb", "east=2")
        cluster.create("dynamodb-streams", "east=1")
        self.browser.open(self.enterContext(console(cluster.nodes[0].address)))
        self.browser.sees("west healthy 1 of 1 0ms", "The DynamoDB keyspaces have different copies")
        self.follow(cluster, "gyre cluster plan --copies 'dynamodb*:east=2'")
        self.browser.go("keyspaces")
        self.browser.sees("carts east=2 west=1, quorum, quorum, strict local")
        self.inspect("regions-ring", "ring", "Members 2", "From outside: node-1 node-2")
        self.browser.find("[name=region] option")[1].click()
        self.browser.sees("Members 1", "From outside: node-3")
        cluster.link.cut("west")
        self.inspect("regions", "overview", "west unreachable 0 of 1", "deploy/local heal",
                     "discards every write that has not been replicated")

    def test_nodes_that_are_killed_the_asked_one_first(self):
        cluster = self.enterContext(Cluster(3).named())
        first, second, third = cluster.nodes
        said = ["Degraded: 2 of 3 nodes are up.", "node-1 is down", "current W are safe", "100.0% of the keys have 2 of 3 copies", "s ago",
                "deploy/local start 1", f"gyre cluster give-up {id_of(first)}"]
        self.watch(cluster)
        first.kill()
        self.names(*said)
        for screen in SCREENS:
            self.browser.go(screen)
            self.browser.sees(*said[:2], seconds=SECONDS)
            self.assertEqual(bool(self.browser.find(".trouble")), screen == "overview")
        second.put(b"missed", b"v")
        self.inspect("killed-hints", "hints", "Hints owed 1")
        self.inspect("killed-deletes", "deletes", "it is down")
        self.inspect("killed", "overview", "2 of 3")
        self.browser.find(".command button")[0].send_keys("\n")
        self.browser.sees("Copied")
        second.kill()
        self.names("2 nodes are down", "Unavailable: 1 of 3 nodes is up. Reads and writes lack a quorum",
                   'writes to 100.0% of the keys in keyspace "default" may exist only on the down nodes')
        third.kill()
        self.names("No node answers.")
        cluster.start()
        self.browser.sees(QUIET)

    def test_a_lost_majority_by_the_commands_of_the_page(self):
        cluster = self.enterContext(Cluster(3))
        kept, *lost = cluster.nodes
        ids = [id_of(node) for node in lost]
        self.watch(cluster)
        cluster.kill_all(lost)
        self.names("2 nodes are down", "Restart them", "Members and keyspaces cannot be changed",
                   f"gyre cluster take-over --keep {id_of(kept)}")
        self.inspect("majority", "overview")
        self.follow(cluster, "gyre cluster take-over", "--yes")
        self.names("2 nodes were declared dead", *(f"--replace {each}=NEW" for each in ids))
        self.assertNotIn("cannot be changed", self.browser.text())
        self.inspect("given-up", "nodes", "given up")

    def test_a_movement_that_waits_for_a_dead_node(self):
        cluster = self.enterContext(Cluster(3))
        put_keys(cluster.nodes[0], "k", 600)
        self.watch(cluster)
        (dead,) = kill_for_good(cluster, begin_slow_rebalance(cluster))
        self.names("A rebalance waits for a node that is down", f"gyre cluster give-up {dead}")
        self.follow(cluster, "gyre cluster give-up", "--yes")
        self.inspect("movement-given-up", "movement", "No rebalance is under way", "was declared dead")

    def test_a_keyspace_with_one_acknowledgement_is_promised_nothing(self):
        cluster = self.enterContext(Cluster(3))
        cluster.create_keyspace("fast", n=3, w=kv_pb2.Replicas(count=1))
        self.watch(cluster)
        cluster.nodes[2].kill()
        self.names("is down", '100.0% of the keys in keyspace "fast" may exist only on')

    def test_the_asked_node_is_wiped_and_then_replaced(self):
        cluster = self.enterContext(Cluster(3))
        wiped, old = cluster.nodes[0], id_of(cluster.nodes[0])
        self.watch(cluster)
        wiped.kill()
        shutil.rmtree(wiped.data_dir)
        wiped.start()
        wiped.wait_ready()
        self.browser.sees("is down", "current W are safe", "waits to be added")
        wait_until("the test's channel is made anew", lambda: answers(wiped))
        wiped.admin.ControlMoves(admin_pb2.ControlMovesRequest(paused=True), timeout=10)
        change(cluster, "--replace", f"{old}={id_of(wiped)}", nodes=cluster.nodes[1:], flags=())
        self.names("is being replaced", "the number of copies left is not known")
        self.assertNotIn("current W are safe", self.browser.text())

    def test_a_full_partition(self):
        cluster = self.enterContext(Cluster(3, {"limits": {"partition_rows": 1000}}))
        cluster.create_keyspace("orders", n=3, partition_until=b":")
        self.watch(cluster)
        cluster.nodes[0].session([{"put": kv_pb2.PutRequest(keyspace="orders", key=f"{MARKUP}:{i}".encode())} for i in range(1000)])
        self.names("a partition that is full", "gyre node stats")
        self.inspect("partition", "keyspaces", f"{MARKUP}: orders 100%", "until :")

    def test_damage_that_waits_for_an_operator(self):
        cluster = self.enterContext(Cluster(3))
        self.watch(cluster)
        self.assertEqual(cluster.cli("node", "verify").code, 0)
        os.truncate(os.path.join(cluster.nodes[0].data_dir, "store/CURRENT"), 3)
        self.assertEqual(cluster.cli("node", "verify").code, 1)
        self.names("has a damaged store", "CURRENT is damaged", "not rebuilt yet, because a rebuild cannot")
        self.inspect("damage", "repair", "Since last scrub", "Rows healed")

    def test_a_disk_that_refuses(self):
        disks = self.enterContext(SmallDisks(1))
        cluster = self.enterContext(Cluster(3, {"limits": {"disk_reserve_bytes": "8MiB"}}, data_dirs=[None, disks.paths[0], None]).named())
        self.watch(cluster)
        disks.fill(0, spare=12 << 20)
        self.names("node-2 is running out of disk", "12 MiB of 160 MiB are free")
        disks.fill(0, spare=4 << 20)
        self.names("node-2 refuses writes", "The other replicas accept the writes", "less than the reserve", "df -h")
        self.inspect("disk", "nodes")
        disks.free(0)
        self.names(QUIET)

    def test_a_movement_by_the_commands_of_the_page(self):
        cluster = self.enterContext(Cluster(3))
        cluster.create_keyspace("empty", n=3)
        cluster.nodes[0].session([{"put": kv_pb2.PutRequest(key=b"%d" % i, value=b"v")} for i in range(20_000)])
        self.watch(cluster)
        self.names(f"({id_of(add_node(cluster))[:8]}) waits to be added", "gyre cluster plan --add")
        self.inspect("movement-before", "movement", "No rebalance is under way")
        cluster.cli("cluster", "moves", "rate", "51200")
        self.browser.go("overview")
        self.assertNotIn("has not reported", self.follow(cluster, "gyre cluster plan"))
        self.follow(cluster, "gyre cluster apply", without="--wait")
        self.names("Recovering:", "Nodes are fetching", "gyre cluster moves pause")
        self.inspect("movement", "movement", "about 4m")  # 15,000 rows, each of which counts as 1 KiB
        self.browser.go("overview")
        self.follow(cluster, "gyre cluster moves pause")
        self.names("A rebalance is paused", "gyre cluster moves resume")
        cluster.cli("cluster", "moves", "rate", "100000000")
        self.follow(cluster, "gyre cluster moves resume")
        self.browser.go("movement")
        self.browser.sees("Healthy: 4 of 4 nodes are up.", "No rebalance is under way", seconds=120)

    def test_with_tls_a_certificate_that_ends_tomorrow(self):
        cluster = self.enterContext(SecuredCluster(3))
        node = cluster.nodes[1]
        self.assertEqual([node.http(path)[0] for path in ("/", "/api/cluster", "/api/keys")], [403, 404, 404])
        self.watch(cluster, *cluster.authority.flags(cluster.admin))
        cluster.authority.make("node", node.id, "127.0.0.1", "--days", "1")
        self.names(f"({node.id[:8]}) has a certificate that expires in 23h59m", f"certs node {node.id} 127.0.0.1")
        self.inspect("certificate", "nodes", "364d23h")
        self.browser.go("deletes")
        self.assertIn(node.id, self.follow(cluster, "gyre cluster status"))
        cluster.nodes[2].kill()
        self.names(f"({cluster.nodes[2].id[:8]}) is down", "has a certificate")
        self.inspect("certificate-killed", "overview")
        # This comes last, because the status reports the denied call.
        self.assertEqual(cluster.cli("console", user=cluster.authority.user("client", "app")).code, 7)

    def test_a_thousand_nodes_and_a_console_that_ends(self):
        _, endpoint, _ = self.enterContext(large_cluster())
        with console(endpoint) as address:
            self.browser.open(address)
            self.inspect("large", "overview", "3 nodes are down", "Every key has a quorum", "All are in zone zone-0", "UNAVAILABLE")
            self.assertRegex(self.browser.text(), r"Calls, on [0-9]+ of 1,000 nodes")
            self.inspect("large-ring", "ring", "128,000 tokens", "25 of 1,000")
            self.browser.go("keyspaces")
            self.browser.find("input")[0].send_keys("<B")
            self.inspect("large-keyspaces", "keyspaces", f"{MARKUP} 3, quorum, quorum siblings – 100,000,000")
        self.names("The console does not answer.", "open the new address that it prints")


class FromTheTerminal(ClusterTest):
    NODES = 1

    def status_of(self, address, path=None, method="GET", **headers):
        parts = urllib.parse.urlsplit(address)
        connection = http.client.HTTPConnection(parts.netloc, timeout=10)
        self.addCleanup(connection.close)
        connection.request(method, path or parts.path + "api/keys", headers=headers)
        return connection.getresponse().status

    def test_strangers_get_nothing(self):
        address = self.enterContext(console(self.nodes[0].address))
        self.assertRegex(address, r"^http://127\.0\.0\.1:\d+/[0-9a-f]{32}/$")
        self.assertEqual(self.status_of(address), 200)
        self.assertEqual(self.status_of(address, "/api/cluster"), 403)
        self.assertEqual(self.status_of(address, Host="other.example"), 403)
        self.assertEqual(self.status_of(address, Origin="http://other.example"), 403)
        self.assertEqual(self.status_of(address, method="POST"), 404)

    def test_a_port_that_is_taken(self):
        self.assert_exit(1, self.cluster.cli("console", "--port", str(self.nodes[0].http_port)), "choose another --port")

    def test_the_browser_gets_the_token_by_a_private_file(self):
        folder = pathlib.Path(self.cluster.directory)
        (folder / "xdg-open").write_text(f'#!/bin/sh\nln -s "$1" {folder}/opened\n')
        (folder / "xdg-open").chmod(0o755)
        desktop = {**ENVIRONMENT, "DISPLAY": ":none", "PATH": f"{folder}:{ENVIRONMENT['PATH']}"}
        _, line = self.enterContext(running(GYRE, "--endpoints", self.nodes[0].address, "console", environment=desktop))
        address, opened = line.decode().strip(), folder / "opened"
        wait_until("the browser is started", opened.exists)
        self.assertEqual(opened.stat().st_mode & 0o777, 0o600)
        self.assertIn(f'url={address}"', opened.read_text())
        self.assertEqual(self.status_of(address), 200)
        wait_until("the file is gone", lambda: not opened.exists())


if __name__ == "__main__":
    unittest.main()
