"""The clients and checks of pauses.py, under every kind of fault that changes who may vote on a linearizable key.

The cluster is healthy again before each fault. GYRED_RELEASED must name the last release's gyred: see tests/released/programs.
Exit 0: passed, 1: failed, 2: too little happened to tell."""

import argparse
import os
import random
import sys
import time
from collections.abc import Iterator

import pauses  # It puts the harness on the path.
from cluster import GYRED, Cluster, Node
from losing import copy_disk, put_copy_back, wipe_store
from moving import add_node, change, id_of

LOAD_SECONDS = 3  # between two steps, so that the clients meet each state


def recover(cluster: Cluster) -> None:
    cluster.start()
    healthy = cluster.cli("cluster", "status", "--wait", "--max-wait", "120s", seconds=150)
    assert healthy.code == 0, healthy
    time.sleep(LOAD_SECONDS)


def kill(cluster: Cluster, node: Node) -> None:
    cluster.kill_all([node])
    time.sleep(LOAD_SECONDS)


def wipe(cluster: Cluster, node: Node) -> None:
    cluster.kill_all([node])
    wipe_store(node)


def roll_back(cluster: Cluster, node: Node) -> None:
    copy_disk(cluster, node)
    recover(cluster)
    cluster.kill_all([node])
    put_copy_back(node)


def join_and_leave(cluster: Cluster, _: Node) -> None:
    new = add_node(cluster)
    change(cluster, "--add", id_of(new))
    recover(cluster)
    cluster.nodes.remove(new)
    try:
        change(cluster, "--remove", id_of(new))
    finally:
        cluster.kill_all([new])


def downgrade_and_upgrade(cluster: Cluster, node: Node) -> None:
    for program in (os.environ["GYRED_RELEASED"], GYRED):
        cluster.kill_all([node])
        node.program = program
        cluster.start()
        time.sleep(2 * LOAD_SECONDS)


def faults(chance: random.Random, cluster: Cluster) -> Iterator[None]:
    yield from pauses.pause_each(chance, cluster)
    for fault in chance.sample([kill, wipe, roll_back, join_and_leave, downgrade_and_upgrade], 5):
        recover(cluster)
        node = chance.choice(cluster.nodes)
        print(f"{fault.__name__}, node {node.index}", flush=True)
        fault(cluster, node)
        yield
    recover(cluster)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3, help="each has all faults, and takes about a minute and a half")
    options = parser.parse_args()
    if "GYRED_RELEASED" not in os.environ:
        parser.error('GYRED_RELEASED is not set; run eval "$(tests/released/programs)" first')
    # Beside a refilling replica, timestamps alone order plain writes. So only the linearizable keyspace is judged.
    return pauses.run(options, faults, ["linearizable", "register", "counter"])


if __name__ == "__main__":
    sys.exit(main())
