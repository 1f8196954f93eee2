"""Measures three nodes of Gyre beside three of etcd and a Redis Cluster of three copies, in turn, in one run, on this
machine. Prints one table: medians of the rounds, of the ratios to each peer with their spread, latencies, and what an
operation costs of processor, disk and memory; then latencies at half of each system's highest rate, and what the parts of
a put cost alone.

Usage: tests/bench/run [--rounds 3] [--seconds 5] [--in-flight "64 256"] [--durability disk|memory] [--peers "etcd redis unary"]
                       [--ops "put get cas hot"]
The peer "unary" is Gyre, called without its SDK: one gRPC call for each operation, as etcd is.
With GYRED_BEFORE=PATH that program is one more peer, "before".
"""

import argparse
import collections
import contextlib
import json
import os
import statistics
import tempfile

from peers import KEYS, PEERS, VALUE_BYTES, Gyre, checked

HALF_IN_FLIGHT = 1024  # at most, where calls begin by the clock
LANE_SECONDS = 'gyre_thread_busy_seconds_total{thread="lane"}'
PROMISES = {
    "disk": "synced before the acknowledgement: Gyre by W=2 of N=3 nodes, etcd by a majority, Redis by the master alone",
    "memory": "acknowledged before any disk has it: Gyre by W=2 of N=3 nodes, Redis (appendfsync everysec) by the master alone",
}


def median(runs, of):
    values = [of(run) for run in runs if of(run) is not None]
    return statistics.median(values) if values else None


def show(value, width):
    return f"{value:{width}.0f}" if value is not None else " " * (width - 1) + "-"


def measure(system, op, in_flight, seconds):
    """One run; of Gyre also what an operation cost each node's lane, the busiest first."""
    nodes = system.cluster.nodes if system.name == Gyre.name else []
    before = [node.metric(LANE_SECONDS) for node in nodes]
    run = system.measure(op, in_flight, seconds)
    spent = [node.metric(LANE_SECONDS) - then for node, then in zip(nodes, before)]
    run["lanes_us"] = sorted((1e6 * each / run["operations"] for each in spent), reverse=True)
    return run


def report(op, in_flight, runs):
    """`runs`: by system those of the rounds; those of one round were measured one after the other."""
    for name, own in runs.items():
        latency = [show(median(own, lambda run: run["latency_us"].get(p)), 7) for p in ("p50", "p99", "p999")]
        line = (f"{op:3} {in_flight:9}  {name:6} {median(own, lambda run: run['ops_per_second']):8.0f} {' '.join(latency)}"
                f" {median(own, lambda run: run['processor_us']):7.1f} {median(own, lambda run: run['written']):7.1f}"
                f" {median(own, lambda run: run['resident_mib']):7.0f}")
        if name != Gyre.name:
            ratios = [a["ops_per_second"] / b["ops_per_second"] for a, b in zip(runs[Gyre.name], own)]
            line += f"   {statistics.median(ratios):5.2f} ({min(ratios):.2f}-{max(ratios):.2f})"
        else:
            line += "   lanes " + " ".join(f"{statistics.median(lane):.2f}" for lane in zip(*(run["lanes_us"] for run in own)))
        failed = sum(run["errors"] for run in own)
        print(line + (f"   {failed} calls failed" if failed else ""), flush=True)


def ceiling(directory, runs):
    """What the parts of a put cost alone, now, beside what it costs."""
    parts = json.loads(checked([os.environ["CEILING"], directory, "64", "3"]))
    row, hops = parts["write_us"] + parts["read_us"], 6  # to the coordinator, to two replicas, and back
    least = 3 * row + hops * parts["hop_us"]
    print(f"the parts of a put alone: 3 rows of {parts['read_us']:.2f} us to read and {parts['write_us']:.2f} us to write in"
          f" synced batches of 64, {hops} hops of {parts['hop_us']:.2f} us at 64 operations a message: {least:.1f} us")
    for in_flight, own in runs.items():
        cost = median(own, lambda run: run["processor_us"])
        print(f"  a put with {in_flight} in flight costs {cost:.1f} us, {cost / least:.2f} times that")


def half_rate(op, systems, best, options):
    """Latency where each system has half of the work that it can do; calls begin by the clock."""
    runs = collections.defaultdict(list)
    for _ in range(options.rounds):
        for system in systems:
            runs[system.name].append(system.measure(op, HALF_IN_FLIGHT, options.seconds, int(best[system.name] / 2)))
    for name, own in runs.items():
        latency = [show(median(own, lambda run: run["latency_us"].get(p)), 7) for p in ("p50", "p99", "p999")]
        ratio = ""
        if name != Gyre.name:
            ratios = [a["latency_us"]["p99"] / b["latency_us"]["p99"] for a, b in zip(runs[Gyre.name], own)]
            ratio = f"   p99 of gyre {statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f}) times that"
        print(f"{op:3} at half    {name:6} {int(best[name] / 2):8} {' '.join(latency)}{ratio}", flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement")
    parser.add_argument("--in-flight", default="64 256")
    parser.add_argument("--ops", default="put get cas hot", help="cas: conditional puts that succeed; hot: those of 8 clients on one key")
    parser.add_argument("--durability", choices=PROMISES, default="disk")
    parser.add_argument("--peers", help="default: all that have the durability", default="")
    options = parser.parse_args()
    names = options.peers.split() or [name for name in PEERS if name != "etcd" or options.durability == "disk"]
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-bench-"))
        systems = [stack.enter_context(Gyre(directory, options.durability))]
        systems += [stack.enter_context(PEERS[name](directory, options.durability)) for name in names]
        for system in systems:
            system.load("put", 256, options.seconds)  # the keys are there, from here on they are replaced
        print("op  in flight  system      op/s   p50 us  p99 us  p99.9  cpu us  disk x     MiB   gyre to it (spread)", flush=True)
        puts = {}
        for op in options.ops.split():
            best = collections.Counter()
            conditional = op in ("cas", "hot")
            able = [system for system in systems if not conditional or system.name in ("gyre", "etcd")]
            for in_flight in [8] if op == "hot" else map(int, options.in_flight.split()):
                runs = collections.defaultdict(list)
                for _ in range(options.rounds):
                    for system in able:
                        runs[system.name].append(measure(system, op, in_flight, options.seconds))
                report(op, in_flight, runs)
                for name, own in runs.items():
                    best[name] = max(best[name], median(own, lambda run: run["ops_per_second"]))
                if op == "put":
                    puts[in_flight] = runs[Gyre.name]
            if not conditional:
                half_rate(op, [system for system in systems if system.name != "redis"], best, options)
        if puts and options.durability == "disk":
            ceiling(directory, puts)
    print(f"{KEYS:,} keys, values of {VALUE_BYTES} bytes, three copies of each; {PROMISES[options.durability]}.\n"
          "gets: Gyre R=2, etcd linearizable, Redis from the master's memory. cpu: of servers and load generator, for one\n"
          "operation. disk x: bytes written to disk for one byte of value. MiB: resident, of all servers together.\n"
          "lanes: us of each node's lane for one operation of the cluster, the busiest first.")


if __name__ == "__main__":
    main()
