"""Three nodes that hold many rows. They are loaded once; each measurement gets a copy of their stores."""

import contextlib
import json
import os
import pathlib
import shutil
import time

from peers import checked

from cluster import GYRE, GYRED, Cluster, admin_pb2, free_ports, wait_until
from relays import Relays

HOUR = 3600


def gyre(cluster, *words, nodes=None, program=GYRE):
    """What the command prints as JSON."""
    return json.loads(checked([program, "--endpoints", cluster.endpoints(nodes), "-o", "json", *map(str, words)], HOUR))


def settings_of(**more):
    """The nodes share one machine."""
    return {**more, "storage": {"memory": "1GiB"}}


def digests(node):
    return {(each.keyspace, each.begin, each.end): each.sum
            for each in node.admin.Digests(admin_pb2.DigestsRequest(), timeout=60).digests}


def are_equal(nodes):
    """Each range has one known sum on all of its replicas."""
    sums = {}
    for node in nodes:
        for where, digest in digests(node).items():
            sums.setdefault(where, set()).add(digest)
    return all(len(found) == 1 and "" not in found for found in sums.values())


def is_at_rest(nodes):
    """No node uses more than a twentieth of a core for eight seconds. A node begins to merge level 0 after five quiet seconds."""
    def spent():
        fields = [pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split() for node in nodes]
        return [(int(each[13]) + int(each[14])) / os.sysconf("SC_CLK_TCK") for each in fields]

    before = spent()
    time.sleep(8)
    return all(now - then < 0.4 for now, then in zip(spent(), before))


def _stop_at_rest(cluster: Cluster) -> None:
    """Compactions that are still due would run again in each copy, beside the measurement."""
    wait_until("compaction has caught up", lambda: is_at_rest(cluster.nodes), HOUR)
    for node in cluster.nodes:
        node.stop(120)


def _link_or_copy(source, target):
    """Also reads the file, so that each measurement finds it in the page cache, however long ago the last one was."""
    (os.link if source.endswith(".sst") else shutil.copy2)(source, target)
    with open(target, "rb", buffering=0) as file:
        while file.read(1 << 20):
            pass


class Loaded:
    """With `partition`, all rows lie in one partition of the keyspace "orders"."""

    def __init__(self, options, partition=False):
        self.rows = options.rows
        self.home = os.path.abspath(f"{options.dir}/bulk-{options.rows}x{options.value_bytes}{'-partition' * partition}")
        self.bench = ["bench", "--keys", options.rows, "--value-bytes", options.value_bytes]
        if partition:
            self.bench += ["--keyspace", "orders", "--partition-rows", options.rows]
        if not os.path.exists(f"{self.home}/loaded"):
            self._load(partition)

    def _load(self, partition):
        shutil.rmtree(self.home, ignore_errors=True)
        with Cluster(3, settings_of(), [f"{self.home}/loading/{i}" for i in range(3)]) as cluster:
            if partition:
                cluster.create_keyspace("orders", n=3, partition_until=b"/")
            gyre(cluster, *self.bench, "--op", "get", "--load", "--in-flight", 2048, "--seconds", 0.001)
            wait_until("the replicas are equal", lambda: are_equal(cluster.nodes), HOUR)
            _stop_at_rest(cluster)
            # A start turns the logs into one more file of level 0, which the node then merges.
            cluster.start()
            _stop_at_rest(cluster)
        os.rename(f"{self.home}/loading", f"{self.home}/loaded")

    @contextlib.contextmanager
    def cluster(self, programs=(GYRED,) * 3, round_trip_seconds=None, **settings):
        """Started on a copy. With a round trip, also of 0, the nodes reach each other through `cluster.relays`."""
        copy = f"{self.home}/copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(f"{self.home}/loaded", copy, copy_function=_link_or_copy)
        os.sync()  # or the kernel would write the copied logs in the middle of a measurement
        cluster = Cluster(3, data_dirs=[f"{copy}/{i}" for i in range(3)])
        ports = [node.peer_port for node in cluster.nodes] if round_trip_seconds is None else free_ports(3)
        addresses = [f"127.0.0.1:{port}" for port in ports]
        for node, program, address in zip(cluster.nodes, programs, addresses):
            node.program = program
            node.write_config(3, addresses, settings_of(listen={"advertise_peer": address}, **settings))
        with contextlib.ExitStack() as running:
            running.callback(shutil.rmtree, copy)
            if round_trip_seconds is not None:
                leads_to = {port: node.peer_port for port, node in zip(ports, cluster.nodes)}
                cluster.relays = running.enter_context(Relays(leads_to, round_trip_seconds / 2))
            running.enter_context(cluster)
            wait_until("it is converged", lambda: gyre(cluster, "cluster", "status")["converged"], HOUR)
            yield cluster
