"""`gyre watch` and the waiters for a lock, on real nodes. With WATCH_AT_SIZE=1 it also runs the cases that take minutes."""

import collections
import json
import os
import pathlib
import signal
import threading
import time
import unittest

import grpc

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, GYRED, Cluster, kv_pb2, kv_pb2_grpc, open_channel, run, wait_until
from losing import put_keys, set_rate, wipe_store
from moving import add_node, change, id_of
from releases import needs_programs
from secured import SecuredCluster
from terminal import Terminal
from watching import Printing, Watch

CROWD = os.path.join(os.path.dirname(GYRED), "tests/integration/crowd")
AT_SIZE = "WATCH_AT_SIZE" in os.environ
TURNS = 400 if AT_SIZE else 160
ENTRIES = "gyre_watch_entries_total"
WAITING = "gyre_watch_questions_waiting"


def total(cluster, name):
    """Of all series that begin so, on all nodes."""
    lines = (line for node in cluster.nodes for line in node.http("/metrics")[1].splitlines())
    return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


def gets(cluster):
    return total(cluster, 'gyre_request_seconds_count{operation="get"')


def events_of_puts(watch, node, prefix, **fields):
    """Puts 100 new keys, and returns the events until the watch has them all."""
    keys = {b"%s%d" % (prefix, i) for i in range(100)}
    for key in keys:
        node.put(key, b"v", **fields)
    return watch.until(lambda copy: keys <= copy.keys())


def wait_asked(node):
    """Until a watcher has dealt with what that node has told it."""
    wait_until(f"a watcher waits at node {node.index}", lambda: node.metric(WAITING) > 0)


class Watching(ClusterTest):
    SETTINGS = {"limits": {"watch_bytes": "64KiB"}}

    def watch(self, *words):
        return [GYRE, "--endpoints", self.cluster.endpoints(), "--timeout", "30s", "watch", *words]

    def test_a_change_costs_an_entry_on_each_replica_and_none_without_a_watch(self):
        self.cluster.create_keyspace("counted", n=3)
        entries = total(self.cluster, ENTRIES)
        put_keys(self.nodes[0], "before", 10, "counted")
        self.assertEqual(total(self.cluster, ENTRIES), entries)
        watch = self.enterContext(Watch(self.cluster, "-k", "counted"))
        self.assertEqual(watch.until(), ["reset", *["put"] * 10, "listed"])
        before = gets(self.cluster)
        self.assertEqual(events_of_puts(watch, self.nodes[0], b"k", keyspace="counted"), ["put"] * 100)
        wait_until("each replica has listed each", lambda: total(self.cluster, ENTRIES) == entries + 300)
        self.assertIn(gets(self.cluster) - before, range(100, 301))
        self.cluster.drop_keyspace("counted")
        code, said = watch.end()
        self.assertEqual((code, "does not exist" in said), (2, True), said)

    def test_a_terminal_gets_no_control_codes_and_ctrl_c_ends_it_quietly(self):
        terminal = Terminal(self.watch("--from-now", "--prefix", "tty"), ENVIRONMENT)
        self.addCleanup(terminal.close)
        terminal.until("started\r\n")
        self.nodes[0].put(b"tty\x07", "\x1b[2J\u009b\nreset".encode())
        terminal.until("put\ttty\\x07\t\\x1b[2J\\u009b\\x0areset\r\n")
        self.nodes[0].delete(b"tty\x07")
        terminal.until("delete\ttty\\x07\r\n")
        terminal.type("\x03")
        shown, code = terminal.read()
        self.assertEqual((shown.replace("^C", ""), code), ("", -signal.SIGINT))

    def test_a_closed_pipe_ends_it_quietly_although_nothing_changes(self):
        watch = self.enterContext(Printing(self.watch("absent")))
        self.assertEqual(watch.process.stdout.read(13), b"reset\nlisted\n")
        watch.process.stdout.close()
        self.assertEqual(watch.end(), (-signal.SIGPIPE, ""))

    def test_what_is_wrong_is_said(self):
        self.assert_exit(2, run(self.watch("key", "--prefix", "p")), "excludes")
        self.assert_exit(2, run(self.watch("-k", "missing")), "does not exist")
        ask = self.nodes[0].kv.Changes
        self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, "position", ask, kv_pb2.ChangesRequest(position=b"forged"))
        self.assert_status(grpc.StatusCode.INVALID_ARGUMENT, "4096", ask, kv_pb2.ChangesRequest(prefix=b"p" * 4097))
        forged = ask(kv_pb2.ChangesRequest()).position[:-8] + b"\x7f" * 8
        self.assertTrue(self.nodes[0].session([{"changes": kv_pb2.ChangesRequest(position=forged)}])[0].changes.gap)

    def test_one_whose_output_nobody_reads_is_reset_and_holds_up_no_write(self):
        self.cluster.create_keyspace("unread", n=3)
        self.nodes[0].put(b"large", b"v" * 500_000, keyspace="unread")
        watch = self.enterContext(Watch(self.cluster, "-k", "unread"))
        self.assertIn(b"reset", watch.process.stdout.readline())
        watch.process.stdout.peek(1)  # it prints the large value, which the pipe cannot hold
        keys = put_keys(self.nodes[0], "k" * 200, 1000, "unread")
        for node in self.nodes:
            self.assertIn(node.metric("gyre_watch_bytes"), range(65_000, 65_537))
        self.assertEqual(watch.until(lambda copy: keys <= copy.keys()), ["put", "listed", "reset", *["put"] * 1001, "listed"])

    def test_eight_contenders_take_turns(self):
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        entries = total(self.cluster, ENTRIES)
        result = run([CROWD, self.nodes[0].address, "turns", str(TURNS)], seconds=300)
        turns = [int(line) for line in result.stdout.split()]
        print(f"turns: {turns} in {result.seconds:.1f} s")
        self.assertEqual((result.code, len(turns), sum(turns)), (0, 8, TURNS), result)
        self.assertGreaterEqual(min(turns), TURNS // 16)
        self.assertGreater(total(self.cluster, ENTRIES), entries, "the waiters watch")


class Faults(unittest.TestCase):
    def test_a_death_a_restart_and_a_lost_store_of_one_node_cause_no_reset(self):
        cluster = self.enterContext(Cluster(3))
        victim, other, _ = cluster.nodes
        watch = self.enterContext(Watch(cluster))
        watch.until()
        for name, meanwhile in ((b"restart", lambda node: node.close()), (b"lost", wipe_store)):
            victim.kill()
            self.assertEqual(events_of_puts(watch, other, name + b"-dead"), ["put"] * 100)
            meanwhile(victim)
            cluster.start()
            wait_asked(victim)
            self.assertEqual(events_of_puts(watch, other, name + b"-back"), ["put"] * 100)

    def test_while_some_keys_cannot_be_read_the_changes_of_others_arrive(self):
        cluster = self.enterContext(Cluster(2))
        node, victim = cluster.nodes
        cluster.create_keyspace("spread", n=1)
        victim.kill()
        watch = self.enterContext(Watch(cluster, "-k", "spread"))
        self.assertFalse(json.loads(watch.process.stderr.readline())["up_to_date"])
        puts = [kv_pb2.PutRequest(keyspace="spread", key=b"%d" % i, strict=True) for i in range(50)]
        replies = node.session([{"put": put} for put in puts])
        missing = {put.key.decode() for put, reply in zip(puts, replies) if reply.code == 0}
        self.assertIn(len(missing), range(1, 50))
        while missing:
            missing.discard(json.loads(watch.line()).get("key"))

    def test_without_the_permission_to_scan_a_watch_ends_and_a_waiter_polls(self):
        cluster = self.enterContext(SecuredCluster(1, permissions=["shop * read+write+delete+scan"]))
        node = cluster.nodes[0]
        cluster.create_keyspace("exact", n=1, conflict="linearizable")
        shop = cluster.authority.flags(cluster.authority.user("client", "shop"))
        watch = self.enterContext(Watch(cluster, *shop))
        watch.until()
        config = pathlib.Path(node.config)
        config.write_text(config.read_text().replace("+scan", ""))
        node.process.send_signal(signal.SIGHUP)
        wait_until("the watch ends", lambda: node.put(b"cart", b"milk") and watch.process.poll() is not None)
        code, said = watch.end()
        self.assertEqual((code, "no permission to scan" in said), (7, True), said)

        node.put(b"job", b"another", keyspace="exact")
        waiter = self.enterContext(Printing([GYRE, "--endpoints", node.address, *shop, "-k", "exact", "lock", "job", "--", "true"]))
        self.assertIn(b"waiting: the lock is held", waiter.process.stderr.readline())
        node.delete(b"job", keyspace="exact")
        self.assertEqual(waiter.end(), (0, ""))

    @needs_programs("GYRED_RELEASED", "CLI_RELEASED")
    def test_beside_the_last_release_a_watch_works_and_holders_exclude_each_other(self):
        cluster = Cluster(3)
        cluster.nodes[2].program = os.environ["GYRED_RELEASED"]
        self.enterContext(cluster)
        with Watch(cluster) as watch:
            watch.until()
            self.assertIn("put", events_of_puts(watch, cluster.nodes[2], b"key"))
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        alone = ["sh", "-c", 'mkdir "$0" && sleep 0.05 && rmdir "$0"', os.path.join(cluster.directory, "held")]
        holders = [self.enterContext(Printing([program, "--endpoints", cluster.endpoints(), "-k", "exact", "lock", "job", "--", *alone]))
                   for program in (GYRE, os.environ["CLI_RELEASED"]) * 3]
        self.assertEqual([holder.end()[0] for holder in holders], [0] * 6)


class ThroughOnePort(unittest.TestCase):
    def test_polls_are_relayed_within_their_permissions_and_free_their_places(self):
        cluster = self.enterContext(SecuredCluster(3, permissions=["shop * read+scan", "guest * read"]).hidden())
        first, second, _ = cluster.nodes
        cluster.create_keyspace("spread", n=1)
        shop = cluster.authority.flags(cluster.authority.user("client", "shop"))
        with Watch(cluster, *shop, "-k", "spread", nodes=[first]) as watch:
            watch.until()
            self.assertEqual(events_of_puts(watch, second, b"k", keyspace="spread"), ["put"] * 100)
        wait_until("its polls have ended", lambda: total(cluster, WAITING) == 0)

        poll = kv_pb2.ChangesRequest(node=int(second.id, 16), relay=True, wait_ms=10_000)
        batch = kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest(changes=poll, timeout_ms=20_000)])
        for begin in (lambda: first.kv.Changes.future(poll, timeout=20), lambda: first.kv.Session(iter([batch]))):
            call = begin()
            wait_asked(second)
            call.cancel()
            wait_until("it ends before its time", lambda: second.metric(WAITING) + first.metric("gyre_watch_questions_relayed") == 0, 7)

        guest = cluster.authority.credentials(cluster.authority.user("client", "guest"))
        with open_channel(first.client_port, guest) as channel, self.assertRaisesRegex(grpc.RpcError, "no permission to scan"):
            kv_pb2_grpc.KvStub(channel).Changes(poll, timeout=20)
        for command in (["get", "k"], ["cluster", "status"]):  # The certificate names only 127.0.0.1.
            self.assertEqual(cluster.cli("--endpoints", f"localhost:{first.client_port}", *command, nodes=[]).code, 5)

    @needs_programs("GYRED_RELEASED")
    def test_polls_are_relayed_to_and_from_the_last_release(self):
        cluster = Cluster(2).hidden()
        cluster.nodes[1].program = os.environ["GYRED_RELEASED"]
        self.enterContext(cluster)
        for node in cluster.nodes:
            keyspace = f"spread-{node.index}"
            cluster.create_keyspace(keyspace, n=1)
            with Watch(cluster, "-k", keyspace, nodes=[node]) as watch:
                watch.until()
                self.assertEqual(events_of_puts(watch, node, b"k", keyspace=keyspace), ["put"] * 100)


class AtSize(unittest.TestCase):
    def test_an_added_node_causes_one_reset(self):
        cluster = self.enterContext(Cluster(3))
        watch = self.enterContext(Watch(cluster))
        watch.until()
        events_of_puts(watch, cluster.nodes[0], b"before")
        newcomer = add_node(cluster)
        change(cluster, "--add", id_of(newcomer))
        self.assertEqual(watch.until(), ["reset", *["put"] * 100, "listed"])
        wait_asked(newcomer)
        self.assertEqual(events_of_puts(watch, cluster.nodes[0], b"after"), ["put"] * 100)

    def test_a_refill_of_old_rows_is_not_listed(self):
        cluster = self.enterContext(Cluster(3))
        victim, *others = cluster.nodes
        put_keys(others[0], "old", 100_000)
        written = time.time() + 1
        wait_until("the rows are old", lambda: all(node.metric("gyre_stable_cut_seconds") > written for node in cluster.nodes), 120)
        watch = self.enterContext(Watch(cluster, "--from-now"))
        watch.until()
        set_rate(cluster, 100_000)  # or the refill would be over before the list begins
        victim.kill()
        wipe_store(victim)
        victim.start()
        victim.wait_serving()
        wait_asked(victim)
        unwatched = victim.metric("gyre_refill_keys_received_total")
        set_rate(cluster, 100_000_000)
        cluster.start()
        print(f"{unwatched:.0f} of {victim.metric('gyre_refill_keys_received_total'):.0f} rows came before the list began")
        self.assertLess(unwatched, 50_000)
        self.assertEqual(total(cluster, ENTRIES), 0)
        self.assertEqual(events_of_puts(watch, others[0], b"new"), ["put"] * 100)

    def test_ten_watchers_of_linearizable_keys_come_to_rest(self):
        cluster = self.enterContext(Cluster(3))
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        watches = [self.enterContext(Watch(cluster, "-k", "exact")) for _ in range(10)]
        for watch in watches:
            watch.until()
        for i in range(500):
            cluster.nodes[i % 3].put(b"count", b"%d" % i, keyspace="exact")
        for watch in watches:
            watch.until(lambda copy: copy == {b"count": ["499"]})
        counts = []
        for seconds in (5, 20):  # what is shown is that nothing happens
            time.sleep(seconds)
            counts.append((gets(cluster), total(cluster, "gyre_watch_questions_total")))
        self.assertGreater(counts[0][0], 0)
        self.assertEqual(counts[1], (counts[0][0], counts[0][1] + 10 * 3 * 2))

    def test_of_two_thousand_watchers_each_is_served_or_told_why_not(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        before = node.peak_bytes()
        crowd = self.enterContext(Printing([CROWD, node.address, "watchers"]))
        wait_until("the node is full", lambda: node.put(b"other", b"v") and node.metric(WAITING) == 1024, 120)
        put_keys(node, "meanwhile", 10_000)
        ends = [crowd.line() for _ in range(2000 - 1024)]
        node.put(b"crowd", b"go home")
        ends += [crowd.line() for _ in range(1024)]
        self.assertEqual(collections.Counter(end.partition(" at node")[0] for end in ends),
                         {"OK": 1024, "RESOURCE_EXHAUSTED: 1,024 watchers wait": 976})
        print(f"the node grew by {(node.peak_bytes() - before) >> 20} MiB")
        self.assertLess(node.peak_bytes() - before, 256 << 20)  # half of limits.network_bytes, which holds what gRPC needs for each call

    def test_a_session_that_asks_for_gigabytes_and_never_reads_is_ended(self):
        node = self.enterContext(Cluster(1)).nodes[0]
        question = kv_pb2.ChangesRequest(position=node.kv.Changes(kv_pb2.ChangesRequest()).position)
        put_keys(node, "k" * 4000, 20)
        before = node.peak_bytes()
        over = threading.Event()
        self.addCleanup(over.set)

        def batches():
            for first in range(0, 50_000, 50):
                yield kv_pb2.SessionBatch(requests=[kv_pb2.SessionRequest(id=first + i, changes=question) for i in range(50)])
            over.wait(120)

        session = node.kv.Session(batches())
        self.addCleanup(session.cancel)
        for sessions in (1, 0):
            wait_until(f"{sessions} are open", lambda: node.put(b"large", b"v" * 10_000) and node.metric("gyre_sessions") == sessions,
                       60, eager=True)
        print(f"the node grew by {(node.peak_bytes() - before) >> 20} MiB")
        self.assertLess(node.peak_bytes() - before, 256 << 20)  # limits.call_bytes, and as much for the puts and the network


if __name__ == "__main__":
    unittest.main(defaultTest=None if AT_SIZE else ["Watching", "Faults", "ThroughOnePort"])
