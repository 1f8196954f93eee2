"""Measures PutMany and GetMany of 100,000 keys on three nodes, beside `gyre bench` with as many calls in flight.

Usage: tests/bench/many
"""

import json
import os
import statistics

from cluster import GYRED, Cluster, run

ROUNDS = 9
PROGRAM = os.path.join(os.path.dirname(GYRED), "tests/bench/bench_many_keys")


def main() -> None:
    rates: dict[str, list[tuple[float, float]]] = {"put": [], "get": []}
    with Cluster(3) as cluster:
        for _ in range(ROUNDS):
            many = json.loads(run([PROGRAM, cluster.nodes[0].address]).stdout)
            for op, pairs in rates.items():
                bench = cluster.cli("-o", "json", "bench", "--op", op, "--in-flight", "1024", "--seconds", "1")
                pairs.append((many[op], json.loads(bench.stdout)["ops_per_second"]))
    for op, pairs in rates.items():
        ours, theirs = (statistics.median(each) for each in zip(*pairs))
        ratios = sorted(one / other for one, other in pairs)
        print(f"{op}: {ours:.0f} a second, gyre bench {theirs:.0f}; in the median of {ROUNDS} rounds {statistics.median(ratios):.2f} times"
              f" ({ratios[0]:.2f} to {ratios[-1]:.2f})")


if __name__ == "__main__":
    main()
