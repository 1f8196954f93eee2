"""Nodes are upgraded one after the other, and may go back: neighbouring releases serve together, and no older one."""

import concurrent.futures
import itertools
import os
import subprocess
import threading
import time
import unittest

import grpc

import fronts
import http_gateway
from backing_up import Repository, contents
from bank import BALANCE, STREAM, add, open_accounts, total
from cases import ClusterTest
from cluster import (CALL_SECONDS, DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, Cluster, admin_pb2, admin_pb2_grpc, kv_pb2, kv_pb2_grpc,
                     peer_pb2, run, wait_until)
from losing import said
from moving import id_of, wait_converged
from releases import needs_programs
from watching import Printing

OLDER = os.environ.get("GYRED_RELEASED", "")
LOAD = os.path.join(os.path.dirname(GYRED), "tests/integration/steady_load")
REFUSED = "gyre_peer_messages_refused_total"
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)


@needs_programs("GYRED_RELEASED")
class Upgrade(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3)
        self.written = {}

    def use(self, node, program):
        node.stop()
        node.program = program
        self.cluster.start()

    def write_and_read(self, stage):
        """By way of each node, on all replicas: so every link carries stores, confirmations and reads. None is refused."""
        refused = [node.metric(REFUSED) for node in self.cluster.nodes]  # links that came before their node had joined
        for node in self.cluster.nodes:
            for number in range(20):
                key = f"{stage}-{node.index}-{number}".encode()
                node.put(key, key, w=ALL)
                self.written[key] = [key]
        for node in self.cluster.nodes:
            self.assertEqual({row.key: [value.value for value in row.values] for row in node.scan()}, self.written)
        self.assertEqual([node.metric(REFUSED) for node in self.cluster.nodes], refused)

    def test_one_after_the_other_and_back(self):
        for node in self.cluster.nodes:
            node.program = OLDER
        with self.cluster:
            self.write_and_read("older")
            for node in self.cluster.nodes:
                self.use(node, GYRED)
                self.write_and_read(f"up-{node.index}")
            self.use(self.cluster.nodes[0], OLDER)
            self.write_and_read("back")


class Clients:
    """`gyre` and both gateways of one release. Each of them counts up a number of its own, and must get every sum right."""

    def __init__(self, test, cluster, name, gyre, dynamodb, http):
        self.test, self.cluster, self.name, self.program = test, cluster, name, gyre
        self.tables = fronts.Unsigned(test.enterContext(fronts.Front(cluster, program=dynamodb)).port)
        self.account, = open_accounts(self.tables, name, 1, **STREAM)
        self.http = test.enterContext(http_gateway.Gateway(cluster, program=http))
        self.rounds = 0

    def command(self, *words):
        return [self.program, "--endpoints", self.cluster.endpoints(), *words]

    def gyre(self, *words):
        result = run(self.command(*words), seconds=90)
        self.test.assertEqual(result.code, 0, (self.name, words, result))
        return result.stdout.strip()

    def ask(self, method, path, body=None):
        response = self.http.ask(method, path, body)
        self.test.assertEqual(response.status, 200, (self.name, method, path, response.body))
        return response

    def count_until(self, ended):
        for count in itertools.count(1):
            text = b"%d" % count
            self.test.assertEqual(self.gyre("-k", "exact", "add", f"{self.name}-gyre", "1"), text)
            self.tables.must("TransactWriteItems", TransactItems=[add(self.account, 1)])
            self.test.assertEqual(total([self.tables.must("GetItem", **self.account, ConsistentRead=True)["Item"]]), BALANCE + count)
            self.test.assertEqual(self.ask("POST", f"exact/{self.name}-http?add=1").json()["value"], count)
            self.ask("PUT", f"default/{self.name}-{count}", text)
            self.test.assertEqual(self.gyre("get", f"{self.name}-{count}"), text)
            self.test.assertEqual(self.ask("GET", f"default/{self.name}-{count}").body, text)
            self.rounds = count
            if ended.wait(0.05):
                return

    def try_other_commands(self):
        same, keyspace, node = self.test.assertEqual, f"of-{self.name}", self.cluster.nodes[0]
        self.gyre("keyspace", "create", keyspace, "--conflict", "linearizable")
        self.cluster.wait_epoch(max(each.topology().layout_epoch for each in self.cluster.nodes))
        with Printing(self.command("-o", "json", "-k", keyspace, "watch")) as watch:
            wait_until("the watch has listed", lambda: '"listed"' in watch.line())
            self.gyre("-k", keyspace, "put", "key", "first", "--if-absent")
            wait_until("the watch has the put", lambda: '"first"' in watch.line())
        same(self.http.ask("PUT", f"{keyspace}/key", b"second", {"If-None-Match": "*"}).status, 412)
        same(self.gyre("-k", keyspace, "scan", "--keys-only"), b"key")
        same(self.gyre("-k", "exact", "lock", "job", "--", "echo", "held"), b"held")
        repository = Repository(os.path.join(self.cluster.directory, keyspace), program=[self.program])
        same(repository.backup(self.cluster)["held"], True)
        self.gyre("keyspace", "drop", keyspace, "--yes")
        repository.restore(self.cluster, "--only", keyspace)
        same(contents(node, keyspace), {b"key": [(b"first", 0)]})
        self.gyre("cluster", "claim-stop", node.address, "--wait")
        self.gyre("cluster", "release-stop", id_of(node))
        self.gyre("cluster", "status", "--wait")


@needs_programs("GYRED_RELEASED", "CLI_RELEASED", "FRONT_RELEASED", "HTTP_RELEASED")
@unittest.skipUnless(os.path.exists(fronts.PROGRAM) and os.path.exists(http_gateway.PROGRAM), "this build lacks a gateway")
class UpgradeUnderLoad(unittest.TestCase):
    def test_no_call_of_either_release_fails(self):
        cluster = Cluster(3)
        for node in cluster.nodes:
            node.program = OLDER
        self.enterContext(cluster)
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        new = Clients(self, cluster, "new", GYRE, fronts.PROGRAM, http_gateway.PROGRAM)
        old = Clients(self, cluster, "old", *(os.environ[f"{each}_RELEASED"] for each in ("CLI", "FRONT", "HTTP")))
        new.try_other_commands()

        load = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, LOAD, cluster.nodes[0].address, "15"],
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT))
        self.addCleanup(load.kill)
        self.assertEqual(load.stdout.readline(), "ready\n")
        ended, pool = threading.Event(), self.enterContext(concurrent.futures.ThreadPoolExecutor(2))
        self.addCleanup(ended.set)
        counting = {clients: pool.submit(clients.count_until, ended) for clients in (new, old)}

        def await_whole_round():
            for clients, future in counting.items():
                wanted = clients.rounds + 2
                wait_until(f"the {clients.name} clients go on", lambda: future.result() if future.done() else clients.rounds >= wanted)

        await_whole_round()
        for index, program in ((0, GYRED), (1, GYRED), (2, GYRED), (1, OLDER), (1, GYRED)):
            node = cluster.nodes[index]
            said(cluster, "cluster", "can-restart", node.address, "--wait")
            node.stop()
            node.program = program
            cluster.start()
            await_whole_round()
        ended.set()
        for future in counting.values():
            future.result()
        noticed = load.communicate(timeout=60)[0]
        self.assertEqual(load.returncode, 0, noticed)
        old.try_other_commands()


class Disguise(kv_pb2_grpc.KvServicer, admin_pb2_grpc.AdminServicer):
    """Describes a cluster as its `node` does, but with another version and address. It implements no other call."""

    def __init__(self, node, version, address):
        self.node, self.version, self.address = node, version, address

    def disguised(self, reply):
        for node in reply.topology.nodes:
            node.facts.version, node.address = self.version, self.address
        return reply

    def Topology(self, request, _):
        return self.disguised(self.node.kv.Topology(request, timeout=CALL_SECONDS))

    def ClusterStatus(self, request, _):
        return self.disguised(self.node.admin.ClusterStatus(request, timeout=CALL_SECONDS))


class TooOld(ClusterTest):
    """The test plays a node of the release before the last one, so it needs no such program."""

    def setUp(self):
        super().setUp()
        major, minor, _ = map(int, run([GYRED, "--version"]).stdout.split()[1].split(b"."))
        self.version = f"{major}.{minor - 2}.0"
        self.refusal = (f"version {major}.{minor - 1}.0", f"runs {self.version}", "Upgrade all nodes by one release at a time")

    def test_gyre_refuses_it(self):
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        disguise = Disguise(self.nodes[0], self.version, address)
        kv_pb2_grpc.add_KvServicer_to_server(disguise, server)
        admin_pb2_grpc.add_AdminServicer_to_server(disguise, server)
        server.start()
        self.addCleanup(server.stop, None)
        for command in ("put key value --if-absent", "keyspace create more"):
            with self.subTest(command):
                result = run([GYRE, "--endpoints", address, "-o", "json", *command.split()])
                for words in ("FAILED_PRECONDITION", *self.refusal):
                    self.assert_json_error(1, result, words)

    def test_the_cluster_refuses_it_until_it_is_upgraded(self):
        asked, other, old = self.nodes
        old_id, topology = id_of(old), asked.topology()
        old.stop()
        head = {"cluster_id": topology.cluster_id, "from": int(old_id, 16), "format": 1}
        info = peer_pb2.NodeInfo(id=head["from"], address=old.address, peer_address=old.peer_address, weight=1,
                                 generation=int(time.time() * 1000), facts={"version": self.version})

        def advice_after_a_heartbeat():
            info.heartbeat += 1
            hello = peer_pb2.Hello(bootstrap_expect=3, known=[info], layout_epoch=topology.layout_epoch,
                                   layout_digest=int(topology.layout_digest, 16))
            for node in (asked, other):
                node.peer.Tell(peer_pb2.ControlMessage(**head, from_address=old.peer_address, hello=hello), timeout=CALL_SECONDS)
            status = asked.admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=CALL_SECONDS)
            return [(advice.kind, advice.nodes) for advice in status.advice]

        wait_until("the status advises the upgrade", lambda: advice_after_a_heartbeat() == [("upgrade", [old_id])])
        asked.wait_logged(f"runs {self.version} and gets no link")
        link = asked.peer.Link(iter([peer_pb2.Frame(**head)]), timeout=CALL_SECONDS)
        self.assert_status(grpc.StatusCode.FAILED_PRECONDITION, self.refusal, list, link)
        self.assert_status(grpc.StatusCode.FAILED_PRECONDITION, self.refusal, self.cluster.create_keyspace, "more", n=3)
        asked.put(b"meanwhile", b"kept")

        self.cluster.start()
        wait_converged(self.cluster)
        self.assertEqual(old.values(b"meanwhile", r=ALL), [b"kept"])
        self.cluster.create_keyspace("more", n=3)


if __name__ == "__main__":
    unittest.main()
