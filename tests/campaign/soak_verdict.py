"""Judges a soak test: the ledger of its calls, the levels of its resources, and whether enough has happened."""
# mypy: allow-untyped-calls

import collections
import dataclasses
import itertools
import statistics
from typing import NamedTuple

from dynamodb import Operation, faults_in
from plain_history import Call, violations

MEMORY, DESCRIPTORS, DISK = "memory, MiB", "file descriptors", "disk space, MiB"
GROWTH, SLACK = 1.1, {MEMORY: 4, DESCRIPTORS: 3, DISK: 16}  # A level may rise by this factor, plus the slack.
# A node's store grows, and is compacted after about 70 MiB of churn. Each third of a run needs two such cycles.
CHURNED_MIB_MIN = 420
SAMPLES_MIN = 30
CALLS_MIN = 100  # of each client and kind, that succeeded
SILENCE_SECONDS_MAX = 60
OF_ONE_NODE = ("kill", "cut", "pause")  # the crashes and hangs, in which a plain write must fail over


class Fault(NamedTuple):
    kind: str
    start: float
    end: float


@dataclasses.dataclass
class Ledger:
    """All that a run has seen. Times are seconds of the monotonic clock."""

    start: float = 0
    end: float = 0  # of the load
    calls: dict[str, list[Call]] = dataclasses.field(default_factory=lambda: collections.defaultdict(list))  # by client
    counters: dict[str, list[Operation]] = dataclasses.field(default_factory=lambda: collections.defaultdict(list))  # by key
    finals: dict[str, int] = dataclasses.field(default_factory=dict)  # each counter's value at the end
    faults: list[Fault] = dataclasses.field(default_factory=list)
    chores: dict[str, list[bool]] = dataclasses.field(default_factory=dict)  # whether each backup and rebalance succeeded
    # By resource and process: pairs of a time and an amount.
    samples: dict[str, dict[str, list[tuple[float, float]]]] = dataclasses.field(
        default_factory=lambda: {resource: collections.defaultdict(list) for resource in SLACK})
    churned_mib: float = 0


def broken_promises(ledger: Ledger) -> list[str]:
    plain = [call for calls in ledger.calls.values() for call in calls if call.kind in ("put", "delete", "get")]
    found = [f"{what}, {len(gets)} times; the first is {gets[0]}" for what, gets in violations(plain).items()]
    for key, final in ledger.finals.items():
        if faults := faults_in(ledger.counters[key], final):
            found.append(f"{key} has {len(faults)} faults; the first: {faults[0]}")
    failed = [call for call in plain if call.kind != "get" and call.outcome != "ok" and call.key.startswith("default/")]
    found += [f"a write did not fail over in a {fault.kind}: {call}" for call in failed for fault in ledger.faults
              if fault.kind in OF_ONE_NODE and call.start < fault.end and fault.start < call.end]
    for client, calls in ledger.calls.items():
        times = sorted(call.end for call in calls if call.outcome == "ok" and ledger.start < call.end < ledger.end)
        silence = max(later - earlier for earlier, later in itertools.pairwise([ledger.start, *times, ledger.end]))
        if silence > SILENCE_SECONDS_MAX:
            found.append(f"no call of {client} succeeded for {silence:.0f} s")
    return found


def levels(samples: list[tuple[float, float]]) -> list[float]:
    """The 90th percentile of each third. It is near the top of a sawtooth, and ignores a short spike."""
    amounts = [amount for _, amount in samples]
    return [statistics.quantiles(amounts[len(amounts) * i // 3:len(amounts) * (i + 1) // 3], n=10, method="inclusive")[-1]
            for i in range(3)]


def has_levels(ledger: Ledger) -> bool:
    return ledger.churned_mib >= CHURNED_MIB_MIN and all(
        min(map(len, processes.values()), default=0) >= SAMPLES_MIN for processes in ledger.samples.values())


def growth(ledger: Ledger) -> list[str]:
    """What is higher in the last third than in the second. The first third is for warming up."""
    found = []
    for resource, processes in ledger.samples.items():
        for process, samples in processes.items():
            _, second, last = levels(samples)
            if last > second * GROWTH + SLACK[resource]:
                found.append(f"{process} does not level off: {resource}, from {second:.0f} to {last:.0f}")
    return found


def shortcomings(ledger: Ledger, clients: dict[str, tuple[str, ...]], kinds: list[str], faults_due: int) -> list[str]:
    """Why the run proves too little. `clients`: the kinds of calls that each must make. `kinds`: of faults."""
    short = [f"no fault of the kind {kind}" for kind in kinds if all(fault.kind != kind for fault in ledger.faults)]
    if len(ledger.faults) < 0.9 * faults_due:
        short.append(f"only {len(ledger.faults)} of {faults_due} faults")
    for client, wanted in clients.items():
        done = collections.Counter(call.kind for call in ledger.calls.get(client, ()) if call.outcome == "ok")
        short += [f"only {done[kind]} {kind} calls of {client} succeeded" for kind in wanted if done[kind] < CALLS_MIN]
    for chore in ("backup", "rebalance"):
        outcomes = ledger.chores.get(chore, [])
        if 2 * sum(outcomes) <= len(outcomes):
            short.append(f"only {sum(outcomes)} of {len(outcomes)} {chore}s succeeded")
    if not has_levels(ledger):
        short.append(f"too short to judge levels, which takes {CHURNED_MIB_MIN} MiB of churn and {SAMPLES_MIN} samples")
    return short


def verdict(ledger: Ledger, defects: list[str], short: list[str]) -> tuple[int, list[str]]:
    """The exit code, and the reasons. `defects`: those that the run itself has found."""
    defects = defects + (growth(ledger) if has_levels(ledger) else []) + broken_promises(ledger)
    return (1, defects) if defects else (2, short) if short else (0, [])
