"""Rounds of a random lasting loss during a rebalance under load, each recovered only by what the status advises.

Up to all nodes but one die for good, lose their stores or start from older copies. Afterwards the cluster must converge, take a new
keyspace and collect its tombstones. No acknowledged write may be lost, and no deleted key may return, unless a command said so first
of that keyspace. Even then, no key may be lost that an unharmed member had.

A round's seed decides the cluster, the rebalance, the moment and who loses what. What the nodes make of it is not seeded.
Exit 0: all rounds passed. 1: one failed; the nodes' logs are kept, and `--seed S --rounds 1` plays it again.
"""

import argparse
import concurrent.futures
import contextlib
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time

import grpc

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness"))

from cluster import DIE_WITH_PARENT, PORTS, Cluster, admin_pb2, kv_pb2, kv_pb2_grpc, open_channel, wait_until  # noqa: E402
from losing import (ACCEPTED, FAST_BYTES_PER_SECOND, Operator, copy_disk, delete_keys, keys_of, living, put_copy_back,  # noqa: E402
                    put_keys, said, set_rate, status, wait_collected, wipe_store)
from moving import add_node, change, id_of  # noqa: E402

KEYSPACES = ("default", "exact")
ROUND_SECONDS_MAX = 420
DEAD, WIPED, COPIED = "dead", "lost store", "older copy"


class Scenario:
    """What a seed means. Nodes are named by their index, from 1; the newcomer has the last."""

    def __init__(self, seed):
        chance = random.Random(seed)
        self.members = chance.choice((3, 4, 5))
        self.change = chance.choice(("add", "replace", "remove") if self.members > 3 else ("add", "replace"))
        self.leaver = chance.randint(1, self.members) if self.change != "add" else None
        self.delay_seconds = chance.uniform(0, 2.5)  # from the apply to the loss; the rebalance takes about three
        self.spared = chance.choice([index for index in range(1, self.members + 1) if index != self.leaver])
        others = [index for index in range(1, self.members + (self.change != "remove") + 1) if index != self.spared]
        self.fates = {}
        for index in chance.sample(others, chance.randint(1, len(others))):
            fate = chance.choice((DEAD, DEAD, WIPED, COPIED if index <= self.members else WIPED))
            # No command is asked before a store is lost, so none can warn: see `acknowledgements`.
            self.fates[index] = DEAD if self.forgetful() == 2 else fate

    def forgetful(self):
        return sum(fate != DEAD for fate in self.fates.values())

    def acknowledgements(self):
        """The W of the load. It is above the number of nodes that forget, so only a death can lose a write."""
        return max(2, self.forgetful() + 1)

    def __str__(self):
        fates = ", ".join(f"{index} {fate}" for index, fate in sorted(self.fates.items()))
        return f"{self.members} members, {self.change}{f' {self.leaver}' if self.leaver else ''}, after {self.delay_seconds:.1f} s: {fates}"


class Writer(threading.Thread):
    """Puts new keys and deletes some of them, until it is ended. A key whose last call failed is in neither set."""

    def __init__(self, cluster, seed, acknowledgements):
        super().__init__(daemon=True)
        self.chance = random.Random(seed)
        # Channels of its own: after a call to a node that is down, a channel refuses calls for a moment.
        self.stubs = [kv_pb2_grpc.KvStub(open_channel(node.client_port)) for node in cluster.nodes]
        self.replicas = {"default": {"w": kv_pb2.Replicas(count=acknowledgements), "strict": True}, "exact": {}}
        self.present = {keyspace: set() for keyspace in KEYSPACES}
        self.deleted = {keyspace: set() for keyspace in KEYSPACES}
        self.end = threading.Event()

    def run(self):
        number = 0
        while not self.end.wait(0.01):
            number += 1
            kv, keyspace, key = self.chance.choice(self.stubs), self.chance.choice(KEYSPACES), b"load-%d" % number
            fields = {"keyspace": keyspace, "key": key, **self.replicas[keyspace]}
            with contextlib.suppress(grpc.RpcError):
                kv.Put(kv_pb2.PutRequest(value=key, **fields), timeout=1)
                if number % 4 == 0:
                    kv.Delete(kv_pb2.DeleteRequest(**fields), timeout=1)
                (self.deleted if number % 4 == 0 else self.present)[keyspace].add(key)

    def count(self):
        return sum(len(keys) for sets in (self.present, self.deleted) for keys in sets.values())


def begin_rebalance(cluster, scenario):
    leaver = id_of(cluster.nodes[scenario.leaver - 1]) if scenario.leaver else None
    newcomer = id_of(add_node(cluster)) if scenario.change != "remove" else None
    set_rate(cluster, 100_000)
    target = {"add": newcomer, "remove": leaver, "replace": f"{leaver}={newcomer}"}[scenario.change]
    change(cluster, f"--{scenario.change}", target, flags=())


def strike(cluster, scenario):
    """Does to each node what the scenario says, to all at once."""
    struck = [cluster.nodes[index - 1] for index in scenario.fates]
    cluster.kill_all(struck)
    for node in struck:
        fate = scenario.fates[node.index]
        if fate != DEAD:
            (wipe_store if fate == WIPED else put_copy_back)(node)
            node.start()


def retire(cluster, leaver, asked):
    """Stops the node that has left, once the status allows it. One that was restarted meanwhile may have ended by itself."""
    wait_until("it may be stopped", lambda: all(
        each["handed_over"] or each["given_up"] for each in status(cluster, nodes=[asked])["leavers"]), 60)
    if leaver.process is not None and leaver.process.poll() is not None:
        assert "never joins again" in leaver.log_tail(5), leaver.log_tail()
    leaver.close()


def held_by(nodes, keys, keyspace):
    return {key for key in keys
            if any(node.admin.NodeDump(admin_pb2.NodeDumpRequest(keyspace=keyspace, key=key), timeout=10).record for node in nodes)}


def play(cluster, seed, scenario):
    """Returns a line about a round that passed."""
    spared = cluster.nodes[scenario.spared - 1]
    cluster.create_keyspace("exact", n=3, conflict="linearizable")
    settled = {keyspace: put_keys(spared, "settled", 200, keyspace) for keyspace in KEYSPACES}
    gone = {keyspace: put_keys(spared, "gone", 50, keyspace) for keyspace in KEYSPACES}
    copied = [cluster.nodes[index - 1] for index, fate in scenario.fates.items() if fate == COPIED]
    for node in copied:
        copy_disk(cluster, node)
    for keyspace in KEYSPACES:
        delete_keys(spared, gone[keyspace], keyspace)
    said(cluster, "cluster", "repair", "--wait")
    if copied:  # only then would the copies be the last to know these keys
        wait_collected(cluster)

    writer = Writer(cluster, seed, scenario.acknowledgements())
    writer.start()
    operator = Operator(cluster, spared)
    try:
        wait_until("the load runs", lambda: writer.count() >= 20)
        begin_rebalance(cluster, scenario)
        time.sleep(scenario.delay_seconds)
        strike(cluster, scenario)
        # Whatever a command says may be lost, a key must stay that an unharmed member has on its disk.
        unharmed = [node for node in cluster.nodes[:scenario.members] if node.index not in scenario.fates]
        safe = {keyspace: held_by(unharmed, settled[keyspace], keyspace) for keyspace in KEYSPACES}
        set_rate(cluster, FAST_BYTES_PER_SECOND, [node for node in living(cluster) if node.index not in scenario.fates])
        operator.recover(180, when_whole=writer.end.set)
    finally:
        writer.end.set()
        writer.join(10)

    if scenario.leaver:
        retire(cluster, cluster.nodes[scenario.leaver - 1], spared)
    said(cluster, "keyspace", "create", "later")
    wait_collected(cluster, 90)
    lost = 0
    for keyspace in KEYSPACES:
        there = keys_of(spared, keyspace)
        named = any(f"keyspace '{keyspace}'" in loss for loss in operator.told)
        # A delete is a write, too: it is lost with the last replica that had it.
        back = there & (gone[keyspace] | writer.deleted[keyspace])
        assert named or not back, f"{keyspace}: deleted keys are back, as {sorted(back)[:5]}; the commands had said: {operator.told}"
        assert safe[keyspace] <= there, f"{keyspace}: lost, although an unharmed member had them: {sorted(safe[keyspace] - there)[:5]}"
        missing = (settled[keyspace] | writer.present[keyspace]) - there
        assert named or not missing or (keyspace == "exact" and ACCEPTED in operator.told), (
            f"{keyspace}: {len(missing)} acknowledged writes are lost, as {sorted(missing)[:5]}; the commands had said: {operator.told}")
        lost += len(missing) + len(back)
    return f"{' > '.join(operator.done) or 'no command'}; {writer.count()} writes under load; {lost} lost{', as announced' if lost else ''}"


def one_round(seed):
    scenario = Scenario(seed)
    print(f"seed {seed}: {scenario}", flush=True)
    with Cluster(scenario.members) as cluster:
        try:
            print("  " + play(cluster, seed, scenario))
        except BaseException:
            kept = tempfile.mkdtemp(prefix=f"gyre-losses-{seed}-")
            for node in cluster.nodes:
                shutil.copy(node.log_path, os.path.join(kept, f"node-{node.index}.log"))
            print(f"  the logs are in {kept}", flush=True)
            raise


def in_a_process(seed, slot, slots):
    """Whether the round passed. Nodes can only be started by a main thread, and rounds side by side need ports of their own."""
    share = len(PORTS) // slots
    ports = f"{PORTS.start + slot * share}:{PORTS.start + (slot + 1) * share}"
    begun = time.monotonic()
    try:
        result = subprocess.run([*DIE_WITH_PARENT, sys.executable, "-B", __file__, "--only", str(seed)], capture_output=True, text=True,
                                env={**os.environ, "TEST_PORTS": ports}, timeout=ROUND_SECONDS_MAX, check=False)
    except subprocess.TimeoutExpired:
        print(f"seed {seed}: FAILED, not ended after {ROUND_SECONDS_MAX} s", flush=True)
        return False
    verdict = "passed" if result.returncode == 0 else f"{result.stderr[result.stderr.rfind('Traceback'):]}  FAILED"
    print(f"{result.stdout}  {verdict} in {time.monotonic() - begun:.0f} s", flush=True)
    return result.returncode == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="of the first round; the others have the following ones")
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--at-once", type=int, default=2, choices=range(1, 9), help="rounds side by side")
    parser.add_argument("--only", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.only is not None:
        return one_round(options.only)
    if options.rounds < 1:
        parser.error("--rounds must be 1 or more")
    seeds = range(options.seed, options.seed + options.rounds)

    def failed_in(slot):
        return [seed for seed in seeds[slot::options.at_once] if not in_a_process(seed, slot, options.at_once)]

    with concurrent.futures.ThreadPoolExecutor(options.at_once) as pool:
        failed = sorted(seed for some in pool.map(failed_in, range(options.at_once)) for seed in some)
    print(f"{len(seeds) - len(failed)} of {len(seeds)} rounds passed" + (f"; failed: seeds {failed}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
