"""Clusters with regions. Their nodes reach each other through deploy/link, so no root is needed; clients reach every node directly."""

import copy
import json
import os
import pathlib
import subprocess
import sys

from cluster import DIE_WITH_PARENT, Cluster, Node, free_ports, kv_pb2, run, wait_until
from moving import change, id_of, wait_known

LINK = pathlib.Path(__file__).resolve().parents[2] / "deploy" / "link"


class Link:
    """The relay between the regions. Each change is in force when its call returns."""

    def __init__(self, directory):
        self._command = [sys.executable, "-S", str(LINK), directory]
        self.process = subprocess.Popen([*DIE_WITH_PARENT, *self._command, "serve"], stdin=subprocess.DEVNULL)
        wait_until("the link runs", lambda: run([*self._command, "show"]).code == 0)

    def tell(self, *words):
        result = run([*self._command, *map(str, words)])
        assert result.code == 0, f"link {words}: {result}"

    def delay(self, round_trip_ms):
        self.tell("delay", round_trip_ms)

    def limit(self, megabits_per_second):
        """In each direction, for all connections between two regions together. 0 is no limit."""
        self.tell("limit", megabits_per_second)

    def cut(self, *regions):
        """One region from all others, or two from each other."""
        self.tell("cut", *regions)

    def heal(self):
        self.tell("heal")

    def close(self):
        self.process.kill()
        self.process.wait(10)


class RegionalNode(Node):
    def __init__(self, directory, index, region):
        *ports, relay_port = free_ports(4)
        super().__init__(os.path.join(directory, f"node-{index}"), index, ports)
        self.region = region
        self.relay_address = f"127.0.0.1:{relay_port}"
        pathlib.Path(self.directory, "link").write_text(f"{region} {relay_port} {self.peer_port}\n")

    def configure(self, expect, seeds, settings):
        own = {"node": {"name": f"node-{self.index}", "region": self.region}, "listen": {"advertise_peer": self.relay_address}}
        self.write_config(expect, [seed.relay_address for seed in seeds],
                          {section: {**settings.get(section, {}), **own.get(section, {})} for section in {**settings, **own}})

    def start(self):
        super().start()
        pathlib.Path(self.directory, "gyred.pid").write_text(str(self.process.pid))

    def topology(self):
        """With the nodes of all regions in `nodes`, where the other modules of the harness look for them."""
        topology = super().topology()
        topology.nodes.extend(topology.distant_nodes)
        return topology


class RegionalCluster(Cluster):
    """`sizes`: the number of nodes in each region. The cluster forms in the first, which has the keyspace `default`.

    Commands go to the first region, unless they are given other nodes.
    """

    def __init__(self, sizes, settings=None, round_trip_ms=0):
        super().__init__(0)
        self.settings = settings or {}
        self.region = next(iter(sizes))
        self.link = None
        self._sizes = sizes
        self._round_trip_ms = round_trip_ms

    def __exit__(self, *error):
        if self.link is not None:
            self.link.close()
        super().__exit__(*error)

    @property
    def regions(self):
        """The nodes of each region."""
        return {each.region: [node for node in self.nodes if node.region == each.region] for each in self.nodes}

    def start(self):
        if self.link is None:
            self._form()
        super().start()

    def _form(self):
        self.link = Link(self.directory)
        founders = [self._new_node(self.region) for _ in range(self._sizes[self.region])]
        for node in founders:
            node.configure(len(founders), founders, self.settings)
        self.link.tell("listen")
        super().start()
        others = self.add_nodes([region for region, size in self._sizes.items() if region != self.region for _ in range(size)])
        if others:
            self.change("--add", *map(id_of, others))
        self.link.delay(self._round_trip_ms)

    def _new_node(self, region):
        self.made += 1
        self.nodes.append(RegionalNode(self.directory, self.made, region))
        return self.nodes[-1]

    def add_nodes(self, regions):
        """Starts a node in each of these regions. They are no members until a plan adds them."""
        seeds = [node for node in self.nodes if node.running()]
        nodes = [self._new_node(region) for region in regions]
        self.link.tell("listen")
        for node in nodes:
            node.configure(64, seeds, self.settings)  # so that they form no cluster of their own
            node.start()
        for node in nodes:
            wait_until(f"node {node.index} has found the cluster",
                       lambda node=node: node.check_running() or (node.http("/metrics")[0] == 200 and node.metric("gyre_layout_epoch")))
        wait_known(self, nodes, seeds)
        return nodes

    def add_node(self, region):
        return self.add_nodes([region])[0]

    def seen_from(self, region):
        """The same cluster, whose commands go to that region. Add nodes only through the original."""
        view = copy.copy(self)
        view.region = region
        return view

    def endpoints(self, nodes=None):
        return super().endpoints(nodes or self.regions[self.region])

    def gyre(self, *arguments, region=None, seconds=120):
        """What a command prints, which must succeed."""
        result = self.cli(*arguments, nodes=self.regions[region or self.region], seconds=seconds)
        assert result.code == 0, f"{arguments}: {result}"
        return result.stdout.decode()

    def create(self, keyspace, copies, *flags):
        self.gyre("keyspace", "create", keyspace, "--copies", copies, *flags)
        self.wait_epoch(max(node.topology().layout_epoch for node in self.nodes if node.running()))

    def change(self, *arguments, **options):
        """Plans, applies, and waits for the rebalance."""
        return change(self, *arguments, **options)

    def status(self, region=None):
        return json.loads(self.gyre("-o", "json", "cluster", "status", region=region))

    def wait_healthy(self, seconds=120):
        result = self.cli("cluster", "status", "--wait", "--max-wait", f"{seconds}s", seconds=seconds + 60)
        assert result.code == 0, result.stdout.decode() + result.stderr

    def wait_cut(self, region, seconds=60):
        """Until the nodes of the region and all others take each other for down."""
        for node in [node for node in self.nodes if node.running()]:
            wait_until(f"node {node.index} misses the other side", lambda node=node: all(
                each.state == kv_pb2.Node.DOWN for each in node.topology().nodes
                if each.member and (each.region == region) != (node.region == region)), seconds)
