"""Five nodes are paused, and started with wrong clocks, while clients take locks and never release them. A lock may end twice the
allowed drift before its time, counted from before the call that took it. No reader may find it gone earlier.

At most two clocks are wrong at a time, so most members have the right time. Exit 0: passed, 1: a lock ended early, 2: too little
happened to tell."""

import argparse
import collections
import random
import sys
import threading
import time

import grpc
from campaign import build_clock

from cluster import Cluster

TTL_SECONDS = 10
ALLOWED_SECONDS = 4  # twice the default of limits.clock_drift_ms
OFFSETS = (-600, -30, -7, 7, 30, 600)
HOLDERS = 12


class Locks:
    def __init__(self, cluster):
        self.nodes = cluster.nodes
        self.ended = threading.Event()
        self.lengths = []  # of each lock, in seconds: up to the end of the first read that did not find it
        self.failed = collections.Counter()

    def call(self, chance, method, key, *arguments, **fields):
        """At any node. None if it failed."""
        try:
            return getattr(chance.choice(self.nodes), method)(key, *arguments, keyspace="locks", timeout=10, **fields)
        except grpc.RpcError as error:
            self.failed[error.code().name] += 1
            return None

    def hold(self, seed):
        """Takes a new lock several times a second, and reads all that it holds in turn."""
        chance, held = random.Random(seed), collections.deque()
        while not self.ended.wait(0.02):
            if chance.random() < 0.1:
                key, begun = chance.randbytes(8), time.monotonic()
                if self.call(chance, "put", key, b"mine", if_absent=True, ttl_ms=TTL_SECONDS * 1000):
                    held.appendleft((key, begun))
            elif held:
                key, begun = held.popleft()
                read = self.call(chance, "get", key)
                if read is None or read.values:
                    held.append((key, begun))
                else:
                    self.lengths.append(time.monotonic() - begun)


def restart(node, library, offset):
    node.kill()
    node.through = ["env", f"LD_PRELOAD={library}", f"CLOCK_OFFSET_SECONDS={offset}"] if offset else []
    node.start()


def disturb(cluster, library, chance, seconds):
    """Returns how often each fault came."""
    counts, wrong, end = collections.Counter(), set(), time.monotonic() + seconds
    while time.monotonic() < end:
        node, dice = chance.choice(cluster.nodes), chance.random()
        others = chance.sample([each for each in cluster.nodes if each is not node], chance.choice([0, 0, 1, 2]))
        if dice < 0.4:
            counts["pauses"] += 1
            node.pause()
            time.sleep(chance.uniform(1.5, 12))
            node.resume()
        else:
            offset = chance.choice(OFFSETS) if len(wrong - {node}) < 2 and (node not in wrong or dice < 0.5) else 0
            counts["starts with a wrong clock" if offset else "other starts"] += 1
            (wrong.add if offset else wrong.discard)(node)
            for other in others:  # so that it hears few clocks at first
                other.pause()
            restart(node, library, offset)
            time.sleep(chance.uniform(0.5, 3))
            for other in others:
                other.resume()
        time.sleep(chance.uniform(0.2, 1.5))
    return counts


def main(arguments=None):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=10)
    options = parser.parse_args(arguments)
    with Cluster(5) as cluster:
        library, reason = build_clock(cluster.directory)
        if not library:
            print("skipped: " + reason)
            return 77
        cluster.create_keyspace("locks", n=3, conflict="linearizable")
        locks = Locks(cluster)
        holders = [threading.Thread(target=locks.hold, args=(options.seed * HOLDERS + i,)) for i in range(HOLDERS)]
        for holder in holders:
            holder.start()
        try:
            counts = disturb(cluster, library, random.Random(options.seed), options.minutes * 60)
        finally:
            locks.ended.set()
            for holder in holders:
                holder.join()
    early = [length for length in locks.lengths if length < TTL_SECONDS - ALLOWED_SECONDS]
    print(", ".join(f"{count} {name}" for name, count in sorted(counts.items())) + f"; calls that failed: {dict(locks.failed)}")
    print(f"{len(locks.lengths)} locks of {TTL_SECONDS} s were seen to end, the shortest after {min(locks.lengths, default=0):.2f} s;"
          f" {len(early)} ended more than {ALLOWED_SECONDS} s early")
    if early:
        return 1
    return 0 if len(locks.lengths) >= 100 * options.minutes and counts["pauses"] and counts["starts with a wrong clock"] else 2


if __name__ == "__main__":
    sys.exit(main())
