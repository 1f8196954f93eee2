"""Plants bugs and looks which test finds them; tests/mutants/run runs it."""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import time
import typing

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
WORLD = os.path.join(ROOT, "build-mutants")  # a copy of the tree, and a build of it
SOURCE = os.path.join(WORLD, "source")
BUILD = os.path.join(WORLD, "build")

# What links neither gRPC nor RocksDB.
UNIT_FOLDERS = ["storage/causal", "storage/format", "ring", "server/core"]
MORE_TESTS = ["merkle_test", "memory_engine_test", "node_facts_test", "row_blocks_test", "store_test", "store_partitions_test",
              "sums_codec_test"]
NOT_THESE = ["membership_sim_test", "case_table_test"]  # one plays seeds, too; one reads a document
SEEDS = "1:200"
TEST_SECONDS = 300  # a test that hangs has found the bug, too
SIM_SECONDS = 900


def patches(names):
    found = sorted(name[:-len(".patch")] for name in os.listdir(HERE) if name.endswith(".patch"))
    for name in names:
        if name not in found:
            sys.exit(f"tests/mutants has no {name}.patch")
    return names or found


def patch(directory, name, *flags):
    with open(os.path.join(HERE, name + ".patch"), encoding="utf-8") as text:
        return subprocess.run(["patch", "-p1", "--batch", "--fuzz=0", *flags], cwd=directory, stdin=text, text=True,
                              capture_output=True, check=False)


def check(names):
    unfit = []
    for name in names:
        result = patch(ROOT, name, "--dry-run")
        if result.returncode != 0:
            unfit.append(name)
            print(f"{name}.patch does not fit the tree any more: {result.stdout.strip()}")
    if unfit:
        sys.exit(1)
    print(f"{len(names)} patches fit")


def copy_tree():
    files = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"], cwd=ROOT, check=True,
                           capture_output=True).stdout.decode().split("\0")
    for file in filter(None, files):
        of, to = os.path.join(ROOT, file), os.path.join(SOURCE, file)
        if not os.path.exists(of):
            continue
        with open(of, "rb") as content:
            wanted = content.read()
        if os.path.exists(to):
            with open(to, "rb") as content:
                if content.read() == wanted:
                    continue  # its time stays, and what was built of it
        os.makedirs(os.path.dirname(to), exist_ok=True)
        shutil.copy(of, to)


def build(targets):
    return subprocess.run(["ninja", "-C", BUILD, "-j", str(os.cpu_count()), *targets], capture_output=True, text=True, check=False)


def fails(command, seconds):
    """What failed, or None: the first test of it by name, if it says so."""
    try:
        result = subprocess.run(command, capture_output=True, text=True, timeout=seconds, check=False, errors="replace")
    except subprocess.TimeoutExpired:
        return "hangs"
    if result.returncode == 0:
        return None
    failed = re.search(r"^\[  FAILED  \] ([\w./]+)", result.stdout, re.MULTILINE)
    if failed:
        return failed.group(1)
    running = re.findall(r"^\[ RUN      \] ([\w./]+)", result.stdout, re.MULTILINE)
    if running:
        return running[-1]  # an assert ended it
    return "seed " + seed.group(1) if (seed := re.search(r"seed (\d+)", result.stdout + result.stderr)) else "fails"


class Test(typing.NamedTuple):
    stage: str
    name: str
    target: str
    command: list
    patience: int = TEST_SECONDS


def all_tests():
    """Built, and tried on the tree without bugs; the quickest first, and at last the simulator."""
    targets = ["tests_" + folder.replace("/", "_") for folder in [*UNIT_FOLDERS, "storage", "server", "cases"]]
    built = build([*targets, "gyre_sim"])
    if built.returncode != 0:
        sys.exit("the tree without any of the bugs does not build: " + built.stdout[-2000:])
    listed = subprocess.run(["ctest", "--test-dir", BUILD, "--show-only=json-v1"], capture_output=True, check=True)
    simulate = [os.path.join(BUILD, "tests/sim/gyre_sim"), "--seeds", SEEDS, "--fail-fast"]
    tests = [Test("simulator", "gyre_sim", "gyre_sim", simulate, SIM_SECONDS)]
    for entry in json.loads(listed.stdout)["tests"]:
        name, target = entry["name"], os.path.basename(entry.get("command", [""])[0])
        if target in targets and name not in NOT_THESE and (target not in ("tests_storage", "tests_server") or name in MORE_TESTS):
            tests.append(Test("case" if target == "tests_cases" else "unit", name, target, [*entry["command"], "--gtest_fail_fast"]))

    def seconds(test):
        begun = os.times().children_user
        if failed := fails(test.command, test.patience):
            sys.exit(f"the tree without any of the bugs fails: {test.name}: {failed}")
        return os.times().children_user - begun

    return sorted(tests, key=seconds)


def reached_by(patch_output, tests):
    """Nothing in ring or storage links the server, so their tests cannot find a bug there."""
    if all(file.startswith("server/") for file in re.findall(r"^patching file (.*)", patch_output, re.MULTILINE)):
        return [test for test in tests if not test.target.startswith(("tests_ring", "tests_storage"))]
    return tests


def hunt(tests):
    """Which stage and test find what is planted now."""
    fresh = set()
    for test in tests:
        if test.target not in fresh and (built := build([test.target])).returncode != 0:
            return None, "does not build: " + "\n".join(built.stdout.splitlines()[-15:])
        fresh.add(test.target)
        if failed := fails(test.command, test.patience):
            return test.stage, f"{test.name}: {failed}"
    return None, "not found"


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--check", action="store_true")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args()
    names = patches(options.names)
    if options.check:
        return check(names)
    copy_tree()
    # With precompiled headers a bug in one of them, and its end, would compile every test anew.
    subprocess.run(["cmake", "-S", SOURCE, "-B", BUILD, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release",
                    "-DCMAKE_CXX_FLAGS_RELEASE=-O1", "-DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON",
                    "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=20",
                    "-DGYRE_SHARED_FOLDERS=causal;format;ring;core"], check=True, stdout=subprocess.DEVNULL)
    tests = all_tests()
    seconds, missed = [], []
    print(f"{'bug':32}  {'seconds':>7}  {'found by':9}  test", flush=True)
    for name in names:
        applied = patch(SOURCE, name)
        if applied.returncode != 0:
            sys.exit(f"{name}.patch does not fit: {applied.stdout}")
        begun = time.monotonic()
        try:
            stage, by = hunt(reached_by(applied.stdout, tests))
        finally:
            patch(SOURCE, name, "--reverse")
        took = time.monotonic() - begun
        if stage:
            seconds.append(took)
        else:
            missed.append(name)
        print(f"{name:32}  {took:7.1f}  {stage or '-':9}  {by}", flush=True)
    if seconds:
        print(f"{len(seconds)} of {len(names)} found, in the median after {statistics.median(seconds):.1f} s with building")
    if missed:
        sys.exit("not found: " + ", ".join(missed))


if __name__ == "__main__":
    main()
