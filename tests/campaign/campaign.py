"""Faults of all kinds on real processes under load, and then the question what is lost; tests/campaign/run runs it.

Exit codes: 0 passed, 1 something is wrong, 2 the run was too small to say anything, 77 it cannot be run here.
"""

import argparse
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [HERE, os.path.join(HERE, "..", "harness")]

import network  # noqa: E402

network.enter()

import checks  # noqa: E402
from cluster import Cluster, wait_until  # noqa: E402
from disks import Disks  # noqa: E402
from faults import KINDS, World  # noqa: E402
from history import ACKNOWLEDGED, REFUSED, UNKNOWN, History, judge  # noqa: E402
from load import MIX, Load  # noqa: E402
from moving import wait_converged  # noqa: E402

NODES = 5
CLIENTS = 8
CONVERGED_SECONDS = 240.0
SAMPLE = 4000  # keys that are read once more by gets, and whose records are compared
SHOWN = 10  # sentences of each kind of defect
# How many faults of each kind, unless flags say otherwise.
WANTED = {"kill": 80, "cut": 30, "partition": 30, "pause": 12, "loss": 10, "slow": 10, "delay": 10, "full": 10, "clock": 10}
FLAGS = {"kill": "kills", "cut": "cuts", "partition": "partitions", "pause": "pauses", "loss": "losses", "slow": "slow",
         "delay": "delays", "full": "full", "clock": "clocks"}


def build_clock(directory):
    """The library by which a node's clock is off, and why not if it cannot be had."""
    library = os.path.join(directory, "clock_offset.so")
    if not shutil.which("g++"):
        return None, "there is no g++ to build what clocks are moved by"
    made = subprocess.run(["g++", "-std=c++23", "-O2", "-shared", "-fPIC", "-o", library,
                           os.path.join(HERE, "clock_offset.cc")], capture_output=True, text=True, check=False)
    if made.returncode != 0:
        return None, "clock_offset.cc does not build: " + made.stderr.strip()[:200]
    return library, None


def without_what_is_missing(wanted, hosts, library, reason):
    """The faults that can be made here, and why the others cannot."""
    skipped = {}
    if wanted["clock"] and not library:
        skipped["clock"] = reason
    if wanted["delay"]:
        if hosts.shape(1, "netem", "delay", "1ms"):
            hosts.unshape(1)
        else:
            skipped["delay"] = "this kernel has no netem"
    return {kind: 0 if kind in skipped else count for kind, count in wanted.items()}, skipped


class Progress:
    """Notes each fault in a file, and says twice a minute how far all is."""

    def __init__(self, path):
        self.begun = self.said = time.monotonic()
        self.file = open(path, "w", encoding="utf-8", buffering=1)

    def note(self, what):
        self.file.write(f"{time.monotonic() - self.begun:8.2f} s  {what}\n")

    def say(self, world, history):
        if time.monotonic() - self.said > 30:
            self.said = time.monotonic()
            done = ", ".join(f"{KINDS[kind]} {world.done[kind]}" for kind in KINDS if world.done[kind])
            print(f"{self.said - self.begun:5.0f} s: {history.acknowledged} writes acknowledged; {done}", flush=True)


def attack(world, history, progress, options, wanted):
    """Load and faults, until there were enough of both; the load, ended."""
    deadline = time.monotonic() + options.minutes * 60
    for node in world.nodes:
        _ = node.kv  # a channel to each, before threads share them
    with Load(history, world.reachable, options.rate, CLIENTS, options.seed) as load:
        def each_turn():
            progress.say(world, history)
            if load.failures:
                raise AssertionError("a client failed:\n" + load.failures[0])
        world.play(wanted, lambda: history.acknowledged >= options.writes, deadline, each_turn)
    progress.note("all is healed, the load has ended")
    return load


def check(cluster, history, chance):
    """All that is wrong in the healed cluster, after one more kill -9 of all nodes: what was acknowledged is on disks."""
    cluster.wait_connected()
    wait_converged(cluster, seconds=CONVERGED_SECONDS)
    cluster.kill_all()
    cluster.start()
    begun = time.monotonic()
    wait_converged(cluster, seconds=CONVERGED_SECONDS)
    ranges = checks.wait_equal(cluster.nodes)
    print(f"converged {time.monotonic() - begun:.1f} s after the last start; {ranges} ranges, each of equal sums on"
          f" {checks.REPLICAS} replicas")
    # What expires while it is read may be there or not.
    last = history.last_expiry_ms()
    wait_until("all is expired that will", lambda: time.time() * 1000 > last + 1000, 60)
    found = checks.everything(cluster.nodes[0])
    verdict = judge(history, found, last)
    keys = sorted(history.keys)
    keys = chance.sample(keys, min(SAMPLE, len(keys)))
    for key, values in checks.read_sample(cluster.nodes, keys).items():
        if sorted(values) != sorted(found.get(key, [])):
            verdict.invented.append(f"{key}: a get finds {values}, a scan {found.get(key, [])}")
    verified = [checks.verify(node) for node in cluster.nodes]
    there = [key for key in keys if key in found]
    different = checks.differing_records(cluster.nodes, there)
    rows = sum(rows for rows, _ in verified)
    wrong = sum(differences for _, differences in verified)
    print(f"{len(found)} keys found of {len(history.keys)} that were written; {rows} rows on {len(cluster.nodes)} disks,"
          f" {wrong} leaves not of the sum that is told; records of {len(there)} keys compared byte for byte,"
          f" {len(different)} differ")
    if wrong:
        different.append(f"the sums of {wrong} leaves are not those of the rows on disk")
    return verdict, different


# --- what is printed

def print_table(world, history, load, wanted, skipped):
    print("\nfault            done  wanted")
    for kind, name in KINDS.items():
        why = f"  skipped: {skipped[kind]}" if kind in skipped else ""
        print(f"{name:15}  {world.done[kind]:4}  {wanted[kind]:6}{why}")
    print("; ".join(f"{what} {count}" for what, count in sorted(world.facts.items())))
    print("\nwrites        acknowledged  refused  unknown")
    states = (ACKNOWLEDGED, REFUSED, UNKNOWN)
    for workload in MIX:
        print(f"{workload:12}  " + "  ".join(
            f"{history.counts[workload, state]:{width}}" for state, width in zip(states, (12, 7, 7))))
    sums = [sum(history.counts[workload, state] for workload in MIX) for state in states]
    print(f"{'all':12}  {sums[0]:12}  {sums[1]:7}  {sums[2]:7}")
    print(f"reads {load.reads}, failed {load.reads_failed}")
    for code, count in sorted(load.refusals.items()):
        print(f"refusals of code {code}: {count}, such as: {load.examples[code]}")


def shortcomings(world, history, options, wanted):
    """Why the run proves nothing."""
    short = [f"{KINDS[kind]} {world.done[kind]} of {count}" for kind, count in wanted.items() if world.done[kind] < count]
    if history.acknowledged < options.writes:
        short.append(f"{history.acknowledged} of {options.writes} acknowledged writes")
    return short + faults_without_effect(world)


def faults_without_effect(world):
    short = []
    if world.facts["partitions that dropped nothing"]:
        short.append(f"{world.facts['partitions that dropped nothing']} partitions dropped no packet")
    if world.facts["journals recovered"] < world.done["cut"]:
        short.append(f"only {world.facts['journals recovered']} of {world.done['cut']} power cuts left a journal to recover")
    return short


def conclude(verdict, load, different, short, skipped):
    """Prints the closing lines; the exit code."""
    kinds = {"lost": verdict.lost, "invented": verdict.invented, "resurrected": verdict.resurrected,
             "stale strict reads": load.stale, "different replicas": different}
    for what, sentences in kinds.items():
        for sentence in sentences[:SHOWN]:
            print(f"{what}: {sentence}")
    counts = ", ".join(f"{what} {len(sentences)}" for what, sentences in kinds.items())
    skips = "; skipped " + (", ".join(f"{KINDS[kind]} ({reason})" for kind, reason in skipped.items()) or "nothing")
    if any(kinds.values()):
        print(f"failed: {counts}{skips}")
        return 1
    if short:
        print(f"invalid, for it was too small to say anything: {'; '.join(short)}; {counts}{skips}")
        return 2
    print(f"passed: {counts}{skips}")
    return 0


def keep(cluster, disks, seed):
    """Copies what tells what happened."""
    for node in cluster.nodes:
        node.close()
    subprocess.run(["sync"], check=False)
    directory = tempfile.mkdtemp(prefix=f"gyre-campaign-{seed}-")
    shutil.copytree(cluster.directory, os.path.join(directory, "nodes"))
    for path in disks.paths:
        subprocess.run(["cp", "--sparse=always", path + ".ext4", directory], check=False)
    print(f"kept in {directory}: logs, faults.log, disks, history", flush=True)
    return directory


def dump_history(history, directory):
    with open(os.path.join(directory, "history"), "w", encoding="utf-8") as file:
        for key, writes in history.keys.items():
            for name, write in writes.items():
                file.write(f"{key.decode()} {name} {write.kind} {write.state} {write.superseded} {write.expires_at_ms}\n")


def run(options, wanted):
    """One campaign; its exit code."""
    begun = time.monotonic()
    hosts = network.Network(NODES)
    with Disks(NODES) as disks:
        data = [os.path.join(path, "data") for path in disks.paths]
        settings = {"security": {"allow_insecure": True}, "storage": {"durability": options.durability}}
        with Cluster(NODES, settings, data, network=hosts) as cluster:
            cluster.make_default_sloppy()  # the load mixes sloppy and strict calls
            library, reason = build_clock(cluster.directory) if wanted["clock"] else (None, None)
            possible, skipped = without_what_is_missing(wanted, hosts, library, reason)
            progress = Progress(os.path.join(cluster.directory, "faults.log"))
            world = World(cluster, disks, hosts, options.seed, progress.note, library)
            history = History()
            code = 1
            try:
                load = attack(world, history, progress, options, possible)
                print(f"{time.monotonic() - begun:5.0f} s: all is healed", flush=True)
                verdict, different = check(cluster, history, random.Random(options.seed))
                print_table(world, history, load, wanted, skipped)
                print(f"seed {options.seed}, {NODES} nodes, N=3, R=W=2, {time.monotonic() - begun:.0f} s")
                code = conclude(verdict, load, different, shortcomings(world, history, options, possible), skipped)
            finally:
                if code == 1:
                    dump_history(history, keep(cluster, disks, options.seed))
    return code


def main(arguments):
    parser = argparse.ArgumentParser()
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=17, help="after which no fault is begun any more")
    parser.add_argument("--writes", type=int, default=200_000, help="that must be acknowledged")
    parser.add_argument("--durability", choices=("disk", "memory"), default="disk",
                        help="with memory a power cut takes acknowledged writes, which the campaign should notice")
    parser.add_argument("--rate", type=int, default=600, help="writes a second, of all clients together")
    for kind, flag in FLAGS.items():
        parser.add_argument(f"--{flag}", dest=kind, type=int, default=WANTED[kind], help=f"how many times: {KINDS[kind]}")
    options = parser.parse_args(arguments)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that all is cleaned up
    return run(options, {kind: getattr(options, kind) for kind in WANTED})


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
