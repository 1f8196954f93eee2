"""Runs YCSB's workloads on Gyre and on etcd, in turn, and prints one table. Takes about twelve minutes.

Values have 1,000 bytes, keys are chosen by a Zipfian distribution, and writes are synced. A has 50 % puts, B 5 %, and C
none. E reads ranges of 1 to 100 rows, with 5 % inserts. F has 50 % read-modify-writes.

The setup `three` has three nodes and one client, and is the only one with etcd. The others run A and C with the SDK:
  six       six nodes
  tls       three nodes with mutual TLS
  shared    three clients that prefer different nodes, each with all of --in-flight; with --keys 1 they fight for one key
  distant   only the latency of single linearizable calls, with each of three nodes in a region, 60 ms from the others

With --slow-disk it measures short ranges instead, in a store that exceeds the caches, with 1 ms added to each disk read.
With GYRED_BEFORE=PATH that program is measured too.

Usage: tests/bench/ycsb [--seconds 20] [--keys 100000] [--in-flight 64] [--workloads abcef] [--columns NAME...]
                        [--setups NAME...] [--slow-disk]
"""

import argparse
import concurrent.futures
import contextlib
import functools
import json
import os
import pathlib
import struct
import tempfile
from collections.abc import Sequence
from typing import Any, NamedTuple

from peers import PATIENCE, Etcd, checked
from usage import processor_seconds

from cluster import GYRED, Cluster
from regional import RegionalCluster
from secured import SecuredCluster

PROGRAM = os.path.join(os.path.dirname(GYRED), "tests/bench/ycsb_load")
FILL_SECONDS = 600


class Column(NamedTuple):
    client: str  # as ycsb_load takes it
    keyspace: str
    workloads: str


COLUMNS = {"siblings": Column("sdk", "siblings", "abcef"), "linearizable": Column("sdk", "linearizable", "abcef"),
           "unary": Column("unary", "linearizable", "abc"), "etcd": Column("etcd", "-", "abc")}
SETUPS = ("three", "six", "tls", "shared", "distant")
SYNCED = {"storage": {"durability": "disk"}}


def load(client: str, keyspace: str, workload: str, keys: int, in_flight: int, seconds: int, endpoints: list[str],
         variables: Sequence[str] = ()) -> Any:
    arguments = ["env", *variables, PROGRAM, client, keyspace, workload, str(keys), str(in_flight), str(seconds), *endpoints]
    return json.loads(checked(arguments, seconds + PATIENCE))


def fill(client: str, keyspace: str, keys: int, endpoints: list[str], variables: Sequence[str] = ()) -> None:
    result = load(client, keyspace, "fill", keys, 256, FILL_SECONDS, endpoints, variables)
    assert result["operations"] == keys, result


def credentials(cluster: Cluster) -> list[str]:
    """As ycsb_load takes them."""
    if not isinstance(cluster, SecuredCluster):
        return []
    return ["YCSB_CA=" + cluster.authority.path("ca.pem"), "YCSB_TLS=" + cluster.authority.path(cluster.admin)]


def create(cluster: Cluster, name: str, conflict: str, keys: int, partitioned: bool) -> None:
    result = cluster.cli("keyspace", "create", name, "--conflict", conflict, *(["--partition-until", "/"] if partitioned else []))
    assert result.code == 0, result
    fill("sdk", name, keys, [node.address for node in cluster.nodes], credentials(cluster))


def workloads(setup: str, options: argparse.Namespace) -> None:
    columns = {name: COLUMNS[name] for name in options.columns}
    if setup != "three":
        columns = {name: column._replace(workloads="ac") for name, column in columns.items() if column.client == "sdk"}
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-bench-"))
        cluster = stack.enter_context((SecuredCluster if setup == "tls" else Cluster)(6 if setup == "six" else 3, settings=SYNCED))
        clients = [[f"YCSB_PREFERRED={i}"] for i in range(3)] if setup == "shared" else [credentials(cluster)]
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(clients)))
        etcd = stack.enter_context(Etcd(directory)) if "etcd" in columns else None
        if etcd:
            fill("etcd", "-", options.keys, etcd.endpoints)
        created = set()
        for workload in options.workloads:
            for name, (client, keyspace, able) in columns.items():
                if workload not in able:
                    continue
                if etcd and client == "etcd":
                    endpoints, pids = etcd.endpoints, etcd.pids()
                else:
                    endpoints, pids = [node.address for node in cluster.nodes], [node.process.pid for node in cluster.nodes]
                    conflict, keyspace = keyspace, keyspace + ("-ranges" if workload == "e" else "")
                    if keyspace not in created:
                        create(cluster, keyspace, conflict, options.keys, partitioned=workload == "e")
                        created.add(keyspace)
                processor, files = processor_seconds(pids), sst_files(cluster)
                runs = list(threads.map(functools.partial(load, client, keyspace, workload, options.keys, options.in_flight,
                                                          options.seconds, endpoints), clients))
                total = {field: sum(run[field] for run in runs) for field in ("operations", "ops_per_second", "errors")}
                cost = 1e6 * (processor_seconds(pids) - processor) / total["operations"]
                print(f"{setup:7} {workload.upper():9} {name:12} {total['ops_per_second']:8.0f} {max(run['p99_us'] for run in runs):8}"
                      f" {cost:14.1f} {total['errors']:7}" + ("" if client == "etcd" else f" {len(sst_files(cluster) - files):14}"),
                      flush=True)


def distant(options: argparse.Namespace) -> None:
    with RegionalCluster({"east": 1, "west": 1, "north": 1}, SYNCED, round_trip_ms=60) as cluster:
        cluster.create("linearizable", "east=1,west=1,north=1", "--conflict", "linearizable")
        endpoints = [cluster.regions["east"][0].address]
        fill("sdk", "linearizable", 100, endpoints)
        for name, workload in (("put", "w"), ("get", "c")):
            run = load("sdk", "linearizable", workload, 100, 1, options.seconds, endpoints)
            print(f"distant: a {name} takes a median of {run['p50_us'] / 1000:.1f} ms, {run['errors']} failed", flush=True)


def sst_files(cluster: Cluster) -> set[pathlib.Path]:
    """New ones show that a measurement has included flushes or compactions."""
    return {path for node in cluster.nodes for path in pathlib.Path(node.data_dir).rglob("*.sst")}


def slow_disk(program: str, options: argparse.Namespace) -> None:
    keys = 4 * options.keys
    with tempfile.NamedTemporaryFile(buffering=0) as delay:
        delay.write(struct.pack("I", 0))
        cluster = Cluster(3, settings={"storage": {"memory": "128MiB"}})
        for node in cluster.nodes:
            node.program = program
            node.through = ["env", "LD_PRELOAD=" + os.environ["SLOW_READS"], "SLOW_READS_FILE=" + delay.name]
        with cluster:
            create(cluster, "ranges", "siblings", keys, partitioned=True)
            for node in cluster.nodes:
                assert cluster.cli("node", "compact", nodes=[node], seconds=FILL_SECONDS).code == 0
            delay.seek(0)
            delay.write(struct.pack("I", 1000))
            for rows in (1, 5, 20):
                run = load("sdk", "ranges", f"range{rows}", keys, options.in_flight, options.seconds,
                           [node.address for node in cluster.nodes])
                print(f"{program}: ranges of {rows} rows: {run['ops_per_second']:.0f}/s, {run['errors']} failed", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--seconds", type=int, default=20, help="of each measurement")
    parser.add_argument("--keys", type=int, default=100_000, help="four times as many with --slow-disk")
    parser.add_argument("--in-flight", type=int, default=64)
    parser.add_argument("--workloads", default="abcef")
    parser.add_argument("--columns", nargs="+", choices=COLUMNS, default=list(COLUMNS), help="unary: linearizable, without the SDK")
    parser.add_argument("--setups", nargs="+", choices=SETUPS, default=SETUPS)
    parser.add_argument("--slow-disk", action="store_true")
    options = parser.parse_args()
    if not options.slow_disk:
        print("setup   workload  system           op/s   p99 us  server cpu us  failed  new SST files")
        for setup in options.setups:
            if setup == "distant":
                distant(options)
            else:
                workloads(setup, options)
        return
    for program in filter(None, (GYRED, os.environ.get("GYRED_BEFORE"))):
        slow_disk(program, options)


if __name__ == "__main__":
    main()
