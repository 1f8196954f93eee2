"""64 clients raise 16 counters, and four fight for a lock, while nodes are killed, cut off, lose a disk and are replaced.

COUNTER_SECONDS=600 is the long form, at full speed.
"""

import collections
import concurrent.futures
import itertools
import os
import random
import shutil
import subprocess
import threading
import time
import unittest

import grpc

import network
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, Node, free_ports, kv_pb2, wait_until
from moving import change, id_of, wait_known

SECONDS = int(os.environ.get("COUNTER_SECONDS", "20"))
HOSTS = 3 + SECONDS // 8
SETTINGS = {"security": {"allow_insecure": True}}  # in namespaces of the test's own
TALLY = '/^{:index/ { ends[$8 " " $12]++ } END { for (each in ends) print each, ends[each] }'


class Guarded:
    """What the lock is for: a number that holders read and write back raised. It refuses a token below one that it has seen."""

    def __init__(self):
        self.mutex = threading.Lock()
        self.highest = self.number = self.passed = self.fenced = 0
        self.holds = []  # token, asked, granted, release begun

    def read(self, token):
        with self.mutex:
            self.highest = max(self.highest, token)
            return self.number

    def write(self, token, number):
        with self.mutex:
            if token < self.highest:
                self.fenced += 1
            else:
                self.number = number
                self.passed += 1


class Counters(unittest.TestCase):
    def setUp(self):
        self.network = network.Network(HOSTS)
        self.cluster = self.enterContext(Cluster(3, SETTINGS, network=self.network))
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.guarded, self.ended = Guarded(), threading.Event()

    def fight_for_the_lock(self, seed):
        chance = random.Random(seed)
        while not self.ended.wait(chance.random() / 50):
            node, asked = chance.choice(list(self.cluster.nodes)), time.monotonic()
            try:
                token = node.put(b"lock", b"mine", keyspace="exact", if_absent=True, ttl_ms=1000, timeout=1).version
                granted, number = time.monotonic(), self.guarded.read(token)
                time.sleep(1.3 if len(self.guarded.holds) % 40 == 5 and seed == 0 else 0.005)  # paused beyond its expiry
                self.guarded.write(token, number + 1)
                self.guarded.holds.append((token, asked, granted, time.monotonic()))
                node.delete(b"lock", keyspace="exact", if_version=token, timeout=1)
            except grpc.RpcError as error:
                self.assertIn(error.code().name, ("ABORTED", "UNAVAILABLE", "UNKNOWN", "DEADLINE_EXCEEDED"))

    def goes_on_without(self, node):
        others = [other for other in self.cluster.nodes if other is not node]
        wait_until("it is missed", lambda: any(each.state != kv_pb2.Node.UP for each in others[0].topology().nodes if each.member))
        self.assertEqual(self.cluster.cli(*"--timeout 20s -k exact add beside".split(), nodes=others).code, 0)

    def kill(self, node):
        node.kill()
        self.goes_on_without(node)

    def cut_off(self, node):
        self.network.cut([node.index], [other.index for other in self.cluster.nodes if other is not node])
        self.goes_on_without(node)
        self.network.heal()

    def lose_disk(self, node):
        epoch = node.topology().layout_epoch
        self.kill(node)
        shutil.rmtree(os.path.join(node.data_dir, "store"))
        self.cluster.start()
        self.cluster.wait_epoch(epoch + 1)  # by which it has its vote on layouts back

    def replace(self, node):
        cluster, old = self.cluster, id_of(node)
        self.kill(node)
        cluster.nodes.remove(node)
        index = cluster.made = cluster.made + 1
        new = Node(f"{cluster.directory}/node-{index}", index, free_ports(3), host=self.network.address(index),
                   through=self.network.on(index))
        new.write_config(3, [other.peer_address for other in cluster.nodes], SETTINGS)
        new.start()
        new.wait_ready()
        cluster.nodes.append(new)
        wait_known(cluster, [new])
        change(cluster, "--replace", f"{old}={id_of(new)}", nodes=cluster.nodes[:2])

    def test_sums_are_exact_and_a_lock_has_one_holder(self):
        load = f"-k exact bench --op add --keys 16 --in-flight 64 --seconds {SECONDS} --history /dev/stdout".split()
        pace = [] if "COUNTER_SECONDS" in os.environ else ["--rate", "1000"]
        bench = subprocess.Popen([*DIE_WITH_PARENT, GYRE, "--endpoints", self.cluster.endpoints(), *load, *pace], stdout=subprocess.PIPE,
                                 env=ENVIRONMENT)
        tally = subprocess.Popen(["awk", TALLY], stdin=bench.stdout, stdout=subprocess.PIPE, text=True)
        bench.stdout.close()
        chance, faults = random.Random(1), collections.Counter()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            fighters = [pool.submit(self.fight_for_the_lock, seed) for seed in range(4)]
            try:
                for fault in itertools.cycle([self.kill, self.lose_disk, self.replace, self.cut_off]):
                    if (bench.poll() is not None or self.cluster.made == HOSTS) and len(faults) == 4:
                        break
                    fault(chance.choice(self.cluster.nodes))
                    faults[fault.__name__] += 1
                    self.cluster.start()
            finally:
                self.ended.set()
        for fighter in fighters:
            fighter.result()

        ends = collections.Counter({(kind.strip(":,"), int(key[1:])): int(count)
                                    for kind, key, count in map(str.split, tally.communicate(timeout=SECONDS)[0].splitlines())})
        self.assertEqual(bench.wait(), 0)
        sums = [int(self.cluster.cli("-k", "exact", "get", f"bench-{key:09}").stdout) for key in range(16)]
        guarded = self.guarded
        print(dict(faults), {kind: sum(ends[kind, key] for key in range(16)) for kind in ("ok", "info", "fail")}, "sum", sum(sums),
              f"; the lock: {guarded.passed} writes passed, {guarded.fenced} were fenced")
        for key, total in enumerate(sums):
            self.assertTrue(100 < ends["ok", key] <= total <= ends["ok", key] + ends["info", key], (key, total, ends))
        self.assertEqual(guarded.number, guarded.passed)
        self.assertGreater(guarded.passed, 10)
        for (token, asked, _, released), (later, _, granted, _) in itertools.pairwise(sorted(guarded.holds)):
            self.assertLess(token, later)
            self.assertGreater(granted, min(released, asked + 0.99), f"{later} got the lock while {token} held it")


if __name__ == "__main__":
    network.enter()
    unittest.main()
