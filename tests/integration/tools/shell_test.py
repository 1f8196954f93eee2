"""gyre shell, and the completion that bash, zsh and fish are taught."""

import os
import shutil
import subprocess
import tempfile
import unittest

from cases import ClusterTest
from cluster import ENVIRONMENT, GYRE, run
from terminal import Terminal

UP, RIGHT, LEFT, BACKSPACE = "\x1b[A", "\x1b[C", "\x1b[D", "\x7f"


class Shell(ClusterTest):
    def shell(self, *lines):
        return self.cluster.cli("shell", stdin="".join(line + "\n" for line in lines).encode())

    def test_commands_one_a_line(self):
        result = self.shell("# a comment", "put 'a key' \"its value\"", "get 'a key'", "", "version")
        self.assert_exit(0, result)
        self.assertEqual(result.stdout, b"its value\ngyre 0.9.0\n")
        self.assert_exit(3, self.shell("get nothing"))
        self.assert_exit(2, self.shell("put 'k", "nonsense"), "a quote is not closed")
        self.assert_exit(3, self.shell("get nothing", "exit", "version"))  # as of any shell: that of the last command

    def test_words_are_quoted_as_in_sh(self):
        self.assert_exit(0, self.shell(r'put e1 "C:\new\table"', r"put e2 C:\\new", r"put e3 'a\b'", "put e4 \\", "  'two lines'"))
        self.assertEqual([self.nodes[0].values(key) for key in (b"e1", b"e2", b"e3", b"e4")],
                         [[rb"C:\new\table"], [rb"C:\new"], [rb"a\b"], [b"two lines"]])

    def test_what_editors_add_means_nothing(self):
        script = "\ufeffput crlf v\r\nget crlf\r\n# don't\r\n"
        result = self.cluster.cli("shell", stdin=script.encode())
        self.assert_exit(0, result)
        self.assertEqual(result.stdout, b"v\n")
        self.assert_exit(2, self.cluster.cli("shell", stdin=script.encode("utf-16")), "save it as UTF-8")
        self.assert_exit(2, self.cluster.cli("shell", stdin=b"\x1f\x8b\x08\0"), "not UTF-8 text")
        self.assert_exit(0, self.cluster.cli("shell", stdin="put straße x\n".encode("latin-1")), "line 1 is not UTF-8")
        self.assertEqual(self.cluster.cli("shell", stdin=b"put mac 1\rget mac\r").stdout, b"1\n")

    def test_a_script_is_not_taken_for_a_value(self):
        for source in ("-", "--file /dev/stdin"):
            result = self.shell(f"put note {source}", "put after x")
            self.assert_exit(0, result, "gyre: line 1: ")
            self.assertIn("reads its commands from stdin", result.stderr)
            self.assertEqual((self.nodes[0].values(b"note"), self.nodes[0].values(b"after")), ([], [b"x"]))
            self.cluster.cli("delete", "after")

    def test_stops_on_an_error_if_told_to(self):
        script = b"put s1 v\n\nget nothing\nput s2 v\n"
        self.assert_exit(0, self.cluster.cli("shell", stdin=script), "gyre: line 3: ")
        self.cluster.cli("delete", "s2")
        self.assert_exit(3, self.cluster.cli("shell", "--stop-on-error", stdin=script),
                         "gyre: line 3: stopping, because the command failed")
        self.assertEqual((self.nodes[0].values(b"s1"), self.nodes[0].values(b"s2")), ([b"v"], []))

    def test_stdin_that_cannot_be_read(self):
        self.assert_exit(0, self.cluster.cli("put", "precious", "v"))
        for command, why in (("put precious - <&-", "it is closed"), ("put precious - </tmp", "Is a directory"),
                             ("put precious - </dev/zero", "more than 16 MiB"), ("put precious --file /tmp", "Is a directory"),
                             ("shell <&-", "cannot read"), ("shell </tmp", "Is a directory"), ("shell </dev/zero", "more than 32 MiB")):
            result = run(["bash", "-c", f'"$0" --endpoints "$1" {command}', GYRE, self.cluster.endpoints()])
            self.assert_exit(2, result, why)
        self.assertEqual(self.nodes[0].values(b"precious"), [b"v"])

    def test_its_own_commands_invalidate_its_contexts(self):
        rows, backup = (os.path.join(self.cluster.directory, name) for name in ("rows.jsonl", "backup"))
        create = "keyspace create exact --conflict linearizable"
        # In a linearizable keyspace, a put with a stale context fails.
        changes = (f"import {rows}", f"cluster restore {backup} --only exact --overwrite --yes", "delete --prefix job --yes",
                   "delete job other", "keyspace drop exact --yes\n" + create)
        result = self.shell(create, "use exact", "put job saved", f"export {rows}", f"cluster backup {backup}", "put job new",
                            *(change + "\nput job new" for change in changes), "keyspace drop exact --yes")
        self.assertEqual(result.code, 0, result)
        self.assertNotIn("gyre: line", result.stderr)

    def test_bench_invalidates_its_contexts(self):
        self.cluster.create_keyspace("timed", n=3, conflict="linearizable")
        bench = "bench --op put --keys 1 --in-flight 1 --load --seconds 0.01"
        self.assert_exit(0, self.shell("use timed", bench))
        key, = self.cluster.cli("-k", "timed", "scan", "--keys-only").stdout.decode().split()
        self.assert_exit(0, self.shell("use timed", f"put {key} before", bench, f"put {key} after"))
        self.assertEqual(self.nodes[0].values(key.encode(), keyspace="timed"), [b"after"])
        self.cluster.drop_keyspace("timed")

    def test_lock_is_refused_and_so_leaves_no_stale_context(self):
        self.assert_exit(2, self.shell("lock job -- true"), "cannot be used in gyre shell")

    def test_exit_cannot_set_a_code(self):
        result = self.shell("exit 3", "version")
        self.assert_exit(2, result, "line 1: exit cannot set an exit code")
        self.assertEqual(result.stdout, b"")
        result = self.shell("exit 0", "version")
        self.assertEqual((result.code, result.stdout, result.stderr), (0, b"", ""))

    def test_use_changes_the_keyspace(self):
        self.cluster.create_keyspace("carts", n=3)
        self.assert_exit(0, self.shell("use carts", "put k in-carts"))
        self.assertEqual(self.nodes[0].values(b"k", keyspace="carts"), [b"in-carts"])
        self.cluster.drop_keyspace("carts")


class Prompt(ClusterTest):
    def setUp(self):
        super().setUp()
        self.home = self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))
        # No locale is named, as in many containers.
        self.environment = {name: value for name, value in ENVIRONMENT.items() if name != "LANG" and not name.startswith("LC_")}
        self.environment["HOME"] = self.home

    def await_prompt(self, shell):
        shell.until("gyre:default> ")
        shell.until_keys()  # arrows and the like would be taken for text before

    def prompt(self):
        shell = Terminal([GYRE, "--endpoints", self.cluster.endpoints(), "shell"], self.environment)
        self.addCleanup(shell.close)
        self.await_prompt(shell)
        return shell

    def type(self, shell, *lines):
        for line in lines:
            shell.type(line + "\n")
            self.await_prompt(shell)

    def values(self, *keys):
        return [b"|".join(self.nodes[0].values(key.encode())).decode() for key in keys]

    def history(self):
        with open(os.path.join(self.home, ".gyre_history"), encoding="utf-8") as file:
            return file.read().replace("\\040", " ")

    def test_characters_arrive(self):
        shell = self.prompt()
        self.type(shell, "put strae stays", "put straße goes", "delete straße", "put city Köln", "put 街 東京", "put smile 😀")
        self.assertEqual(self.values("strae", "straße", "city", "街", "smile"), ["stays", "", "Köln", "東京", "😀"])
        shell.type("get 街\n")
        shell.until("\r\n東京\r\n")
        self.await_prompt(shell)
        # What another character set has made is not taken for something else.
        shell.type(b"delete strae\xdf\n")
        shell.until("are invalid in this locale")
        self.await_prompt(shell)
        self.assertEqual(self.values("strae"), ["stays"])
        self.assertIn("put 街 東京", self.history())

    def test_editing_within_a_word(self):
        self.type(self.prompt(), f"put e1 Kön{LEFT}l", f"put e2 straß{LEFT}{LEFT}x{RIGHT}y", f"put e3 東京😀{BACKSPACE}{LEFT}{BACKSPACE}x")
        self.assertEqual(self.values("e1", "e2", "e3"), ["Köln", "strxayß", "x京"])

    def test_a_paste_runs_line_by_line(self):
        self.cluster.cli("put", "last", "all is done")
        shell = self.prompt()
        shell.type("".join(f"put paste{i:03} 'ä {i}'\n" for i in range(200)) + "get last\n")
        shell.until("all is done")
        self.assertEqual(self.values(*(f"paste{i:03}" for i in range(200))), [f"ä {i}" for i in range(200)])

    def test_an_open_quote_goes_on(self):
        self.type(self.prompt(), "put json '{\n  \"a\": 1\n}'")
        self.assertEqual(self.values("json"), ['{\n  "a": 1\n}'])

    def test_a_value_is_typed_more_than_once(self):
        shell = self.prompt()
        for key in ("typed1", "typed2"):
            shell.type(f"put {key} -\n")
            shell.until("-\r\n")
            shell.until_lines()
            shell.type(f"of {key}\n\x04")
            self.await_prompt(shell)
        self.assertEqual(self.values("typed1", "typed2"), ["of typed1\n", "of typed2\n"])
        shell.type("\x04")
        self.assertEqual(shell.read()[1], 0)

    def test_interrupting(self):
        shell = self.prompt()
        self.type(shell, "put dropped x\x03put kept v")
        self.type(shell, "")
        self.assertEqual(self.values("dropped", "kept"), ["", "v"])
        rows = os.path.join(self.home, "rows.csv")
        with open(rows, "w", encoding="utf-8") as file:
            file.write("key,value\nimported,new\n")
        self.type(shell, "get kept", "put imported old", f"import {rows}")
        shell.type("cluster status --watch\n")
        shell.until("Last complete backup")
        shell.type("\x03")
        self.await_prompt(shell)
        # What the shell saw is not forgotten with the command.
        self.assert_exit(0, self.cluster.cli("put", "kept", "other"))
        self.type(shell, "put kept w")
        self.assertEqual(self.values("kept"), ["other|w"])
        # Nor does a context return that the import has invalidated.
        self.type(shell, "delete imported")
        self.assertEqual(self.values("imported"), [""])
        shell.type("exit\n")
        self.assertEqual(shell.read()[1], 0)

    def test_the_context_of_a_key_is_remembered(self):
        # What another writes between a read and a write here stays beside that, for it was not seen.
        self.cluster.cli("put", "cart", "milk")
        shell = self.prompt()
        shell.type("get cart\n")
        shell.until("milk")
        self.await_prompt(shell)
        self.assert_exit(0, self.cluster.cli("put", "cart", "bread"))
        self.type(shell, "put cart eggs")
        self.assertEqual(self.values("cart"), ["bread|eggs"])
        # And what was seen is replaced: a read sees both, so one value is left of them.
        self.type(shell, "get cart --siblings", "put cart all")
        self.assertEqual(self.values("cart"), ["all"])

    def test_completion(self):
        shell = self.prompt()
        self.type(shell, "put 'a long-key' v", "get a\\ lo\t", "clus\tcan\t--help")
        shell.type("exit\n")
        shell.read()
        history = self.history()
        self.assertIn("get a\\134 long-key", history)  # a key that was seen
        self.assertIn("cluster can-restart --help", history)

    def test_a_tab_within_quotes_is_kept(self):
        shell = self.prompt()
        self.type(shell, 'put tab1 "12\t34"', "put tab2 'a\nclus\tb'")
        shell.type("exit\n")
        shell.read()
        self.assertEqual([self.cluster.cli("get", key).stdout for key in ("tab1", "tab2")], [b"12\t34", b"a\nclus\tb"])

    def test_a_put_of_a_key_that_is_gone_works_when_repeated(self):
        self.assert_exit(0, self.cluster.cli("keyspace", "create", "exact", "--conflict", "linearizable"))
        shell = self.prompt()
        self.type(shell, "-k exact put gone first")
        self.assert_exit(0, self.cluster.cli("-k", "exact", "delete", "gone"))
        shell.type("-k exact put gone second\n")
        shell.until("has expired or was deleted")
        self.await_prompt(shell)
        self.assert_exit(3, self.cluster.cli("-k", "exact", "get", "gone"))
        self.type(shell, "-k exact put gone second")
        self.assertEqual(self.cluster.cli("-k", "exact", "get", "gone").stdout, b"second")

    def test_history_is_kept_whatever_ends_a_shell(self):
        one, other = self.prompt(), self.prompt()
        self.type(one, "put h1 v")
        self.type(other, "put h2 ä")
        other.type("exit\n")
        self.assertEqual(other.read()[1], 0)
        self.type(one, "put h3 v")
        self.assertNotEqual(one.hang_up(), 0)
        for line in ("put h1 v", "put h2 ä", "put h3 v"):
            self.assertEqual(self.history().count(line + "\n"), 1, self.history())
        self.assertEqual(os.stat(os.path.join(self.home, ".gyre_history")).st_mode & 0o777, 0o600)
        self.type(self.prompt(), f"{UP}{UP}{UP}{UP}{BACKSPACE}w")  # exit, h3, h2, h1
        self.assertEqual(self.values("h1"), ["w"])


class Completion(ClusterTest):
    def setUp(self):
        super().setUp()
        self.directory = self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))
        os.symlink(GYRE, os.path.join(self.directory, "gyre"))
        self.environment = {**ENVIRONMENT, "PATH": self.directory + ":" + os.environ["PATH"], "HOME": self.directory,
                            "GYRE_ENDPOINTS": self.cluster.endpoints()}

    def need(self, shell):
        if shutil.which(shell) is None:
            self.skipTest(f"skipped: there is no {shell} here")

    def says(self, arguments):
        result = run(arguments, environment=self.environment)
        self.assert_exit(0, result)
        return result.stdout.decode().split()

    def test_bash(self):
        script = """source <(gyre completion bash)
            complete_line() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _gyre; echo "${COMPREPLY[@]}"; }
            complete_line gyre cluster can
            complete_line gyre bench --workload ''
            complete_line gyre -k def"""
        self.assertEqual(self.says(["bash", "-c", script]), ["can-restart", "a", "b", "c", "d", "e", "f", "default"])

    def test_zsh(self):
        self.need("zsh")
        shell = Terminal(["zsh", "-f", "-i"], self.environment)
        self.addCleanup(shell.close)
        # The words of the prompt stand in no line that is echoed.
        shell.type("PS1='rea''dy> '; autoload -U compinit && compinit -u -D; source <(gyre completion zsh)\n")
        shell.until("zsh)")
        shell.until("ready> ")
        shell.type("gyre cluster can\t")
        shell.until("can-restart")

    def test_fish(self):
        self.need("fish")
        said = self.says(["fish", "--no-config", "-c", "gyre completion fish | source; complete --do-complete 'gyre cluster can'"])
        self.assertEqual(said[0], "can-restart")
        said = self.says(["fish", "--no-config", "-c", "gyre completion fish | source; complete --do-complete 'gyre -k def'"])
        self.assertEqual(said, ["default"])


class Watch(ClusterTest):
    def test_status_is_shown_again(self):
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", GYRE, "--endpoints", self.cluster.endpoints(), "cluster", "status",
                                    "--watch", "-o", "json"], stdout=subprocess.PIPE, env=ENVIRONMENT)
        lines = [process.stdout.readline(), process.stdout.readline()]
        process.terminate()
        process.wait(10)
        process.stdout.close()
        for line in lines:
            self.assertTrue(line.startswith(b'{"cluster":'), line)


if __name__ == "__main__":
    unittest.main()
