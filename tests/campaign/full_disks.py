"""Fills the disks of three nodes, kills one of them, and then does only what gyre cluster status advises.

Each node must warn before it refuses a write. Writes must resume on the same disks, and no key may be lost or resurrected.
The seed decides the settings and the writes of each round. The last round has disks of 2 GiB, which take 6 GiB of memory.
Exit 0: all rounds passed. 1: some failed. 77: mounting needs root.
"""

import argparse
import collections
import dataclasses
import json
import os
import pathlib
import random
import sys
import time
import traceback

import grpc

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "harness"))

from cluster import Cluster, kv_pb2, wait_until  # noqa: E402
from mounts import SmallDisks  # noqa: E402

MIB = 1 << 20
GROUPS = 8  # Group 0 is in the keyspace "kept", and the others are in "bulk". A group's number begins its keys.
PREFIXES_TO_DELETE = ("7", "6", "5", "4", "3", "2")
EXHAUSTED = grpc.StatusCode.RESOURCE_EXHAUSTED.value[0]


@dataclasses.dataclass
class Plan:
    disk_mib: int
    reserve_mib: int
    value_bytes: int
    conflict: str
    blob_files: bool
    ttl_ms: int  # of the keys in "bulk"
    overwrites: float  # their share of the puts
    kill: str  # "early" keeps the node down until the status asks for it. "full" and "reclaiming" restart it at once.
    drops: bool  # The operator prefers a drop to deletes.


def draw_plan(chance, large):
    disk_mib, reserve_mib = (2048, 64) if large else chance.choice([(64, 12), (64, 16), (144, 64)])
    value_bytes = 500_000 if large else chance.choice([100, 2000, 20_000, 100_000, 300_000])
    if value_bytes < 1000:  # The cost of a round grows with its number of keys.
        disk_mib, reserve_mib = 32, 12
    # Values must outlive the filling, or expiry would keep up with the puts.
    ttl_ms = 60_000 if large or value_bytes < 1000 else 15_000
    return Plan(disk_mib, reserve_mib, value_bytes,
                conflict=chance.choice(["siblings", "last-write-wins", "linearizable"]),
                blob_files=value_bytes > 65536 and chance.random() < 0.6,
                ttl_ms=chance.choice([0, 0, ttl_ms]),
                overwrites=chance.choice([0, 0.3, 0.6]),
                kill=chance.choice(["early", "full", "reclaiming"]),
                drops=chance.random() < 0.2)


@dataclasses.dataclass(slots=True)
class Key:
    """The numbers of the puts that a read may return: the last acknowledged one, and those with an unknown outcome."""
    acknowledged: int = 0
    unknown: tuple = ()
    context: bytes = b""


class Round:
    def __init__(self, plan, chance, cluster):
        self.plan, self.chance, self.cluster = plan, chance, cluster
        self.noise = chance.randbytes(8 * MIB)
        self.keys = {}
        self.names = []
        self.puts = 0
        self.warned = set()
        self.deleted = []  # prefixes
        self.dropped = False
        self.expired_at = 0
        self.followed = collections.Counter()
        self.victim = chance.choice(cluster.nodes)
        self.killed = False
        self.seconds = 180 + plan.disk_mib // 4  # for each phase

    def running(self):
        return [node for node in self.cluster.nodes if node.process]

    def gyre(self, *words):
        return self.cluster.cli(*words, nodes=self.running(), seconds=self.seconds)

    def must(self, *words):
        result = self.gyre(*words)
        assert result.code == 0, result

    def value(self, number):
        start = number * 1_000_003 % (7 * MIB)
        return b"%09d" % number + self.noise[start:start + self.plan.value_bytes - 9]

    def write(self, groups, overwrites):
        """Sends about a hundredth of a disk. Returns how many puts were acknowledged, and how many were not."""
        batch = {}
        for _ in range(max(2, self.plan.disk_mib * MIB // 100 // (self.plan.value_bytes + 100))):
            self.puts += 1
            if self.names and self.chance.random() < overwrites:
                name = self.chance.choice(self.names)
            else:
                name = b"%d/%d" % (self.chance.randrange(groups), self.puts)
                self.names.append(name)
                self.keys[name] = Key()
            batch[name] = self.puts
        calls = [{"put": kv_pb2.PutRequest(keyspace="kept" if name.startswith(b"0") else "bulk", key=name, value=self.value(number),
                                           context=self.keys[name].context or None)} for name, number in batch.items()]
        per_message = min(64, MIB // self.plan.value_bytes)
        replies = self.chance.choice(self.running()).session(calls, batch=per_message, in_flight=8 * per_message)
        for (name, number), reply in zip(batch.items(), replies):
            key = self.keys[name]
            if reply.code == 0:
                key.acknowledged = number
                key.context = reply.put.context if self.plan.conflict == "siblings" else b""
            elif reply.code == EXHAUSTED:
                assert "disk" in reply.message, reply.message
            else:
                key.unknown += (number,)
        failed = sum(reply.code != 0 for reply in replies)
        return len(replies) - failed, failed

    def check_warnings(self):
        for node in self.running():
            if node not in self.warned:
                if node.metric("gyre_disk_is_low"):
                    self.warned.add(node)
                assert "less than the reserve" not in node.log(), f"node {node.index} refused writes before it warned"

    def accept_puts_within(self, seconds):
        deadline = time.monotonic() + seconds
        while any(node.metric("gyre_writes_refused") for node in self.running()):
            if time.monotonic() >= deadline:
                return False
            time.sleep(0.5)
        return True

    def kill_if(self, moment):
        if self.plan.kill == moment and not self.killed:
            self.killed = True
            self.victim.kill()
            if moment != "early":
                self.cluster.start()

    def fill(self):
        """Until a refusal outlasts a compaction. With expiry, until the first refusal."""
        deadline = time.monotonic() + 2 * self.seconds
        while True:
            assert time.monotonic() < deadline, "the disks did not fill"
            self.check_warnings()
            _, failed = self.write(GROUPS, self.plan.overwrites)
            self.kill_if("early")
            if failed and not self.accept_puts_within(0 if self.plan.ttl_ms else 7):
                break
        self.check_warnings()
        self.expired_at = time.monotonic() + self.plan.ttl_ms / 1000 + 1

    def follow_advice(self):
        """Runs the first command that this operator is willing to run. It never enlarges a disk."""
        status = json.loads(self.gyre("-o", "json", "cluster", "status").stdout)
        problems = [each for each in status["problems"] if each["kind"] == "refuses-writes"]
        for command in (command for problem in problems for step in problem["steps"] for command in step["commands"]):
            if "systemctl restart gyred" in command and not self.victim.process:
                self.cluster.start()
                return "start"
            if command.startswith("gyre node compact"):
                self.must(*command.split()[1:])
                return "compact"
            if command.startswith("gyre cluster repair"):
                self.gyre("--timeout", "20s", *command.split()[1:])  # It fails while a replica lacks room.
            if "delete --prefix" in command and not self.plan.drops and len(self.deleted) < len(PREFIXES_TO_DELETE):
                for prefix in PREFIXES_TO_DELETE[len(self.deleted):][:3]:
                    self.must(*command.replace("KEYSPACE", "bulk").replace("PREFIX", prefix).split()[1:], "--yes")
                    self.deleted.append(prefix)
                return "delete"
            if "keyspace drop" in command and self.plan.drops and not self.dropped:
                self.must(*command.replace("KEYSPACE", "bulk").split()[1:], "--yes")
                self.dropped = True
                return "drop"
        return "wait"

    def recover(self):
        """Until all nodes accept puts, after new keys have taken a tenth of the space above the reserve."""
        left = (self.plan.disk_mib - self.plan.reserve_mib) * MIB // 10 // (self.plan.value_bytes + 100)
        deadline = time.monotonic() + self.seconds
        self.kill_if("full")
        while True:
            assert time.monotonic() < deadline, f"writes did not resume after {dict(self.followed)}"
            if not self.accept_puts_within(0):
                action = self.follow_advice()
                self.followed[action] += 1
                if action != "wait":
                    self.kill_if("reclaiming")
                self.accept_puts_within(1 if action in ("wait", "compact") else 20)
            elif left > 0:
                left -= self.write(groups=1, overwrites=0)[0]
            else:
                break
        self.kill_if("reclaiming")
        self.cluster.start()

    def rows(self, keyspace):
        everyone = {} if self.plan.conflict == "linearizable" else {"r": kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)}
        cursor = b""
        while True:
            page = self.victim.kv.Scan(kv_pb2.ScanRequest(keyspace=keyspace, cursor=cursor, **everyone), timeout=60)
            yield from page.rows
            if not (cursor := page.next_cursor):
                return

    def check_keys(self):
        wait_until("the last value has expired", lambda: time.monotonic() > self.expired_at, self.seconds)
        found = {}
        for keyspace in ["kept"] if self.dropped else ["kept", "bulk"]:
            for row in self.rows(keyspace):
                found[row.key] = {int(each.value[:9]) for each in row.values}
                assert all(each.value == self.value(int(each.value[:9])) for each in row.values), f"{row.key} is garbled"
        assert found.keys() <= self.keys.keys(), "keys were invented"
        for name, key in self.keys.items():
            numbers = found.get(name, set())
            group = name[:1].decode()
            if group != "0" and (self.dropped or self.plan.ttl_ms):
                assert not numbers, f"{name} has outlived its expiry"
            elif group in self.deleted:
                assert numbers <= set(key.unknown), f"{name} was resurrected: {numbers}, {key}"
            else:
                assert numbers <= {key.acknowledged, *key.unknown}, f"{name} has a refused or replaced value: {numbers}, {key}"
                assert max(numbers, default=0) >= key.acknowledged, f"{name} was lost: {numbers}, {key}"
        return len(found)

    def describe_disks(self):
        print(self.gyre("cluster", "status").stdout.decode())
        for node in self.cluster.nodes:
            sizes = collections.defaultdict(list)
            for path in sorted(pathlib.Path(node.data_dir).rglob("*.*")):
                sizes[path.suffix].append(path.stat().st_blocks // 2)
            print(f"node {node.index}, files in KiB: {dict(sizes)}")


def play(plan, chance):
    """Returns a summary, or raises what went wrong."""
    settings = {"limits": {"disk_reserve_bytes": plan.reserve_mib * MIB}, "log": {"slow_request_ms": 0},
                "storage": {"memory": "512MiB", "blob_files": plan.blob_files}}
    with SmallDisks(3, plan.disk_mib * MIB) as disks, Cluster(3, settings, [os.path.join(path, "data") for path in disks.paths]) as cluster:
        game = Round(plan, chance, cluster)
        game.must("keyspace", "create", "kept", "--conflict", plan.conflict)
        game.must("keyspace", "create", "bulk", "--conflict", plan.conflict, "--ttl", f"{plan.ttl_ms}ms")
        try:
            game.fill()
            game.recover()
            for node in cluster.nodes:
                assert "No space left" not in node.log(), f"node {node.index} ran into the end of its disk"
            return f"{game.puts} puts, {game.check_keys()} keys left, followed {dict(game.followed)}"
        except AssertionError:
            game.describe_disks()
            raise


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--only", type=int, nargs="+", metavar="ROUND", help="play only these rounds, counted from 1")
    arguments = parser.parse_args()
    numbers = arguments.only or range(1, arguments.rounds + 1)
    failed = []
    for number in numbers:
        chance = random.Random(f"{arguments.seed}/{number}")
        plan = draw_plan(chance, large=number == arguments.rounds)
        print(f"round {number}: {plan}", flush=True)
        begun = time.monotonic()
        try:
            print(f"round {number} passed: {play(plan, chance)}, {time.monotonic() - begun:.0f} s", flush=True)
        except (AssertionError, grpc.RpcError, OSError):
            print(f"round {number} FAILED: {traceback.format_exc()}", flush=True)
            failed.append(number)
    print(f"{len(numbers) - len(failed)} of {len(numbers)} rounds passed" + (f"; failed: {failed}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
