"""Measures puts and gets through gyre-http and through etcd's JSON gateway, in turn, with wrk. Takes about two minutes.

Both have three nodes, 10,000 keys, values of 100 bytes and synced writes. etcd's leader gets all of its calls, which is its fastest way.

Usage: tests/bench/http [--rounds 3] [--seconds 5] [--connections 64]
"""

import argparse
import base64
import collections
import contextlib
import json
import pathlib
import re
import statistics
import tempfile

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


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement; enough to put each key")
    parser.add_argument("--connections", type=int, default=64)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="gyre-bench-"))
        cluster = stack.enter_context(Cluster(3, settings={"storage": {"durability": "disk"}}))
        for kind in ("siblings", "linearizable"):
            cluster.create_keyspace(kind, n=3, conflict=kind)
        gateway = stack.enter_context(Gateway(cluster))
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
