"""The scripts around the build: where they get the libraries from, and which skips they let pass."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from cluster import run
from pages import ROOT

TOOLS = "bash cat chmod cp dirname env grep mkdir rm sed setpriv tail".split()
CMAKE_THAT_FINDS_ALL = """echo server >build/buildable-parts
echo "CMAKE_CXX_COMPILER:FILEPATH=${CXX:-/usr/bin/c++}" >build/CMakeCache.txt"""
CONDA = """mkdir -p build-conda/bin build-conda/conda-meta
cp bin/good-cmake build-conda/bin/cmake"""
MIXED_TEST = """import unittest, releases
class Mixed(unittest.TestCase):
    @releases.needs_programs("CLI_RELEASED", "GYRED_RELEASED")
    def test_a(self): pass
unittest.main(verbosity=2)"""


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre test-")))


class AnotherSystem(InDirectory):
    """A system without apt. Its build tools are scripts that note how they were called."""

    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "deploy", self.top / "deploy")
        (self.top / "bin").mkdir()
        (self.top / "calls").touch()
        for tool in TOOLS:
            (self.top / "bin" / tool).symlink_to(shutil.which(tool))
        self.install("ninja", "")
        self.install("nproc", "echo 1")
        self.install("good-cmake", CMAKE_THAT_FINDS_ALL)

    def install(self, name, body):
        (self.top / "bin" / name).write_text(f'#!/bin/sh\necho "{name} $*" >>calls\n{body}\n')
        (self.top / "bin" / name).chmod(0o755)

    def build(self, code=0, **variables):
        result = run(["env", f"--chdir={self.top}", "deploy/local", "build"],
                     environment={"PATH": str(self.top / "bin"), **variables})
        self.assertEqual(result.code, code, result)
        return result.stderr

    def calls(self, name):
        return [line for line in (self.top / "calls").read_text().splitlines() if line.startswith(name + " ")]

    def jobs(self):
        return int(self.calls("ninja")[-1].partition(" -j ")[2].removesuffix(" gyred gyre"))

    def test_nothing_is_installed_where_cmake_finds_the_libraries(self):
        self.install("cmake", CMAKE_THAT_FINDS_ALL)
        self.install("micromamba", CONDA)
        self.build()
        self.assertEqual((self.calls("micromamba"), self.jobs()), ([], 1))

    def test_three_lines_say_what_to_do_and_that_helps(self):
        self.install("cmake", "echo there is no RocksDB; exit 1")
        advice = self.build(code=1).splitlines()
        self.assertEqual(len(advice), 3, advice)
        self.assertIn("build/configure.log", advice[0])
        self.assertEqual((self.top / "build/configure.log").read_text(), "there is no RocksDB\n")
        self.assertIn("Install micromamba or conda", advice[1])
        self.install("conda", CONDA)
        self.build()
        self.assertEqual(self.jobs(), 1)

    def test_the_environment_is_made_once_and_again_after_an_interruption(self):
        self.install("micromamba", CONDA + "\necho the disk is full; exit 1")
        self.assertIn("the disk is full", self.build(code=1))
        self.install("micromamba", CONDA)
        self.build()
        self.build()
        self.assertEqual((len(self.calls("micromamba")), len(self.calls("good-cmake"))), (2, 1))
        shutil.rmtree(self.top / "build")
        self.build()
        self.assertEqual((len(self.calls("micromamba")), len(self.calls("good-cmake"))), (2, 2))

    def test_another_error_of_cmake_is_shown_and_installs_nothing(self):
        self.install("cmake", CMAKE_THAT_FINDS_ALL + "\necho there is no such target; exit 1")
        self.install("micromamba", CONDA)
        self.assertIn("there is no such target", self.build(code=1))
        self.assertEqual(self.calls("micromamba"), [])

    def test_the_basic_tests_run_in_a_tree_that_was_built_without_them(self):
        """These are the README's two commands. In CI, the tree is already configured for the tests."""
        self.install("cmake", CMAKE_THAT_FINDS_ALL + """
case "$*" in *-DGYRE_BUILD_TESTS=ON*) echo tests >>build/buildable-parts ;; esac""")
        self.install("ctest", "")
        self.install("summary", "")
        (self.top / "tests").mkdir()
        shutil.copy(ROOT / "tests/run", self.top / "tests")
        shutil.copy(self.top / "bin/summary", self.top / "tests")
        self.build()
        result = run(["env", f"--chdir={self.top}", "tests/run"], environment={"PATH": str(self.top / "bin")})
        self.assertEqual((result.code, result.stderr), (0, ""))
        self.assertEqual((len(self.calls("cmake")), len(self.calls("ctest"))), (2, 1))

    def test_memory_bounds_the_jobs(self):
        self.install("cmake", CMAKE_THAT_FINDS_ALL)
        self.install("nproc", "echo 100000")
        self.build()
        memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.assertIn(self.jobs(), range(1, max(1, memory // (3000 << 20)) + 1))
        self.build(CMAKE_BUILD_PARALLEL_LEVEL="777")
        self.assertEqual(self.jobs(), 777)


class RocksDbVersions(InDirectory):
    def test_only_supported_versions_are_accepted(self):
        script = self.top / "check.cmake"
        script.write_text(f"include({ROOT}/deploy/cmake/rocksdb.cmake)\ngyre_check_rocksdb(${{VERSION}})\n")
        newest = re.search(r"rocksdb=([0-9.]+)", (ROOT / "deploy/environment.yml").read_text())[1]
        refusals = {"7.7.8": "7.8 or later", "8.1.0": "can lose rows", "8.3.2": "can lose rows", "99.0.0": "deploy/cmake/LIBRARIES.md"}
        for version in ("7.8.3", "8.0.0", "8.3.3", "9.11.2", newest + ".9", *refusals):
            result = run(["cmake", f"-DVERSION={version}", "-P", script])
            self.assertEqual(result.code != 0, version in refusals, version)
            self.assertIn(refusals.get(version, ""), " ".join(result.stderr.split()))


class Skips(InDirectory):
    def judge(self, mode, line):
        (self.top / "log").write_text(f"3/9 Test: some_test\n{line}\n")
        result = run([ROOT / "tests/summary", "skips", mode, self.top / "log"])
        return result.code, result.stdout.count(b"in some_test: ")

    def test_each_kind_is_named_and_refused(self):
        for line in ("test_a (__main__.A.test_a) ... skipped 'there is no zsh'", "skipped 'after other output'",
                     "skipped: there is no minio", "power cut   0   2  skipped: no disks",
                     "[  SKIPPED ] Rocks.Owner (0 ms)"):
            self.assertEqual((self.judge("--list", line), self.judge("--refuse", line)), ((0, 1), (1, 1)), line)

    def test_no_program_of_the_last_release_may_be_missing(self):
        for present, verdict in ((["CLI_RELEASED", "GYRED_RELEASED"], (0, 0)), (["CLI_RELEASED"], (1, 1)), ([], (1, 1))):
            environment = {"PYTHONPATH": str(ROOT / "tests/harness"), **dict.fromkeys(present, "gyre")}
            result = run([sys.executable, "-B", "-c", MIXED_TEST], environment=environment)
            self.assertEqual(result.code, 0, result)
            self.assertEqual(self.judge("--refuse", result.stderr), verdict, present)

    def test_the_word_alone_is_no_skip(self):
        self.assertEqual(self.judge("--refuse", "test_expired_rows_are_skipped ... ok"), (0, 0))


if __name__ == "__main__":
    unittest.main()
