"""What partitions cost, on three nodes of this machine.

ranges   ranges beside gets, in a small keyspace and among 10,000,000 rows; YCSB's E; what other puts and the stable cut notice of
         writes to 100 full partitions, and to as many rows without partitions
queue    appends to one partition, reads and deletes at its head: 500 keys a second, for --minutes
"""

import argparse
import concurrent.futures
import json
import os
import statistics
import sys
import time

from cluster import Cluster, admin_pb2, kv_pb2, wait_until

FULL = "--partition-rows=100000"


def gyre(cluster, command, stdin=b""):
    result = cluster.cli("-o", "json", *command.split(), stdin=stdin, seconds=3600)
    assert result.code == 0, result
    return result


def bench(cluster, flags, keyspace="orders"):
    report = json.loads(gyre(cluster, f"--keyspace={keyspace} bench {flags}").stdout)
    assert report["errors"] == {}, report
    return round(report["ops_per_second"]), report["latency_us"]["p50"], report["latency_us"]["p99"]


def cut_seconds(cluster):
    return cluster.nodes[0].admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=10).stable_cut.lag_ms / 1000


def add_orders(cluster, sizes):
    rows = (f'{{"key":"customer{number}/{i:06}","value":"{i:0100}"}}\n' for number, size in sizes.items() for i in range(size))
    gyre(cluster, "--keyspace=orders import -", "".join(rows).encode())


def compare_commands(cluster, when):
    times = {"get customer42/050000": [], "range customer42/ --limit 20 --reverse": []}
    for _ in range(200):
        for command, taken in times.items():
            taken.append(1000 * gyre(cluster, f"--keyspace=orders {command}").seconds)
    for command, taken in times.items():
        print(f"{when}: gyre {command}: p50 {statistics.median(taken):.1f} ms, p99 {sorted(taken)[197]:.1f} ms")


def compare_calls(cluster, when, keys):
    for what in ("--op=get --in-flight=1", "--op=range --in-flight=1", "--op=get", "--op=range"):
        print(f"{when}: {what}: %d/s, p50 %d us, p99 %d us" % bench(cluster, f"{what} --keys={keys} {FULL} --seconds=3"))


def beside(cluster, flags, keyspace, seconds):
    """The p99 of other puts beside that load, and the oldest stable cut meanwhile."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        load = pool.submit(bench, cluster, f"--op=put {flags} --seconds={seconds}", keyspace)
        others = pool.submit(bench, cluster, f"--op=put --rate=1000 --seconds={seconds}", "default")
        oldest = 0
        while concurrent.futures.wait([load, others], timeout=1).not_done:
            oldest = max(oldest, cut_seconds(cluster))
    print(f"beside {load.result()[0]} puts/s to {keyspace}: p99 of other puts {others.result()[2]} us, stable cut {oldest:.0f} s at most")
    return others.result()[2]


def ranges(cluster, _):
    cluster.create_keyspace("ycsb", n=3, partition_until=b"/")
    cluster.create_keyspace("plain", n=3)
    for workload in ("c --load", "e"):
        figures = bench(cluster, f"--workload {workload} --partition-rows=1000", "ycsb")
        print(f"workload {workload[0]}: %d/s, p50 %d us, p99 %d us" % figures)
    add_orders(cluster, {42: 100_000, 1: 10})
    compare_commands(cluster, "10 other rows")
    bench(cluster, f"--op=get --load --keys=100000 {FULL} --in-flight=1024 --seconds=0.1")
    compare_calls(cluster, "one partition", 100_000)
    add_orders(cluster, {number: max(100_000 // (number + 1) ** 2, 1) for number in range(1000) if number != 42})
    bench(cluster, f"--op=get --load --keys=10000000 {FULL} --in-flight=2048 --timeout=60s --seconds=0.1")
    bench(cluster, "--op=get --load --keys=10000000 --in-flight=2048 --timeout=60s --seconds=0.1", "plain")
    wait_until("compactions end", lambda: not any(node.metric("gyre_store_compaction_backlog_bytes") for node in cluster.nodes), 600)
    compare_commands(cluster, "10,000,000 other rows")
    compare_calls(cluster, "100 partitions", 10_000_000)
    for pace in ("--rate=2000", ""):
        rounds = [beside(cluster, f"{pace} --keys=10000000 {FULL}", "orders", 25) / beside(cluster, f"{pace} --keys=10000000", "plain", 25)
                  for _ in range(3)]
        print(f"with partitions {statistics.median(rounds):.2f} ({min(rounds):.2f}-{max(rounds):.2f}) times the p99 without")


def queue(cluster, minutes):
    node, batch, appended, taken = cluster.nodes[0], 100, 0, 0

    def write(calls):
        assert not (failed := [reply for reply in node.session(calls, batch=batch) if reply.code]), failed[0]

    def read(**bounds):
        request, rows = kv_pb2.RangeRequest(keyspace="orders", prefix=b"queue/", **bounds), []
        while len(rows) < batch:
            request.limit = batch - len(rows)
            page = node.kv.Range(request, timeout=10)
            request.cursor = page.next_cursor
            rows += page.rows
        assert [row.key for row in rows] == [b"queue/%012d" % i for i in range(taken, taken + batch)]
        return rows

    def busy():
        return sum(each.metric(f'gyre_thread_busy_seconds_total{{thread="{thread}"}}')
                   for each in cluster.nodes for thread in ("lane", "commit", "pages", "rocksdb"))

    for minute in range(5, minutes + 1, 5):
        begun, busy_before, rounds, heads, oldest = time.monotonic(), busy(), [], [], 0
        for tick in range(1500):
            time.sleep(max(begun + tick / 5 - time.monotonic(), 0))
            started = time.monotonic()
            write([{"put": kv_pb2.PutRequest(keyspace="orders", key=b"queue/%012d" % (appended + i), value=os.urandom(100))}
                   for i in range(batch)])
            appended += batch
            if appended <= 10_000:
                continue
            forgetful = tick % 25 == 0  # now and then as a consumer that does not know where it was
            rows = read() if forgetful else read(**{"from": b"queue/%012d" % taken})
            write([{"delete": kv_pb2.DeleteRequest(keyspace="orders", key=row.key, context=row.context)} for row in rows])
            taken += batch
            (heads if forgetful else rounds).append(1000 * (time.monotonic() - started))
            oldest = max(oldest, cut_seconds(cluster)) if forgetful else oldest
        print(f"minute {minute}: a round of {batch} keys {statistics.median(rounds):.1f} ms, from the partition's beginning "
              f"{statistics.median(heads):.0f} ms; nodes busy {busy() - busy_before:.1f} s; stable cut {oldest:.0f} s at most")


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("what", choices=["ranges", "queue"])
parser.add_argument("--minutes", type=int, default=60)
arguments = parser.parse_args()
sys.stdout.reconfigure(line_buffering=True)
with Cluster(3) as three:
    three.create_keyspace("orders", n=3, partition_until=b"/")
    {"ranges": ranges, "queue": queue}[arguments.what](three, arguments.minutes)
