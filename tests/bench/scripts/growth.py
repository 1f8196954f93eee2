"""Measures how cost grows with each thing that can grow but the number of keys (large_store --sizes): calls in flight, the size of
values, nodes, siblings; and what is left of speed and memory while one of three replicas is slow, stopped or dead.

Usage: tests/bench/growth [--of "calls values nodes siblings replica"] [--seconds 3]
"""

import argparse
import json
import os
import signal
import threading

from cluster import Cluster
from proto import kv_pb2
from usage import processor_seconds, resident_mib

KEYS = 100_000
DATA_BYTES = 256 << 20  # of a value size: with larger values there are fewer keys
SIBLING_KEYS = 2_000
PATIENCE = 120.0  # seconds beyond those of a measurement
HEADER = "op       op/s     MiB/s    p50 us    p99 us    cpu us  MiB resident  failed"


def pids(cluster):
    return [node.process.pid for node in cluster.nodes if node.running()]


def bench(cluster, op, seconds, in_flight=64, value_bytes=100, keys=KEYS, load=False):
    """One run of the load generator, with what a call cost the nodes of processor, and their memory after it."""
    before = processor_seconds(pids(cluster))
    result = cluster.cli("-o", "json", "bench", "--op", op, "--keys", str(keys), "--value-bytes", str(value_bytes),
                         "--in-flight", str(in_flight), "--seconds", str(seconds), *(["--load"] if load else []),
                         seconds=seconds + PATIENCE)
    if result.code != 0:
        raise AssertionError(f"gyre bench: {result}")
    run = json.loads(result.stdout)
    run["processor_us"] = 1e6 * (processor_seconds(pids(cluster)) - before) / max(run["operations"], 1)
    run["resident_mib"] = max(resident_mib(pid) for pid in pids(cluster))
    return run


def show(what, run, value_bytes=100):
    rate, late = run["ops_per_second"], run["latency_us"]
    failed = ", ".join(f"{count} {code}" for code, count in run["errors"].items()) or "0"
    print(f"{what:>12}  {run['op']:3} {rate:9.0f} {rate * value_bytes / (1 << 20):9.1f} {late['p50']:9} {late['p99']:9}"
          f" {run['processor_us']:9.1f} {run['resident_mib']:13.0f}  {failed}", flush=True)


def title(what):
    print(f"\n{what:>12}  {HEADER}", flush=True)


def calls(options):
    title("in flight")
    with Cluster(3) as cluster:
        bench(cluster, "get", 0.01, in_flight=256, load=True)
        for op in ("put", "get"):
            for in_flight in (1, 4, 16, 64, 256, 1024, 4096):
                show(in_flight, bench(cluster, op, options.seconds, in_flight))


def values(options):
    title("value bytes")
    for size in (16, 256, 4 << 10, 64 << 10, 1 << 20):
        keys = min(KEYS, DATA_BYTES // size)
        with Cluster(3) as cluster:
            bench(cluster, "get", 0.01, 16, size, keys, load=True)
            for op in ("put", "get"):
                show(size, bench(cluster, op, options.seconds, 16, size, keys), size)


def nodes(options):
    title("nodes")
    for count in (3, 5, 7):
        with Cluster(count) as cluster:
            bench(cluster, "get", 0.01, in_flight=256, load=True)
            for op in ("put", "get"):
                show(count, bench(cluster, op, options.seconds, 256))


def siblings(options):
    """Writers that have seen nothing leave what is there beside their own. (The context of a read that found nothing says so.)"""
    title("siblings")
    with Cluster(3) as cluster:
        node = cluster.nodes[0]
        keys = [b"bench-%09d" % i for i in range(SIBLING_KEYS)]
        unseen = {key: node.get(key).context for key in keys}
        there = 0
        for count in (1, 2, 5, 10, 20):
            for _ in range(count - there):
                node.session([{"put": kv_pb2.PutRequest(key=key, value=os.urandom(100), context=unseen[key])} for key in keys])
            there = count
            found = len(node.get(keys[0]).values)
            if found != count:
                raise AssertionError(f"{found} siblings, and not {count}")
            show(count, bench(cluster, "get", options.seconds, keys=SIBLING_KEYS), 100 * count)


def replica(options):
    """Nodes 1 and 2 of three are well; what happens to the third is the row's name."""
    title("replica 3")
    with Cluster(3) as cluster:
        third = cluster.nodes[2]

        def both(what):
            for op in ("get", "put"):  # what puts leave to the third to catch up with would cost the gets
                show(what, bench(cluster, op, options.seconds, 256))

        bench(cluster, "get", 0.01, in_flight=256, load=True)
        both("well")
        over = threading.Event()
        slow = threading.Thread(target=stutter, args=(third.process.pid, over))
        slow.start()
        try:
            both("slow")
        finally:
            over.set()
            slow.join()
        third.pause()
        both("stopped")
        third.resume()
        cluster.wait_connected()
        both("back")
        third.kill()
        both("dead")


def stutter(pid, over):
    """Lets a process run for a tenth of the time."""
    while not over.is_set():
        for number, seconds in ((signal.SIGSTOP, 0.09), (signal.SIGCONT, 0.01)):
            os.kill(pid, number)
            over.wait(seconds)
    os.kill(pid, signal.SIGCONT)


TABLES = {table.__name__: table for table in (calls, values, nodes, siblings, replica)}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--of", default=" ".join(TABLES))
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    options = parser.parse_args()
    print(f"N=3, R=W=2, synced before the acknowledgement; {KEYS:,} keys of 100 bytes where nothing else is said. cpu: of all nodes, for"
          " one call. resident: the fullest node")
    for name in options.of.split():
        TABLES[name](options)


if __name__ == "__main__":
    main()
