"""Judges gyre cluster status under faults.

If it has been healthy for ten seconds, a put, a get, a lock's expiry and a table read must work. Each round has two faults. The verdict is
judged after the first, after the second, and after both have ended. In turn, the rounds have three nodes, two regions of two nodes, and
three nodes with wrong clocks. It needs no root. Exit 0: all rounds passed. 1: some failed.
"""

import argparse
import contextlib
import pathlib
import random
import sys
import time
import traceback

import grpc

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "harness"))

from cluster import Cluster, wait_until  # noqa: E402
from fronts import Front, Unsigned, table  # noqa: E402
from losing import said, status, wait_status, wipe_store  # noqa: E402
from regional import RegionalCluster  # noqa: E402
from wall_clocks import WallClock, need_wall_clocks  # noqa: E402

HEALTHY_SECONDS = 10
EXPIRY_SECONDS = 8  # A TTL of one second, twice the allowed drift, and the time of the calls.
KEYS = 6  # so that most nodes coordinate one
SETTINGS = {"storage": {"memory": "128MiB"}}


class Judge:
    """Asks the first node for the verdict, and uses the cluster as clients do."""

    def __init__(self, cluster, gateway, replicas):
        self.cluster, self.gateway = cluster, gateway
        self.probes = 0
        self.items = [{"id": {"S": str(number)}} for number in range(KEYS)]
        said(cluster, "keyspace", "create", "locks", "--conflict", "linearizable", "--n", replicas)
        client = Unsigned(gateway.port)
        client.must("CreateTable", **table("carts", ["id"], id="S"))
        for item in self.items:
            client.must("PutItem", TableName="carts", Item=item)

    def problems(self):
        now = status(self.cluster, nodes=self.cluster.nodes[:1])
        return [] if now["verdict"] == "healthy" else [now["verdict"], *(each["kind"] for each in now["problems"])]

    def probe(self):
        self.probes += 1
        locks = {}
        for number, item in enumerate(self.items):
            node, key = self.cluster.nodes[number % len(self.cluster.nodes)], b"%d-%d" % (self.probes, number)
            node.put(key, b"milk")
            assert node.values(key) == [b"milk"]
            assert Unsigned(self.gateway.port).must("GetItem", TableName="carts", Key=item)["Item"] == item
            node.put(key, b"held", keyspace="locks", if_absent=True, ttl_ms=1000)
            locks[key] = node
        wait_until("the locks have expired", lambda: not any(node.values(key, keyspace="locks") for key, node in locks.items()),
                   EXPIRY_SECONDS)

    def observe(self, patience, lasting=()):
        """Probes after enough healthy verdicts. Instead returns the problems after `patience` seconds, or if one is `lasting`."""
        begun = healthy_since = time.monotonic()
        while time.monotonic() - healthy_since < HEALTHY_SECONDS:
            time.sleep(1)
            if problems := self.problems():
                healthy_since = time.monotonic()
                if healthy_since - begun > patience or set(problems) & set(lasting):
                    return problems
        self.probe()
        return []


class Faults:
    """Each public method begins a fault. The first node is only ever restarted, because the judge asks it."""

    def __init__(self, cluster, chance, stack):
        self.cluster, self.chance = cluster, chance
        self.clocks = {node: stack.enter_context(WallClock()) for node in cluster.nodes}
        self.paused = set()
        self.ends = stack.enter_context(contextlib.ExitStack())

    def _victim(self):
        return self.chance.choice([node for node in self.cluster.nodes[1:] if node.running() and node not in self.paused])

    def _restart(self, nodes, seconds_ahead=None):
        for node in nodes:
            node.close()
            self.paused.discard(node)
        for node in nodes:
            if seconds_ahead is not None:
                self.clocks[node].set_ahead(seconds_ahead)
                node.through = self.clocks[node].through
            node.start()
        for node in nodes:
            node.wait_serving()

    def _skew(self, count, offsets):
        nodes = self.chance.sample(self.cluster.nodes, count)
        self._restart(nodes, self.chance.choice(offsets))
        self.ends.callback(self._restart, nodes, 0)

    def crash(self):
        self._victim().close()

    def hang(self):
        node = self._victim()
        node.pause()
        self.paused.add(node)

    def lost_store(self):
        node = self._victim()
        wipe_store(node)
        node.start()

    def restart_of_two(self):
        self._restart(self.cluster.nodes[:2])

    def cut_link(self):
        self.cluster.link.cut("west")
        self.ends.callback(self.cluster.link.heal)

    def slow_link(self):
        self.cluster.link.delay(self.chance.choice([100, 600]))
        self.ends.callback(self.cluster.link.delay, 0)

    def some_clocks_wrong(self):
        self._skew(self.chance.choice([1, 2]), [-3600, -30, -1, 1, 30, 3600])

    def all_clocks_ahead(self):
        self._skew(3, [45, 300])

    def all_clocks_behind(self):
        self._skew(3, [-50, -3600])

    def end_all(self):
        for node in self.paused:
            node.resume()
        self.ends.close()
        self.cluster.start()


# For each kind of round: the candidates for its first fault, and those for its second.
KINDS = {
    "one region": (["crash", "hang", "lost_store", "restart_of_two"], ["crash", "hang", "restart_of_two"]),
    "regions": (["cut_link", "slow_link"], ["crash", "hang", "restart_of_two", "restart_of_two"]),
    "clocks": (["some_clocks_wrong", "all_clocks_ahead", "all_clocks_behind"], ["crash", "restart_of_two", "some_clocks_wrong"]),
}


def play(kind, chance):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(RegionalCluster({"east": 2, "west": 2}, SETTINGS) if kind == "regions" else Cluster(3, SETTINGS))
        replicas = "2" if kind == "regions" else "3"
        judge = Judge(cluster, stack.enter_context(Front(cluster, "--replicas", replicas)), replicas)
        wait_status(cluster, "there is a stable cut", lambda now: now["stable_cut"]["lag_seconds"] is not None)
        faults = Faults(cluster, chance, stack)
        for name in [chance.choice(candidates) for candidates in KINDS[kind]]:
            getattr(faults, name)()
            print(f"  {name}: {judge.observe(patience=6) or 'healthy, and all works'}")
        faults.end_all()
        # A stable cut in the future outlasts the wrong clocks.
        problems = judge.observe(patience=90, lasting=["time-stalled"])
        print(f"  afterwards: {problems or 'healthy, and all works'}")
        assert not problems or (kind == "clocks" and "time-stalled" in problems), "the cluster has not recovered"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="of the first round; the others have the following ones")
    parser.add_argument("--rounds", type=int, default=30)
    options = parser.parse_args()
    need_wall_clocks()
    sys.stdout.reconfigure(line_buffering=True)
    failed = []
    for seed in range(options.seed, options.seed + options.rounds):
        kind = list(KINDS)[seed % len(KINDS)]
        print(f"seed {seed}, {kind}")
        try:
            play(kind, random.Random(seed))
        except (AssertionError, grpc.RpcError, OSError):
            print(f"{traceback.format_exc()}  FAILED")
            failed.append(seed)
    print(f"{options.rounds - len(failed)} of {options.rounds} rounds passed" + (f"; failed: {failed}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
