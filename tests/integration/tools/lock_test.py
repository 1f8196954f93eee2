"""The same situations under flock and under `gyre lock`, on a terminal; and those in which the two must differ."""

import os
import pathlib
import signal
import subprocess
import tempfile
import unittest

from cases import ClusterTest
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, wait_until
from terminal import Terminal

SCRIPTS = {
    "ask": 'echo $$ >pid; echo begun >/dev/tty; read -r answer </dev/tty; echo "$answer" >>out',
    "steps": '$LOCK "$@"; echo went on >>out',
    "cleans": 'trap "echo cleaned >>out; exit 1" INT; echo begun; read -r _',
    "late": 'seq 3 > >(cat >part; sleep 0.3; wc -l <part >>out)',
}
# The line that is typed, the keys once the command has begun, the exit code, and the file `out`.
SITUATIONS = [
    ("$LOCK sh ask", "yes\n", 0, "yes\n"),
    ("$LOCK sh ask | cat", "yes\n", 0, "yes\n"),
    ("$LOCK sh ask <ask", "yes\n", 0, "yes\n"),
    ("$LOCK ./ask", "without a first line\n", 0, "without a first line\n"),
    ("$LOCK sh ask | cat", "\x03", 130, ""),
    ("bash steps sh ask", "\x03", 130, ""),
    ("bash steps sh ask </dev/null", "\x03", 130, ""),
    ("bash steps sh cleans", "\x03", 130, "cleaned\n"),
    ("bash steps sh -c 'exit 130'", None, 0, "went on\n"),
    ("$LOCK sh -c 'kill $$'", None, 143, ""),
    ("$LOCK bash late", None, 0, "3\n"),
    ("$LOCK yes 2>>out | head -n 1 >>out", None, 0, "y\n"),
    ("$LOCK cat <(echo inherited) >>out", None, 0, "inherited\n"),
    ("$LOCK $TRY true", None, 75, ""),
]
LOCKERS = {"flock": {"LOCK": "flock file", "TRY": "flock --wait 0 -E 75 file"},
           "gyre": {"LOCK": f"{GYRE} lock key --", "TRY": f"{GYRE} lock key --wait 0 -E 75 --"}}


def is_stopped(pid):
    return "State:\tT" in pathlib.Path(f"/proc/{pid}/status").read_text()


def runs(pid):
    try:
        return "State:\tZ" not in pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return False


class Locks(ClusterTest):
    NODES = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("locks", n=1, conflict="linearizable")
        cls.environment = {**ENVIRONMENT, "GYRE_ENDPOINTS": cls.cluster.endpoints(), "GYRE_KEYSPACE": "locks"}

    def shell(self, locker):
        """A terminal whose prompt is the last exit code, and its file `out`."""
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        for name, text in {**SCRIPTS, "out": ""}.items():
            (directory / name).write_text(text)
            (directory / name).chmod(0o755)
        terminal = Terminal(["env", "--default-signal", "--chdir", str(directory), "bash", "--norc", "--noediting", "-i"],
                            {**self.environment, **LOCKERS[locker], "PS1": "[$?]", "HISTFILE": ""})
        self.addCleanup(terminal.close)
        terminal.until("[0]")
        return terminal, directory / "out"

    def test_both_do_the_same(self):
        for line, keys, code, written in SITUATIONS:
            for locker in LOCKERS:
                with self.subTest(line=line, keys=keys, locker=locker):
                    terminal, out = self.shell(locker)
                    terminal.type(line + "\n")
                    if keys is not None:
                        terminal.until("begun")
                        terminal.type(keys)
                    terminal.until(f"[{code}]", seconds=20)
                    wait_until("the lock is free", lambda: self.is_free(locker, out.parent), seconds=10)
                    self.assertEqual(out.read_text(), written)

    def is_free(self, locker, directory):
        words = [*LOCKERS[locker]["TRY"].split(), "true"]
        return subprocess.run(words, cwd=directory, env=self.environment, capture_output=True, timeout=30).returncode == 0

    def test_both_can_be_suspended(self):
        for locker in LOCKERS:
            terminal, out = self.shell(locker)
            for keys, shown in (("$LOCK sh ask\n", "begun"), ("\x1a", "[148]"), ("fg\n", "sh ask"), ("yes\n", "[0]")):
                if keys == "fg\n":  # the shell waits only for the locker, and a command that has not stopped yet would read the "f"
                    wait_until("the command is stopped", lambda: is_stopped(int((out.parent / "pid").read_text())), seconds=10)
                terminal.type(keys)
                terminal.until(shown)
            self.assertEqual(out.read_text(), "yes\n")

    def holding(self, key, script, *flags):
        """The `gyre lock`, and the numbers of the script's first line."""
        holder = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, GYRE, "lock", key, *flags, "--", "sh", "-c", script], text=True,
                                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self.environment, process_group=0))
        self.addCleanup(holder.kill)
        return holder, *map(int, holder.stdout.readline().split())

    def test_the_command_ends_with_gyre_and_with_its_guard(self):
        for victim in ("gyre", "guard"):
            holder, guard, child = self.holding(victim, "sleep 100 & echo $PPID $!; wait # gyre")
            self.assertNotIn("gyre", "".join(pathlib.Path(f"/proc/{guard}/{name}").read_text() for name in ("comm", "cmdline")))
            os.kill(holder.pid if victim == "gyre" else guard, signal.SIGKILL)
            wait_until("the child is gone", lambda: not runs(child), seconds=10)

    def test_a_signal_arrives_once_whether_it_was_for_gyre_or_for_its_group(self):
        for send in (os.kill, os.killpg):
            holder, _ = self.holding("once", "sleep 100 & trap 'sleep 0.5 && echo cleaned; exit 3' TERM; echo 0; wait")
            send(holder.pid, signal.SIGTERM)
            self.assertEqual((holder.communicate(timeout=30)[0], holder.returncode), ("cleaned\n", 3))

    def test_a_child_in_a_session_of_its_own_is_no_daemon_when_a_signal_ends_its_parent(self):
        script = """setsid sh -c 'trap "" TERM; echo $$; exec sleep 60' & wait"""
        for send, trap, code in ((os.kill, "", 143), (os.killpg, "", 143), (os.killpg, "trap 'exit 0' TERM; ", 0)):
            holder, child = self.holding("session", trap + script, "--linger", "0")
            send(holder.pid, signal.SIGTERM)
            self.assertEqual((holder.wait(30), runs(child)), (code, False))
        holder, child = self.holding("session", script)
        os.killpg(holder.pid, signal.SIGKILL)
        wait_until("the child is gone", lambda: not runs(child), seconds=10)

    def test_a_signal_of_systemd_to_all_processes_is_not_sent_again(self):
        script = "trap 'sleep 0.5 && echo cleaned; exit 3' TERM; sleep 100 & echo $PPID; wait"
        holder, guard = self.holding("unit", script)
        systemd = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))) / "systemd"
        systemd.symlink_to("/bin/sh")
        with subprocess.Popen([systemd, "-c", f"kill -TERM {guard} -{holder.pid}; read _"], stdin=subprocess.PIPE):
            self.assertEqual((holder.communicate(timeout=30)[0], holder.returncode), ("cleaned\n", 3))

    def test_a_child_that_cleans_up_after_a_signal_gets_its_time(self):
        holder, _ = self.holding("cleans", "(trap 'sleep 2.5 && echo cleaned; exit' TERM; sleep 100 & echo 0; wait) & wait")
        holder.terminate()
        self.assertEqual((holder.communicate(timeout=30), holder.returncode), (("cleaned\n", ""), 143))

    def test_a_signal_that_ends_what_was_left_running_is_no_success(self):
        holder, shell = self.holding("cut", "sleep 100 & echo $$", "--linger", "60s")
        wait_until("the command is reaped", lambda: not os.path.exists(f"/proc/{shell}"))
        self.assert_exit(4, self.cluster.cli("-k", "locks", "lock", "cut", "--wait", "1s", "--", "true"))
        holder.terminate()
        self.assertEqual(holder.wait(30), -signal.SIGTERM)

    def test_what_is_left_running_is_ended_with_a_word_but_no_daemon(self):
        holder, daemon, child = self.holding("left", "setsid sleep 60 >&- 2>&- & daemon=$!; sleep 60 & echo $daemon $!", "--linger", "2s")
        self.addCleanup(os.kill, daemon, signal.SIGKILL)
        self.assertIn("left 1 process(es) running", holder.communicate(timeout=30)[1])
        self.assertEqual((holder.returncode, runs(child), runs(daemon)), (0, False, True))

    def test_a_child_gets_its_time_when_the_lock_is_lost(self):
        holder, _ = self.holding("lost", "(trap 'sleep 0.3; echo cleaned; exit' TERM; sleep 100 & echo 0; wait) & wait", "--ttl", "12s")
        self.nodes[0].kill()
        self.assertEqual((holder.communicate(timeout=60)[0], holder.returncode), ("cleaned\n", 6))


if __name__ == "__main__":
    unittest.main()
