"""The faults of tests/bench/availability that leave a node running, and how their failed calls are counted.

Each fault is a context manager that lasts as long as the fault does. It takes the Victim.
"""

import contextlib
import csv
import dataclasses
import os
import pathlib

from mounts import SmallDisks
from network import Network
from packet_delay import PacketDelay

DISK_BYTES = 400 << 20
FREE_BYTES_WHEN_FULL = 56 << 20  # a little less than the default reserve
LARGEST_PACKET_BYTES = 1400


@dataclasses.dataclass
class Victim:
    hosts: Network
    host: int  # from 1
    pid: int = 0
    directory: str = ""
    disks: SmallDisks | None = None


@contextlib.contextmanager
def full_disk(victim):
    victim.disks.fill(victim.host - 1, spare=FREE_BYTES_WHEN_FULL)
    yield
    victim.disks.free(victim.host - 1)


@contextlib.contextmanager
def large_packets(victim):
    victim.hosts.drop_large(victim.host, LARGEST_PACKET_BYTES)
    yield
    victim.hosts.heal()


@contextlib.contextmanager
def isolated(victim):
    victim.hosts.cut([victim.host], {1, 2, 3} - {victim.host})
    yield
    victim.hosts.heal()


def slow_link(victim):
    return PacketDelay(victim.host, 0.1)


@contextlib.contextmanager
def packet_loss(victim):
    victim.hosts.lose_at(victim.host, 20)
    yield
    victim.hosts.heal()


@contextlib.contextmanager
def hung_disk(victim):
    switch = pathlib.Path(victim.directory, "hung")
    switch.touch()
    yield
    switch.unlink()


@contextlib.contextmanager
def starved(victim):
    """The process moves to a new control group, and gets 2 ms in every 100."""
    lines = [line.split(":", 2) for line in pathlib.Path(f"/proc/{victim.pid}/cgroup").read_text().splitlines()]
    version_1 = [path for _, controllers, path in lines if "cpu" in controllers.split(",")]
    parent = pathlib.Path("/sys/fs/cgroup/cpu" + version_1[0] if version_1 else "/sys/fs/cgroup" + lines[0][2])
    # Version 2 has no controllers below a group with processes of its own, except at the root.
    group = (parent if version_1 else pathlib.Path("/sys/fs/cgroup")) / f"gyre-bench-{os.getpid()}"
    with contextlib.ExitStack() as undo:
        group.mkdir()
        undo.callback(group.rmdir)
        (group / ("cpu.cfs_quota_us" if version_1 else "cpu.max")).write_text("2000")
        (group / "cgroup.procs").write_text(str(victim.pid))
        undo.callback((parent / "cgroup.procs").write_text, str(victim.pid))
        yield


NETWORK_FAULTS = {"large-packets": large_packets, "isolated": isolated, "slow-link": slow_link, "packet-loss": packet_loss}
FAULTS = {"full-disk": full_disk, **NETWORK_FAULTS, "hung-disk": hung_disk, "starved": starved}


@dataclasses.dataclass
class Failures:
    """`late` counts the calls that were due after the time in which the client may adapt."""

    calls: int = 0
    failed: int = 0
    late_calls: int = 0
    late_failed: int = 0


def count_failures(path, late_from_seconds):
    """Reads the file of one load generator."""
    found = Failures()
    with open(path, encoding="utf-8", newline="") as lines:
        for call in csv.DictReader(lines):
            is_late = float(call["start_ms"]) >= 1000 * late_from_seconds
            found.calls += 1
            found.failed += bool(call["error"])
            found.late_calls += is_late
            found.late_failed += is_late and bool(call["error"])
    return found
