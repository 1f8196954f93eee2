"""Five TLS nodes with default settings serve the SDK and both gateways, beside faults, backups and rebalances.

soak_verdict.py checks that no promise was broken, and that memory, file descriptors and disk space level off.
Exit 0: passed, 1: failed, 2: too little happened to tell, 77: it cannot run here."""
# mypy: allow-untyped-calls

import argparse
import collections
import concurrent.futures
import contextlib
import gc
import itertools
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections.abc import Callable, Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path += [os.path.join(HERE, "..", "harness"), os.path.join(HERE, "..", "bench", "scripts")]

import campaign  # noqa: E402  # It enters the namespaces, so it comes first.
import checks  # noqa: E402
import dynamodb  # noqa: E402
import plain  # noqa: E402
from cluster import DIE_WITH_PARENT, ENVIRONMENT, run, wait_until  # noqa: E402
from disks import Disks  # noqa: E402
from faults import KINDS, Until, World, lasting  # noqa: E402
from fronts import Front, Unsigned, table  # noqa: E402
from http_gateway import Gateway  # noqa: E402
from moving import change, id_of, wait_converged  # noqa: E402
from network import Network  # noqa: E402
from secured import CERTS, Authority, SecuredCluster  # noqa: E402
from soak_load import CHURN_BYTES, COLD, HOT_KEYS, KEYSPACES, DynamoDbClient, HttpClient  # noqa: E402
from soak_plot import plot  # noqa: E402
from soak_verdict import DESCRIPTORS, DISK, MEMORY, SAMPLES_MIN, Fault, Ledger, levels, shortcomings, verdict  # noqa: E402
from usage import resident_mib  # noqa: E402

NODES = 5
LASTING = 2  # So many nodes never restart, because a restart would hide a leak.
SAMPLES = 540
LEAD_SECONDS = 0.5  # from the start of a backup or rebalance to its fault
PAUSE_SECONDS = 0.1  # between a client's steps, on average
PLAIN = ("put", "delete", "get")
CLIENTS = {"SDK": PLAIN, "HTTP": (*PLAIN, "compare-and-set"), "churn": PLAIN, "DynamoDB": ("GetItem", "UpdateItem", "PutItem")}


class EarlierAuthority(Authority):
    """Its certificates are an hour old, so that a node whose clock is behind accepts them."""

    def __init__(self, clock_library: str | None) -> None:
        self.through = ["env", f"LD_PRELOAD={clock_library}", "CLOCK_OFFSET_SECONDS=-3600"] if clock_library else []
        super().__init__()

    def make(self, *arguments: str) -> None:
        result = run([*self.through, CERTS, self.directory, *arguments])
        assert result.code == 0, result


def disk_mib(directory: str) -> float:
    blocks = 0
    for folder, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                blocks += os.stat(os.path.join(folder, name)).st_blocks
    return blocks / 2048


class Soak:
    def __init__(self, options: argparse.Namespace, world: World, stack: contextlib.ExitStack) -> None:
        """Starts the gateways, and writes the cold keys."""
        self.options, self.world, self.cluster = options, world, world.cluster
        self.ledger = Ledger()
        self.ids = [id_of(node) for node in world.nodes]
        self.heavy: str | None = None  # the node whose weight is raised
        self.tls = self.cluster.authority.flags(self.cluster.authority.user("client", "soak"))
        self.cluster.create_keyspace("linearizable", n=3, conflict="linearizable")
        self.gateway = stack.enter_context(Gateway(self.cluster, *self.tls))
        self.front = stack.enter_context(Front(self.cluster, *self.tls, "--allow-insecure"))
        self.pids = {"HTTP": self.gateway.process.pid, "DynamoDB": self.front.process.pid}
        self.tasks: list[concurrent.futures.Future[None]] = []
        Unsigned(self.front.port).must(
            "CreateTable", **table("things", ("kind", "id"), dynamodb.INDEXES, kind="S", id="N", color="S", shade="S"))
        writer = self.http_client("HTTP", "cold")
        assert all(writer.plain("put", key) for key in COLD), writer.calls[-1]

    def http_client(self, client: str, name: str) -> HttpClient:
        return HttpClient(self.gateway, self.ledger, client, name, self.options.seed)

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        ended = threading.Event()

        def repeat(step: Callable[[], None], seconds: float) -> None:
            due = time.monotonic()
            while not ended.wait(due - time.monotonic()):
                due = time.monotonic() + seconds
                step()

        steps = []
        for number in range(2):
            steps += [(self.http_client("HTTP", f"http-{number}").mix, PAUSE_SECONDS),
                      (self.http_client("HTTP", f"count-{number}").count, 3 * PAUSE_SECONDS),
                      (self.http_client("churn", f"churn-{number}").churn, 2 * CHURN_BYTES / (1 << 20) / self.options.churn),
                      (DynamoDbClient(self.front, self.ledger, number, self.options.seed).mix, 2 * PAUSE_SECONDS)]
        command = [*DIE_WITH_PARENT, plain.CLIENTS, str(self.options.seed), str(HOT_KEYS), str(round(2000 * PAUSE_SECONDS)),
                   ",".join(KEYSPACES), *(node.address for node in self.world.nodes)]
        environment = {**ENVIRONMENT, **dict(zip(("GYRE_CA", "GYRE_CERT", "GYRE_KEY"), self.tls[1::2]))}
        with (tempfile.TemporaryFile("w+") as lines, concurrent.futures.ThreadPoolExecutor(len(steps)) as pool,
              subprocess.Popen(command, stdin=subprocess.PIPE, stdout=lines, env=environment) as self.sdk):
            self.pids["SDK"] = self.sdk.pid
            self.ledger.start = time.monotonic()
            self.tasks += [pool.submit(repeat, *step) for step in steps]
            try:
                yield
            finally:
                self.ledger.end = time.monotonic()
                ended.set()
                self.sdk.communicate(timeout=60)
                lines.seek(0)
                self.ledger.calls["SDK"] = [plain.parse(line) for line in lines if line.endswith("\n")]
        assert self.sdk.returncode == 0, f"the SDK's clients ended with {self.sdk.returncode}"

    def backup(self, chance: random.Random) -> None:
        time.sleep(chance.uniform(0, 2 * LEAD_SECONDS))  # It is quick, so the fault may come before, during or after it.
        repository = os.path.join(self.cluster.directory, "backups")
        result = self.cluster.cli("cluster", "backup", repository, "--skip-down", "--wait", "1m", "--keep", "2", "--keep-for", "0s",
                                  seconds=600)
        self.note_chore("backup", "" if result.code == 0 else repr(result))
        if result.code == 0:
            result = self.cluster.cli("backups", "check", repository, seconds=600, nodes=[])
            assert result.code == 0, f"a backup is damaged: {result}"

    def rebalance(self, chance: random.Random) -> None:
        """Doubles one node's weight, and resets the others'. A fault may make the cluster refuse the plan, but not hang."""
        self.heavy = chance.choice([each for each in self.ids[LASTING:] if each != self.heavy])
        weights = [word for each in self.ids for word in ("--weight", f"{each}={1 + (each == self.heavy)}")]
        try:
            change(self.cluster, *weights, seconds=600)
        except AssertionError as error:
            if str(error).startswith("not ended"):
                raise
            self.note_chore("rebalance", str(error))
        else:
            self.note_chore("rebalance", "")

    def note_chore(self, chore: str, error: str) -> None:
        self.ledger.chores.setdefault(chore, []).append(not error)
        self.world.note(f"{chore}: {error or 'done'}")

    def schedule(self, kinds: list[str], count: int, operator: concurrent.futures.Executor) -> Iterator[Until]:
        """One fault in the middle of each interval. Just before every second one, a backup or a rebalance begins."""
        chance, end = random.Random(self.options.seed), self.ledger.start + 60 * self.options.minutes
        deck = (kind for _ in itertools.count() for kind in chance.sample(kinds, len(kinds)))
        for number, kind, chore in zip(range(count), deck, itertools.cycle((self.backup, None, self.rebalance, None))):
            yield lasting(max(0, self.ledger.start + (number + 0.5) * self.options.interval - time.monotonic()))
            if time.monotonic() > end:
                break
            if chore:
                self.tasks.append(operator.submit(chore, random.Random(chance.random())))
                yield lasting(LEAD_SECONDS)
            start = time.monotonic()
            yield from self.world.strike(kind, chance, self.world.nodes[0 if kind == "pause" else LASTING:])
            self.ledger.faults.append(Fault(kind, start, time.monotonic()))
        yield lasting(max(0, end - time.monotonic()))

    def sample(self) -> None:
        now, nodes = time.monotonic(), {f"node {node.index}": node for node in self.world.nodes}
        pids = {**{name: node.process.pid for name, node in nodes.items() if node not in self.world.down}, **self.pids}
        amounts = {MEMORY: {name: resident_mib(pid) for name, pid in pids.items()},
                   DESCRIPTORS: {name: len(os.listdir(f"/proc/{pid}/fd")) for name, pid in pids.items()},
                   DISK: {name: disk_mib(node.data_dir) for name, node in nodes.items()}}
        for resource, of in amounts.items():
            # A node that restarts has no level of its own, but it must not outgrow the others.
            of["largest node"] = max(of[name] for name in nodes if name in of)
            for name in of:
                if name not in list(nodes)[LASTING:]:
                    self.ledger.samples[resource][name].append((now, of[name]))

    def check_running(self) -> None:
        self.world.check()
        self.gateway.check_running()
        self.front.check_running()
        assert not self.sdk.poll(), f"the SDK's clients ended with {self.sdk.returncode}"
        for task in self.tasks:
            if task.done():
                task.result()

    def play(self, kinds: list[str], count: int) -> None:
        with concurrent.futures.ThreadPoolExecutor(1) as operator, self.load():
            sampled = 0.0
            for fact in self.schedule(kinds, count, operator):
                while not fact.check():
                    self.check_running()
                    if time.monotonic() > sampled + max(1, 60 * self.options.minutes / SAMPLES):
                        sampled = time.monotonic()
                        self.sample()
                    time.sleep(0.05)
        self.check_running()

    def read_all(self) -> list[str]:
        """Once the replicas are equal, reads each key that was ever used. Returns what is wrong with the indexes."""
        self.cluster.wait_connected(seconds=campaign.CONVERGED_SECONDS)
        wait_converged(self.cluster, seconds=campaign.CONVERGED_SECONDS)
        checks.wait_equal(self.world.nodes)
        reader, front = self.http_client("HTTP", "last"), Unsigned(self.front.port)
        for key in {call.key for calls in self.ledger.calls.values() for call in calls if call.kind in PLAIN}:
            wait_until(f"{key} can be read", lambda: reader.plain("get", key))
        for key in self.ledger.counters:
            if key.startswith("things/"):
                reply = front.must("GetItem", TableName="things", Key={"kind": {"S": "counter"}, "id": {"N": key.partition("/")[2]}})
                self.ledger.finals[key] = int(reply["Item"]["n"]["N"]) if "Item" in reply else 0
            else:
                self.ledger.finals[key] = wait_until(f"{key} can be read", lambda: reader.read_counter(key))[0]
        return list(dynamodb.index_faults(front))


def print_table(ledger: Ledger) -> None:
    print("faults: " + ", ".join(f"{name} {sum(fault.kind == kind for fault in ledger.faults)}" for kind, name in KINDS.items()))
    print(*(f"{sum(done)} of {len(done)} {chore}s" for chore, done in ledger.chores.items()), f"{ledger.churned_mib:.0f} MiB of churn",
          sep=", ")
    print(f"\n{'calls':28}{'ok':>9}{'refused':>9}{'unknown':>9}")
    for client, calls in sorted(ledger.calls.items()):
        counts = collections.Counter((call.kind, call.outcome) for call in calls)
        for kind in sorted({kind for kind, _ in counts}):
            print(f"{client + ', ' + kind:28}" + "".join(f"{counts[kind, outcome]:9}" for outcome in ("ok", "refused", "unknown")))
    for resource, processes in ledger.samples.items():
        print(f"\n{resource + ', by third':28}")
        for process, samples in processes.items():
            if len(samples) >= SAMPLES_MIN:
                print(f"{process:28}" + "".join(f"{level:9.0f}" for level in levels(samples)))


def run_soak(options: argparse.Namespace, stack: contextlib.ExitStack) -> int:
    hosts = Network(NODES)
    library, reason = campaign.build_clock(stack.enter_context(tempfile.TemporaryDirectory()))
    possible, skipped = campaign.without_what_is_missing(dict.fromkeys(KINDS, 1), hosts, library, reason)
    kinds, count = [kind for kind in KINDS if possible[kind]], int(60 * options.minutes / options.interval)
    disks = stack.enter_context(Disks(NODES))
    cluster = stack.enter_context(SecuredCluster(
        NODES, permissions=["soak * read+write+delete+scan+manage"], authority=EarlierAuthority(library),
        data_dirs=[os.path.join(path, "data") for path in disks.paths], network=hosts).named())
    log = stack.enter_context(open(os.path.join(cluster.directory, "faults.log"), "w", encoding="utf-8"))

    def note(what: str) -> None:
        """With the time of the nodes' logs, and that of the ledger."""
        for file in (sys.stdout, log):
            print(f"{time.strftime('%H:%M:%S', time.gmtime())} ({time.monotonic():.1f}) {what}", file=file, flush=True)

    world = World(cluster, disks, hosts, options.seed, note, library)
    soak = Soak(options, world, stack)
    ledger = soak.ledger
    try:
        soak.play(kinds, count)
        defects = soak.read_all()
    except Exception:  # The ledger and the plot may explain it.
        defects = [traceback.format_exc()]
    print_table(ledger)
    options.plot.parent.mkdir(parents=True, exist_ok=True)
    options.plot.write_text(plot(ledger) + "\n")
    code, reasons = verdict(ledger, defects, shortcomings(ledger, CLIENTS, kinds, count) + campaign.faults_without_effect(world))
    print("", *reasons[:20], f"the plot is {options.plot}", sep="\n")
    if code == 1:
        with open(os.path.join(campaign.keep(cluster, disks, options.seed), "history"), "w", encoding="utf-8") as history:
            history.writelines(f"{client} {call}\n" for client, calls in ledger.calls.items() for call in calls)
            history.writelines(f"{key} {each}\n" for key, operations in ledger.counters.items() for each in operations)
    skips = "".join(f"; skipped {KINDS[kind]} ({why})" for kind, why in skipped.items())
    print(f"seed {options.seed}: {('passed', 'FAILED', 'invalid')[code]}{skips}")
    return code


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--minutes", type=float, default=90)
    parser.add_argument("--interval", type=float, default=60, help="seconds from one fault to the next")
    parser.add_argument("--churn", type=float, default=0.5, help="MiB a second that are put and soon deleted")
    parser.add_argument("--plot", type=pathlib.Path, default="build/soak.svg")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that all is cleaned up
    gc.disable()  # Walking the growing ledger would stall the clients, and look like latency.
    with contextlib.ExitStack() as stack:
        code = run_soak(options, stack)
    return code


if __name__ == "__main__":
    sys.exit(main())
