"""Every command has help with an example, and every example runs as it is printed.

client/cli/base/help.h says what an example may assume.
"""

import contextlib
import enum
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from buckets import Minio
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, GYRED, Cluster, free_ports, kv_pb2, run, wait_until
from losing import advised, begin_slow_rebalance, gyre, kill_for_good, living, put_keys, said, wait_status, wipe_store
from moving import add_node, change
from rotting import ALL, flip, key_of, largest, value_of
from terminal import Terminal

Given = enum.IntEnum("Given", "HEALTHY INTERRUPT NEW_NODE FOUR_MEMBERS DEAD_NODE ONE_NODE_LEFT REBALANCE LOST_STORES DAMAGE BUCKET",
                     start=0)
COMMANDS = [json.loads(line) for line in run([GYRE, "__help"]).stdout.splitlines()]
EXAMPLE_SECONDS = 180


def examples(*givens):
    """In the order of the commands. What two commands share comes once."""
    return list(dict.fromkeys(each["commands"] for command in COMMANDS for each in command["examples"] if each["given"] in givens))


def faults_of(command):
    faults = []
    if command["runs"] and not command["examples"]:
        faults.append("no example")
    call = r"\bgyre (-k \S+ )?" + command["name"].partition(" ")[2]
    faults += [f"not its example: {each['commands']}" for each in command["examples"] if not re.search(call, each["commands"])]
    faults += [f"no test sets up {each['given']}" for each in command["examples"] if each["given"] >= len(Given)]
    if not re.fullmatch("[A-Z].{0,78}[^.]", command["summary"]):
        faults.append("no sentence")
    faults += [f"not described: {name}" for name, meaning in command["parameters"].items()
               if not meaning[:1].isupper() or re.search(" (U?INT|FLOAT)", name)]
    return faults


def named(index, zone):
    return {"node": {"name": f"node-{index}", "zone": zone}}


@contextlib.contextmanager
def example_cluster():
    cluster = Cluster(3)
    for node, zone in zip(cluster.nodes, "abc"):
        node.write_config(3, [each.peer_address for each in cluster.nodes], named(node.index, zone))
    with cluster:
        cluster.create_keyspace("locks", n=3, conflict="linearizable")
        cluster.create_keyspace("orders", n=3, partition_until=b"/")
        first = cluster.nodes[0]
        first.put(b"greeting", b"hello", w=ALL)
        first.put(b"customer42/2026-01-05", b"tea", keyspace="orders", w=ALL)
        first.put(b"leader", b"ada", keyspace="locks")
        context = first.put(b"cart", b"", w=ALL).context
        for value in (b"milk", b"eggs"):
            first.put(b"cart", value, context=context, w=ALL)
        yield cluster


class Shell:
    """Runs examples in `home`, with the programs under test first in the PATH."""

    def __init__(self, home, endpoints, **variables):
        self.home = home
        self.environment = {**{name: value for name, value in ENVIRONMENT.items() if not name.startswith("XDG_")}, **variables,
                            "HOME": home, "GYRE_ENDPOINTS": endpoints, "PATH": f"{os.path.dirname(GYRE)}:{os.environ['PATH']}"}

    def _words(self, script):
        return ["env", "--default-signal=INT", "-C", self.home, "bash", "-e", "-o", "pipefail", "-c", script]

    def run(self, script):
        return run(self._words(script), seconds=EXAMPLE_SECONDS, environment=self.environment)

    def must(self, script):
        result = self.run(script)
        assert result.code == 0, f"{script}: {result}"

    @contextlib.contextmanager
    def started(self, command, **streams):
        with subprocess.Popen([*DIE_WITH_PARENT, *self._words("exec " + command)], stdin=subprocess.DEVNULL, env=self.environment,
                              **streams) as process:
            try:
                yield process
            finally:
                process.kill()


def shell_of(cluster, **variables):
    return Shell(cluster.directory, cluster.endpoints(living(cluster)), **variables)


class Pages(unittest.TestCase):
    def page(self, *words):
        result = run(words)
        self.assertEqual(result.code, 0, result)
        self.assertEqual([line for line in result.stdout.decode().splitlines() if len(line) > 100], [])
        return " ".join(result.stdout.decode().split())

    def test_every_command_is_explained(self):
        self.assertGreater(len(COMMANDS), 50)
        pages = {}
        for command in COMMANDS:
            with self.subTest(command["name"]):
                page = pages[command["name"]] = self.page(GYRE, *command["name"].split()[1:], "--help")
                for part in [*map(" ".join, command["parameters"].items()), *(each["commands"] for each in command["examples"])]:
                    self.assertIn(" ".join(part.split()), page)
                parent, _, name = command["name"].rpartition(" ")
                if parent:
                    self.assertEqual(pages[parent].count(f" {name} {command['summary']} "), 1)
                self.assertEqual(faults_of(command), [])

    def test_a_command_without_help_is_noticed(self):
        self.assertEqual(faults_of({"name": "gyre new", "summary": "", "runs": True, "parameters": {"--x": ""}, "examples": []}),
                         ["no example", "no sentence", "not described: --x"])

    def test_topics(self):
        manual = run([GYRE, "__man"]).stdout.decode()
        self.assertEqual(re.findall(r" (\d) [A-Z]", self.page(GYRE, "help", "exit-codes")), list("01234567"))
        self.assertIn('.SH "EXIT CODES"', manual)
        self.assertIn("gyre put greeting hello", manual)
        environment = self.page(GYRE, "help", "environment")
        for option in re.findall(r"--(\w+) [A-Z]", " ".join(COMMANDS[0]["parameters"])):
            self.assertIn(f"GYRE_{option.upper()} ", environment)
            self.assertIn(f"GYRE_{option.upper()}", manual)


class OnOneCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(example_cluster())
        for _ in range(2):
            said(cls.cluster, "cluster", "backup", "backups")

    def test_examples(self):
        self.assertEqual(self.cluster.nodes[0].values(b"cart"), [b"eggs", b"milk"])
        for script in examples(Given.HEALTHY):
            with self.subTest(script):
                shell_of(self.cluster).must(script)
        self.assertEqual(self.cluster.nodes[0].values(b"cart"), [b"milk, eggs"])

    def test_examples_that_run_until_interrupted(self):
        for command in examples(Given.INTERRUPT):
            with self.subTest(command), tempfile.TemporaryFile() as out, shell_of(self.cluster).started(command, stdout=out) as process:
                wait_until("it prints", lambda out=out: os.fstat(out.fileno()).st_size)
                self.assertIsNone(process.poll())
                process.send_signal(signal.SIGINT)
                self.assertIn(process.wait(30), (0, -signal.SIGINT))

    @unittest.skipUnless(shutil.which("minio"), "there is no minio here")
    def test_examples_with_a_bucket(self):
        with Minio() as minio:
            for script in examples(Given.BUCKET):
                shell_of(self.cluster, **minio.environment).must(script)

    def test_tables_fit_a_terminal(self):
        for words, shown in ((["locate", "greeting"], r"primary +node-2 "),
                             (["backups", "list", f"{self.cluster.directory}/backups", "--keyspaces"], r"CONSISTENT(?s:.*)\d (Ki)?B"),
                             (["bench", "--keys", "5", "--seconds", "0.1", "--histogram"], r"Latency +\d+\.\d+ ms")):
            with contextlib.closing(Terminal([GYRE, *words], shell_of(self.cluster).environment)) as terminal:
                text, code = terminal.read()
            self.assertEqual((code, [line for line in text.splitlines() if len(line) > 100]), (0, []), text)
            self.assertRegex(text, shown)

    def test_the_trial_of_bench_leaves_all_keys_as_they_were(self):
        node = self.cluster.nodes[0]
        self.cluster.create_keyspace("used", n=3)
        node.put(b"bench-000000000", b"mine", keyspace="used", w=ALL)
        report = json.loads(said(self.cluster, *"-k used -o json --timeout 1m bench --keys 20 --in-flight 4 --seconds 0.2".split()))
        self.assertEqual((report["op"], report["errors"]), ("mixed", {}))
        self.assertEqual(said(self.cluster, "-k", "used", "scan"), "bench-000000000\tmine\n")
        with shell_of(self.cluster).started("gyre -k used bench --keys 1 --rate 5 --seconds 60"):
            row, = wait_until("it has written", lambda: node.scan(keyspace="used", prefix=b"gyre-"))
        self.assertNotEqual(row.values[0].expires_at_ms, 0)


class OnClustersOfTheirOwn(unittest.TestCase):
    def run_each(self, given, prepare):
        for script in examples(given):
            with self.subTest(script), example_cluster() as cluster:
                prepare(cluster)
                shell_of(cluster).must(script)

    def test_a_new_node(self):
        self.run_each(Given.NEW_NODE, lambda cluster: add_node(cluster, named(4, "c")))

    def test_four_members(self):
        self.run_each(Given.FOUR_MEMBERS, lambda cluster: change(cluster, "--add", add_node(cluster, named(4, "c")).address))

    def test_a_dead_node(self):
        def prepare(cluster):
            kill_for_good(cluster, cluster.nodes[2])
            add_node(cluster, named(4, "c"))
        self.run_each(Given.DEAD_NODE, prepare)

    def test_one_node_left(self):
        self.run_each(Given.ONE_NODE_LEFT, lambda cluster: kill_for_good(cluster, *cluster.nodes[1:]))

    def test_a_rebalance(self):
        def prepare(cluster):
            put_keys(cluster.nodes[0], "moving", 2000)
            begin_slow_rebalance(cluster)
        self.run_each(Given.REBALANCE, prepare)

    def test_lost_stores(self):
        def prepare(cluster):
            lost = cluster.nodes[1:]
            cluster.kill_all(lost)
            for node in lost:
                wipe_store(node)
                node.start()
            wait_status(cluster, "it advises the way out", lambda now: "accept-loss" in advised(now))
        self.run_each(Given.LOST_STORES, prepare)

    def test_damage(self):
        def prepare(cluster):
            sick = cluster.nodes[1]
            cluster.create_keyspace("single", n=1)
            sick.session([{"put": kv_pb2.PutRequest(keyspace="single", key=key_of(i), value=value_of(i))} for i in range(2000)])
            said(cluster, "node", "compact", "--node", "node-2")
            sick.stop()
            flip(largest(sick, ".sst"), 0.5)
            cluster.start()
            self.assertEqual(gyre(cluster, "node", "verify", "--node", "node-2").code, 1)
            wait_status(cluster, "it advises the way out", lambda now: "accept-damage" in advised(now))
        self.run_each(Given.DAMAGE, prepare)

    def test_gyred_starts_and_joins_a_node(self):
        """Only the ports differ from the help's, because other tests run beside this one."""
        ports = dict(zip(("7400", "7401", "7402", "7410", "7411", "7412"), free_ports(6)))
        text = run([GYRED, "--help"]).stdout.decode().partition("Examples:\n")[2].partition("\nSettings:")[0]
        text = re.sub(r"\b74\d\d\b", lambda port: str(ports[port[0]]), text)
        *starts, join = re.split(r"  # .*\n", text)[1:]
        self.assertEqual(len(starts), 2)
        home = self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-"))
        listen = {f"GYRE_LISTEN_{name}": f"127.0.0.1:{port}" for name, port in zip(("CLIENT", "PEER", "HTTP"), ports.values())}
        shell = Shell(home, listen["GYRE_LISTEN_CLIENT"], **listen)

        def nodes():
            return json.loads(shell.run("gyre cluster status -o json").stdout or "{}").get("nodes", [])

        for count, start in enumerate(starts, 1):
            self.enterContext(shell.started(start, stderr=subprocess.DEVNULL))
            wait_until("the status lists it", lambda count=count: [node["state"] for node in nodes()] == ["up"] * count)
        shell.must(join)
        self.assertEqual({node["name"] for node in nodes() if node["member"]}, {"node-1", "node-2"})


if __name__ == "__main__":
    unittest.main()
