"""Programs that print as things happen, such as `gyre watch`."""

import json
import queue
import subprocess
import threading
import time

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE


class Printing:
    """A program whose lines are taken one by one. Nobody reads its output before the first `line`. A context that ends it."""

    def __init__(self, arguments, environment=ENVIRONMENT):
        self.process = subprocess.Popen([*DIE_WITH_PARENT, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, env=environment)
        self.printed_at = 0.0  # the last line that was taken, by time.monotonic
        self._lines = queue.Queue()
        self._reader = threading.Thread(target=self._read)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.process.kill()
        if self._reader.ident is not None:
            self._reader.join()
        self.process.__exit__(*error)

    def _read(self):
        for line in self.process.stdout:
            self._lines.put((time.monotonic(), line.decode().removesuffix("\n")))
        self._lines.put((0, None))

    def line(self, seconds=60):
        if self._reader.ident is None:
            self._reader.start()
        self.printed_at, line = self._lines.get(timeout=seconds)
        assert line is not None, f"it has ended: {self.end()}"
        return line

    def end(self):
        """Waits for it: (exit code, stderr)."""
        return self.process.wait(60), self.process.stderr.read().decode()


class Watch(Printing):
    """`gyre watch`, and the copy that a script would keep by it."""

    def __init__(self, cluster, *words, nodes=None):
        super().__init__([GYRE, "--endpoints", cluster.endpoints(nodes), "--timeout", "30s", "-o", "json", "watch", *words])
        self.copy = {}
        self.listed = False

    def until(self, holds=lambda copy: True):
        """Takes events until no reset is under way and `holds` is true of the copy; at least one. Returns their names."""
        names = []
        while not (names and self.listed and holds(self.copy)):
            event = json.loads(self.line())
            names.append(event["event"])
            if names[-1] == "put":
                self.copy[event["key"].encode()] = [each["value"] for each in event["values"]]
            elif names[-1] == "delete":
                self.copy.pop(event["key"].encode(), None)
            elif names[-1] == "reset":
                self.copy, self.listed = {}, False
            else:
                self.listed = True
        return names
