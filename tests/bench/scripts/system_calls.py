"""Counts the system calls and wake-ups that a put and a get cost the client and three nodes together. With one call in
flight, the client is a program that calls the SDK's blocking Put and Get. A wake-up is a voluntary context switch.

Usage: tests/bench/system_calls [--rounds 3] [--seconds 3] [--in-flight "1 64 1024"]
With GYRED_BEFORE=PATH that program is counted, too, with the same clients.

It needs root, for the kernel's tracepoints. strace would need none, but it slows the threads down, and so changes how
often they sleep. Gossip and the client's start are included, so a busy machine gives higher counts.
"""

import argparse
import collections
import contextlib
import os
import pathlib
import resource
import statistics
import tempfile

from peers import Before, Gyre

EVENT = "raw_syscalls:sys_enter"
TARGETS = {("put", 1): 75, ("get", 1): 40}  # by operation and calls in flight


def wake_ups(pids: list[int]) -> int:
    """So far, of these processes and of the clients that have ended."""
    total = resource.getrusage(resource.RUSAGE_CHILDREN).ru_nvcsw
    for pid in pids:
        for status in pathlib.Path(f"/proc/{pid}/task").glob("*/status"):
            with contextlib.suppress(OSError):  # the thread has just ended
                total += int(status.read_text().partition("\nvoluntary_ctxt_switches:")[2].split()[0])
    return total


def counted(report: pathlib.Path) -> int:
    return next(int(line.split(",")[0]) for line in report.read_text().splitlines() if EVENT in line)


def count(system: Gyre, op: str, in_flight: int, seconds: int) -> list[float]:
    """For one operation: the system calls of the client, of the nodes and of both, and the wake-ups."""
    of_client, of_nodes = (pathlib.Path(system.directory, name) for name in ("client.csv", "nodes.csv"))
    perf = ["perf", "stat", "-x,", "--event", EVENT, "--output"]
    system.through = [*perf, str(of_nodes), "--pid", ",".join(map(str, system.pids())), "--", *perf, str(of_client), "--"]
    before = wake_ups(system.pids())
    run = system.load(op, in_flight, seconds)
    if run["errors"]:
        raise AssertionError(f"calls failed, so the counts would mislead: {run}")
    client, nodes = counted(of_client), counted(of_nodes)
    return [total / run["operations"] for total in (client, nodes, client + nodes, wake_ups(system.pids()) - before)]


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    parser.add_argument("--in-flight", default="1 64 1024")
    options = parser.parse_args()
    cases = [(op, int(in_flight)) for in_flight in options.in_flight.split() for op in ("put", "get")]
    kinds = [Gyre, Before] if "GYRED_BEFORE" in os.environ else [Gyre]
    runs = collections.defaultdict(list)
    for kind in kinds * options.rounds:
        with tempfile.TemporaryDirectory(prefix="gyre-bench-") as directory, kind(directory, "disk") as system:
            system.load("put", 256, options.seconds)
            for op, in_flight in cases:
                runs[op, in_flight, kind].append(count(system, op, in_flight, options.seconds))
    print("op  in flight  system   client    nodes      all  wake-ups  spread of all")
    for op, in_flight in cases:
        for kind in kinds:
            columns = list(zip(*runs[op, in_flight, kind]))
            medians = " ".join(f"{statistics.median(column):8.2f}" for column in columns)
            target = f"   target {TARGETS[op, in_flight]}" if kind is Gyre and (op, in_flight) in TARGETS else ""
            print(f"{op:3} {in_flight:9}  {kind.name:6} {medians}   {min(columns[2]):.2f}-{max(columns[2]):.2f}{target}")


if __name__ == "__main__":
    main()
