"""The SDK alone, without what the server and the tests need: inside another project as docs/using/client.md has it, and installed."""

import pathlib
import re
import tempfile
import unittest

import pages
from cases import ClusterTest
from cluster import run

ABSENT = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in "RocksDB GTest spdlog rapidcheck tomlplusplus prometheus-cpp".split()]


class SdkAlone(ClusterTest):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        self.build = self.directory / "build"

    def tool(self, *arguments):
        result = run(list(arguments), seconds=900)
        self.assertEqual(result.code, 0, result)
        return result.stdout.decode()

    def installed(self):
        self.tool("cmake", "--install", self.build, "--prefix", self.directory / "prefix")
        return {path.name for path in (self.directory / "prefix").rglob("*") if path.is_file()}

    def test_by_fetch_content(self):
        page = pages.read("docs/using/client.md")
        (self.directory / "main.cc").write_text(pages.blocks(page, "cpp")[0])
        (self.directory / "CMakeLists.txt").write_text(pages.blocks(page, "cmake")[0].replace(
            "include(FetchContent)", "add_compile_options(-Wall -Wconversion -Wshadow)\ninclude(FetchContent)"))
        self.tool("cmake", "-G", "Ninja", "-S", self.directory, "-B", self.build, f"-DFETCHCONTENT_SOURCE_DIR_GYRE={pages.ROOT}", *ABSENT)
        self.assertNotIn("warning", self.tool("ninja", "-C", self.build, "-j", "1"))
        self.assertEqual(self.tool(self.build / "shop", self.nodes[0].address), "bread,milk\n")

        targets = re.findall(r"/CMakeFiles/(\w+)\.dir$", (self.build / "CMakeFiles/TargetDirectories.txt").read_text(), re.MULTILINE)
        of_cmake = {"edit_cache", "rebuild_cache", "install", "list_install_components"}
        self.assertEqual({name for name in targets if not name.startswith("gyre_")} - of_cmake, {"shop"})
        self.assertEqual([*self.build.rglob("CTestTestfile.cmake"), *self.build.rglob("CPack*")], [])
        self.assertIn("CMAKE_BUILD_TYPE:STRING=\n", (self.build / "CMakeCache.txt").read_text())
        self.assertEqual({name.split(".")[0] for name in self.installed()}, {"libgyre"})

    def test_installed(self):
        self.tool("cmake", "--preset", "sdk", "-S", pages.ROOT, "-B", self.build, "-DCMAKE_BUILD_TYPE=None", *ABSENT)
        self.tool("ninja", "-C", self.build, "-j", "1")
        sdk = {"client.h", "libgyre.so", "gyreConfig.cmake", "gyre.pc", "kv.proto"}
        self.assertEqual(self.installed() & {*sdk, "gyre", "gyred"}, sdk)


if __name__ == "__main__":
    # Each case builds the whole SDK, so only .ci/nightly runs the other one.
    unittest.main(defaultTest="SdkAlone.test_by_fetch_content")
