"""Wall clocks that a test can step. A preloaded library shows them to a process; the machine's clock is never set."""

import mmap
import os
import tempfile
import time

from cluster import GYRED, Cluster, skip

HOUR = 3600
YEAR = 365 * 24 * HOUR
LIBRARY = os.path.join(os.path.dirname(GYRED), "tests/integration/libclock_offset.so")


def need_wall_clocks():
    if not os.path.exists(LIBRARY):
        skip("the target clock_offset is not built; it needs x86-64, and no sanitizer")


class WallClock:
    """A context. Processes see this clock if they have `environment`, or are started `through` those words."""

    def __init__(self, seconds=0):
        self._file = tempfile.NamedTemporaryFile(prefix="gyre-clock-")
        self._file.truncate(8)
        self._offset = memoryview(mmap.mmap(self._file.fileno(), 8)).cast("q")
        self.environment = {"LD_PRELOAD": LIBRARY, "CLOCK_OFFSET_FILE": self._file.name}
        self.through = ["env", *(f"{name}={value}" for name, value in self.environment.items())]
        self.set_ahead(seconds)

    def set_ahead(self, seconds):
        self._offset[0] = seconds

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._file.close()


class AllClocks(WallClock):
    """Moves the monotonic clocks too, so that time seems to pass."""

    def __init__(self) -> None:
        super().__init__()
        self.environment["CLOCK_OFFSET_MONOTONIC"] = "1"
        self.through.append("CLOCK_OFFSET_MONOTONIC=1")

    def advance(self, seconds: int) -> None:
        self._offset[0] += seconds


def true_ms():
    return time.time() * 1000


def cluster_with(clock, nodes, stepping):
    """The first `stepping` nodes have that clock."""
    cluster = Cluster(nodes)
    for node in cluster.nodes[:stepping]:
        node.through = clock.through
    return cluster
