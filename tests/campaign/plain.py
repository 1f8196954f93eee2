"""Clients put, delete and get 20 keys without contexts, while one of four nodes at a time hangs, dies or has a wrong clock.

It runs in a siblings keyspace and in a last-write-wins one. Clients of the C++ SDK make all three calls, and fail
over. Plain gRPC clients put and get at one node each, so that every replica coordinates. plain_history.py checks
the result. Exit 0: passed, 1: failed, 2: too little happened to tell."""

import argparse
import collections
import concurrent.futures
import contextlib
import math
import os
import random
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "harness"))

import grpc  # noqa: E402
from plain_history import Call, violations  # noqa: E402
from wall_clocks import WallClock, need_wall_clocks  # noqa: E402

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRED, Cluster, Node, open_channel  # noqa: E402
from proto import kv_pb2, kv_pb2_grpc  # noqa: E402

CLIENTS = os.path.join(os.path.dirname(GYRED), "tests/integration/plain_clients")
KEYSPACES = ("default", "last-write-wins")
KEYS = 20
PAUSE_MS = 10  # the longest between two calls of a client
FIRST_OFFSETS = (0, 1, -1, 0)  # seconds
OFFSETS = (0, 1, -1, 2, -2, 60, -60)
FAULTS = ("hang", "kill", "clock")
CALLS_MIN = 100  # of each kind


def call_node(node: Node, seed: int, stop: threading.Event) -> list[Call]:
    """A client that never retries. It sends no deletes: one with an unknown outcome would excuse every absent key."""
    chance = random.Random(seed)
    calls: list[Call] = []
    with open_channel(node.client_port) as channel:
        stub = kv_pb2_grpc.KvStub(channel)
        while not stop.wait(chance.uniform(0, PAUSE_MS / 1000)):
            keyspace, key = chance.choice(KEYSPACES), f"key-{chance.randrange(KEYS)}"
            value = f"node-{node.index}-{len(calls)}" if chance.random() < 0.4 else None
            call = Call(f"{keyspace}/{key}", "put" if value else "get", "ok", time.monotonic(), 0, (value,) if value else ())
            try:
                if value:
                    stub.Put(kv_pb2.PutRequest(keyspace=keyspace, key=key.encode(), value=value.encode()), timeout=2)
                else:
                    found = stub.Get(kv_pb2.GetRequest(keyspace=keyspace, key=key.encode()), timeout=2).values
                    call = call._replace(values=tuple(each.value.decode() for each in found), dots=tuple(each.dot for each in found))
            except grpc.RpcError:
                call = call._replace(outcome="unknown")
            calls.append(call._replace(end=time.monotonic()))
    return calls


def parse(line: str) -> Call:
    key, kind, outcome, start, end, *rest = line.rstrip("\n").split("\t")
    return Call(key, kind, outcome, float(start), float(end), tuple(rest[::2]), tuple(rest[1::2]))


def strike(cluster: Cluster, clocks: list[WallClock], chance: random.Random, fault: str) -> None:
    index = chance.randrange(len(clocks))
    node = cluster.nodes[index]
    seconds = math.exp(chance.uniform(math.log(0.05), math.log(5)))
    if fault == "hang":
        node.pause()
        time.sleep(seconds)
        node.resume()
        return
    if fault == "clock":  # The others get their first offsets back, so that a majority still agrees on the time.
        for clock, offset in zip(clocks, FIRST_OFFSETS):
            clock.set_ahead(offset)
        clocks[index].set_ahead(chance.choice(OFFSETS))
        if chance.random() < 0.5:  # A running node ignores a step of its clock for a while, but not one that restarts.
            return
    node.kill()
    time.sleep(seconds if fault == "kill" else 0)
    node.start()
    node.wait_serving()


def play(options: argparse.Namespace, cluster: Cluster, clocks: list[WallClock], counts: collections.Counter[str]) -> list[Call]:
    chance = random.Random(options.seed)
    stop = threading.Event()
    command = [*DIE_WITH_PARENT, CLIENTS, str(options.seed), str(KEYS), str(PAUSE_MS), ",".join(KEYSPACES),
               *(node.address for node in cluster.nodes)]
    with (tempfile.TemporaryFile("w+") as lines, concurrent.futures.ThreadPoolExecutor(len(clocks)) as pool,
          subprocess.Popen(command, stdin=subprocess.PIPE, stdout=lines, env=ENVIRONMENT) as sdk):
        at_nodes = [pool.submit(call_node, node, chance.getrandbits(64), stop) for node in cluster.nodes]
        try:
            end = time.monotonic() + 60 * options.minutes
            while time.monotonic() < end:
                for fault in chance.sample(FAULTS, len(FAULTS)):
                    strike(cluster, clocks, chance, fault)
                    counts[f"faults: {fault}"] += 1
                    time.sleep(chance.uniform(0.5, 2))
        finally:
            stop.set()
        sdk.communicate(timeout=60)
        assert sdk.returncode == 0, f"the clients ended with {sdk.returncode}"
        lines.seek(0)
        of_sdk = [parse(line) for line in lines]
    of_nodes = [call for client in at_nodes for call in client.result()]
    for name, calls in (("SDK", of_sdk), ("gRPC", of_nodes)):
        counts.update(f"{name}: {call.kind}, {call.outcome}" for call in calls)
    return of_sdk + of_nodes


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--gyred", default=GYRED, help="another build's gyred")
    options = parser.parse_args(arguments)
    need_wall_clocks()
    counts: collections.Counter[str] = collections.Counter()
    with contextlib.ExitStack() as stack:
        clocks = [stack.enter_context(WallClock(offset)) for offset in FIRST_OFFSETS]
        cluster = Cluster(len(clocks))
        for node, clock in zip(cluster.nodes, clocks):
            node.through, node.program = clock.through, options.gyred
        stack.enter_context(cluster)
        cluster.create_keyspace("last-write-wins", n=3, conflict="last-write-wins")
        found = violations(play(options, cluster, clocks, counts))

    for name, number in sorted(counts.items()):
        print(f"{number:>9} {name}")
    for what, gets in found.items():
        print(f"{len(gets):>9} VIOLATIONS: {what}; the first is {gets[0]}")
    enough = all(counts[f"SDK: {kind}, ok"] >= CALLS_MIN for kind in ("put", "delete", "get"))
    code, words = (1, "FAILED") if found else (0, "passed") if enough else (2, "invalid: too few calls succeeded")
    print(f"seed {options.seed}: {words}")
    return code


if __name__ == "__main__":
    sys.exit(main())
