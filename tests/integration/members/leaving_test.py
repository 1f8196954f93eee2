"""A member that leaves takes nothing along: what it alone took while the others could not be reached is handed over before
`cluster apply --wait` returns, or, if it was removed while it was away, when it is started again."""

import itertools
import json
import os
import unittest

import grpc

from cases import ClusterTest
from cluster import Cluster, kv_pb2, wait_until
from moving import add_node, change, holders, id_of, plan, wait_converged

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
ONE = kv_pb2.Replicas(name=kv_pb2.Replicas.ONE)
ROUNDS = int(os.environ.get("LEAVE_ROUNDS", "1"))
KEYS = int(os.environ.get("LEAVE_KEYS", "3000"))


class Leaving(ClusterTest):
    @classmethod
    def setUpClass(cls):
        """Each test has a cluster of its own, as it changes who the members are."""

    def setUp(self):
        self.names = itertools.count()
        self.cluster = self.enterContext(Cluster(4))
        self.cluster.make_default_sloppy()  # so that one member takes writes of any key
        self.nodes = self.cluster.nodes

    def write_alone(self, alone, members):
        """Writes that one member takes while it reaches no other. Returns the keys that it acknowledged, and the others."""
        others = [node for node in members if node is not alone]
        for node in others:
            node.pause()
        addresses = {node.address for node in others}
        wait_until("it holds the others for away", lambda: all(
            n.state != kv_pb2.Node.UP for n in alone.topology().nodes if n.address in addresses))
        name = next(self.names)
        keys = [b"alone-%d-%d" % (name, i) for i in range(KEYS)]
        replies = alone.session([{"put": kv_pb2.PutRequest(key=key, value=b"only here", w=ONE)} for key in keys],
                                timeout_ms=20_000)
        acked = [key for key, reply in zip(keys, replies) if reply.code == 0]
        self.assertGreater(len(acked), KEYS * 0.9)
        return acked, others

    def resume(self, others):
        for node in others:
            node.resume()

    def missing(self, nodes, keys):
        calls = [{"get": kv_pb2.GetRequest(key=key, r=ALL)} for key in keys]
        replies = nodes[0].session(calls, timeout_ms=20_000)
        return [key for key, reply in zip(keys, replies) if [v.value for v in reply.get.values] != [b"only here"]]

    def assert_ends_by_itself(self, node):
        """It says that it may go, and why it never comes back."""
        self.assertEqual(node.process.wait(60), 3, node.log_tail())
        node.process = None
        self.assertIn("has handed over what only it had", node.log_tail())

    def test_who_is_removed_or_replaced_may_be_stopped_when_apply_returns(self):
        for round_ in range(ROUNDS):
            for replaced in (False, True):
                leaver = self.nodes[0]
                old = id_of(leaver)
                members = list(self.nodes)
                spare = add_node(self.cluster)
                if not replaced:  # so that the next round has as many members
                    change(self.cluster, "--add", id_of(spare))
                    members.append(spare)
                    self.cluster.wait_connected(members)
                keys, others = self.write_alone(leaver, members)
                self.resume(others)
                self.cluster.wait_connected(members)
                how = ("--replace", f"{old}={id_of(spare)}") if replaced else ("--remove", old)
                _, path = plan(self.cluster, *how, nodes=others)
                applied = self.cluster.cli("cluster", "apply", path, "--wait", nodes=others, seconds=240)
                self.assert_exit(0, applied)
                self.assertIn(f"node {old} has left and handed over all that it had: it may be stopped",
                              applied.stdout.decode())
                leaver.kill()
                self.nodes.remove(leaver)
                self.cluster.wait_connected()
                self.assertEqual(self.missing(self.nodes, keys), [], f"round {round_}")

    def test_who_was_removed_while_it_was_away_hands_over_when_it_is_started_again(self):
        for round_ in range(ROUNDS):
            leaver = self.nodes[-1]
            old = id_of(leaver)
            keys, others = self.write_alone(leaver, self.nodes)
            leaver.kill()
            self.resume(others)
            self.nodes.remove(leaver)
            self.cluster.wait_connected()
            spare = add_node(self.cluster)
            made, path = plan(self.cluster, "--replace", f"{old}={id_of(spare)}", nodes=others)
            told = [warning for warning in made["warnings"] if "is lost unless it is started again" in warning]
            self.assertEqual(len(told), 1, made["warnings"])
            applied = self.cluster.cli("cluster", "apply", path, "--wait", nodes=others, seconds=240)
            self.assert_exit(0, applied)
            self.assertIn("has left and is down", applied.stdout.decode())
            self.assertGreater(len(self.missing(self.nodes, keys)), 0, "else there is nothing to be handed over")

            leaver.start()
            self.assert_takes_nothing(leaver)
            self.assert_ends_by_itself(leaver)
            self.assertEqual(self.missing(self.nodes, keys), [], f"round {round_}")
            leaver.start()
            self.assert_ends_by_itself(leaver)
            wait_until("nobody waits for it any more", lambda: not self.leavers(others))
            wait_converged(self.cluster)

    def leavers(self, nodes):
        return [leaver for leaver in json.loads(self.cluster.cli("-o", "json", "cluster", "status", nodes=nodes).stdout)["leavers"]
                if not leaver["handed_over"]]

    def assert_takes_nothing(self, node):
        """From its start to its end it takes no write, and answers no read from what it has."""
        asked = 0
        while node.running():
            for call in (lambda: node.put(b"late", b"value", w=ONE, timeout=1), lambda: node.get(b"late", r=ONE, timeout=1)):
                code, answer = self.status(call)
                self.assertIsNotNone(code, answer)
                asked += code == grpc.StatusCode.UNAVAILABLE
        self.assertGreater(asked, 0)

    def test_a_node_that_starts_alone_is_not_ready_before_it_could_ask_the_others(self):
        self.nodes[0].put(b"key", b"value", w=ALL)
        first = next(node for node in self.nodes if holders([node], b"key"))
        second = next(node for node in self.nodes if node is not first)
        self.cluster.kill_all()
        first.start()
        wait_until("it says what it waits for", lambda: "still belongs to the cluster" in first.http("/readyz")[1])
        # The first attempt may meet the connection of its last life.
        wait_until("it says so to clients", lambda: "still belongs to the cluster" in str(self.status(first.get, b"key", r=ONE)))
        first.wait_ready()
        self.assertEqual(first.values(b"key", r=ONE), [b"value"])
        second.start()
        second.wait_ready()
        self.assertNotIn("answers clients all the same", second.log())
        self.cluster.start()


if __name__ == "__main__":
    unittest.main(verbosity=2)
