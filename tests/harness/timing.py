"""Times that tests take but do not judge, because a busy machine would fail them.

tests/bench/promptness runs the same tests, and judges the times. It names a file for them in TEST_TIMINGS.
"""

import contextlib
import json
import os
import time

_PATH = os.environ.get("TEST_TIMINGS")
HANG_SECONDS = 25.0


def note(what, seconds, bound):
    """`what` took `seconds`. On a quiet machine it must take less than `bound`."""
    if _PATH:
        with open(_PATH, "a", encoding="utf-8") as file:
            file.write(json.dumps([what, seconds, bound]) + "\n")


@contextlib.contextmanager
def timed(what, bound):
    begun = time.monotonic()
    yield
    note(what, time.monotonic() - begun, bound)


def patience(bound):
    """A timeout that must not run out: `bound` in the benchmark, and in a test one that catches a hang."""
    return bound if _PATH else HANG_SECONDS
