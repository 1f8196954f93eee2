"""Measures what a node occupies after nine tenths of its rows were deleted, have expired, or were dropped with their keyspace.

Usage: tests/bench/space [--ways "delete expire drop"] [--rows 400000] [--value-bytes 5000] [--seconds 120]
"""

import argparse
import time

from peers import checked

from cluster import GYRE, Cluster

PATIENCE = 1800  # seconds, of one command
TTL_SECONDS = 120


def occupied_mb(node):
    return int(checked(["du", "--summarize", "--block-size=1MB", node.data_dir], PATIENCE).split()[0])


def measure(way, options):
    with Cluster(1) as cluster:
        def gyre(*words, stdin=b""):
            result = cluster.cli(*map(str, words), stdin=stdin, seconds=PATIENCE)
            if result.code != 0:
                raise AssertionError(f"{GYRE} {words}: {result}")
            return result.stdout

        def load(keyspace, rows):
            gyre("-k", keyspace, "bench", "--op", "get", "--load", "--keys", rows, "--value-bytes", options.value_bytes,
                 "--seconds", 0.001)

        node, kept = cluster.nodes[0], options.rows // 10
        gyre("keyspace", "create", "data", "--n", 1, "--ttl", f"{TTL_SECONDS if way == 'expire' else 0}s")
        load("data", options.rows - kept if way == "drop" else options.rows)
        loaded = time.monotonic()
        if way == "drop":
            load("default", kept)
        before = occupied_mb(node)
        if way == "delete":
            gyre("-k", "data", "delete", "--from", "-", stdin=b"".join(b"bench-%09d\n" % i for i in range(kept, options.rows)))
        elif way == "expire":
            gyre("keyspace", "set", "data", "--ttl", "0s")
            load("data", kept)
            time.sleep(max(0, loaded + TTL_SECONDS - time.monotonic()))
        else:
            gyre("keyspace", "drop", "data")
        time.sleep(options.seconds)
        after = occupied_mb(node)
        left = len(gyre("-k", "default" if way == "drop" else "data", "scan", "--keys-only").splitlines())
        print(f"{way:7} {before:9} {after:9} {left:10}", flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--ways", default="delete expire drop")
    parser.add_argument("--rows", type=int, default=400_000)
    parser.add_argument("--value-bytes", type=int, default=5000)
    parser.add_argument("--seconds", type=int, default=120, help="between the last row's end and the second look")
    options = parser.parse_args()
    print(f"{options.rows:,} rows with values of {options.value_bytes} bytes; the data directory, and again {options.seconds} s later")
    print("way     MB before  MB after  rows left")
    for way in options.ways.split():
        measure(way, options)


if __name__ == "__main__":
    main()
