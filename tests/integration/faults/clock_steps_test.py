"""Wall clocks step for ten seconds beside writes, and leave no trace.

CLOCK_STEPS=full tries every kind of step on every kind of cluster, and waits a minute after each. That takes six minutes.
CLOCK_STEPS=none is the control: the short form with steps of 0.
"""

import concurrent.futures
import contextlib
import itertools
import os
import time
import unittest

import grpc

from backing_up import ALL
from cluster import wait_until
from wall_clocks import HOUR, YEAR, WallClock, cluster_with, need_wall_clocks, true_ms

MODE = os.environ.get("CLOCK_STEPS", "short")
SCALE = {"short": 1, "full": 1, "none": 0}[MODE]
STEP_SECONDS = 10
# The clusters of a round run side by side. Each is (nodes, how many of their clocks step, by how many seconds).
if MODE == "full":
    REST_SECONDS = 60
    ROUNDS = [[(1, 1, step), (3, 3, step), (3, 1, step)] for step in (HOUR, -HOUR, YEAR, -YEAR)]
else:
    REST_SECONDS = 1
    ROUNDS = [[(1, 1, YEAR), (1, 1, -HOUR), (3, 3, HOUR), (3, 3, -YEAR), (3, 1, YEAR)]]

DRIFT_MS = 2000  # the default of limits.clock_drift_ms
LONG_TTL_MS = 30 * 60 * 1000  # longer than the test, and shorter than a step
LOCK_TTL_MS = 2000
KEYSPACES = {"carts": "siblings", "sessions": "last-write-wins", "locks": "linearizable"}
TEST = unittest.TestCase()


def try_lock(node, key):
    """None while it is held, or while the node has not checked its clock."""
    try:
        return node.put(key, b"mine", keyspace="locks", if_absent=True, ttl_ms=LOCK_TTL_MS)
    except grpc.RpcError as error:
        if error.code() not in (grpc.StatusCode.ABORTED, grpc.StatusCode.UNAVAILABLE):
            raise
        return None


def assert_between(what, earliest_ms, told_ms, latest_ms):
    assert earliest_ms - DRIFT_MS <= told_ms <= latest_ms + DRIFT_MS, f"{what} is off by {(told_ms - latest_ms) / 1000:.0f} s"


class Trial:
    """One cluster, and what is done to it. Its first node always has the clock that steps."""

    def __init__(self, stack, nodes, stepping, seconds):
        self.seconds = seconds * SCALE
        self.name = f"{stepping} of {nodes} clocks, {self.seconds:+} s"
        self.clock = stack.enter_context(WallClock())
        self.cluster = stack.push(cluster_with(self.clock, nodes, stepping))
        self.nodes = self.cluster.nodes
        self.expiring = []  # (keyspace, key, when it was sent, when it was acknowledged)
        self.context_bytes = 0
        for node in self.nodes:
            node.start()

    def prepare(self):
        self.cluster.start()
        for name, conflict in KEYSPACES.items():
            self.cluster.create_keyspace(name, n=len(self.nodes), conflict=conflict)
        for node in self.nodes:
            wait_until("the node has checked its clock", lambda: try_lock(node, b"first-%d" % node.index))
            self.write(node)
        self.context_bytes = self.update_often(b"cart")

    def update(self, node, key):
        context = node.get(key, keyspace="carts", r=ALL).context
        return node.put(key, b"milk", keyspace="carts", context=context, w=ALL).context

    def update_often(self, key):
        """Returns the size of the last context."""
        return [len(self.update(node, key)) for node in self.nodes * 5][-1]

    def write(self, node):
        self.update(node, b"cart")
        node.put(b"session", b"old", keyspace="sessions")
        for keyspace in KEYSPACES:
            key, sent_ms = b"expiring-%d" % len(self.expiring), true_ms()
            node.put(key, b"v", keyspace=keyspace, ttl_ms=LONG_TTL_MS)
            self.expiring.append((keyspace, key, sent_ms, true_ms()))

    def load(self, seconds):
        """Goes on after a failure, so that the step lasts its time. Then it raises the first."""
        failures = []
        end = time.monotonic() + seconds
        nodes = itertools.cycle(self.nodes)
        while time.monotonic() < end:
            node = next(nodes)
            try:
                self.write(node)
                self.assert_expiries(node, self.expiring[:len(KEYSPACES)])
                assert_between("Topology.now_ms", true_ms(), node.topology().now_ms, true_ms())
            except (grpc.RpcError, AssertionError) as error:
                failures.append(error)
            time.sleep(0.2)
        if failures:
            raise failures[0]

    def assert_expiries(self, node, written):
        for keyspace, key, sent_ms, acknowledged_ms in written:
            values = node.get(key, keyspace=keyspace).values
            assert values, f"{key} of {keyspace} has expired early"
            assert_between(f"the expiry of {key} of {keyspace}", sent_ms, values[0].expires_at_ms - LONG_TTL_MS, acknowledged_ms)

    def serves_during_the_step(self):
        self.clock.set_ahead(self.seconds)
        try:
            self.load(STEP_SECONDS)
        finally:
            self.clock.set_ahead(0)

    def serves_after_the_step(self):
        self.load(REST_SECONDS)

    def no_value_expires_early(self):
        self.assert_expiries(self.nodes[0], self.expiring)

    def locks_last_their_ttl(self):
        sent_ms = true_ms()
        lock = try_lock(self.nodes[0], b"leader")
        assert lock, "a free lock is refused"
        assert_between("the expiry of the lock", sent_ms, lock.expires_at_ms - LOCK_TTL_MS, true_ms())
        wait_until("the lock passes on", lambda: try_lock(self.nodes[-1], b"leader"))
        TEST.assertGreaterEqual(true_ms(), sent_ms + LOCK_TTL_MS - 5)  # nodes round to milliseconds

    def contexts_are_as_small_as_before(self):
        for key in (b"cart", b"new-cart"):
            TEST.assertLessEqual(self.update_often(key), self.context_bytes, key)

    def later_puts_win(self):
        for node in self.nodes:
            node.put(b"session", b"by-%d" % node.index, keyspace="sessions", w=ALL)
            TEST.assertEqual(node.values(b"session", keyspace="sessions", r=ALL), [b"by-%d" % node.index])

    # A is down while C writes, so it cannot hand its hint to C. C's put has then seen nothing, and wins only by its time.
    def put_through_a_alone(self):
        a, b, c = self.nodes
        self.cluster.kill_all([b, c])
        try:
            a.put(b"missed", b"earlier", keyspace="sessions", w={"count": 1})
        finally:
            a.kill()
            for node in self.nodes:
                node.close()  # its old channel would take seconds to connect again

    def put_through_c(self):
        _, b, c = self.nodes
        for node in (b, c):
            node.wait_serving()
        self.cluster.wait_connected([b, c])
        TEST.assertEqual(c.values(b"missed", keyspace="sessions"), [])
        c.put(b"missed", b"later", keyspace="sessions")

    def the_put_that_missed_the_earlier_one_wins(self):
        self.nodes[0].wait_serving()
        self.cluster.wait_connected()
        TEST.assertEqual(self.nodes[0].values(b"missed", keyspace="sessions", r=ALL), [b"later"])


class Steps(unittest.TestCase):
    def side_by_side(self, trials, *phases):
        with concurrent.futures.ThreadPoolExecutor(len(trials)) as pool:
            for phase in phases:
                for trial, outcome in [(trial, pool.submit(phase, trial)) for trial in trials]:
                    with self.subTest(f"{trial.name}: {phase.__name__}"):
                        outcome.result()

    def test_a_step_of_ten_seconds_leaves_no_trace(self):
        for shapes in ROUNDS:
            with contextlib.ExitStack() as stack:
                trials = [Trial(stack, *shape) for shape in shapes]
                self.side_by_side(trials, Trial.prepare, Trial.serves_during_the_step, Trial.serves_after_the_step,
                                  Trial.no_value_expires_early, Trial.locks_last_their_ttl, Trial.contexts_are_as_small_as_before,
                                  Trial.later_puts_win)
                trios = [trial for trial in trials if len(trial.nodes) == 3]
                self.side_by_side(trios, Trial.put_through_a_alone)
                for trial in trios:  # only the main thread may start nodes
                    for node in trial.nodes[1:]:
                        node.start()
                self.side_by_side(trios, Trial.put_through_c)
                for trial in trios:
                    trial.nodes[0].start()
                self.side_by_side(trios, Trial.the_put_that_missed_the_earlier_one_wins)


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
