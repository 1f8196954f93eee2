"""The systems of tests/bench/large_store: one process each, on a store that is kept between runs."""

import contextlib
import csv
import io
import json
import os
import random
import shutil
import socket
import struct
import subprocess
import time

from peers import VALUE_BYTES, checked
from usage import processor_seconds

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Node, free_ports, run, wait_until

IN_FLIGHT = 256
KEY_BYTES = len("bench-000000000")
HOUR = 3600
QUIET_SECONDS = 8  # a node merges level 0 once it has been quiet for five


class Store:
    """A context manager that runs the process. Its reads can be made slow at any time."""

    name = ""

    def __init__(self, directory, rows):
        self.home = os.path.join(directory, f"{self.name}-{rows}")
        self.rows = rows
        self.process = None
        self.delay_file = os.path.join(self.home, "delay")
        self.loaded_file = os.path.join(self.home, "loaded.json")
        if not os.path.exists(self.loaded_file):
            shutil.rmtree(self.home, ignore_errors=True)
        os.makedirs(self.home, exist_ok=True)
        with open(self.delay_file, "wb") as file:
            file.write(bytes(4))
        self.through = ["env", f"LD_PRELOAD={os.environ['SLOW_READS']}", f"SLOW_READS_FILE={self.delay_file}"]

    def __exit__(self, *_):
        self.delay_reads(0)
        self.process.terminate()
        self.process.wait(120)

    def loaded(self):
        """What the load said of itself, which is done now unless an earlier run has."""
        if not os.path.exists(self.loaded_file):
            facts = self.load()
            with open(self.loaded_file, "w", encoding="utf-8") as file:
                json.dump(facts, file)
        with open(self.loaded_file, encoding="utf-8") as file:
            return json.load(file)

    def delay_reads(self, microseconds):
        with open(self.delay_file, "r+b") as file:
            file.write(struct.pack("I", microseconds))

    def tables(self):
        return [os.path.join(folder, name) for folder, _, names in os.walk(self.home) for name in names if name.endswith(".sst")]

    def read_tables(self):
        """Into the page cache, which may have lost them."""
        room = bytearray(1 << 20)
        for path in self.tables():
            with contextlib.suppress(FileNotFoundError), open(path, "rb", buffering=0) as file:
                while file.readinto(room):
                    pass

    def forget_some(self):
        """Drops a twentieth of the files from the page cache, in pieces that are as large as its largest pages."""
        piece = 2 << 20
        dice = random.Random(1)
        for path in self.tables():
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                for begin in range(0, os.path.getsize(path), piece):
                    if dice.random() < 1 / 20:
                        os.posix_fadvise(file.fileno(), begin, piece, os.POSIX_FADV_DONTNEED)

    def settle(self, seconds=1):
        """Until its compactions and recounts have ended, and none has begun for so long."""
        def idle():
            before = processor_seconds([self.process.pid])
            time.sleep(seconds)
            return processor_seconds([self.process.pid]) - before < 0.1 * seconds
        wait_until(f"{self.name} is idle", idle, HOUR)

    def io(self, name):
        with open(f"/proc/{self.process.pid}/io", encoding="ascii") as lines:
            return next(int(line.split()[1]) for line in lines if line.startswith(name + ":"))

    def measure(self, op, seconds):
        """Calls a second, and for each the server's processor time, the bytes from files, and those from the disk itself."""
        asked, fetched, busy = self.io("rchar"), self.io("read_bytes"), processor_seconds([self.process.pid])
        calls, rate = self.calls(op, seconds)
        return {"rate": rate, "read": (self.io("rchar") - asked) / calls, "from_disk": (self.io("read_bytes") - fetched) / calls,
                "cpu_us": (processor_seconds([self.process.pid]) - busy) * 1e6 / calls}


class Gyre(Store):
    name = "gyre"

    def __init__(self, directory, rows):
        super().__init__(directory, rows)
        self.settings = {"storage": {"memory": "1GiB"}}
        self.node = Node(self.home, 1, free_ports(3), through=self.through)

    def __enter__(self):
        self.node.write_config(1, [], self.settings)
        self.node.start()
        self.process = self.node.process
        self.node.wait_ready(120)
        return self

    def begin(self, op, seconds, *flags):
        return subprocess.Popen([*DIE_WITH_PARENT, GYRE, "--endpoints", self.node.address, "-o", "json", "bench", "--op", op,
                                 "--seconds", str(seconds), *map(str, flags)], stdout=subprocess.PIPE, env=ENVIRONMENT)

    @staticmethod
    def finish(bench):
        stdout, _ = bench.communicate(timeout=HOUR)
        if bench.returncode != 0 or json.loads(stdout)["errors"]:
            raise AssertionError(f"gyre bench: exit {bench.returncode}, {stdout}")
        return json.loads(stdout)

    def calls(self, op, seconds):
        report = self.finish(self.begin(op, seconds, "--keys", self.rows, "--in-flight", IN_FLIGHT))
        return report["operations"], report["ops_per_second"]

    def cached_p99(self, seconds, beside=0):
        """Of gets of one key, in microseconds, beside so many gets of any key a second."""
        others = self.begin("get", seconds + 1, "--keys", self.rows, "--in-flight", IN_FLIGHT, "--rate", beside) if beside else None
        p99 = self.finish(self.begin("get", seconds, "--keys", 1, "--in-flight", 1))["latency_us"]["p99"]
        if others:
            self.finish(others)
        return p99

    def load(self):
        with self:
            bench = self.begin("get", 0.001, "--load", "--keys", self.rows, "--in-flight", 4 * IN_FLIGHT)
            marks = []  # rows and bytes written, each second
            while bench.poll() is None:
                marks.append((self.node.metric("gyre_commit_rows_total"), self.io("write_bytes")))
                time.sleep(1)
            facts = self.finish(bench)["load"]
            rows, written = max(mark for mark in marks if mark[0] <= 0.8 * self.rows)
            facts["amplification"] = (self.io("write_bytes") - written) / ((self.rows - rows) * (KEY_BYTES + VALUE_BYTES))
            self.settle(QUIET_SECONDS)
            facts["peak_mib"] = self.node.peak_bytes() >> 20
            return facts


class Before(Gyre):
    """The gyred that GYRED_BEFORE names. It gets our SST files, so that both read the same levels."""

    name = "before"

    def __init__(self, directory, rows, ours):
        super().__init__(directory, rows)
        self.ours = ours
        self.node.program = os.environ["GYRED_BEFORE"]

    def load(self):
        shutil.copytree(self.ours.node.data_dir, self.node.data_dir,
                        copy_function=lambda of, to: (os.link if of.endswith(".sst") else shutil.copy)(of, to))
        return {}


class Kvrocks(Store):
    """As it comes, with 1 GiB of block cache. It syncs no write, so only its gets are compared."""

    name = "kvrocks"

    def __init__(self, directory, rows):
        super().__init__(directory, rows)
        self.port = free_ports(1)[0]
        self.last_rate = {}  # by delay: valkey-benchmark is told a number of calls, and no time
        self.delay = 0

    def __enter__(self):
        self.process = subprocess.Popen([*DIE_WITH_PARENT, *self.through, "kvrocks", "--bind", "127.0.0.1", "--port", str(self.port),
                                         "--dir", self.home, "--log-dir", self.home, "--rocksdb.block_cache_size", "1024"],
                                        stdout=subprocess.DEVNULL, env=ENVIRONMENT)
        wait_until("Kvrocks answers", lambda: run(["valkey-cli", "-p", str(self.port), "ping"]).stdout.startswith(b"PONG"), 120)
        return self

    def delay_reads(self, microseconds):
        super().delay_reads(microseconds)
        self.delay = microseconds

    def load(self):
        """The keys that valkey-benchmark asks for, with values like those of gyre bench."""
        dice = random.Random(1)
        pool = dice.randbytes(4096 + VALUE_BYTES)
        values = [b"$%d\r\n%s\r\n" % (VALUE_BYTES, pool[at:at + VALUE_BYTES]) for at in range(4096)]
        with self, socket.create_connection(("127.0.0.1", self.port), timeout=600) as link, link.makefile("rb") as answers:
            for first in range(0, self.rows, 1000):
                keys = range(first, min(first + 1000, self.rows))
                pairs = b"".join(b"$16\r\nkey:%012d\r\n%s" % pair for pair in zip(keys, dice.choices(values, k=len(keys))))
                link.sendall(b"*%d\r\n$4\r\nMSET\r\n%s" % (1 + 2 * len(keys), pairs))
                if (answer := answers.readline()) != b"+OK\r\n":
                    raise AssertionError(f"Kvrocks said {answer}")
            self.settle()
        return {}

    def calls(self, op, seconds):
        # It works on one call of a connection at a time, so slow reads need many connections.
        connections = IN_FLIGHT if self.delay else 8
        count = int(self.last_rate.get(self.delay, 10_000 if self.delay else 100_000) * seconds)
        table = checked(["valkey-benchmark", "-h", "127.0.0.1", "-p", str(self.port), "--csv", "-t", op, "-r", str(self.rows),
                         "-n", str(count), "-c", str(connections), "-P", str(IN_FLIGHT // connections)], HOUR)
        self.last_rate[self.delay] = float(next(csv.DictReader(io.StringIO(table[table.index('"test"'):])))["rps"])
        return count, self.last_rate[self.delay]
