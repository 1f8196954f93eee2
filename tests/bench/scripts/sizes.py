"""How cost grows with data; tests/bench/large_store --sizes runs it."""

import json
import os

from cluster import GYRE, Cluster, run
from usage import resident_mib

VALUE_BYTES = 100
LOAD_SECONDS = 3600.0
IN_FLIGHT = 256
START_SECONDS = 120.0


def bench(cluster, op, keys, options, *flags, seconds=None):
    seconds = seconds or options.seconds
    result = run([GYRE, "--endpoints", cluster.endpoints(), "-o", "json", "bench", "--op", op, "--keys", str(keys),
                  "--value-bytes", str(VALUE_BYTES), "--in-flight", str(IN_FLIGHT), "--seconds", str(seconds), *flags],
                 seconds=seconds + LOAD_SECONDS)
    if result.code != 0:
        raise AssertionError(f"bench: {result}")
    measured = json.loads(result.stdout)
    if measured["errors"]:
        raise AssertionError(f"calls failed: {measured['errors']}")
    return measured


def disk_mib(node):
    return sum(os.path.getsize(os.path.join(folder, name))
               for folder, _, names in os.walk(node.data_dir) for name in names) / (1 << 20)


def seconds_to_serve(node):
    node.start()
    node.wait_ready(START_SECONDS)
    return node.ready_seconds


def measure(keys, options):
    with Cluster(3) as cluster:
        bench(cluster, "get", keys, options, "--load", seconds=0.01)
        put = bench(cluster, "put", keys, options)
        get = bench(cluster, "get", keys, options)
        resident = max(resident_mib(node.process.pid) for node in cluster.nodes)
        disk = max(disk_mib(node) for node in cluster.nodes)
        node = cluster.nodes[0]
        node.stop(LOAD_SECONDS)
        stopped = seconds_to_serve(node)
        node.kill()
        killed = seconds_to_serve(node)
        print(f"{keys:9}  {put['ops_per_second']:8.0f} {put['latency_us']['p99']:7.0f}  {get['ops_per_second']:8.0f}"
              f" {get['latency_us']['p99']:7.0f}  {resident:12.0f}  {disk:8.0f}  {stopped:10.2f}  {killed:10.2f}", flush=True)


def by_size(options):
    print(f"3 nodes, N=3, values of {VALUE_BYTES} bytes, {IN_FLIGHT} calls in flight; memory and disk of the fullest node;"
          " seconds from the start of a node until it serves")
    print("     keys     put/s  p99 us     get/s  p99 us  resident MiB  disk MiB  after stop  after kill", flush=True)
    for keys in map(int, options.sizes.split()):
        measure(keys, options)
