"""The waiters for a lock on real nodes: what a crowd costs, how waiters end, and the last release beside them."""

import os
import signal
import unittest

from cases import ClusterTest
from cluster import GYRE, GYRED, Cluster, run, wait_until
from releases import needs_programs
from secured import SecuredCluster
from watching import Printing

CROWD = os.path.join(os.path.dirname(GYRED), "tests/integration/crowd")


def calls(cluster):
    lines = (line for node in cluster.nodes for line in node.http("/metrics", seconds=30)[1].splitlines())
    return sum(float(line.split()[-1]) for line in lines if line.startswith(("gyre_requests_total", "gyre_watch_questions_total")))


def check_crowd(test, cluster, waiters, clients):
    before = calls(cluster)
    result = run([CROWD, cluster.nodes[0].address, "once", str(waiters), str(clients)], seconds=300)
    cost = (calls(cluster) - before) / waiters
    print(f"{waiters} waiters of {clients} clients: {cost:.0f} calls a turn, {result.seconds:.1f} s")
    test.assertEqual(result.code, 0, f"there was a second holder: {result}")
    test.assertLessEqual(cost, 60)


def waiter(test, cluster, key, *command, program=GYRE, flags=()):
    """A `gyre lock` that has joined the queue."""
    words = [program, "--endpoints", cluster.endpoints(), *flags, "-k", "exact", "lock", key, "--", *command]
    started = test.enterContext(Printing(["env", "--default-signal", *words]))
    test.assertIn(b"waiting: the lock is held", started.process.stderr.readline())
    return started


class ThreeNodes(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("exact", n=3, conflict="linearizable")

    def queue_of(self, key):
        return [row.key for row in self.nodes[0].scan(keyspace="exact", prefix=b".gyre-") if b":" + key in row.key]

    def test_a_turn_costs_at_most_sixty_calls(self):
        for waiters, clients in ((10, 10), (100, 20), (300, 1)):
            check_crowd(self, self.cluster, waiters, clients)

    def test_a_waiter_leaves_the_queue_before_it_dies_of_a_signal(self):
        self.nodes[0].put(b"signals", b"another", keyspace="exact")
        waiters = {number: waiter(self, self.cluster, "signals", "true") for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}
        self.assert_exit(4, self.cluster.cli("-k", "exact", "lock", "signals", "--wait", "1s", "--", "true"), "another")
        self.assertEqual(len(self.queue_of(b"signals")), 3)
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            waiters[number].process.send_signal(number)
            self.assertEqual(waiters[number].end(), (-number, ""))
        self.assertEqual(self.queue_of(b"signals"), [])

    def test_killed_and_paused_waiters_are_skipped(self):
        self.nodes[0].put(b"skips", b"another", keyspace="exact")
        killed, paused, last = (waiter(self, self.cluster, "skips", "true") for _ in range(3))
        killed.process.kill()
        paused.process.send_signal(signal.SIGSTOP)
        self.nodes[0].delete(b"skips", keyspace="exact")
        self.assertEqual(last.end(), (0, ""))
        paused.process.send_signal(signal.SIGCONT)
        self.assertEqual(paused.end(), (0, ""))
        self.assertEqual(self.queue_of(b"skips"), [])

    @needs_programs("CLI_RELEASED")
    def test_holders_of_this_release_and_the_last_exclude_each_other(self):
        programs = [GYRE, os.environ["CLI_RELEASED"]] * 4
        self.nodes[0].put(b"mixed", b"another", keyspace="exact")
        alone = ["sh", "-c", 'mkdir "$0" && sleep 0.05 && rmdir "$0"', os.path.join(self.cluster.directory, "held")]
        waiters = [waiter(self, self.cluster, "mixed", *alone, program=program) for program in programs]
        self.nodes[0].delete(b"mixed", keyspace="exact")
        self.assertEqual([each.end() for each in waiters], [(0, "")] * len(programs))


class Unusual(unittest.TestCase):
    def test_a_crowd_that_reaches_only_one_port(self):
        cluster = self.enterContext(Cluster(3).hidden())
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        check_crowd(self, cluster, 100, 4)

    def test_waiters_that_may_not_watch_queue_on_a_single_node(self):
        cluster = self.enterContext(SecuredCluster(1, permissions=["shop exact read+write+delete"]))
        node = cluster.nodes[0]
        cluster.create_keyspace("exact", n=1, conflict="linearizable", partition_until=b":")
        shop = cluster.authority.flags(cluster.authority.user("client", "shop"))
        node.put(b"job", b"another", keyspace="exact")
        waiters = [waiter(self, cluster, "job", "true", flags=shop) for _ in range(4)]
        wait_until("the lock, the counter and three places exist", lambda: len(node.scan(keyspace="exact")) == 5)
        node.delete(b"job", keyspace="exact")
        self.assertEqual([each.end() for each in waiters], [(0, "")] * 4)
        self.assertEqual(node.scan(keyspace="exact"), [])


if __name__ == "__main__":
    unittest.main()
