"""An application that checks every answer. It repeats no call: only the SDK does."""

import json
import random
import subprocess
import threading

from cluster import ENVIRONMENT


class CheckingClient(threading.Thread):
    """Writes new and old keys of one keyspace through `gyre shell`, and reads them back."""

    def __init__(self, gyre, keyspace):
        """`gyre`: the program, with the flags that connect it."""
        super().__init__(daemon=True)
        self.command = [*gyre, "-k", keyspace, "-o", "json", "shell"]
        self.latest = {}
        self.calls = 0
        self.wrong = []
        self.end = threading.Event()
        self.start()

    def _open(self):
        return subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                env=ENVIRONMENT, text=True, bufsize=1)

    def _ask(self, shell, command):
        self.calls += 1
        shell.stdin.write(command + "\n")
        line = shell.stdout.readline()
        return json.loads(line) if line.startswith("{") else {"error": line}

    def _check(self, shell, key):
        got = self._ask(shell, f"get {key}")
        if [value["value"] for value in got.get("values", [])] != [self.latest[key]]:
            self.wrong.append((f"get {key}, which is {self.latest[key]}", got))

    def run(self):
        chance = random.Random(1)
        with self._open() as shell:
            while not self.end.wait(0.03):
                known = len(self.latest)
                key = f"cart-{chance.choice([known, chance.randint(0, known)])}"
                self.latest[key] = str(self.calls)
                put = self._ask(shell, f"put {key} {self.latest[key]}")
                if "error" in put:
                    self.wrong.append((f"put {key}", put))
                self._check(shell, key)
                self._check(shell, f"cart-{chance.randrange(len(self.latest))}")

    def stop(self):
        assert self.is_alive(), "the client has ended by itself"
        self.end.set()
        self.join(60)

    def check_all_keys(self):
        """REQUIRES: it was stopped."""
        with self._open() as shell:
            for key in self.latest:
                self._check(shell, key)
