"""The SDK as a package: installed, and linked by an application outside the tree, by CMake and by pkg-config."""

import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRED, kv_pb2, run, wait_until
from pages import blocks, read

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
BUILD = os.path.dirname(os.path.abspath(GYRED))
APPLICATION = os.path.join(ROOT, "tests", "integration", "programs", "application")
SESSION_RACES = os.path.join(ROOT, "tests", "integration", "programs", "sdk", "session_races.cc")
BUILD_SECONDS = 240

SAID = {
    "hello": "milk\n",
    "first_steps": "bread,milk\n",
    "fresh_settings": "2 settings\n",
    "shopping_cart": "bread\neggs\n",
    "leader_election": "".join(f"term {term}, step {step}\n" for term in (1, 2, 3) for step in (1, 2)),
    "rate_limiter": "admitted, 2 left\nadmitted, 1 left\nadmitted, 0 left\nrefused\n",
    "prometheus": "# TYPE gyre_client_call_seconds summary\n" + "".join(
        f'gyre_client_call_seconds_count{{kind="put",code="{code}"}} {count}\n'
        f'gyre_client_call_seconds_sum{{kind="put",code="{code}"}} SECONDS\n' for code, count in (("INVALID_ARGUMENT", 1), ("OK", 2))),
    "pipeline": "written 5000, failed 0\n",
    "session_store": "begun: ada\nunused for a second: nobody\nlogged out: nobody\n",
}
AROUND_THE_PIECES = """
#include <gyre/collections.h>
#include <gyre/lock.h>
#include <gyre/testing/in_memory.h>
#include <gyre/typed.h>
#include <gyre/watched_map.h>
#include <iostream>
#include <set>
using Cart = std::set<std::string>;
absl::StatusOr<Cart> Decode(std::string_view);
std::string Encode(const Cart&);
void Greet(const std::string&), Lead(uint64_t);
extern gyre::Client client;
"""
USES = {
    "members": "3 members, client 0.9.0\n",
    "deletes": "d/e\n",
    "refused": "INVALID_ARGUMENT: endpoints is empty: give at least one HOST:PORT\n",
}


class Package(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))
        cls.prefix = os.path.join(cls.directory, "installed")
        cls.tool("cmake", "--install", BUILD, "--prefix", cls.prefix)
        cls.lib = os.path.join(cls.prefix, "lib")

    @staticmethod
    def tool(*arguments, environment=ENVIRONMENT):
        result = run(list(arguments), seconds=BUILD_SECONDS, environment=environment)
        assert result.code == 0, result
        return result.stdout.decode()

    def says_what_it_should(self, application, environment=ENVIRONMENT):
        for use, said in USES.items():
            with self.subTest(use):
                result = run([application, use, self.nodes[0].address], environment=environment)
                self.assert_exit(0, result)
                self.assertEqual(result.stdout.decode(), said)

    def built(self, source):
        build = tempfile.mkdtemp(dir=self.directory)
        self.tool("cmake", "-G", "Ninja", "-S", source, "-B", build, f"-DCMAKE_PREFIX_PATH={self.prefix}",
                  "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror -Wno-missing-field-initializers")
        self.tool("ninja", "-C", build, "-j", "1")
        return build

    def test_examples(self):
        source = os.path.join(self.prefix, "share/doc/libgyre-dev/examples")
        self.assertEqual({name.removesuffix(".cc") for name in os.listdir(source) if name.endswith(".cc")}, set(SAID))
        build = self.built(source)
        self.cluster.create_keyspace("exact", n=3, conflict="linearizable")
        self.cluster.create_keyspace("shop", n=3, partition_until=b"/")
        for key in (b"shop/colour", b"shop/closed"):
            self.nodes[0].put(key, b"yes")
        said = {name: self.tool(os.path.join(build, name), self.nodes[0].address) for name in SAID}
        self.assertEqual({name: re.sub(r"\d+\.\d{6}", "SECONDS", text) for name, text in said.items()}, SAID)
        self.examples_keep_their_promises(build)

    def examples_keep_their_promises(self, build):
        """With several copies of each at once, and a node that is killed when they have begun."""
        def outputs(program):
            return [pool.submit(self.tool, os.path.join(build, program), self.nodes[0].address) for _ in range(3)]

        self.tool("g++", "-std=c++20", f"-I{self.prefix}/include", f"-I{ROOT}", SESSION_RACES, "-o", os.path.join(build, "races"),
                  f"-Wl,-rpath,{self.lib}", *shlex.split(self.tool("env", f"PKG_CONFIG_PATH={self.lib}/pkgconfig", "pkg-config", "--libs", "gyre")))
        self.assert_exit(0, self.cluster.cli("-k", "exact", "delete", "requests:ada"))
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            running = {name: outputs(name) for name in ("races", "hello", "rate_limiter", "leader_election", "pipeline", "fresh_settings")}
            self.nodes[2].kill()
            running |= {name: outputs(name) for name in ("first_steps", "shopping_cart", "prometheus")}
            said = {name: [each.result() for each in copies] for name, copies in running.items()}
        self.assertEqual(said["races"], ["0 of 100 logouts were undone\n"] * 3)
        self.assertCountEqual(re.findall(r"admitted, (\d)", "".join(said["rate_limiter"])), "210")
        for name in ("leader_election", "pipeline", "fresh_settings"):
            self.assertEqual(said[name], [SAID[name]] * 3)
        self.assertTrue(all("milk" in line for text in said["hello"] + said["first_steps"] for line in text.split()))
        # Each copy removes the milk that it has added, and another copy may add it again.
        self.assertEqual([set(text.split()) - {"milk"} for text in said["shopping_cart"]], [{"bread", "eggs"}] * 3)
        self.assertEqual([re.findall(r"_count{.*} (\d)", text) for text in said["prometheus"]], [["1", "2"]] * 3)

    def test_the_links_of_the_installed_manual_lead_to_files(self):
        top = pathlib.Path(self.prefix, "share/doc/gyre-cli")
        links = [page.parent / link for page in [top / "README.md", *top.glob("docs/**/*.md")]
                 for link in re.findall(r"\]\(([^)#: ]+)[)#]", page.read_text())]
        self.assertGreater(len(links), 500)
        self.assertEqual([link for link in links if not link.exists()], [])

    def test_the_pieces_of_the_guide_compile(self):
        pieces = blocks(read("docs/using/client.md"), "cpp")[1:] + blocks(read("docs/using/application.md"), "cpp")
        self.assertGreater(len(pieces), 5)
        source = AROUND_THE_PIECES + "".join(f"absl::Status Piece{i}() {{\n{piece}return {{}};\n}}\n" for i, piece in enumerate(pieces))
        self.assert_exit(0, run(["g++", "-std=c++20", "-fsyntax-only", f"-I{self.prefix}/include", "-x", "c++", "-"], source.encode(),
                                BUILD_SECONDS))

    def test_units_and_scripts_follow_the_prefix(self):
        for unit in ("gyred.service", "gyred@.service"):
            with open(os.path.join(self.lib, "systemd/system", unit), encoding="utf-8") as file:
                self.assertIn(f'ExecStart="{self.prefix}/bin/gyred" --config', file.read())
        for name in ("certs", "rolling-restart"):
            script = os.path.join(self.prefix, "share/gyre", name)
            self.assert_exit(2, run([script]), f"usage: {script} ")
            self.assertTrue(self.tool(script, "--help").startswith(f"usage: {script} "))

    def test_by_cmake(self):
        build = self.built(APPLICATION)
        self.says_what_it_should(os.path.join(build, "application"))
        self.tool(os.path.join(build, "mocked"))
        # With a node away, all replicas cannot answer. Who has not noticed it yet would try.
        self.nodes[2].kill()
        wait_until("the loss is noticed by both others", lambda: all(
            self.nodes[2].address in {member.address for member in node.topology().nodes if member.state != kv_pb2.Node.UP}
            for node in self.nodes[:2]))
        result = run([os.path.join(build, "application"), "too_few", self.nodes[0].address])
        self.assert_exit(0, result)
        self.assertEqual(result.stdout, b"0 of 3\n0 of 3\n")

    def test_by_pkg_config(self):
        environment = {**ENVIRONMENT, "PKG_CONFIG_PATH": os.path.join(self.lib, "pkgconfig"), "LD_LIBRARY_PATH": self.lib}
        self.assertEqual(self.tool("pkg-config", "--modversion", "gyre", environment=environment), "0.9.0\n")
        flags = shlex.split(self.tool("pkg-config", "--cflags", "--libs", "gyre", environment=environment))
        application = os.path.join(self.directory, "application")
        self.tool("g++", "-std=c++20", os.path.join(APPLICATION, "main.cc"), *flags, "-o", application)
        self.says_what_it_should(application, environment)

    def test_the_library_shows_its_interface_and_nothing_else(self):
        library = os.path.join(self.lib, "libgyre.so")
        self.assertEqual(os.readlink(library), "libgyre.so.0.9")
        self.assertIn("libgyre.so.0.9", self.tool("objdump", "-p", library).split("SONAME")[1].split("\n")[0])
        names = self.tool("nm", "--dynamic", "--defined-only", "--demangle", library).splitlines()
        self.assertTrue(any("gyre::" in name and "Client::Connect" in name for name in names))
        # Weak symbols are what the compiler makes of templates of others; ours are strong.
        foreign = [name for name in names if name.split(maxsplit=2)[1] in "TDBR" and "gyre::" not in name]
        self.assertEqual(foreign, [])
        for hidden in ("RetryPlan", "Routing", "SessionStream", "::Ring", "PutRequest::"):
            self.assertEqual([name for name in names if hidden in name], [], hidden)

    def test_headers_drag_nothing_in(self):
        headers = []
        for folder, _, files in os.walk(os.path.join(self.prefix, "include")):
            headers += [os.path.relpath(os.path.join(folder, name), os.path.join(self.prefix, "include")) for name in files]
        self.assertIn("gyre/client.h", headers)
        self.assertIn("gyre/mocks/mock_connection.h", headers)
        # Each alone, and without gRPC, the protocol or anything of this tree.
        for header in sorted(headers):
            with self.subTest(header):
                made = subprocess.run(
                    ["g++", "-std=c++20", "-fsyntax-only", "-M", f"-I{self.prefix}/include", "-include", header, "-x", "c++", "/dev/null"],
                    capture_output=True, text=True, check=True, timeout=BUILD_SECONDS).stdout
                for dragged in ("grpc", "google/protobuf", ".pb.h", f" {ROOT}/"):
                    self.assertNotIn(dragged, made)


if __name__ == "__main__":
    unittest.main()
