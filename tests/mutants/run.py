"""Plants bugs and looks which test finds them; tests/mutants/run runs it."""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

import bugs
import rotation

ROOT = bugs.HERE.parent.parent
WORLD = ROOT / "build-mutants"  # a copy of the tree, and a build of it

# What is tried when the named test misses a bug: tests that use neither a network nor a disk.
UNIT_FOLDERS = ["storage/causal", "storage/format", "ring", "server/core", "cases"]
MORE_TESTS = ["merkle_test", "memory_engine_test", "node_facts_test", "row_blocks_test", "store_test", "store_partitions_test",
              "sums_codec_test"]
NOT_THESE = ["membership_sim_test"]  # it plays seeds, too
TEST_SECONDS = 300  # a test that hangs has found the bug, too
SIM_SECONDS = 1800


class Skipped(Exception):
    """Every case of a Python test was skipped, for example because it needs the programs of an old release."""


def build_of_a_copy():
    source, folder = WORLD / "source", WORLD / "build"
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"], cwd=ROOT, text=True)
    files = {source / file: ROOT / file for file in listed.split("\0") if (ROOT / file).is_file()}
    for stale in [path for path in source.rglob("*") if path.is_file() and path not in files]:
        stale.unlink()
    for to, of in files.items():
        if not to.exists() or to.read_bytes() != of.read_bytes():  # else its time stays, and what was built of it
            to.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(of, to)
    # With precompiled headers a bug in one of them, and its end, would compile every test anew.
    subprocess.run(["cmake", "-S", source, "-B", folder, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release",
                    "-DCMAKE_CXX_FLAGS_RELEASE=-O1", "-DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON",
                    "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=20",
                    "-DGYRE_SHARED_FOLDERS=causal;format;ring;balance;core"], check=True, stdout=subprocess.DEVNULL)
    return folder


def failure_of(command, environment, seconds):
    """What failed, or None: the first case or seed, if the command names it."""
    with subprocess.Popen(command, env=environment | os.environ, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", start_new_session=True) as process:
        try:
            output, _ = process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired:
            return "hangs"
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)  # with the nodes that it has started
    if process.returncode == 0:
        if re.search(r"^Ran (\d+) tests? in .*\n+OK \(skipped=\1\)$", output, re.MULTILINE):
            raise Skipped
        return None
    if failed := re.search(r"^(?:\[  FAILED  \]|FAIL:|ERROR:) ([\w./]+)", output, re.MULTILINE):
        return failed.group(1)
    if running := re.findall(r"^\[ RUN      \] ([\w./]+)", output, re.MULTILINE):
        return running[-1]  # an assert ended it
    return seed.group(0) if (seed := re.search(r"seed \d+", output)) else "fails"


class Build:
    """A folder that CMake has configured, and the tree that it builds."""

    def __init__(self, folder):
        self.folder = folder.resolve()
        if not (folder / "build.ninja").exists():
            sys.exit(f"{folder} is no build folder; cmake --preset makes one")
        cache = (folder / "CMakeCache.txt").read_text()
        self.source = pathlib.Path(re.search(r"^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)", cache, re.MULTILINE).group(1))
        self.ninja("build.ninja")
        self.targets = set(re.findall(r"^(\w+):", self.ninja("-t", "targets", "all"), re.MULTILINE))

    def ninja(self, *arguments):
        result = subprocess.run(["ninja", "-C", self.folder, "-j", str(os.cpu_count()), *arguments], capture_output=True, text=True)
        if result.returncode != 0:
            raise bugs.Unfit("does not build: " + (result.stdout + result.stderr)[-2000:])
        return result.stdout

    def program_of(self, name):
        """In a unity build a test is part of the program of its folder, or of one above."""
        folders = bugs.sources_of_tests(self.source)[name].relative_to(self.source).parents
        return next(each for each in [name, *("_".join(folder.parts) for folder in folders), "tests__"] if each in self.targets)

    def run(self, test):
        """Builds and runs it. Returns what failed, or None."""
        name, *arguments = test
        if name == bugs.SIMULATOR:
            self.ninja(name)
            stop = ["--fail-fast"] if "--seeds" in arguments else []
            return failure_of([self.folder / "tests/sim" / name, *arguments, *stop], {}, SIM_SECONDS)
        if name.startswith("integration_"):
            self.ninja("gyred", "gyre", "gyre-dynamodb", "integration_stubs", "erase_rows")
            if "clock" in name:
                self.ninja("clock_offset")
            arguments.append("--failfast")
        else:
            self.ninja(self.program_of(name))
            cases = ":".join(f"{each}:*/{each}/*" for each in arguments)
            arguments = ["--gtest_fail_fast", *(["--gtest_filter=" + cases] if cases else [])]
        listed = subprocess.check_output(["ctest", "--test-dir", self.folder, "--show-only=json-v1", "-R", f"^{name}$"])
        (entry,) = json.loads(listed)["tests"]
        variables = next((each["value"] for each in entry["properties"] if each["name"] == "ENVIRONMENT"), [])
        return failure_of([*entry["command"], *arguments], dict(each.split("=", 1) for each in variables), TEST_SECONDS)

    def passing(self, tests):
        """These tests, the quickest first. A test that fails without a bug would seem to find each, so that ends the run."""
        def seconds(test):
            begun = time.monotonic()
            if failed := self.run(test):
                sys.exit(f"the tree without any of the bugs fails: {' '.join(test)}: {failed}")
            return time.monotonic() - begun

        return sorted(tests, key=seconds)

    def other_tests(self):
        names = [path.stem for folder in UNIT_FOLDERS for path in self.source.glob(f"tests/{folder}/**/*_test.cc")] + MORE_TESTS
        self.ninja(*{self.program_of(name) for name in names})
        return self.passing([(name,) for name in names if name not in NOT_THESE] + [(bugs.SIMULATOR, "--seeds", "1:200")])

    def hunt(self, bug, tests, label):
        """Prints a row of the table. Returns whether one of the tests finds the bug."""
        begun = time.monotonic()
        with bugs.planted(bug, self.source):
            try:
                found = next((f"{label} {' '.join(test)}: {failed}" for test in tests if (failed := self.run(test))), None)
                told = found or "MISSED by " + (" ".join(tests[0]) if len(tests) == 1 else "all other tests, too")
            except bugs.Unfit as error:
                found, told = None, error
        print(f"{bug.name:40}  {time.monotonic() - begun:5.0f} s  {told}", flush=True)
        return bool(found)


def read_all(names):
    fit, unfit = [], [f"tests/mutants/{path.name}: a bug is a .toml file; see README.md" for path in bugs.HERE.glob("*.patch")]
    for path in [bugs.HERE / f"{name}.toml" for name in names] or sorted(bugs.HERE.glob("*.toml")):
        try:
            fit.append(bugs.read(path, ROOT))
        except bugs.Unfit as error:
            unfit.append(f"tests/mutants/{path.name}: {error}")
    if unfit:
        sys.exit("\n".join(unfit))
    return fit


def main():
    parser = argparse.ArgumentParser(prog="tests/mutants/run")
    parser.add_argument("--check", action="store_true", help="only check that the old texts and the tests are there")
    parser.add_argument("--build", type=pathlib.Path, metavar="FOLDER", help="use this build, and plant the bugs in its own tree")
    parser.add_argument("--only-named", action="store_true", help="try no other test when the named one misses a bug")
    parser.add_argument("--day", type=int, metavar="NUMBER", help="only the share that the rotation gives to this day")
    parser.add_argument("--list", action="store_true", help="only print the names of the selected bugs")
    parser.add_argument("names", nargs="*", metavar="NAME", help="default: all")
    options = parser.parse_args()
    wanted = read_all(options.names)
    if options.day is not None:
        wanted = rotation.share_of_day(wanted, options.day)
    if options.list:
        return print(*(bug.name for bug in wanted), sep="\n")
    if options.check:
        return print(f"{len(wanted)} bugs fit")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit("stopped"))  # so that the planted bug is taken out
    build = Build(options.build or build_of_a_copy())
    for test in sorted({bug.test for bug in wanted}):
        try:
            build.passing([test])
        except Skipped:
            print(f"NOT PLANTED, because {' '.join(test)} is skipped here:", *(bug.name for bug in wanted if bug.test == test))
            wanted = [bug for bug in wanted if bug.test != test]
    missed = [bug for bug in wanted if not build.hunt(bug, [bug.test], "found by")]
    if missed and not options.only_named:
        others = build.other_tests()
        for bug in missed:
            build.hunt(bug, [test for test in others if test != bug.test], "found ONLY by")
    print(f"{len(wanted) - len(missed)} of {len(wanted)} bugs were found by the test that they name")
    if options.build:
        print(f"the programs in {options.build} hold bugs until they are built again")
    if missed:
        sys.exit("name another test, or write one, for: " + ", ".join(bug.name for bug in missed))


if __name__ == "__main__":
    try:
        main()
    except bugs.Unfit as unfit:
        sys.exit(f"the tree: {unfit}")
