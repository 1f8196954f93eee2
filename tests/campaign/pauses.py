"""Pauses one of three nodes at a time, while clients of the C++ SDK make calls with short timeouts.

Registers must stay linearizable and counters exact. In every kind of keyspace, a lone writer whose writes all
succeeded must read its last value. Exit 0: passed, 1: failed, 2: too little happened to tell."""

import argparse
import math
import os
import random
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "harness"))

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRED, Cluster  # noqa: E402

CLIENTS = os.path.join(os.path.dirname(GYRED), "tests/integration/pause_clients")
KEYSPACES = ["siblings", "linearizable", "last-write-wins"]
SHORT_SECONDS, LONG_SECONDS = (0.02, 2), (2, 3)
MIN_KEYS_CHECKED = 10


def one_round(chance, nodes):
    """Returns pairs of a node and seconds. Each node gets a short and a long pause."""
    pauses = [(node, math.exp(chance.uniform(math.log(low), math.log(high))))
              for node in nodes for low, high in (SHORT_SECONDS, LONG_SECONDS)]
    chance.shuffle(pauses)
    return pauses


def pause_each(chance, cluster):
    """Yields after each fault."""
    for node, seconds in one_round(chance, cluster.nodes):
        time.sleep(chance.uniform(0.2, 0.8))
        node.pause()
        time.sleep(seconds)
        node.resume()
        yield


def play(options, cluster, clients, faults):
    """Returns the counts of the clients, by name."""
    chance = random.Random(options.seed)
    assert clients.stdout.readline(), "the clients did not start"
    for _ in range(options.rounds):
        for _ in faults(chance, cluster):
            print("renew", file=clients.stdin, flush=True)
    print("stop", file=clients.stdin, flush=True)
    assert clients.stdout.readline(), "the clients ended early"
    # The final reads must come after the attempts that waited in a paused node.
    healthy = cluster.cli("cluster", "status", "--wait", "--max-wait", "120s", seconds=150)
    assert healthy.code == 0, healthy
    output, _ = clients.communicate(timeout=120 + 5 * options.rounds)
    assert clients.returncode == 0, f"the clients ended with {clients.returncode}"
    return {name: int(number) for name, number in (line.split("\t") for line in output.splitlines())}


def verdict(counts, subjects):
    if any(f"{subject}: violations" in counts for subject in subjects):
        return 1, "FAILED"
    if any(counts.get(f"{subject}: keys checked", 0) < MIN_KEYS_CHECKED for subject in subjects):
        return 2, "invalid: too few keys were checked"
    if "calls that succeeded in a retry" not in counts:
        return 2, "invalid: no call succeeded in a retry"
    return 0, "passed"


def main(arguments=None):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20, help="each has six pauses, and takes about 12 s")
    return run(parser.parse_args(arguments), pause_each, [*KEYSPACES, "register", "counter"])


def run(options, faults, subjects):
    with Cluster(3) as cluster:
        for keyspace in KEYSPACES:
            cluster.create_keyspace(keyspace, n=3, conflict=keyspace)
        command = [*DIE_WITH_PARENT, CLIENTS, str(options.seed), *(node.address for node in cluster.nodes)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT) as clients:
            try:
                counts = play(options, cluster, clients, faults)
            finally:
                clients.kill()
    for name, number in counts.items():
        print(f"{number:>9} {name}")
    code, words = verdict(counts, subjects)
    print(f"seed {options.seed}: {words}")
    return code


if __name__ == "__main__":
    sys.exit(main())
