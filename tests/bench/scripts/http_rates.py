"""Measures puts and gets through gyre-http and through etcd's JSON gateway, in turn, with wrk. Takes about two minutes.

Both have three nodes, 10,000 keys, values of 100 bytes and synced writes. etcd's leader gets all of its calls, which is its fastest way.

With --routes, it measures Gyre alone: each route with values of 100 bytes and 100 KB, and the cost of 1,000 idle watches.

Usage: tests/bench/http [--routes] [--rounds 3] [--seconds 5] [--connections 64]
"""

import argparse
import base64
import collections
import contextlib
import json
import os
import pathlib
import re
import statistics
import tempfile
import time

from peers import Etcd, checked

from cluster import Cluster
from http_gateway import Gateway

KEYS = 10_000
VALUE = "v" * 100
Request = tuple[str, str, str]  # method, path and body


def request_of(system: str, operation: str, key: str) -> Request:
    if system != "etcd":
        return operation.upper(), f"/v1/kv/{system}/{key}", VALUE if operation == "put" else ""
    fields = {"key": key, "value": VALUE} if operation == "put" else {"key": key}
    body = json.dumps({name: base64.b64encode(text.encode()).decode() for name, text in fields.items()})
    return "POST", "/v3/kv/put" if operation == "put" else "/v3/kv/range", body


def rate(url: str, requests: list[Request], script: pathlib.Path, options: argparse.Namespace) -> float:
    """Sends the requests round and round."""
    rows = "".join(f"{{'{method}', '{path}', '{body}'}},\n" for method, path, body in requests)
    script.write_text(f"local rows, made, sent = {{{rows}}}, {{}}, 0\n"
                      "function init() for i, row in ipairs(rows) do made[i] = wrk.format(row[1], row[2], nil, row[3]) end end\n"
                      "function request() sent = sent + 1 return made[sent % #made + 1] end\n")
    report = checked(["wrk", "-t1", f"-c{options.connections}", f"-d{options.seconds}s", "--timeout", "10s", "-s", str(script), url])
    found = re.search(r"Requests/sec: *([0-9.]+)", report)
    assert found and "Non-2xx" not in report and "Socket errors" not in report, report
    return float(found[1])


def leader_of(etcd: Etcd) -> str:
    members = json.loads(checked(["etcdctl", "--endpoints", ",".join(etcd.endpoints), "endpoint", "status", "-w", "json"]))
    return str(next(each["Endpoint"] for each in members if each["Status"]["leader"] == each["Status"]["header"]["member_id"]))


def measure_routes(gateway: Gateway, script: pathlib.Path, options: argparse.Namespace) -> None:
    """The keyspace is partitioned by its keys' first five bytes, so that a range has a hundred keys."""
    print("bytes   route   keys/s with one connection, with many")
    for size, count in ((100, 2000), (100_000, 200)):
        keys, value = [f"{size % 7}{number:06}" for number in range(count)], "v" * size
        pages = [keys[start:start + 100] for start in range(0, count, 100)]
        routes: dict[str, tuple[int, list[Request]]] = {
            "put": (1, [("PUT", f"/v1/kv/ranges/{key}", value) for key in keys]),
            "get": (1, [("GET", f"/v1/kv/ranges/{key}", "") for key in keys]),
            "batch of puts": (100, [("POST", "/v1/batch/ranges", json.dumps([{"op": "put", "key": key, "value": value} for key in page]))
                                    for page in pages]),
            "batch of gets": (100, [("POST", "/v1/batch/ranges", json.dumps([{"op": "get", "key": key} for key in page]))
                                    for page in pages]),
            "range": (10, [("GET", f"/v1/kv/ranges?prefix={page[0][:5]}&reverse=true&limit=10", "") for page in pages]),
            "linearizable put": (1, [("PUT", f"/v1/kv/linearizable/{key}", value) for key in keys]),
            "touch": (1, [("POST", f"/v1/touch/linearizable/{key}?ttl=1h", "") for key in keys])}
        for keyspace in ("ranges", "linearizable"):
            for page in pages:
                gateway.batch(keyspace + "?timeout=1m", [{"op": "put", "key": key, "value": value} for key in page])
        for name, (keys_each, requests) in routes.items():
            # More batches of 10 MB would exceed the gateway's memory.
            connections = options.connections if size * keys_each <= 1_000_000 else 4
            rates = [keys_each * rate(gateway.url, requests, script, argparse.Namespace(seconds=options.seconds, connections=each))
                     for each in (1, connections)]
            print(f"{size:<7} {name:16} {rates[0]:14.0f} {rates[1]:8.0f}", flush=True)
        with gateway.watch(f"ranges?prefix={size % 7}") as events:
            begun = time.monotonic()
            next(event for event in events if event["event"] == "listed")
            print(f"{size:<7} {'watch, listing':16} {count / (time.monotonic() - begun):14.0f}", flush=True)


def measure_idle_watches(gateway: Gateway, cluster: Cluster) -> None:
    def seconds_of(pid: int) -> float:
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    pids = [gateway.process.pid, *(node.process.pid for node in cluster.nodes)]
    with contextlib.ExitStack() as stack:
        for number in range(1000):
            next(stack.enter_context(gateway.watch(f"siblings/{number}?from_now=true")))
        before = list(map(seconds_of, pids))
        time.sleep(30)
        shares = [f"{(seconds_of(pid) - then) / 30:.1%}" for pid, then in zip(pids, before)]
    print(f"1,000 idle watches: {shares[0]} of a core in the gateway, with {gateway.peak_mib()} MiB; {', '.join(shares[1:])} in the nodes")


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement; enough to put each key")
    parser.add_argument("--connections", type=int, default=64)
    parser.add_argument("--routes", action="store_true")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-bench-"))
        cluster = stack.enter_context(Cluster(3, settings={"storage": {"durability": "disk"}}))
        for kind in ("siblings", "linearizable"):
            cluster.create_keyspace(kind, n=3, conflict=kind)
        gateway = stack.enter_context(Gateway(cluster))
        if options.routes:
            measure_idle_watches(gateway, cluster)
            cluster.create_keyspace("ranges", n=3, partition_bytes=5)
            return measure_routes(gateway, pathlib.Path(directory, "requests.lua"), options)
        urls = {"siblings": gateway.url, "linearizable": gateway.url, "etcd": "http://" + leader_of(stack.enter_context(Etcd(directory)))}
        print("op   system         op/s  ratio to etcd")
        for operation in ("put", "get"):
            rates = collections.defaultdict(list)
            for _ in range(options.rounds):
                for system, url in urls.items():
                    requests = [request_of(system, operation, f"key{number}") for number in range(KEYS)]
                    rates[system].append(rate(url, requests, pathlib.Path(directory, "requests.lua"), options))
            for system, own in rates.items():
                ratio = statistics.median(ours / theirs for ours, theirs in zip(own, rates["etcd"]))
                print(f"{operation}  {system:12} {statistics.median(own):6.0f}  {ratio:13.2f}", flush=True)


if __name__ == "__main__":
    main()
