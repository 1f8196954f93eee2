"""README.md and docs/: every command in them is run, as written, and does what is written below it."""

import os
import re
import shlex
import shutil
import tempfile
import textwrap
import typing
import unittest

from cluster import run, wait_until
from machine import Machine, need_machines
from pages import blocks, commands, manual, play, read

SCRIPT = re.compile(r"^```sh\n.*?^```$", re.MULTILINE | re.DOTALL)


class Store(typing.NamedTuple):
    """Another store whose keys are imported."""
    server: list
    put: str  # takes KEY VALUE
    more: str = "true"
    more_keys: int = 0


# In the order of docs/using/import.md.
STORES = [
    Store(["redis-server", "--save", ""], "redis-cli -e set",
          "redis-cli -e eval 'redis.call(\"RPUSH\", \"list\", 1) for i = 1, 2500 do redis.call(\"SET\", i, i) end' 0", 2500),
    Store(["etcd"], "etcdctl put"),
    Store(["consul", "agent", "-dev"], "consul kv put"),
]


class Documents(unittest.TestCase):
    def setUp(self):
        self.machine = Machine(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        self.addCleanup(self.machine.close)

    def play(self, text):
        self.assertEqual(self.machine.run("deploy/local up").code, 0)
        play(text, self.machine.run)

    def test_readme(self):
        play(read("README.md"), self.machine.run)

    def test_install(self):
        play(read("docs/operating/install.md"), self.machine.run)

    def test_other_languages(self):
        for tool in ("grpcurl", "protoc-gen-go", "protoc-gen-go-grpc", "grpc_java_plugin"):
            if shutil.which(tool) is None:
                self.skipTest(f"there is no {tool} here")
        play(read("docs/using/other-languages.md"), self.machine.run)

    def test_regions(self):
        play(read("docs/using/regions.md"), self.machine.run)

    def test_all_other_pages(self):
        """On one cluster. The runbooks are runbooks_test.py's and machines_test.py's, and backups.md is backup_history_test.py's."""
        own = ["README", "install", "other-languages", "regions", "backups", "import"]
        own += ["operations", "recovery", "upgrades", "security", "three-machines"]
        own.append("kubernetes")  # tests/helm plays it, against a control plane of its own.
        self.play("".join(read(page) for page in manual() if os.path.basename(page).removesuffix(".md") not in own))

    def test_import(self):
        """Its scripts, one for each store, are run against that store."""
        text = read("docs/using/import.md")
        self.play(SCRIPT.sub("", text))
        rows = {"plain": "value", "schlüssel": "Zoë\nand \"more\"", "path/to": "a,b\\c"}
        for store, script in zip(STORES, blocks(text, "sh"), strict=True):
            with self.subTest(store=store.put):
                for tool in (store.server[0], store.put.split()[0]):
                    if shutil.which(tool) is None:
                        self.skipTest(f"there is no {tool} here")
                self.machine.start(*store.server)
                wait_until("it takes a key", lambda store=store: self.machine.run(f"{store.put} first 1").code == 0)
                for key, value in rows.items():
                    self.assertEqual(self.machine.run(f"{store.put} {shlex.quote(key)} {shlex.quote(value)}").code, 0)
                self.assertEqual(self.machine.run(store.more).code, 0)
                self.assertEqual(self.machine.run(f"gyre delete {shlex.join(rows)}").code, 0)
                result = self.machine.run(script)
                self.assertEqual((result.code, result.stdout.decode()),
                                 (0, f"imported {len(rows) + 1 + store.more_keys}, failed 0\n"), result)
                for key, value in rows.items():
                    self.assertEqual(self.machine.run(f"gyre get {shlex.quote(key)}").stdout.decode(), value)


class Code(unittest.TestCase):
    def test_a_recipe_fails_when_its_first_command_does(self):
        """In a shell without pipefail. A `gyre` that takes a lock fails here, and so does each other store's program."""
        failing = "".join(f"{name}() {{ return 1; }}; " for name in ("redis-cli", "etcdctl", "consul"))
        stubs = failing + 'gyre() { [ "$1" = import ]; }; jq() { :; }\n'
        locks = [command for command, _ in commands(read("docs/using/locks.md")) if "put lock" in command]
        self.assertEqual(len(locks), 2)
        for recipe in [*blocks(read("docs/using/import.md"), "sh"), *locks]:
            with self.subTest(recipe=recipe), tempfile.TemporaryDirectory(prefix="gyre-test-") as directory:
                self.assertEqual(run(["env", f"--chdir={directory}", "bash", "-c", stubs + recipe]).code, 1)

    def test_the_example_is_the_one_that_is_tested(self):
        self.assertEqual(blocks(read("docs/using/client.md"), "cpp")[0], read("client/examples/first_steps.cc"))

    def test_the_code_of_the_readme_is_that_of_an_example(self):
        code, = blocks(read("README.md"), "cpp")
        self.assertIn(textwrap.indent(code, "  "), read("client/examples/hello.cc"))

    def test_no_block_hides_from_these_tests(self):
        self.assertEqual([page for page in manual() if blocks(read(page), "", "bash", "shell")], [])


if __name__ == "__main__":
    need_machines()
    unittest.main()
