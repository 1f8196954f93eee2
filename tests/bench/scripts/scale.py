"""What a node and a call cost as the cluster grows.

Usage: [GYRED_BEFORE=PROGRAM GYRE_BEFORE=PROGRAM] tests/bench/scale [--nodes "3 12 24"] [--in-flight 64] [--seconds 10] [--distance]

With the two variables, an earlier release is measured in turn. --in-flight counts for each node. --distance measures the age of the
stable cut on six nodes that are 60 ms apart instead. tests/bench/scale_sim simulates larger clusters.
"""

import argparse
import json
import os
import statistics
import time
from typing import NamedTuple

from usage import processor_seconds, resident_mib

from cluster import GYRE, GYRED, Cluster, free_ports, run, wait_until
from relays import Relays

SETTINGS = {"storage": {"memory": "128MiB"}}  # all nodes share one machine
KEYS = 100_000


class Release(NamedTuple):
    name: str
    gyred: str
    gyre: str


class Counts(NamedTuple):
    """Of all nodes together."""

    processor_seconds: float
    frames: float
    syncs: float


class Meter:
    """Counts from its creation on. Reading the metrics costs processor time, too, which it leaves out."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.pids = [node.process.pid for node in cluster.nodes]
        self.frames, self.syncs = self._metrics()
        self.seconds = processor_seconds(self.pids)

    def _metrics(self) -> list[float]:
        return [sum(node.metric(name) for node in self.cluster.nodes)
                for name in ("gyre_peer_frames_received_total", "gyre_commit_batches_total")]

    def divided_by(self, count: float) -> Counts:
        seconds = processor_seconds(self.pids)
        frames, syncs = self._metrics()
        return Counts((seconds - self.seconds) / count, (frames - self.frames) / count, (syncs - self.syncs) / count)


def cluster_of(nodes: int, release: Release) -> Cluster:
    cluster = Cluster(nodes, SETTINGS)
    for node in cluster.nodes:
        node.program = release.gyred
    return cluster


def wait_for_a_cut(cluster: Cluster, after: float = 0) -> None:
    wait_until("the stable cut rises", lambda: cluster.nodes[0].metric("gyre_stable_cut_seconds") > after, 600)


def idle(cluster: Cluster, seconds: float) -> str:
    meter = Meter(cluster)
    time.sleep(seconds)
    each = meter.divided_by(seconds * len(cluster.nodes))
    threads = statistics.mean(len(os.listdir(f"/proc/{pid}/task")) for pid in meter.pids)
    return f"{each.processor_seconds * 100:9.2f} {each.frames:8.1f} {threads:7.0f} {statistics.mean(map(resident_mib, meter.pids)):4.0f}"


def calls(cluster: Cluster, release: Release, op: str, options: argparse.Namespace, *flags: str) -> str:
    meter = Meter(cluster)
    result = run([release.gyre, "--endpoints", cluster.endpoints(), "-o", "json", "bench", "--op", op, "--keys", str(KEYS), "--in-flight",
                  str(options.in_flight * len(cluster.nodes)), *(flags or ("--seconds", str(options.seconds)))], seconds=600)
    if not result.stdout:
        raise AssertionError(f"bench: {result}")
    measured = json.loads(result.stdout)
    each = meter.divided_by(max(measured["operations"], 1))
    return (f"{measured['ops_per_second']:8.0f} {each.processor_seconds * 1e6:6.1f} {each.frames:6.3f} {each.syncs:6.3f}"
            f" {sum(measured['errors'].values()):6}")


def by_size(releases: list[Release], options: argparse.Namespace) -> None:
    print(f"N=3, {KEYS} keys of 100 bytes, {options.in_flight} calls in flight for each node; processor time is that of all nodes")
    print(f"{'':13} | {'an idle node':31} | {'a put':36} | a get")
    print("nodes release | % of core frames/s threads  MiB" + " |  calls/s     us frames  syncs failed" * 2, flush=True)
    for nodes in map(int, options.nodes.split()):
        for release in releases:
            with cluster_of(nodes, release) as cluster:
                wait_for_a_cut(cluster)
                columns = [idle(cluster, options.seconds)]
                calls(cluster, release, "put", options, "--load", "--seconds", "0.01")
                columns += [calls(cluster, release, op, options) for op in ("put", "get")]
                print(f"{nodes:5} {release.name:7} | " + " | ".join(columns), flush=True)


def over_a_distance(release: Release) -> None:
    cluster = cluster_of(6, release)
    ports = free_ports(6)
    addresses = [f"127.0.0.1:{port}" for port in ports]
    for node, address in zip(cluster.nodes, addresses):
        node.write_config(6, addresses, {**SETTINGS, "listen": {"advertise_peer": address}})
    with Relays({port: node.peer_port for port, node in zip(ports, cluster.nodes)}, 0.03), cluster:
        for i in range(9):
            cluster.create_keyspace(f"table-{i}", n=3)
        wait_for_a_cut(cluster, after=time.time())
        ages = []
        for _ in range(60):
            time.sleep(1)
            ages.append(time.time() - cluster.nodes[0].metric("gyre_stable_cut_seconds"))
    print(f"{release.name}: six idle nodes, 60 ms apart, ten keyspaces: the cut's median age is {statistics.median(ages):.0f} s,"
          f" its highest {max(ages):.0f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", default="3 12 24")
    parser.add_argument("--in-flight", type=int, default=64)
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--distance", action="store_true")
    options = parser.parse_args()
    releases = [Release("this", GYRED, GYRE)]
    if "GYRED_BEFORE" in os.environ:
        releases.insert(0, Release("before", os.environ["GYRED_BEFORE"], os.environ.get("GYRE_BEFORE", GYRE)))
    if options.distance:
        for release in releases:
            over_a_distance(release)
    else:
        by_size(releases, options)


if __name__ == "__main__":
    main()
