"""Measures the jobs that move many rows, on three nodes: one line each. With GYRED_BEFORE=PATH and GYRE_BEFORE=PATH, the first
three jobs are also measured with that release, on the same rows.

refill:     a node loses its store.
add:        a fourth node is added, without clients.
backup:     a backup, and its restore into a new cluster.
busy:       a fourth node is added beside half of the highest load: what clients notice.
steady:     the same, but the highest load and the p99 before are measured for minutes instead of seconds.
paused:     as busy, but the rebalance is paused and resumed by turns: what the stream costs, and what the fourth node does.
kills:      refill and add, with kill -9 of either side at random moments; with GYRED_BEFORE also with one node of that release.
resume:     the same for a backup; with GYRE_BEFORE also with that release's command line.
            A resumed backup must end with the same chunks as one that nothing interrupted.
distance:   a replica that is 60 ms away has missed 200,000 writes, and there are no hints.
partition:  100 rows differ in one partition that has all rows; then it is written to without a pause.
damage:     one bit rots on a disk that is 80 % full: in the largest file, then in the median one.
            Needs root, to mount that disk.
missed:     a replica has missed a few writes, and there are no hints: what it costs to make it equal.
rounds:     3 nodes grow to 5 and shrink again under load: the p99 of clients, and the bytes moved against the plan.
crashes:    a fourth node is added, and giver and taker are killed at random moments: what was fetched again.

Usage: tests/bench/bulk [JOB...] [--rows 10000000] [--value-bytes 100] [--dir build-large] [--in-flight 256] [--seed 1]

The rows are loaded only if --dir has none yet.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import glob
import os
import random
import shutil
import sys
import time
from collections.abc import Callable

import grpc
from backup_kills import back_up_with_kills
from loaded import HOUR, Loaded, are_equal, gyre, settings_of
from moves import add_options, crashes, p99, rounds
from peers import checked

from repair import missed
from cluster import GYRE, GYRED, Cluster, Node, admin_pb2, wait_until
from moving import add_node, id_of, plan
from rotting import ALL, flip_bit, largest, store

BEFORE = os.environ.get("GYRED_BEFORE")
NO_HINTS = {"hint_bytes": 0}
RECORDS_SENT = "gyre_repair_records_sent_total"


def timed(job):
    begun = time.monotonic()
    job()
    return time.monotonic() - begun


def poll(what, condition, every=0.1):
    """Seconds until it holds. Asking more often would take the processors from what is measured."""
    return timed(lambda: wait_until(what, lambda: condition() or time.sleep(every), HOUR, eager=True))


def beside_release(what, rows, seconds, before):
    line = f"{what}: {seconds:.1f} s, {rows / seconds:,.0f} rows a second"
    print(line + (f"; the release {before:.1f} s, which is {before / seconds:.2f} times as long" if before else ""), flush=True)


def lose_store(node):
    node.close()  # kills it, and ends the channels to it
    shutil.rmtree(os.path.join(node.data_dir, "store"))
    node.start()


def is_full(node):
    node.check_running()
    return node.http("/readyz")[0] == 200


def begin_add(cluster, program=GYRED):
    spare = add_node(cluster, settings_of(), program=program)
    made, path = plan(cluster, "--add", id_of(spare))
    gyre(cluster, "cluster", "apply", path)
    return spare, sum(move["keys"] for move in made["moves"])


def has_moved(cluster):
    return all(node.metric("gyre_moving") == 0 for node in cluster.nodes)


class Forecasts:
    """The times left that a node tells while it fetches."""

    def __init__(self, node):
        self.node = node
        self.told = []  # when, and the seconds left

    def note(self):
        if self.node.serves():
            moves = self.node.admin.Moves(admin_pb2.MovesRequest(), timeout=10).moves
            left = max((move.eta_seconds for move in moves), default=0)
            if left > 0:
                self.told.append((time.monotonic(), left))

    def report(self):
        """At a quarter, half and three quarters of the way: what it told, and what was true."""
        if self.told:
            end = sum(self.told[-1])
            picked = [self.told[len(self.told) * quarter // 4] for quarter in (1, 2, 3)]
            print("  seconds left, told (true): " + ", ".join(f"{left:.1f} ({end - at:.1f})" for at, left in picked))


def synced_bytes_per_second(directory):
    path = os.path.join(directory, "dd")
    seconds = timed(lambda: checked(["dd", "if=/dev/zero", f"of={path}", "bs=1M", "count=1024", "conv=fdatasync"]))
    os.remove(path)
    return (1 << 30) / seconds


def refill(options):
    loaded, seconds = Loaded(options), {}
    for program in filter(None, (BEFORE, GYRED)):
        with loaded.cluster([program] * 3) as cluster:
            node = cluster.nodes[0]
            forecasts = Forecasts(node)
            lose_store(node)
            seconds[program] = poll("it is full", lambda: forecasts.note() or is_full(node))
            assert are_equal(cluster.nodes)
            received = node.metric("gyre_refill_received_bytes_total") if program == GYRED else 0
    beside_release("refill", loaded.rows, seconds[GYRED], seconds.get(BEFORE))
    forecasts.report()
    rate, disk = received / seconds[GYRED], synced_bytes_per_second(loaded.home)
    print(f"  {rate / 1e6:.0f} MB a second, {rate / disk:.2f} of the {disk / 1e6:.0f} MB that dd writes, synced", flush=True)


def add(options):
    loaded, seconds = Loaded(options), {}
    for program in filter(None, (BEFORE, GYRED)):
        with loaded.cluster([program] * 3) as cluster:
            spare, rows = begin_add(cluster, program)
            cluster.wait_epoch(max(node.topology().layout_epoch for node in cluster.nodes))
            forecasts = Forecasts(spare)
            seconds[program] = poll("it has moved", lambda: forecasts.note() or has_moved(cluster))
    beside_release("add", rows, seconds[GYRED], seconds.get(BEFORE))
    forecasts.report()


def backup(options):
    loaded, taking, restoring = Loaded(options), {}, {}
    where = os.path.join(loaded.home, "backup")
    for program, command in ((BEFORE, os.environ.get("GYRE_BEFORE")), (GYRED, GYRE)):
        if not (program and command):
            continue
        shutil.rmtree(where, ignore_errors=True)
        with loaded.cluster([program] * 3) as cluster:
            taking[program] = timed(lambda: gyre(cluster, "cluster", "backup", where, program=command))
        target = Cluster(3, settings_of())
        for node in target.nodes:
            node.program = program
        with target:
            begun = time.monotonic()
            assert gyre(target, "cluster", "restore", where, program=command)["written"] == loaded.rows
            restoring[program] = time.monotonic() - begun
    shutil.rmtree(where)
    beside_release("backup", loaded.rows, taking[GYRED], taking.get(BEFORE))
    beside_release("restore", loaded.rows, restoring[GYRED], restoring.get(BEFORE))


def busy(options):
    add_beside_load(options, "busy", highest_seconds=5, before_seconds=15)


def steady(options: argparse.Namespace) -> None:
    """A cluster that has just started has empty memtables and flushes nothing. These times are long enough for a flush each."""
    add_beside_load(options, "steady", highest_seconds=120, before_seconds=240)


class HalfLoad:
    """Calls to the first three nodes, at half of the highest rate that they take with `in_flight` calls at a time.

    A call that finds no free place waits in the client, and that wait counts. So once the mean latency is twice that of
    the highest load, the client falls behind, and its p99 tells the length of its own queue.
    """

    def __init__(self, loaded: Loaded, cluster: Cluster, in_flight: int, highest_seconds: int) -> None:
        self.loaded, self.cluster, self.in_flight = loaded, cluster, in_flight
        self.failed = 0
        self._calls(3)
        self.rate = round(self._calls(highest_seconds)["ops_per_second"] / 2)

    def _calls(self, seconds, *flags):
        return gyre(self.cluster, *self.loaded.bench, "--op", "mixed", "--in-flight", self.in_flight, "--seconds", seconds, *flags,
                    nodes=self.cluster.nodes[:3])

    def latencies(self, seconds: int = 3) -> collections.Counter[int]:
        """Always in runs of 3 s, because calls that queue in the client end with their run."""
        found: collections.Counter[int] = collections.Counter()
        for _ in range(seconds // 3):
            run = self._calls(3, "--rate", self.rate, "--histogram")
            self.failed += sum(run["errors"].values())
            found.update({bucket["at_most_us"]: bucket["count"] for bucket in run["histogram"]})
        return found


def add_beside_load(options: argparse.Namespace, job: str, highest_seconds: int, before_seconds: int) -> None:
    loaded = Loaded(options)
    with loaded.cluster() as cluster:
        load = HalfLoad(loaded, cluster, options.in_flight, highest_seconds)
        before = load.latencies(before_seconds)
        with concurrent.futures.ThreadPoolExecutor(1) as beside:
            first = beside.submit(load.latencies)
            _, rows = begin_add(cluster)
            begun = time.monotonic()
            during = first.result()
        while not has_moved(cluster):
            during += load.latencies()
        seconds = time.monotonic() - begun
    print(f"{job}: beside {load.rate} calls a second, {rows / seconds:,.0f} rows a second; p99 {p99(before):.1f} ms before and"
          f" {p99(during):.1f} ms meanwhile, {p99(during) / p99(before):.2f} times; {load.failed} calls failed", flush=True)


def paused(options: argparse.Namespace) -> None:
    """The new node takes the clients' writes from the start, on the same processors. This tells that cost from the stream's."""
    loaded = Loaded(options)
    with loaded.cluster() as cluster:
        load = HalfLoad(loaded, cluster, options.in_flight, highest_seconds=5)
        before = load.latencies(60)
        begin_add(cluster)
        found = {"pause": collections.Counter[int](), "resume": collections.Counter[int]()}
        for command in ("pause", "resume") * 6:
            gyre(cluster, "cluster", "moves", command)
            found[command] += load.latencies(15)
            assert not has_moved(cluster), "the rebalance has ended too early: give more --rows"
    print(f"paused: beside {load.rate} calls a second, p99 {p99(before):.1f} ms before, {p99(found['pause']):.1f} ms while the"
          f" rebalance is paused, and {p99(found['resume']):.1f} ms while it runs; {load.failed} calls failed", flush=True)


def kills(options):
    loaded, chance = Loaded(options), random.Random(options.seed)

    def kill_some(cluster, receiver, ended):
        for count in range(10):
            time.sleep(chance.uniform(0.3, 1.5))
            if ended():
                return count
            victim = receiver if count % 2 else chance.choice([node for node in cluster.nodes if node is not receiver])
            victim.check_running()
            victim.close()
            victim.start()
            victim.wait_serving(120)
        return 10

    for role, source, receiver in [("no", GYRED, GYRED), ("a source", BEFORE, GYRED), ("the receiver", GYRED, BEFORE)]:
        if not (source and receiver):
            continue
        with loaded.cluster([receiver, source, GYRED]) as cluster:
            lose_store(cluster.nodes[0])
            cluster.nodes[0].wait_serving()
            in_refill = kill_some(cluster, cluster.nodes[0], lambda: is_full(cluster.nodes[0]))
            poll("it is full", lambda: is_full(cluster.nodes[0]))
            assert are_equal(cluster.nodes)
            poll("it is converged", lambda: gyre(cluster, "cluster", "status")["converged"], 0.5)
            spare, _ = begin_add(cluster, receiver)
            in_add = kill_some(cluster, spare, lambda: has_moved(cluster))
            poll("it has moved", lambda: has_moved(cluster))
            assert are_equal(cluster.nodes)
        print(f"kills, with {role} node of the release: {in_refill} during the refill, {in_add} during the add;"
              " all digests equal", flush=True)


def resume(options: argparse.Namespace) -> None:
    loaded, chance = Loaded(options), random.Random(options.seed)
    for role, source, command in [("the current programs", GYRED, GYRE), ("one node of the release", BEFORE, GYRE),
                                  ("the command line of the release", GYRED, os.environ.get("GYRE_BEFORE"))]:
        if source and command:
            with loaded.cluster([source, GYRED, GYRED]) as cluster:
                print(f"resume, with {role}:", flush=True)
                back_up_with_kills(cluster, command, loaded.home, chance)


def miss_writes(cluster, keys, keyspace="default"):
    """The last node is down while these keys are overwritten."""
    cluster.nodes[2].stop(120)
    cluster.nodes[2].close()
    lines = "".join(f'{{"key":"{key}","value":"{"m" * 100}"}}\n' for key in keys)
    result = cluster.cli("--keyspace", keyspace, "import", "-", stdin=lines.encode(), seconds=HOUR, nodes=cluster.nodes[:2])
    assert result.code == 0, result
    cluster.nodes[2].start()


def distance(options):
    loaded = Loaded(options)
    missed = random.Random(options.seed).sample(range(loaded.rows), min(200_000, loaded.rows))
    with loaded.cluster(round_trip_seconds=0.060, limits=NO_HINTS) as cluster:
        miss_writes(cluster, (f"bench-{row:09}" for row in missed))
        carried = cluster.relays.carried
        seconds = poll("it is equal", lambda: cluster.nodes[2].serves() and are_equal(cluster.nodes), 0.5)
        print(f"distance: {len(missed):,} missed writes are repaired in {seconds:.1f} s,"
              f" with {(cluster.relays.carried - carried) / 1e6:.0f} MB on the wire", flush=True)


def partition(options):
    loaded = Loaded(options, partition=True)
    missed = random.Random(options.seed).sample(range(loaded.rows), 100)
    with loaded.cluster(round_trip_seconds=0, limits=NO_HINTS) as cluster:
        carried = cluster.relays.carried
        miss_writes(cluster, (f"bench-000000000/{row:09}" for row in missed), "orders")
        seconds = poll("it is equal", lambda: cluster.nodes[2].serves() and are_equal(cluster.nodes), 0.5)
        print(f"partition: 100 rows are repaired in {seconds:.1f} s,"
              f" with {(cluster.relays.carried - carried) / 1e6:.1f} MB on the wire", flush=True)
    with loaded.cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as beside:
        def age():
            return time.time() - min(node.metric("gyre_stable_cut_seconds") for node in cluster.nodes)

        poll("the cut has caught up", lambda: age() < 30, 0.5)
        writing, ages = beside.submit(gyre, cluster, *loaded.bench, "--op", "put", "--in-flight", 256, "--seconds", options.seconds), []
        poll("the writes have ended", lambda: ages.append(age()) or writing.done(), 0.5)
        print(f"  beside {writing.result()['ops_per_second']:,.0f} puts a second to it for {options.seconds} s,"
              f" the stable cut is at most {max(ages):.0f} s old", flush=True)


@contextlib.contextmanager
def on_disk_that_is_80_percent_full(node):
    """The disk is four times as large as the node's data, so that the rest is beyond its reserve, and too small for a copy."""
    node.stop(120)
    moved = node.data_dir + ".moved"
    os.rename(node.data_dir, moved)
    os.mkdir(node.data_dir)
    size = 4 * int(checked(["du", "-sb", moved]).split()[0])
    checked(["mount", "-t", "tmpfs", "-o", f"size={size}", "gyre-bench", node.data_dir])
    try:
        shutil.copytree(moved, node.data_dir, dirs_exist_ok=True)
        checked(["fallocate", "-l", str(shutil.disk_usage(node.data_dir).free - size // 5), f"{node.data_dir}/filler"])
        node.start()
        yield
    finally:
        node.close()
        checked(["umount", node.data_dir])


def median_file(node: Node, extension: str) -> str:
    files = sorted(glob.glob(f"{glob.escape(store(node))}/*{extension}"), key=os.path.getsize)
    return files[len(files) // 2]


def damage(options):
    """In a large store the largest file is a flush, which spans all keys. The median one lies in the last level."""
    for pick in (largest, median_file):
        damage_one(options, pick)


def damage_one(options: argparse.Namespace, pick: Callable[[Node, str], str]) -> None:
    with Loaded(options).cluster() as cluster, on_disk_that_is_80_percent_full(sick := cluster.nodes[2]):
        cluster.wait_connected()
        file, sent = pick(sick, ".sst"), [node.metric(RECORDS_SENT) for node in cluster.nodes[:2]]
        file_bytes, disk = os.path.getsize(file), shutil.disk_usage(sick.data_dir)
        flip_bit(file, file_bytes // 2)
        used, refusing = [], []

        def is_full_again():
            used.append(shutil.disk_usage(sick.data_dir).used)
            try:
                sick.put(f"probe-{len(used)}".encode(), b"", w=ALL, timeout=1)
            except grpc.RpcError:
                refusing.append(time.monotonic())
            return "was rebuilt" in sick.log() and is_full(sick)

        verified = cluster.cli("node", "verify", "--node", sick.address, seconds=HOUR)
        assert "is damaged" in verified.stderr, verified
        seconds = poll("it is full again", is_full_again)
        fetched = sum(node.metric(RECORDS_SENT) for node in cluster.nodes[:2]) - sum(sent)
        poll("it is equal", lambda: are_equal(cluster.nodes))
    print(f"damage: one bit in a file of {file_bytes / 1e6:.0f} MB; writes to all replicas fail for"
          f" {max(refusing, default=0) - min(refusing, default=0):.1f} s, and it is full after {seconds:.1f} s; it takes"
          f" {(max(used) - disk.used) / 1e6:.0f} MB more of a disk of {disk.total / 1e6:.0f} MB,"
          f" and fetches {fetched:,.0f} rows", flush=True)


def main():
    jobs = {job.__name__: job for job in (refill, add, backup, busy, steady, paused, kills, resume, distance, partition, damage)}
    small = {missed: 1_000_000, rounds: 150_000, crashes: 1_000_000}  # these load their own keys: so many, unless --keys says it
    jobs |= {job.__name__: job for job in small}
    parser = argparse.ArgumentParser()
    parser.add_argument("jobs", nargs="*", help=", ".join(jobs))
    parser.add_argument("--rows", type=int, default=10_000_000)
    parser.add_argument("--value-bytes", type=int, default=100)
    parser.add_argument("--dir", default="build-large", help="where the stores are kept")
    parser.add_argument("--seconds", type=int, default=120, help="for which the partition is written to")
    parser.add_argument("--in-flight", type=int, default=256, help="calls at a time, in busy, steady and paused")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--keys", type=int, help="of missed, rounds and crashes")
    parser.add_argument("--differences", default="0 1 100 10000", help="the numbers of writes in missed")
    add_options(parser)
    options = parser.parse_args()
    if unknown := set(options.jobs) - set(jobs):
        sys.exit(f"there is no job {', '.join(unknown)}; there are: {', '.join(jobs)}")
    chosen = [jobs[name] for name in options.jobs or jobs]
    if set(chosen) - set(small):
        print(f"{options.rows:,} rows with values of {options.value_bytes} bytes, on each of three nodes", flush=True)
    for job in chosen:
        job(argparse.Namespace(**vars(options) | {"keys": options.keys or small.get(job)}))


if __name__ == "__main__":
    main()
