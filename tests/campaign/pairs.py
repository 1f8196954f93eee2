"""Rounds of two random faults on real nodes, the second during the recovery from the first.

Every kind of keyspace has keys that rest, and keys that were deleted. All have N = 3, and at most two members are harmed. So no key may be
lost or return, whatever a command warns of. The operator does only what the status says, or what a node says that refuses to start.

A seed decides the cluster, the faults and their victims. A round counts only if the first recovery was still under way after the second
fault; otherwise it is played again. Each round has a network of its own, which needs root. So several runs can share a machine:
`--seed 1 --rounds 14`, `--seed 15 --rounds 13` and `--seed 28 --rounds 13`. A round runs at most six nodes.
Exit 0: all rounds passed. 1: one failed, and its logs are kept. 77: it cannot run here.
"""

import argparse
import contextlib
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time

import grpc

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness"))

import network  # noqa: E402
from cluster import DIE_WITH_PARENT, Cluster, Node, admin_pb2, free_ports, kv_pb2  # noqa: E402
from losing import ALL, FAST_BYTES_PER_SECOND, Operator, advised, copy_disk, gyre, living, said, set_rate, status  # noqa: E402
from moving import wait_known  # noqa: E402
from pair_faults import draw_faults  # noqa: E402

KEYSPACES = {
    "default": {},
    "newest": {"conflict": "last-write-wins", "sloppy": True},
    "expiring": {"ttl_ms": 86_400_000},
    "partitioned": {"partition_until": b"/", "sloppy": True},
    "exact": {"conflict": "linearizable"},
    "exact-partitioned": {"conflict": "linearizable", "partition_until": b"/"},
}
SETTINGS = {"security": {"allow_insecure": True}, "storage": {"memory": "128MiB"}}
HOSTS = 9
ATTEMPTS = 3
ROUND_SECONDS_MAX = 600
TOO_LATE, SKIPPED = 3, 77  # exit codes of a round


def named(prefix, count):
    return [b"%d/%s-%d" % (i % 50, prefix, i) for i in range(count)]


def value_of(key):
    return random.Random(key).randbytes(500)  # so that the rows fill many blocks


class Round:
    """A cluster, its keys and its operator. The faults act on it."""

    def __init__(self, cluster, hosts, asked):
        self.cluster = cluster
        self.hosts = hosts
        self.asked = asked  # the member that no fault strikes
        self.operator = Operator(cluster, asked, start_node=self.add_node)
        self.resting = named(b"resting", 200)
        self.cut_off = None  # the id of the node to which `asked` cannot connect

    def add_node(self):
        cluster = self.cluster
        index = cluster.made = cluster.made + 1
        assert index <= HOSTS, f"the status has asked for too many new nodes: {self.operator.done}"
        node = Node(os.path.join(cluster.directory, f"node-{index}"), index, free_ports(3), host=self.hosts.address(index),
                    through=self.hosts.on(index))
        node.write_config(3, [self.asked.peer_address], SETTINGS)
        cluster.nodes.append(node)
        node.start()
        node.wait_ready()
        wait_known(cluster, [node], [self.asked])
        return node

    def status(self):
        return status(self.cluster, nodes=[self.asked])

    def command(self, *words):
        return said(self.cluster, *words, nodes=[self.asked])

    def write(self, keys, delete=False, replicas=ALL):
        for keyspace, kind in KEYSPACES.items():
            fields = {"keyspace": keyspace, **({} if kind.get("conflict") == "linearizable" else {"w": replicas})}
            calls = [{"delete": kv_pb2.DeleteRequest(key=key, **fields)} if delete else
                     {"put": kv_pb2.PutRequest(key=key, value=value_of(key), **fields)} for key in keys]
            for reply in self.asked.session(calls):
                assert reply.code == 0, reply.message

    def fill(self, victims):
        """Afterwards the victims have their rows in SST files, and copies of their disks that still hold the deleted keys."""
        for keyspace, kind in KEYSPACES.items():
            if kind:
                self.cluster.create_keyspace(keyspace, n=3, **kind)
        collected, buried = named(b"collected", 40), named(b"buried", 20)
        self.write(self.resting + collected + buried)
        for node in victims:
            copy_disk(self.cluster, node)
        self.write(collected, delete=True)
        self.operate_until("the tombstones are collected", lambda _: self.is_collected(collected[-1]), pause=1)
        self.write(buried, delete=True)  # their tombstones are still there
        self.command("cluster", "repair", "--wait")

    def is_collected(self, key):
        self.command("cluster", "repair")  # which hurries the stable cut
        return not any(node.admin.NodeDump(admin_pb2.NodeDumpRequest(keyspace=keyspace, key=key), timeout=10).record
                       for keyspace in KEYSPACES for node in self.cluster.nodes)

    def read_some(self):
        """So that read repair has its chance to do harm. The answers prove nothing while two replicas are faulty."""
        calls = [{"get": kv_pb2.GetRequest(keyspace=keyspace, key=key)} for keyspace in KEYSPACES for key in self.resting[::10]]
        self.asked.session(calls, timeout_ms=500)

    def tend_exited(self):
        for node in self.cluster.nodes:
            if node.process is None or node.running():
                continue
            last_words = node.log_tail(5)
            node.close()
            if "never joins again" in last_words:
                continue
            assert "move that directory away and start again" in last_words, f"node {node.index} exited without advice:\n{last_words}"
            shutil.rmtree(os.path.join(node.data_dir, "store"))
            node.start()
            self.operator.done.append("move the store away")

    def follow(self, now):
        """Takes at most one step of the advice. The operator knows which machines run, and gives none of them up."""
        if self.cut_off:
            assert not any(step["kind"] == "give-up" and self.cut_off in step["nodes"] for step in now["advice"]), now["advice"]
            if "restore-link" in advised(now):
                self.hosts.heal()
                self.cut_off = None
                self.operator.done.append("restore-link")
            return
        away = {node["address"] for node in now["nodes"] if node["member"] and node["state"] != "up"}
        later = ["restore-link"] + ["replace"] * (now["active_layouts"] > 1)
        steps = [step for step in now["advice"] if step["kind"] not in later]
        if steps and not away & {node.address for node in living(self.cluster)}:
            self.operator.follow(steps[0])

    def operate_until(self, what, holds, seconds=180, pause=0.5):
        deadline = time.monotonic() + seconds
        while not holds(now := self.status()):
            assert time.monotonic() < deadline, (f"not within {seconds} s: {what}; done: {self.operator.done}; "
                                                 f"refused: {self.operator.refusals[-2:]}\n{self.command('cluster', 'status')}")
            self.tend_exited()
            self.follow(now)
            time.sleep(pause)

    def recover(self):
        slow = set(living(self.cluster))

        def is_whole(now):
            for node in [node for node in slow if node.running()]:
                with contextlib.suppress(grpc.RpcError):  # it is starting
                    set_rate(self.cluster, FAST_BYTES_PER_SECOND, [node])
                    slow.remove(node)
            if not now["converged"] or now["advice"] or self.cut_off:
                return False
            # Gossip lags, and a loss may be unknown so far. A scrub would find it within a week.
            if any(gyre(self.cluster, *words, nodes=[self.asked]).code != 0
                   for words in (["node", "verify"], ["cluster", "repair", "--wait"])):
                return False
            return self.status()["converged"]

        self.operate_until("the cluster is converged and verified", is_whole)
        self.tend_exited()

    def check(self):
        for keyspace in KEYSPACES:
            found = {row.key: {value.value for value in row.values} for row in self.asked.scan(keyspace=keyspace)}
            lost = [key for key in self.resting if found.pop(key, None) != {value_of(key)}]
            assert not lost, f"{keyspace}: {len(lost)} keys are lost or changed, as {lost[:5]}; done: {self.operator.done}"
            assert not found, f"{keyspace}: {len(found)} deleted keys are back, as {sorted(found)[:5]}; done: {self.operator.done}"
        self.write(named(b"later", 10))


def play(game, first, second):
    game.fill({first.victim, second.victim})
    set_rate(game.cluster, 20_000)  # so that a refill or a rebalance lasts
    first.strike()
    first.go_on()
    game.operate_until(f"the recovery from {first} begins", first.recovers, seconds=90, pause=0.1)
    second.strike()
    if not first.recovers(game.status()):
        print("  the first recovery had ended before the second fault")
        return TOO_LATE
    first.release()
    second.go_on()
    game.read_some()
    game.recover()
    game.check()
    print(f"  {' > '.join(game.operator.done) or 'no command'}; nothing is lost or back")
    return 0


def one_round(seed):
    network.enter()
    chance = random.Random(seed)
    hosts = network.Network(HOSTS)
    with Cluster(chance.choice((3, 3, 4)), SETTINGS, network=hosts) as cluster:
        asked, *victims = chance.sample(cluster.nodes, 3)
        game = Round(cluster, hosts, asked)
        first, second = draw_faults(seed, game, victims, chance)
        print(f"seed {seed}: {len(cluster.nodes)} members; {first}, then {second}", flush=True)
        try:
            return play(game, first, second)
        except BaseException:
            kept = tempfile.mkdtemp(prefix=f"gyre-pairs-{seed}-")
            for node in cluster.nodes:
                shutil.copy(node.log_path, os.path.join(kept, f"node-{node.index}.log"))
            print(f"  the logs are in {kept}", flush=True)
            raise


def passes(seed):
    begun = time.monotonic()
    for _ in range(ATTEMPTS):
        try:
            result = subprocess.run([*DIE_WITH_PARENT, sys.executable, "-B", __file__, "--only", str(seed)], stderr=subprocess.PIPE,
                                    text=True, timeout=ROUND_SECONDS_MAX, check=False)
        except subprocess.TimeoutExpired:
            print(f"  FAILED: not ended after {ROUND_SECONDS_MAX} s", flush=True)
            return False
        if result.returncode == SKIPPED:
            sys.exit(SKIPPED)
        if result.returncode != TOO_LATE:
            break
    verdict = "passed" if result.returncode == 0 else f"{result.stderr[result.stderr.find('Traceback'):]}  FAILED"
    print(f"  {verdict} in {time.monotonic() - begun:.0f} s", flush=True)
    return result.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="of the first round; the others have the following ones")
    parser.add_argument("--rounds", type=int, default=40)
    parser.add_argument("--only", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.only is not None:
        return one_round(options.only)
    if options.rounds < 1:
        parser.error("--rounds must be 1 or more")
    failed = [seed for seed in range(options.seed, options.seed + options.rounds) if not passes(seed)]
    print(f"{options.rounds - len(failed)} of {options.rounds} rounds passed" + (f"; failed: seeds {failed}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
