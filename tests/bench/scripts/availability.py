"""Measures what an application notices of faults on three nodes, beside etcd. tests/bench/AVAILABILITY.md has the method.

Usage: tests/bench/availability [SCENARIO...] [OPTION...]

kill:       each node in turn gets SIGKILL.
hang:       each node in turn is stopped for 6 s.
pauses:     each node in turn is stopped for half of each second, six times.
slow-disk:  for 6 s, each sync of one node takes 400 ms longer.
restart:    a rolling restart.
refill:     one node loses its store, with --rows keys.
rebalance:  a fourth node is added, with --rows keys.

These run only if they are named:
none:       no fault, to see whether the machine is quiet enough.
locks:      30 locks with a TTL of 5 s, while each node in turn is stopped for 6 s.
overload:   twice the measured capacity for 8 s, in one keyspace after the other.
distance:   100 calls a second with a timeout of 5 s, and a delay on the links of clients and nodes.

So do these, or all seven if `sick` is named. They need root, and hit the client's preferred node for 10 s:
full-disk:      less space is free than the reserve.
large-packets:  packets of over 1,400 bytes to its peers are lost. Values have 2,000 bytes.
isolated:       it loses its peers, but not its clients.
slow-link:      all its packets are delayed by 100 ms each way.
packet-loss:    20 % of its packets are lost each way.
hung-disk:      its syncs do not return.
starved:        it gets 2 % of a core.
"""

import argparse
import contextlib
import functools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

import sick_nodes
from loaded import are_equal, gyre
from peers import Etcd, checked

import network
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRED, Cluster, free_ports, wait_until
from mounts import SmallDisks
from moving import add_node, change, id_of
from relays import Relays

PROGRAMS = pathlib.Path(GYRED).parent / "tests/bench"
KEYSPACES = ["siblings", "linearizable", "last-write-wins"]  # each is named after its conflict rule
CONTESTED = "contested"  # plain gRPC clients on the healthy nodes, which put the same linearizable keys
SETTINGS = {"storage": {"memory": "1GiB"}}  # the nodes share one machine
SECONDS_BEFORE, FAULT_SECONDS, SECONDS_AFTER = 2, 6, 4
ROW = "{:<10} {:<16} {:>6} {:>8} {:>8} {:>8} {:>8} {:>8} {:>9} {:>9} {:>11} {:>7}"
HEADER = ROW.format("scenario", "system", "node", "calls", "failed", "deletes", ">150 ms", "both, %", "p99.9 ms", "attempts", "successes/s",
                    "lag ms")
SICK_SECONDS, SECONDS_TO_ADAPT = 10, 2
SICK_ROW = "{:<14} {:<26} {:>5} {:>7} {:>7} {:>11} {:>12} {:>7}"
SICK_HEADER = SICK_ROW.format("scenario", "system", "rate", "calls", "failed", "late calls", "late failed", "lag ms")


def run_clients(commands, during, environment=ENVIRONMENT):
    """Runs the load generators while `during` runs, and returns their results under the keys of `commands`.

    `during` receives the address of the node to which the first generator sends its puts.
    """
    with contextlib.ExitStack() as stack:
        clients = {}
        for name, command in commands.items():
            clients[name] = stack.enter_context(subprocess.Popen(
                [*DIE_WITH_PARENT, *map(str, command)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment))
            stack.callback(clients[name].kill)
        preferred = [client.stdout.readline().strip() for client in clients.values()]
        assert all(preferred), "a load generator could not start"
        for client in clients.values():
            print(file=client.stdin, flush=True)
        during(preferred[0])
        for client in clients.values():
            client.stdin.close()
        assert all(client.wait(60) == 0 for client in clients.values()), "a load generator has failed"
        return {name: json.load(client.stdout) for name, client in clients.items()}


def measure(options, label, systems, endpoints, during, rate=None, keys=1000, timeout_ms=300, value_bytes=100):
    """Runs one client for each system, all at once. `label` begins the names of the CSV files."""
    def command(system):
        program = {"etcd": [PROGRAMS / "availability_etcd"],
                   CONTESTED: [PROGRAMS / "availability_contested", "linearizable"]}.get(system, [options.load, system])
        csv = options.csv / f"{label}-{system}.csv" if options.csv else ""
        return [*program, (options.rate or 500) if rate is None else rate, keys, options.timeout_ms or timeout_ms, csv, *endpoints]

    return run_clients({system: command(system) for system in systems}, during, {**ENVIRONMENT, "VALUE_BYTES": str(value_bytes)})


def with_margins(fault):
    def during(preferred):
        time.sleep(SECONDS_BEFORE)
        fault(preferred)
        time.sleep(SECONDS_AFTER)
    return during


def bad_share(result):
    return (result["failed"] + result["slow"]) / result["calls"]


def success_rate(result):
    return round((result["calls"] - result["failed"]) / result["seconds"])


def report(scenario, results, node=""):
    for system, result in results.items():
        print(ROW.format(scenario, system, node, result["calls"], result["failed"], result["failed_deletes"], result["slow"],
                         f"{100 * bad_share(result):.2f}", result["p999_ms"], f"{result['attempts'] / result['calls']:.3f}",
                         success_rate(result), round(result["lag_ms"])), flush=True)


def addresses(cluster):
    return [node.advertised or node.address for node in cluster.nodes]


def node_at(cluster, address):
    return cluster.nodes[addresses(cluster).index(address)]


def wait_healthy(cluster):
    cluster.start()
    gyre(cluster, "cluster", "status", "--wait", "--max-wait", "5m")


@contextlib.contextmanager
def started(options, cluster=None):
    cluster = cluster or Cluster(3, SETTINGS)
    for node in cluster.nodes:
        node.program = options.gyred
    with cluster:
        for keyspace in KEYSPACES:
            cluster.create_keyspace(keyspace, n=3, conflict=keyspace)
        wait_healthy(cluster)
        yield cluster


def kill(process):
    process.kill()
    time.sleep(FAULT_SECONDS)


def hang(process, seconds=FAULT_SECONDS):
    process.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    process.send_signal(signal.SIGCONT)


def pauses(process):
    for _ in range(FAULT_SECONDS):
        hang(process, 0.5)
        time.sleep(0.5)


def hit_each_node(fault, options):
    name, rounds = fault.__name__, {}
    with started(options, Cluster(options.cluster_size, SETTINGS)) as cluster:
        for repeat in range(options.repeat):
            for index in options.nodes or range(1, options.cluster_size + 1):
                during = with_margins(lambda _: fault(cluster.nodes[index - 1].process))
                label = f"{name}-{index}" + (f".{repeat + 1}" if repeat else "")
                results = rounds[index, repeat] = {}
                if options.keyspaces:
                    results |= measure(options, label, options.keyspaces, addresses(cluster), during)
                    wait_healthy(cluster)
                if CONTESTED in options.systems:
                    healthy = [address for number, address in enumerate(addresses(cluster), 1) if number != index]
                    results |= measure(options, label, [CONTESTED], healthy, during)
                    wait_healthy(cluster)
    for keyspace in results:
        worst = max(rounds, key=lambda each: (bad_share(rounds[each][keyspace]), rounds[each][keyspace]["p999_ms"]))
        report(name, {keyspace: rounds[worst][keyspace]}, worst[0])


def etcd_leader(etcd):
    members = json.loads(checked(["etcdctl", "--endpoints", ",".join(etcd.endpoints), "endpoint", "status", "-w", "json"]))
    return next(each["Endpoint"] for each in members if each["Status"]["leader"] == each["Status"]["header"]["member_id"])


def hit_etcd_leader(fault, options):
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        with contextlib.redirect_stdout(None):  # the version is printed once, above the table
            etcd = stack.enter_context(Etcd(directory))
        leader = etcd_leader(etcd)
        followers_first = sorted(etcd.endpoints, key=lambda endpoint: endpoint == leader)
        during = with_margins(lambda _: fault(etcd.processes[etcd.endpoints.index(leader)]))
        report(fault.__name__, measure(options, fault.__name__, ["etcd"], followers_first, during), "leader")


def measure_once(scenario, options, cluster, fault, **load):
    report(scenario, measure(options, scenario, options.keyspaces, addresses(cluster), with_margins(fault), **load))


def no_fault(options):
    with started(options) as cluster:
        measure_once("none", options, cluster, lambda _: None)


def slow_disk(options):
    def fault(preferred):
        switch = pathlib.Path(node_at(cluster, preferred).directory, "slow")
        switch.touch()
        time.sleep(FAULT_SECONDS)
        switch.unlink()

    cluster = Cluster(3, SETTINGS)
    for node in cluster.nodes:
        node.through = ["env", f"LD_PRELOAD={PROGRAMS}/libslow_syncs.so", f"SLOW_SYNCS_FILE={node.directory}/slow"]
    with started(options, cluster):
        measure_once("slow-disk", options, cluster, fault)


def restart(options):
    def fault(_):
        for node in cluster.nodes:
            claim = cluster.cli("cluster", "claim-stop", node.address, "--wait", seconds=120)
            assert claim.code == 0, claim
            node.stop()
            cluster.start()

    with started(options) as cluster:
        measure_once("restart", options, cluster, fault)


def load_rows(options, cluster):
    gyre(cluster, "bench", "--keys", options.rows, "--op", "get", "--load", "--in-flight", 2048, "--seconds", 0.001)
    wait_until("the replicas are equal", lambda: are_equal(cluster.nodes), 600)
    os.sync()


def refill(options):
    def fault(preferred):
        node = node_at(cluster, preferred)
        node.close()
        shutil.rmtree(os.path.join(node.data_dir, "store"))
        node.start()
        wait_until("the store is full", lambda: node.check_running() or node.http("/readyz")[0] == 200, 600)

    with started(options) as cluster:
        load_rows(options, cluster)
        measure_once("refill", options, cluster, fault)


def rebalance(options):
    def fault(_):
        change(cluster, "--add", id_of(add_node(cluster, SETTINGS, program=options.gyred)), seconds=600)

    with started(options) as cluster:
        load_rows(options, cluster)
        measure_once("rebalance", options, cluster, fault)


def locks(options):
    with started(options) as cluster:
        for index in options.nodes:
            command = [PROGRAMS / "availability_locks", "linearizable", *addresses(cluster)]
            result = run_clients({"locks": command}, with_margins(lambda _: hang(cluster.nodes[index - 1].process)))["locks"]
            print(f"locks      node {index} hung: {result['lost']} of {result['locks']} lost", flush=True)
            wait_healthy(cluster)


def overload(options):
    def load(label, keyspace, rate, seconds, **more):
        # A new cluster each time, so that a run with --rates starts from the same state as one without.
        with started(options) as cluster:
            results = measure(options, label, [keyspace], addresses(cluster), lambda _: time.sleep(seconds), rate, keys=30_000, **more)
        report(label, results)
        return results[keyspace]

    rates = options.rates or [2 * success_rate(load("capacity", keyspace, 0, 3, timeout_ms=5000)) for keyspace in options.keyspaces]
    for keyspace, rate in zip(options.keyspaces, rates):
        load("overload", keyspace, rate, 8)
    print("overload   offered: --rates", *rates, flush=True)


def distance(options):
    cluster = Cluster(3)
    peer_ports, client_ports = free_ports(3), free_ports(3)
    seeds = [f"127.0.0.1:{port}" for port in peer_ports]
    targets = {}
    for node, seed, peer_port, client_port in zip(cluster.nodes, seeds, peer_ports, client_ports):
        node.write_config(3, seeds, {**SETTINGS, "listen": {"advertise_peer": seed}})
        node.advertise(client_port)
        targets |= {peer_port: node.peer_port, client_port: node.client_port}
    with Relays(targets) as relays, started(options, cluster):
        relays.one_way_seconds = options.round_trip_ms / 2000
        measure_once("distance", options, cluster, lambda _: time.sleep(FAULT_SECONDS), rate=100, timeout_ms=5000)


def measure_sick(scenario, options, rate, systems, endpoints, victim_at):
    """`victim_at` makes the Victim of the address that the first client prefers."""
    late_from = []

    def during(preferred):
        begun = time.monotonic()
        time.sleep(SECONDS_BEFORE)
        with sick_nodes.FAULTS[scenario](victim_at(preferred)):
            late_from.append(time.monotonic() - begun + SECONDS_TO_ADAPT)
            time.sleep(SICK_SECONDS)
        time.sleep(SECONDS_AFTER)

    label = f"{scenario}-{rate}"
    results = measure(options, label, systems, endpoints, during, rate, value_bytes=2000 if scenario == "large-packets" else 100)
    for system, result in results.items():
        found = sick_nodes.count_failures(options.csv / f"{label}-{system}.csv", late_from[0])
        print(SICK_ROW.format(scenario, system, rate, found.calls, found.failed, found.late_calls, found.late_failed,
                              round(result["lag_ms"])), flush=True)


def sick_gyre(scenario, options, rate, hosts):
    with contextlib.ExitStack() as stack:
        disks = stack.enter_context(SmallDisks(3, sick_nodes.DISK_BYTES)) if scenario == "full-disk" else None
        directories = disks and [os.path.join(path, "data") for path in disks.paths]
        cluster = Cluster(3, {**SETTINGS, "security": {"allow_insecure": True}}, directories, network=hosts)
        for node in cluster.nodes:
            node.through += ["env", f"LD_PRELOAD={PROGRAMS}/libslow_syncs.so", f"HUNG_SYNCS_FILE={node.directory}/hung"]
        stack.enter_context(started(options, cluster))

        def victim_at(address):
            node = node_at(cluster, address)
            return sick_nodes.Victim(hosts, node.index, node.process.pid, node.directory, disks)

        measure_sick(scenario, options, rate, options.keyspaces, addresses(cluster), victim_at)


def sick_etcd(scenario, options, rate, hosts):
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        with contextlib.redirect_stdout(None):
            etcd = stack.enter_context(Etcd(directory, hosts))
        leader = etcd_leader(etcd)
        followers_first = sorted(etcd.endpoints, key=lambda endpoint: endpoint == leader)
        victim = sick_nodes.Victim(hosts, etcd.endpoints.index(leader) + 1)
        measure_sick(scenario, options, rate, ["etcd"], followers_first, lambda _: victim)


def run_sick_scenarios(options):
    hosts = network.Network(3)
    print(SICK_HEADER, flush=True)
    with tempfile.TemporaryDirectory() as directory:
        options.csv = options.csv or pathlib.Path(directory)
        for scenario in options.sick:
            for rate in [options.rate] if options.rate else [500, 20]:
                if options.keyspaces:
                    sick_gyre(scenario, options, rate, hosts)
                if "etcd" in options.systems and scenario in sick_nodes.NETWORK_FAULTS:
                    sick_etcd(scenario, options, rate, hosts)


PROCESS_FAULTS = {"kill": kill, "hang": hang, "pauses": pauses}
DEFAULT_SCENARIOS = {**{name: functools.partial(hit_each_node, fault) for name, fault in PROCESS_FAULTS.items()},
                     "slow-disk": slow_disk, "restart": restart, "refill": refill, "rebalance": rebalance}
SCENARIOS = {**DEFAULT_SCENARIOS, "none": no_fault, "locks": locks, "overload": overload, "distance": distance}


def parse_options():
    parser = argparse.ArgumentParser("tests/bench/availability", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    systems = [*KEYSPACES, CONTESTED, "etcd"]
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", default=list(DEFAULT_SCENARIOS))
    parser.add_argument("--systems", nargs="+", choices=[*systems, "gyre"], default=systems, metavar="SYSTEM",
                        help=f"any of {', '.join(systems)}; gyre means the first three (default: all)")
    parser.add_argument("--nodes", nargs="+", type=int, help="the nodes to hit in turn (default: all)")
    parser.add_argument("--cluster-size", type=int, choices=range(3, 10), default=3, metavar="3..9",
                        help="for kill, hang and pauses (default: %(default)s)")
    parser.add_argument("--repeat", type=int, choices=range(1, 101), default=1, metavar="1..100",
                        help="how often those three hit each node (default: %(default)s)")
    parser.add_argument("--csv", type=pathlib.Path, metavar="FOLDER", help="write each call's start, kind, latency and error there")
    parser.add_argument("--rows", type=int, default=1_000_000, help="for refill and rebalance (default: %(default)s)")
    parser.add_argument("--rate", type=int, help="calls a second (default: 500, and for a sick node also 20)")
    parser.add_argument("--rates", nargs="+", type=int, help="for overload: calls a second for each keyspace, as an earlier run printed")
    parser.add_argument("--round-trip-ms", type=int, default=200, help="for distance (default: %(default)s)")
    parser.add_argument("--timeout-ms", type=int, help="the timeout of a call (default: 300; 5000 for distance)")
    parser.add_argument("--gyred", default=GYRED, help="another build's gyred")
    parser.add_argument("--load", default=PROGRAMS / "availability_load", help="availability_load, built against another SDK")
    options = parser.parse_args()
    options.keyspaces = [each for each in KEYSPACES if {each, "gyre"} & set(options.systems)]
    names = [*SCENARIOS, "sick", *sick_nodes.FAULTS]
    if unknown := set(options.scenarios) - set(names):
        parser.error(f"there is no scenario {min(unknown)}; choose from {', '.join(names)}")
    options.sick = [name for name in sick_nodes.FAULTS if {name, "sick"} & set(options.scenarios)]
    options.scenarios = [name for name in options.scenarios if name in SCENARIOS]
    if not all(1 <= index <= options.cluster_size for index in options.nodes or []):
        parser.error(f"--nodes needs numbers from 1 to {options.cluster_size}")
    if options.rate is not None and options.rate < 1:
        parser.error("--rate needs a positive number")
    if options.rates and (len(options.rates) != len(options.keyspaces) or min(options.rates) < 1):
        parser.error(f"--rates needs one positive number for each of {', '.join(options.keyspaces)}")
    return options


def main():
    options = parse_options()
    if options.sick:
        network.enter()
    if options.csv:
        options.csv.mkdir(parents=True, exist_ok=True)
    with_etcd = {*options.scenarios, *options.sick} & {*PROCESS_FAULTS, *sick_nodes.NETWORK_FAULTS} if "etcd" in options.systems else set()
    print(checked([options.gyred, "--version"]).splitlines()[0])
    if with_etcd:
        print(checked(["etcd", "--version"]).splitlines()[0])
    if options.scenarios:
        print(HEADER, flush=True)
    for scenario in options.scenarios:
        if options.keyspaces or (CONTESTED in options.systems and scenario in PROCESS_FAULTS):
            SCENARIOS[scenario](options)
        if scenario in with_etcd:
            hit_etcd_leader(PROCESS_FAULTS[scenario], options)
    if options.sick:
        run_sick_scenarios(options)


if __name__ == "__main__":
    main()
