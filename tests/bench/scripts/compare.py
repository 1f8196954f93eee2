"""Tells whether puts and gets of this build are faster or slower than those of another gyred. Takes about 12 minutes.

Two clusters of the same program can differ by several percent for as long as they run. More measurements of one pair of
clusters would take that for a difference of the programs. So each round starts new clusters.

Usage: tests/bench/compare OTHER_GYRED [--rounds 20] [--seconds 1] [--in-flight "64 256 1024"]
"""

import argparse
import collections
import contextlib
import math
import os
import statistics
import tempfile

from peers import Gyre

Case = tuple[str, int]  # an operation, and the calls in flight


def one_round(programs: list[str], cases: list[Case], seconds: int) -> dict[Case, list[float]]:
    """Starts a new cluster of each program. Returns their rates, in the order of the programs."""
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-bench-"))
        systems = [Gyre(directory, "disk") for _ in programs]
        for system, program in zip(systems, programs):
            for node in system.cluster.nodes:
                node.program = program
            stack.enter_context(system)
        for system in systems:
            system.load("put", 1024, 2)  # creates the keys
        rates = {}
        for case in cases:
            # There and back, so that a machine that is slowing down favours nobody.
            runs = [system.load(*case, seconds) for system in systems + systems[::-1]]
            assert not any(run["errors"] for run in runs), runs
            rates[case] = [(runs[i]["ops_per_second"] + runs[-1 - i]["ops_per_second"]) / 2 for i in range(len(systems))]
        return rates


def summary(logarithms: list[float]) -> str:
    """The geometric mean of the ratios, and two standard errors to either side."""
    mean = statistics.mean(logarithms)
    margin = 2 * statistics.stdev(logarithms) / math.sqrt(len(logarithms))
    return f"{math.exp(mean):.3f} ({math.exp(mean - margin):.3f} to {math.exp(mean + margin):.3f})"


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("other", help="the gyred to compare with")
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--seconds", type=int, default=1, help="of each measurement")
    parser.add_argument("--in-flight", default="64 256 1024")
    options = parser.parse_args()
    if options.rounds < 2:
        parser.error("--rounds must be at least 2, or the error of the result is unknown")
    depths = [int(each) for each in options.in_flight.split()]
    cases = [(op, depth) for op in ("put", "get") for depth in depths]
    programs = [os.environ["GYRED"], os.path.abspath(options.other)]
    logarithms = collections.defaultdict(list)
    for index in range(options.rounds):
        order = -1 if index % 2 else 1  # the programs take turns at being first
        for case, rates in one_round(programs[::order], cases, options.seconds).items():
            ours, theirs = rates[::order]
            logarithms[case].append(math.log(ours / theirs))
    print(f"op  in flight  rate of this build, divided by the other's; {options.rounds} rounds")
    for op in ("put", "get"):
        for depth in depths:
            print(f"{op} {depth:10}  {summary(logarithms[op, depth])}")
        rounds = zip(*(logarithms[op, depth] for depth in depths))
        print(f"{op} {'all':>10}  {summary([statistics.mean(each) for each in rounds])}")


if __name__ == "__main__":
    main()
