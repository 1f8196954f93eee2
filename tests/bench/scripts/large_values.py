"""Measures what small reads notice of large values: their latency alone, and beside a stream of 1 MiB puts and gets.

Usage: tests/bench/large_values [--rate 1000] [--streams 1] [--seconds 10] [--rounds 3]
       tests/bench/large_values --overload [--seconds 10]: what is left of the throughput with too many puts at a time

Reads are begun at a fixed rate, and their latency counts from when they were to begin: so whatever they wait behind shows.
Clients of large values make one call after the other, and do not wait for anybody.
"""

import argparse
import json
import statistics
import subprocess
import sys
import time

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster

SMALL_KEYS = 100_000
SMALL_BYTES = 64
LARGE_KEYS = 100
LARGE_BYTES = 1 << 20
RATIO_MAX = 5.0  # of the p99 beside large values over that alone
OVERLOAD_LEAST = 0.8  # of the puts a second that 16 at a time do
PEAK_MIB_MAX = 1024
REST_SECONDS = 3
QUIET_MB = 5  # a second, from all nodes
LEAD_SECONDS = 2  # so much earlier a stream of large values begins, and so much later it ends


def cluster_of(blob_files):
    return Cluster(3, {"storage": {"blob_files": blob_files}})


def command(cluster, op, **flags):
    words = [word for name, value in flags.items() for word in (f"--{name.replace('_', '-')}", str(value))]
    return [GYRE, "--endpoints", cluster.endpoints(), "-o", "json", "bench", "--op", op, *words]


def finish(process, seconds):
    stdout, stderr = process.communicate(timeout=seconds)
    if process.returncode != 0:
        raise AssertionError(f"gyre bench: exit {process.returncode}, {stderr.decode()}")
    run = json.loads(stdout)
    if run["errors"]:
        raise AssertionError(f"calls failed: {run['errors']}")
    return run


def begin(arguments):
    return subprocess.Popen([*DIE_WITH_PARENT, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, env=ENVIRONMENT)


def run(arguments, seconds):
    return finish(begin(arguments), seconds + 120)


def small(cluster, options):
    """Latencies of small reads, from now on."""
    flags = {"keys": SMALL_KEYS, "value_bytes": SMALL_BYTES, "in_flight": 256, "seconds": options.seconds, "rate": options.rate}
    return run(command(cluster, "get", **flags), options.seconds)["latency_us"]


def show(what, late, beside=""):
    print(f"{what:12}  {late['p50']:8}  {late['p99']:8}  {late['p999']:8}  {late['max']:8}  {beside}", flush=True)
    return late["p99"]


def beside_large(cluster, options):
    flags = {"keys": LARGE_KEYS, "value_bytes": LARGE_BYTES, "in_flight": options.streams,
             "seconds": options.seconds + 2 * LEAD_SECONDS}
    if options.large_rate > 0:
        flags["rate"] = options.large_rate
    stream = begin(command(cluster, "mixed", **flags) + ["--keyspace", "large"])
    try:
        try:
            stream.wait(LEAD_SECONDS)
            raise AssertionError("the stream of large values ended at once")
        except subprocess.TimeoutExpired:
            pass
        late = small(cluster, options)
        large = finish(stream, options.seconds + 120)
    finally:
        stream.kill()
    return show("beside them", late, f"{large['ops_per_second']:.0f} calls a second, their p99 {large['latency_us']['p99']} us")


def written(cluster):
    """Bytes that the nodes have given to the disk."""
    total = 0
    for node in cluster.nodes:
        with open(f"/proc/{node.process.pid}/io", encoding="utf-8") as io:
            total += next(int(line.split()[1]) for line in io if line.startswith("write_bytes"))
    return total


def peak_mib(node):
    with open(f"/proc/{node.process.pid}/status", encoding="utf-8") as status:
        return next(int(line.split()[1]) // 1024 for line in status if line.startswith("VmHWM"))


def overload(options):
    """With more puts at a time than the disk can take, nodes do as much as ever, and are themselves again soon."""
    print("puts of 1 MB at a time  puts/s  failed                               peaks, MiB   MB/s to disk 3 s later", flush=True)
    faults = []
    usual = None
    for in_flight in (16, 64, 256):
        with cluster_of(options.blob_files) as cluster:  # a new one each time: merges of what the last one wrote would take the disk
            flags = {"keys": 1_000_000, "value_bytes": 1_000_000, "in_flight": in_flight, "seconds": options.seconds}
            process = begin(command(cluster, "put", **flags))
            stdout, stderr = process.communicate(timeout=options.seconds + 60)
            if not stdout:
                raise AssertionError(f"gyre bench: exit {process.returncode}, {stderr.decode()}")
            done = json.loads(stdout)
            time.sleep(REST_SECONDS)
            before = written(cluster)
            time.sleep(1)
            after = (written(cluster) - before) / 1e6
            peaks = [peak_mib(node) for node in cluster.nodes]
        rate = done["ops_per_second"]
        usual = usual or rate
        print(f"{in_flight:22}  {rate:6.1f}  {json.dumps(done['errors']):36}  {peaks}  {after:6.1f}", flush=True)
        if rate < OVERLOAD_LEAST * usual:
            faults.append(f"{in_flight} at a time do {rate / usual:.2f} times what 16 do")
        if unknown := sum(done["errors"].get(code, 0) for code in ("UNKNOWN", "DEADLINE_EXCEEDED")):
            faults.append(f"{in_flight} at a time: {unknown} ended as \"outcome unknown\"")
        if max(peaks) > PEAK_MIB_MAX:
            faults.append(f"{in_flight} at a time: a node took {max(peaks)} MiB")
        if after > QUIET_MB:
            faults.append(f"{in_flight} at a time: {after:.0f} MB/s to disk {REST_SECONDS} s after the last put")
    if faults:
        sys.exit("; ".join(faults))


def amplification(options):
    """Puts of 1 MB to new keys, beside what the disk does alone. Of the bytes that the log has, some are not flushed at the end."""
    print("blob files  puts/s  bytes written a byte  dd, MB/s  puts/s over dd / 6", flush=True)
    for blob_files in [False, True] * options.rounds:
        with cluster_of(blob_files) as cluster:
            begun = time.monotonic()
            subprocess.run(["dd", "if=/dev/zero", f"of={cluster.directory}/dd", "bs=1MB", "count=1000", "conv=fdatasync", "status=none"],
                           check=True)
            disk, before = 1000 / (time.monotonic() - begun), written(cluster)
            done = run(command(cluster, "put", keys=1_000_000, value_bytes=1_000_000, in_flight=16, seconds=options.seconds),
                       options.seconds)
            time.sleep(REST_SECONDS)
            times, rate = (written(cluster) - before) / 1e6 / done["operations"], done["ops_per_second"]
        print(f"{blob_files!s:10}  {rate:6.1f}  {times:20.2f}  {disk:8.0f}  {6 * rate / disk:18.2f}", flush=True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rate", type=int, default=1000, help="small reads a second")
    parser.add_argument("--streams", type=int, default=1, help="clients of large values, each with one call at a time")
    parser.add_argument("--large-rate", type=float, default=0, help="large calls a second; 0: as many as there can be")
    parser.add_argument("--seconds", type=int, default=10, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--overload", action="store_true", help="puts of large values, more than the disk can take")
    parser.add_argument("--amplification", action="store_true", help="what puts of 1 MB write, with and without blob files")
    parser.add_argument("--blob-files", action="store_true")
    options = parser.parse_args()
    if options.amplification:
        return amplification(options)
    if options.overload:
        return overload(options)
    with cluster_of(options.blob_files) as cluster:
        cluster.create_keyspace("large", n=3)
        fill = {"seconds": 0.01, "in_flight": 64}
        run(command(cluster, "get", keys=SMALL_KEYS, value_bytes=SMALL_BYTES, **fill) + ["--load"], 60)
        fill["in_flight"] = 1
        run(command(cluster, "get", keys=LARGE_KEYS, value_bytes=LARGE_BYTES, **fill) + ["--load", "--keyspace", "large"], 60)
        print(f"3 nodes, N=3, R=W=2; {options.rate} reads of {SMALL_BYTES} bytes a second; {options.streams} streams of "
              f"{LARGE_BYTES}-byte puts and gets")
        print("small reads     p50 us    p99 us  p99.9 us    max us  large values", flush=True)
        alone, beside = [], []
        for _ in range(options.rounds):
            alone.append(show("alone", small(cluster, options)))
            beside.append(beside_large(cluster, options))
    ratio = statistics.median(beside) / statistics.median(alone)
    print(f"p99 of small reads: {statistics.median(alone)} us alone, {statistics.median(beside)} us beside large values: {ratio:.2f} times")
    if ratio > RATIO_MAX:
        sys.exit(f"the p99 beside large values is over {RATIO_MAX:g} times that alone")


if __name__ == "__main__":
    main()
