"""The systems that tests/bench/run measures: how each is started, loaded and watched.

Each keeps three copies of a key. `durability` is "disk", where whoever acknowledges has synced what it acknowledges to its
disk, or "memory", where nobody waits for a disk.
"""

import csv
import io
import itertools
import json
import os
import resource
import subprocess

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, free_ports, run, wait_until
from usage import processor_seconds, resident_mib

KEYS = 100_000
VALUE_BYTES = 100
PATIENCE = 120.0  # seconds beyond those of a measurement


def op_and_keys(op):
    """The operation hot is conditional puts of one key."""
    return ("cas", "1") if op == "hot" else (op, str(KEYS))


def checked(arguments, seconds=PATIENCE):
    result = run(arguments, seconds=seconds)
    if result.code != 0:
        raise AssertionError(f"{arguments}: {result}")
    return result.stdout.decode()


class System:
    """Processes that serve together; a context manager that ends them."""

    def __init__(self, directory):
        self.directory = directory
        self.processes = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()

    def spawn(self, arguments, name):
        home = os.path.join(self.directory, name)
        os.makedirs(home)
        with open(home + ".log", "wb") as log:
            self.processes.append(subprocess.Popen([*DIE_WITH_PARENT, *arguments], cwd=home, stdin=subprocess.DEVNULL,
                                                   stdout=log, stderr=log, env=ENVIRONMENT))

    def pids(self):
        return [process.pid for process in self.processes]

    def processor_seconds(self):
        """What the servers, and the load generators that ended, have used of the machine's processors so far."""
        clients = resource.getrusage(resource.RUSAGE_CHILDREN)
        return processor_seconds(self.pids()) + clients.ru_utime + clients.ru_stime

    def bytes_written(self):
        total = 0
        for pid in self.pids():
            with open(f"/proc/{pid}/io", encoding="utf-8") as lines:
                total += next(int(line.split()[1]) for line in lines if line.startswith("write_bytes:"))
        return total

    def measure(self, op, in_flight, seconds, rate=0):
        """One run of its load generator, with what an operation cost. With a rate so many begin in a second, whether those
        before have ended or not, and latency counts from then."""
        processor, written = self.processor_seconds(), self.bytes_written()
        result = self.load(op, in_flight, seconds, rate)
        result["processor_us"] = 1e6 * (self.processor_seconds() - processor) / result["operations"]
        result["written"] = (self.bytes_written() - written) / (result["operations"] * VALUE_BYTES)
        result["resident_mib"] = sum(map(resident_mib, self.pids()))  # each system keeps the same three copies
        return result


class Gyre(System):
    """N=3, W=2, R=2, siblings kept."""

    name = "gyre"

    def __init__(self, directory, durability):
        super().__init__(directory)
        self.cluster = Cluster(3, settings={"storage": {"durability": durability}})
        self.runs = itertools.count()
        self.through = []  # a command that runs the load generator

    def __enter__(self):
        self.cluster.__enter__()
        return self

    def __exit__(self, *exception):
        self.cluster.__exit__(*exception)

    def pids(self):
        return [node.process.pid for node in self.cluster.nodes]

    def load(self, op, in_flight, seconds, rate=0):
        if in_flight == 1 and not rate and op in ("put", "get"):  # an application would block, which costs a thread switch
            return json.loads(checked([*self.through, os.environ["BLOCKING_LOAD"], op, str(seconds), str(KEYS), str(VALUE_BYTES),
                                       *(node.address for node in self.cluster.nodes)], seconds + PATIENCE))
        pace = ["--rate", str(rate)] if rate else []
        op, keys = op_and_keys(op)
        keyspace = f"exact{next(self.runs)}" if op == "cas" else "default"
        if op == "cas":  # keys are absent at first
            self.cluster.create_keyspace(keyspace, n=3, conflict="linearizable")
        result = json.loads(checked([*self.through, GYRE, "--endpoints", self.cluster.endpoints(), "-k", keyspace, "-o", "json", "bench",
                                     "--op", op, "--keys", keys, "--value-bytes", str(VALUE_BYTES), "--in-flight", str(in_flight),
                                     "--seconds", str(seconds), *pace], seconds + PATIENCE))
        result["errors"] = sum(result["errors"].values())
        return result


class Before(Gyre):
    """Another gyred, which GYRED_BEFORE names."""

    name = "before"

    def __enter__(self):
        for node in self.cluster.nodes:
            node.program = os.environ["GYRED_BEFORE"]
        return super().__enter__()


class Unary(Gyre):
    """One gRPC call for each operation, as in the languages without an SDK."""

    name = "unary"

    def load(self, op, in_flight, seconds, rate=0):
        return json.loads(checked([*self.through, os.environ["UNARY_LOAD"], "gyre-" + op, str(in_flight), str(seconds), str(rate),
                                   str(KEYS), str(VALUE_BYTES), *(node.address for node in self.cluster.nodes)], seconds + PATIENCE))


class Etcd(System):
    """Three members; gets are linearizable."""

    name = "etcd"

    def __init__(self, directory, network=None):
        """With a `network`, member i runs on its host i + 1."""
        super().__init__(directory)
        self.network = network

    def __enter__(self):
        print(checked(["etcd", "--version"]).splitlines()[0], flush=True)
        ports = free_ports(6)
        hosts = [self.network.address(i + 1) if self.network else "127.0.0.1" for i in range(3)]
        self.endpoints = [f"{host}:{port}" for host, port in zip(hosts, ports[:3])]
        peers = [f"http://{host}:{port}" for host, port in zip(hosts, ports[3:])]
        members = ",".join(f"etcd{i}={peer}" for i, peer in enumerate(peers))
        for i, (client, peer) in enumerate(zip(self.endpoints, peers)):
            self.spawn([*(self.network.on(i + 1) if self.network else []),
                        "etcd", "--name", f"etcd{i}", "--data-dir", "data", "--initial-cluster", members,
                        "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
                        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer], f"etcd{i}")
        wait_until("etcd serves", lambda: self.load("put", 1, 1)["errors"] == 0)
        return self

    def load(self, op, in_flight, seconds, rate=0):
        op, keys = op_and_keys(op)
        return json.loads(checked([os.environ["UNARY_LOAD"], op, str(in_flight), str(seconds), str(rate), keys,
                                   str(VALUE_BYTES), *self.endpoints], seconds + PATIENCE))


class Redis(System):
    """Three masters with two replicas each. A master acknowledges before its replicas have a write."""

    name = "redis"

    def __init__(self, directory, durability):
        super().__init__(directory)
        self.sync = {"disk": "always", "memory": "everysec"}[durability]
        self.rates = {}  # by operation, of the last run: the generator is told a number of calls and no time

    def __enter__(self):
        # Its bus listens 10,000 above each port.
        self.ports = free_ports(9)
        for port in self.ports:
            self.spawn(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--cluster-enabled", "yes", "--save", "",
                        "--appendonly", "yes", "--appendfsync", self.sync], f"redis{port}")
        addresses = [f"127.0.0.1:{port}" for port in self.ports]
        wait_until("Redis answers", lambda: all(run(["redis-cli", "-p", str(port), "ping"]).code == 0 for port in self.ports))
        checked(["redis-cli", "--cluster", "create", *addresses, "--cluster-replicas", "2", "--cluster-yes"])
        wait_until("Redis Cluster serves", lambda: self._in_order())
        return self

    def _in_order(self):
        return all("cluster_state:ok" in checked(["redis-cli", "-p", str(port), "cluster", "info"]) for port in self.ports)

    def load(self, op, in_flight, seconds, rate=0):
        if rate:
            raise ValueError("redis-benchmark knows no rate")
        operation = {"put": "set", "get": "get"}[op]
        operations = int(self.rates.get(op, 20_000) * seconds)
        table = checked(["redis-benchmark", "-p", str(self.ports[0]), "--cluster", "--csv", "-t", operation, "-c", str(in_flight),
                         "-n", str(operations), "-d", str(VALUE_BYTES), "-r", str(KEYS)], 10 * seconds + PATIENCE)
        lines = table[table.index('"test"'):]
        row = next(csv.DictReader(io.StringIO(lines)))
        self.rates[op] = float(row["rps"])
        return {"op": op, "in_flight": in_flight, "operations": operations, "ops_per_second": float(row["rps"]), "errors": 0,
                "latency_us": {"p50": 1000 * float(row["p50_latency_ms"]), "p99": 1000 * float(row["p99_latency_ms"])}}


PEERS = {"etcd": lambda directory, durability: Etcd(directory), "redis": Redis, "unary": Unary}
if "GYRED_BEFORE" in os.environ:
    PEERS["before"] = Before
