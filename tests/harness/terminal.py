"""Programs that take a test for a person."""

import os
import pty
import select
import subprocess
import termios
import time

from cluster import wait_until


class Terminal:
    """A program that takes this for a person's terminal."""

    def __init__(self, arguments, environment):
        self.main, child = pty.openpty()
        # A session of its own, whose terminal this is: so its keys can end what runs there.
        self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "setsid", "--ctty", *arguments], stdin=child, stdout=child,
                                        stderr=child, env={**environment, "TERM": "xterm"})
        self.unread = b""
        os.close(child)

    def type(self, text):
        """Keys as a terminal sends them, and at once what is pasted."""
        data = text if isinstance(text, bytes) else text.encode()
        while data:
            data = data[os.write(self.main, data):]

    def until(self, words, seconds=60):
        """Reads until `words` were shown, and no further."""
        deadline = time.monotonic() + seconds
        while words.encode() not in self.unread:
            ready, _, _ = select.select([self.main], [], [], max(0, deadline - time.monotonic()))
            if not ready:
                raise AssertionError(f"{words!r} was not shown, only {self.unread!r}")
            self.unread += os.read(self.main, 4096)
        self.unread = self.unread.partition(words.encode())[2]

    def _takes_lines(self):
        return termios.tcgetattr(self.main)[3] & termios.ICANON

    def until_keys(self):
        """Waits until each key is taken by itself, as a prompt does soon after it is shown."""
        wait_until("a prompt takes keys", lambda: not self._takes_lines())

    def until_lines(self):
        """Waits until lines are collected, as for a command that reads: only there Ctrl-D ends what is typed."""
        wait_until("a command reads lines", self._takes_lines)

    def read(self, seconds=60):
        """All that is shown until the program ends, and how it does."""
        deadline = time.monotonic() + seconds
        while True:
            ready, _, _ = select.select([self.main], [], [], max(0, deadline - time.monotonic()))
            if not ready:
                raise AssertionError(f"not ended, only {self.unread!r}")
            try:
                self.unread += os.read(self.main, 4096)
            except OSError:  # nobody has the other end any more
                return self.unread.decode(), self.process.wait(10)

    def hang_up(self):
        """The terminal goes away, as when its window is closed."""
        os.close(self.main)
        self.main = None
        return self.process.wait(10)

    def close(self):
        self.process.kill()
        self.process.wait()
        if self.main is not None:
            os.close(self.main)
