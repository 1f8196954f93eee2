"""Measures one node with more rows than its memory holds, beside Kvrocks and an earlier gyred: on files in the page cache,
and with reads that take as long as on a network disk.

Usage: GYRED_BEFORE=PATH tests/bench/large_store [--rows 50000000] [--dir build-large] [--rounds 3] [--seconds 5]
       tests/bench/large_store --sizes "10000 1000000": speed, memory and the time of a start, on three nodes of each size

The stores take 25 GB, and are loaded only if --dir has none yet. Kvrocks and valkey-benchmark come from the PATH, or else
from conda-forge by micromamba.
"""

import argparse
import collections
import contextlib
import os
import statistics

from large_stores import IN_FLIGHT, Before, Gyre, Kvrocks
from peers import VALUE_BYTES
from sizes import by_size

SLOW_MICROSECONDS = 500
BESIDE_RATE = 5000
WARM_SECONDS = 3


def one_round(store, op, seconds, runs):
    store.settle()
    store.read_tables()
    store.calls("get", WARM_SECONDS)
    runs[op, store.name].append(store.measure(op, seconds))
    store.delay_reads(SLOW_MICROSECONDS)
    runs["slow " + op, store.name].append(store.measure(op, seconds))
    if op == "get" and store.name != Kvrocks.name:
        runs["p99", store.name].append({"alone": store.cached_p99(seconds / 2), "beside": store.cached_p99(seconds / 2, BESIDE_RATE)})
    store.delay_reads(0)
    if op == "get":
        store.forget_some()
        runs["95 % get", store.name].append(store.measure(op, seconds))


def median(runs, field):
    return statistics.median(run[field] for run in runs)


def report(runs):
    print("calls     system     a second  cpu us  bytes read a call  of them from the disk  gyre to it (spread)")
    for (op, name), own in sorted(runs.items(), key=lambda item: item[0][0]):
        if op == "p99":
            continue
        line = f"{op:9} {name:9} {median(own, 'rate'):9.0f}  {median(own, 'cpu_us'):6.1f}"
        line += f"  {median(own, 'read'):17.0f}  {median(own, 'from_disk'):21.0f}"
        ratios = [ours["rate"] / theirs["rate"] for ours, theirs in zip(runs[op, Gyre.name], own)]
        print(line + ("" if name == Gyre.name else f"  {statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f})"))
    for name in (Gyre.name, Before.name):
        alone, beside = (median(runs["p99", name], field) for field in ("alone", "beside"))
        print(f"{name}: the p99 of a cached key is {alone} us alone, and {beside} us beside up to {BESIDE_RATE} slow gets a second:"
              f" {beside / alone:.1f} times")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rows", type=int, default=50_000_000)
    parser.add_argument("--dir", default="build-large", help="where the stores are kept")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement")
    parser.add_argument("--sizes", help="numbers of keys")
    options = parser.parse_args()
    if options.sizes:
        return by_size(options)
    if not os.access(os.environ.get("GYRED_BEFORE", ""), os.X_OK):
        parser.error("GYRED_BEFORE must name the gyred to compare with")
    directory = os.path.abspath(options.dir)
    gyre = Gyre(directory, options.rows)
    stores = [gyre, Before(directory, options.rows, gyre), Kvrocks(directory, options.rows)]
    load = [store.loaded() for store in stores][0]
    print(f"{options.rows:,} rows, values of {VALUE_BYTES} bytes, {IN_FLIGHT} calls in flight;"
          f" slow: a read takes {SLOW_MICROSECONDS} us more; 95 %: so much of the files is in the page cache at first")
    print("SST files: " + ", ".join(f"{store.name} {sum(map(os.path.getsize, store.tables())) / 1e9:.1f} GB" for store in stores))
    print(f"the load of gyre: {load['ops_per_second']:.0f} puts a second, the slowest {load['latency_us_max'] / 1000:.0f} ms, at most"
          f" {load['peak_mib']} MiB resident; its last fifth wrote {load['amplification']:.1f} bytes"
          " for a byte of key and value", flush=True)

    runs = collections.defaultdict(list)
    with contextlib.ExitStack() as running:
        for store in stores:
            running.enter_context(store)
        for store in stores:
            store.settle()
        for op, able in (("get", stores), ("put", stores[:2])):
            for _ in range(options.rounds):
                for store in able:
                    one_round(store, op, options.seconds, runs)
                    store.settle()
        peak = gyre.node.peak_bytes() >> 20
    report(runs)
    print(f"gyre, with storage.memory = 1GiB, had at most {peak} MiB resident meanwhile")
    gyre.settings = {"storage": {"memory": "128MiB"}}
    with gyre:
        gyre.read_tables()
        gyre.calls("get", WARM_SECONDS)
        small = [gyre.measure("get", options.seconds) for _ in range(options.rounds)]
        print(f"with 128MiB: {median(small, 'rate'):.0f} gets a second, of which each reads {median(small, 'read'):.0f} bytes;"
              f" at most {gyre.node.peak_bytes() >> 20} MiB resident")


if __name__ == "__main__":
    main()
