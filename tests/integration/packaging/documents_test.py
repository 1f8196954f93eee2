"""README.md and docs/: every command in them is run, as written, and does what is written below it."""

import contextlib
import glob
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import textwrap
import typing
import unittest

from cluster import ENVIRONMENT, GYRED, run, skip, wait_until
from pages import ROOT, blocks, commands, manual, play, read

COMMAND_SECONDS = 180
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


class Machine:
    """A folder like the root of the tree, and a network of its own, in which the usual ports are free."""

    def __init__(self, directory):
        self.directory = directory
        os.symlink(os.path.join(ROOT, "build"), os.path.join(directory, "build"))
        os.mkdir(os.path.join(directory, "deploy"))
        os.symlink(os.path.join(ROOT, "deploy", "debian"), os.path.join(directory, "deploy", "debian"))
        for name in ("local", "rolling-restart", "certs", "install-packages"):
            path = os.path.join(directory, "deploy", name)
            with open(path, "w", encoding="utf-8") as file:
                file.write(f'#!/bin/sh\nexec "{ROOT}/deploy/{name}" "$@"\n')
            os.chmod(path, 0o755)
        self.holder = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sh", "-c",
                                        "ip link set lo up && echo ready && exec cat"],
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.holder.stdout.readline() != b"ready\n":
            skip("networks of their own cannot be made here")
        self.environment = {**ENVIRONMENT, "PATH": os.path.join(ROOT, "build") + ":" + os.environ["PATH"],
                            "XDG_CONFIG_HOME": directory}
        self.inside = ["nsenter", "--net", f"--target={self.holder.pid}", "env", f"--chdir={directory}"]
        self.started = []

    def run(self, command):
        return run([*self.inside, "bash", "-o", "pipefail", "-c", command], seconds=COMMAND_SECONDS, environment=self.environment)

    def start(self, *arguments):
        """A program that runs until the machine is closed."""
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.started.append(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *self.inside, *arguments], stdout=log, stderr=log,
                                                 env=self.environment))

    def close(self):
        for made in glob.glob(os.path.join(self.directory, "*", "port"), include_hidden=True):
            self.run(f"deploy/local down --dir {os.path.dirname(made)}")
        for process in self.started:
            process.kill()
            process.wait(10)
        self.holder.stdin.close()
        self.holder.wait(10)
        self.holder.stdout.close()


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

    def test_security(self):
        play(read("docs/operating/security.md"), self.machine.run)

    def test_other_languages(self):
        for tool in ("grpcurl", "protoc-gen-go", "protoc-gen-go-grpc", "grpc_java_plugin"):
            if shutil.which(tool) is None:
                self.skipTest(f"there is no {tool} here")
        play(read("docs/using/other-languages.md"), self.machine.run)

    def test_operations(self):
        self.play(read("docs/operations.md"))

    def test_each_runbook_of_recovery(self):
        """On a machine of its own. With "Replace a dead node" these are all that the table of losses leads to."""
        table = read("docs/operations.md").partition("## What is lost")[2].partition("\n## ")[0]
        played = ["#replace-a-dead-node"]
        for section in read("docs/operating/recovery.md").split("\n## "):
            if not blocks(section, "console"):
                continue
            title = section.partition("\n")[0]
            played.append("operating/recovery.md#" + title.lower().replace(" ", "-"))
            with self.subTest(runbook=title), tempfile.TemporaryDirectory(prefix="gyre-test-") as directory:
                with contextlib.closing(Machine(directory)) as machine:
                    play(section, machine.run)
        self.assertCountEqual(re.findall(r"\]\((.*)\)", table), played)

    def test_regions(self):
        play(read("docs/using/regions.md"), self.machine.run)

    def test_each_runbook_of_regions(self):
        """A runbook that starts no cluster goes on with that of the one before."""
        for text in re.split(r"(?=```console\n\$ deploy/local up)", read("docs/operating/regions.md"))[1:]:
            with self.subTest(runbook=commands(text)[0]), tempfile.TemporaryDirectory(prefix="gyre-test-") as directory:
                with contextlib.closing(Machine(directory)) as machine:
                    play(text, machine.run)

    def test_all_other_pages(self):
        """On one cluster. The runbook of three machines is machines_test.py's, and that of backups backup_history_test.py's."""
        own = ["README", "install", "security", "other-languages", "operations", "recovery", "backups", "import", "three-machines"]
        own.append("kubernetes")  # tests/helm plays it, against a control plane of its own.
        others = [page for page in manual() if os.path.basename(page).removesuffix(".md") not in own]
        self.play("".join(read(page) for page in others if page not in ("docs/using/regions.md", "docs/operating/regions.md")))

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
    if os.path.realpath(GYRED) != os.path.realpath(os.path.join(ROOT, "build", "gyred")):
        skip("the documents name build/, and the tests here run " + GYRED)
    for tool in ("ip", "nsenter", "unshare"):
        if shutil.which(tool) is None:
            skip(f"there is no {tool} here")
    if os.geteuid() != 0:
        skip("only root may make a network")
    unittest.main()
