"""Measures the time from an acknowledged put to its event beside etcd's, and what a watch costs the puts outside its prefix.

Both have three nodes. An event counts when `gyre watch` or `etcdctl watch` has printed it, which may be before the put is acknowledged.

Usage: tests/bench/watch
"""

import json
import statistics
import tempfile
import time
from collections.abc import Callable

from cluster import Cluster, open_channel
from peers import Etcd
from watching import Printing, Watch

PUTS = 300
ROUNDS = 5


def delay_ms(put: Callable[[bytes], object], watch: Printing, key: str) -> float:
    put(key.encode())
    acknowledged = time.monotonic()
    while key not in watch.line():
        pass
    return (watch.printed_at - acknowledged) * 1000


def print_delays(name: str, delays: list[float]) -> None:
    print(f"{name}: median {statistics.median(delays):.1f} ms, 99th percentile {statistics.quantiles(delays, n=100)[98]:.1f} ms")


def rate(cluster: Cluster, keyspace: str) -> float:
    bench = cluster.cli("-k", keyspace, "-o", "json", "bench", "--op", "put", "--in-flight", "256", "--seconds", "2")
    return float(json.loads(bench.stdout)["ops_per_second"])


def main() -> None:
    with Cluster(3) as cluster, Watch(cluster, "--prefix", "shop/") as ours:
        ours.until()

        def put_here(key: bytes) -> object:
            return cluster.nodes[0].put(key, b"v")

        with tempfile.TemporaryDirectory(prefix="gyre-bench-") as directory, Etcd(directory) as etcd:
            call = open_channel(etcd.endpoints[0].rpartition(":")[2]).unary_unary("/etcdserverpb.KV/Put")

            def put_there(key: bytes) -> object:
                return call(b"\x0a%c%s\x12\x01v" % (len(key), key), timeout=10)  # a PutRequest of programs/etcd.proto

            with Printing(["etcdctl", "--endpoints", etcd.endpoints[0], "watch", "--rev", "1", "--prefix", "shop/"]) as theirs:
                delay_ms(put_there, theirs, "shop/first")
                pairs = [(delay_ms(put_here, ours, f"shop/{i}"), delay_ms(put_there, theirs, f"shop/{i}")) for i in range(PUTS)]
        print_delays("Gyre", [pair[0] for pair in pairs])
        print_delays("etcd", [pair[1] for pair in pairs])

        cluster.create_keyspace("unwatched", n=3)
        ratios = sorted(rate(cluster, "default") / rate(cluster, "unwatched") for _ in range(ROUNDS))
        print(f"puts beside a watch: {statistics.median(ratios):.2f} times their rate without ({ratios[0]:.2f} to {ratios[-1]:.2f})")

        cluster.nodes[2].kill()
        print_delays("Gyre with a dead node", [delay_ms(put_here, ours, f"shop/dead{i}") for i in range(PUTS)])


if __name__ == "__main__":
    main()
