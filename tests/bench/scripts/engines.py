"""Compares the storage of several builds of gyred, such as those with different versions of RocksDB.

In each round, each build fills a new node with 256 MiB of memory, and then serves puts and gets for random keys. Write
amplification is the bytes written to disk for a byte of key and value, over the fill and the compactions that follow it.

Usage: tests/bench/engines GYRED... [--rows 3000000] [--rounds 3] [--seconds 5]      the paths must be absolute
"""

import argparse
import statistics
import tempfile

from large_stores import KEY_BYTES, Gyre
from peers import VALUE_BYTES


def measure(program, options):
    with tempfile.TemporaryDirectory() as directory:
        store = Gyre(directory, options.rows)
        store.node.program, store.node.through = program, []
        store.settings = {"storage": {"memory": "256MiB"}}
        with store:
            fill = store.finish(store.begin("get", 0.001, "--load", "--keys", options.rows, "--in-flight", 1024))["load"]
            store.settle(3)
            amplification = store.io("write_bytes") / (options.rows * (KEY_BYTES + VALUE_BYTES))
            gets, puts = store.measure("get", options.seconds), store.measure("put", options.seconds)
    return fill["ops_per_second"], puts["rate"], gets["rate"], puts["cpu_us"], gets["cpu_us"], amplification


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--rows", type=int, default=3_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5)
    options = parser.parse_args()
    rounds = [[measure(program, options) for program in options.programs] for _ in range(options.rounds)]
    print("  fill/s   puts/s   gets/s  us/put  us/get  amplification  (medians)")
    for program, runs in zip(options.programs, zip(*rounds)):
        medians = map(statistics.median, zip(*runs))
        print("{:8.0f} {:8.0f} {:8.0f} {:7.1f} {:7.1f} {:14.2f}  {}".format(*medians, program))


if __name__ == "__main__":
    main()
