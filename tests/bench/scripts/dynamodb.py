"""Measures gyre-dynamodb beside `gyre bench` on the same keyspace: three nodes, one front, signed requests, items of 100 bytes.

Usage: tests/bench/dynamodb [--rounds 5] [--seconds 2] [--other PORT]     PORT: of another server of the API on loopback, to compare
"""

import argparse
import collections
import json
import os
import statistics

from loaded import gyre
from peers import checked

from bank import STREAM
from cluster import Cluster
from fronts import Front, table

KEYS = 10_000
# What is measured, and what it is compared with in the same round.
BESIDE = {"PutItem": "SDK put", "GetItem": "SDK get", "UpdateItem": "SDK put", "UpdateItem of one item": "UpdateItem",
          "PutItem, 4,000 connections": "PutItem", "GetItem, 4,000 connections": "GetItem",
          "TransactWriteItems of two": "PutItem", "UpdateItem with a stream": "UpdateItem"}


def bodies(name):
    for number in range(1 if "one item" in name else KEYS):
        key = {"id": {"S": f"item-{number:09}"}}
        where = {"TableName": "streamed" if "stream" in name else "bench"}
        update = {**where, "Key": key, "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        if name.startswith("PutItem"):
            yield {**where, "Item": {**key, "v": {"S": "v" * 83}}}
        elif name.startswith("GetItem"):
            yield {**where, "Key": key}
        elif name.startswith("Transact"):
            other = {"id": {"S": f"item-{(number + 1) % KEYS:09}"}}
            yield {"TransactItems": [{"Update": update}, {"Update": {**update, "Key": other}}]}
        else:
            yield update


def rate_of(name, port, directory, seconds):
    path = os.path.join(directory, "bodies")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(json.dumps(body) + "\n" for body in bodies(name))
    operation, connections = name.replace(",", " ").split()[0], 4000 if "4,000" in name else 64
    return float(checked([os.environ["DYNAMODB_LOAD"], str(port), operation, str(connections), str(seconds), path]))


def create_table(port, directory, name="bench", **more):
    """Through the load, which signs. With no time, it sends one request."""
    path = os.path.join(directory, "bodies")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({**table(name, ("id",), id="S"), **more}, file)
    checked([os.environ["DYNAMODB_LOAD"], str(port), "CreateTable", "1", "0", path])


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--other", type=int, help="the port of another server of the API on loopback")
    options = parser.parse_args()
    rates = collections.defaultdict(list)
    with Cluster(3) as cluster, Front(cluster, keys="dummy dummy * read+write+manage") as front:
        create_table(front.port, cluster.directory)
        create_table(front.port, cluster.directory, "streamed", **STREAM)
        keyspace = next(each.name for each in cluster.nodes[0].topology().keyspaces if ".bench." in each.name)
        bench = ["bench", "--keyspace", keyspace, "--keys", KEYS, "--value-bytes", 100, "--in-flight", 64, "--seconds", options.seconds]
        rate_of("PutItem", front.port, cluster.directory, options.seconds)
        rate_of("PutItem with a stream", front.port, cluster.directory, 4 * options.seconds)
        for _ in range(options.rounds):
            for name, beside in BESIDE.items():
                if beside.startswith("SDK") and len(rates[beside]) == len(rates[name]):
                    rates[beside].append(gyre(cluster, *bench, "--op", beside.split()[1])["ops_per_second"])
                rates[name].append(rate_of(name, front.port, cluster.directory, options.seconds))
        for name, beside in BESIDE.items():
            ratios = [own / other for own, other in zip(rates[name], rates[beside])]
            print(f"{name:28} {statistics.median(rates[name]):8,.0f} a second, {statistics.median(ratios):.2f} of {beside}"
                  f" ({min(ratios):.2f} to {max(ratios):.2f}), which does {statistics.median(rates[beside]):,.0f}")
        print(f"the front took at most {front.peak_bytes() / 1e6:.0f} MB", flush=True)
        if options.other:
            create_table(options.other, cluster.directory)
            for name in list(BESIDE)[:4]:
                print(f"the other server: {name:24} {rate_of(name, options.other, cluster.directory, 2 * options.seconds):8,.0f} a second")


if __name__ == "__main__":
    main()
