"""Measures how soon calls fail, faults are noticed, and nodes start and stop. Needs a quiet machine.

Usage: tests/bench/promptness [quorum] [restart] [...]

Runs integration tests, which note their times with tests/harness/timing.py. Prints the longest time of each
kind beside its bound. Exits with 1 if a bound is exceeded or a test fails.
"""

import argparse
import json
import os
import pathlib
import sys
import tempfile

from cluster import run

INTEGRATION = pathlib.Path(__file__).resolve().parents[2] / "integration"
SKIPPED = 77
# For each file, a part of the names of the cases to run.
CASES = {
    "quorum": "test_",
    "restart": "Restart.",
    "health": "node_ends",
    "startup": "test_",
    "crash": "all_killed",
    "pause": "test_",
    "names": "test_",
    "filling": "test_",
    "lost_store": "it_is_",
    "storm": "G87",
    "hostile": "idle_connections",
}


def measure(name):
    """Prints the rows of one file of tests, and returns whether all is well."""
    path, = INTEGRATION.glob(f"*/{name}_test.py")
    longest = {}
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as notes:
        result = run([sys.executable, "-B", path, "-k", CASES[name]], seconds=900,
                     environment={**os.environ, "TEST_TIMINGS": notes.name})
        for what, seconds, bound in map(json.loads, notes):
            longest[what, bound] = max(seconds, longest.get((what, bound), 0))
    if result.code == SKIPPED:
        print(f"{name:10}  {result.stdout.decode().strip()}", flush=True)
        return False  # its bounds were not judged
    for (what, bound), seconds in longest.items():
        verdict = "" if seconds < bound else "  exceeded"
        print(f"{name:10}  {what:48}  {seconds:7.3f}  {bound:7.3f}{verdict}", flush=True)
    if result.code != 0 or not longest:
        print(f"{path.name} failed, or noted no time:\n{result.stderr}", file=sys.stderr)
        return False
    return all(seconds < bound for (_, bound), seconds in longest.items())


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("tests", nargs="*", default=CASES, help=f"some of {', '.join(CASES)}; by default all")
    names = parser.parse_args().tests
    if not set(names) <= set(CASES):
        parser.error(f"the tests are {', '.join(CASES)}")
    print(f"{'test':10}  {'what':48}  seconds    bound", flush=True)
    if failed := [name for name in names if not measure(name)]:
        sys.exit(f"too slow, or failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
