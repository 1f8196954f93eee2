"""Eight processes contend for one gyre::Lock, while they and three nodes are killed, paused and cut off.

A holder writes to a resource that checks its token. Holders are ordered by when they took the lock, not by their tokens. The run fails if
the resource accepts a write of an earlier holder after one of a later holder, if two holders that were not paused overlap, or if a clean
release is followed by half a second without a holder while all is well. Exit 0: passed, 1: failed, 2: too little happened to tell."""

import argparse
import collections
import dataclasses
import os
import random
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "harness"))

import network  # noqa: E402
from cluster import DIE_WITH_PARENT, GYRED, Cluster  # noqa: E402

HOLDER = os.path.join(os.path.dirname(GYRED), "tests/integration/lock_holder")
NODES = 3
HOLDERS = 8
RECOVERY_SECONDS = 8.0  # for so long after its fault, a client avoids a node


@dataclasses.dataclass
class Hold:
    holder: int
    took: float
    last: float  # when it was last known to be held
    released: float | None = None


class Resource:
    """Takes the lines of all holders in the order in which they arrive."""

    def __init__(self) -> None:
        self.mutex = threading.Lock()
        self.holds: dict[int, Hold] = {}  # by token
        self.open: Hold | None = None
        self.paused: list[tuple[int, float, float]] = []  # which holder, from when to when
        self.highest = 0
        self.latest = 0.0  # when the latest holder of an accepted write took the lock
        self.counts: collections.Counter[str] = collections.Counter()

    def listen(self, holder: int, process: "subprocess.Popen[str]") -> None:
        for line in process.stdout or []:
            what, token, nanoseconds = line.split()
            with self.mutex:
                self.hear(holder, what, int(token), int(nanoseconds) / 1e9)

    def hear(self, holder: int, what: str, token: int, when: float) -> None:
        if what == "took":
            self.counts["WRONG: a token was given twice"] += token in self.holds
            self.open = self.holds[token] = Hold(holder, when, when)
        elif what == "write":
            hold = self.holds[token]
            hold.last = when
            self.counts["writes accepted" if token >= self.highest else "writes refused"] += 1
            if token >= self.highest:
                self.counts["WRONG: a write of an earlier holder was accepted"] += hold.took < self.latest
                self.highest, self.latest = token, max(self.latest, hold.took)
        else:
            self.counts["locks " + what] += 1
            self.holds[token].released = when if what == "released" else None


def disturb(cluster: Cluster, net: network.Network, resource: Resource, chance: random.Random, seconds: float) -> list[tuple[float, float]]:
    """Runs the holders. Returns from when to when a node was not well."""
    def start(number: int) -> "subprocess.Popen[str]":
        words = [*DIE_WITH_PARENT, *net.on(NODES + 1 + number), HOLDER, chance.choice(cluster.nodes).address, str(chance.getrandbits(32))]
        process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=resource.listen, args=(number, process), daemon=True).start()
        return process

    holders, unwell, end = [start(number) for number in range(HOLDERS)], [], time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(chance.uniform(1, 8))
        fault = chance.choice(["killed", "paused", "cut off"])
        of_node, node, length, begun = chance.random() < 0.4, chance.choice(cluster.nodes), chance.uniform(1, 11), time.monotonic()
        with resource.mutex:
            resource.counts[("nodes " if of_node else "holders ") + fault] += 1
            number = resource.open.holder if resource.open else 0
            if not of_node and fault == "paused":
                holders[number].send_signal(signal.SIGSTOP)
                resource.paused.append((number, begun, begun + length))
        if fault == "cut off":
            host = node.index if of_node else NODES + 1 + number
            net.cut([host], [other for other in range(1, NODES + HOLDERS + 1) if other != host])
        elif of_node:
            (node.kill if fault == "killed" else node.pause)()
        elif fault == "killed":
            holders[number].kill()
            holders[number].wait()
            holders[number] = start(number)
        time.sleep(length)
        net.heal()
        holders[number].send_signal(signal.SIGCONT)
        if of_node:
            (node.start if fault == "killed" else node.resume)()
            unwell.append((begun, time.monotonic() + RECOVERY_SECONDS))
    for holder in holders:
        resource.counts["WRONG: a holder ended by itself"] += holder.poll() is not None
        holder.kill()
    return unwell


def judge(resource: Resource, unwell: list[tuple[float, float]]) -> int:
    holds, counts = sorted(resource.holds.values(), key=lambda hold: hold.took), resource.counts
    awake = [hold for hold in holds if not any(number == hold.holder and begin <= hold.last and hold.took <= end + 1
                                               for number, begin, end in resource.paused)]
    counts["WRONG: two holders at once"] = sum(one.last >= other.took for one, other in zip(awake, awake[1:]))
    waits: dict[bool, list[float]] = {True: [], False: []}
    for one, other in zip(holds, holds[1:]):
        if one.released is not None:
            well = not any(begin <= other.took and one.released <= end for begin, end in unwell)
            waits[well].append(other.took - one.released)
    counts["WRONG: no holder for 0.5 s after a release"] = sum(wait > 0.5 for wait in waits[True])
    print(f"{len(holds)} holds; " + ", ".join(f"{count} {name}" for name, count in sorted(counts.items()) if "WRONG" not in name))
    for well, name in ((True, "all nodes well"), (False, "a node not well")):
        print(f"after {len(waits[well])} clean releases with {name}, the next holder had it within {max(waits[well], default=0):.3f} s;"
              f" {sum(wait > 0.5 for wait in waits[well])} took over 0.5 s")
    wrong = [f"{name}: {count} times" for name, count in counts.items() if "WRONG" in name and count]
    print("\n".join(wrong) or "nothing was wrong")
    return 1 if wrong else 0 if len(waits[True]) >= 50 and counts["writes refused"] and counts["locks lost"] else 2


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=10)
    options = parser.parse_args()
    network.enter()
    net, resource = network.Network(NODES + HOLDERS), Resource()
    with Cluster(NODES, {"security": {"allow_insecure": True}}, network=net) as cluster:
        cluster.create_keyspace("locks", n=NODES, conflict="linearizable")
        unwell = disturb(cluster, net, resource, random.Random(options.seed), options.minutes * 60)
    with resource.mutex:
        return judge(resource, unwell)


if __name__ == "__main__":
    sys.exit(main())
