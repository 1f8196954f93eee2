"""A node whose name was gone while it was away is up again soon after both are back, also at another address."""

import os
import socket
import subprocess
import time
import unittest

import network
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, wait_until
from timing import timed

AWAY_SECONDS = 12  # so long that whoever asks for a name less and less often would be late
SOON_SECONDS = 4.0


class Hosts:
    """The names that are known here: a file of this test's own, in the place of /etc/hosts."""

    def __init__(self, path):
        self.path = path
        self.write({})
        subprocess.run(["mount", "--bind", path, "/etc/hosts"], check=True)
        # Who asks for any other name waits in vain.
        self.silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.silent.bind(("127.0.0.1", 53))
        with open(path + ".resolv", "w", encoding="utf-8") as file:
            file.write("nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", path + ".resolv", "/etc/resolv.conf"], check=True)

    def close(self):
        self.silent.close()
        subprocess.run(["umount", "/etc/hosts", "/etc/resolv.conf"], check=True)

    def write(self, addresses):
        with open(self.path, "w", encoding="utf-8") as file:  # in place, for the file is mounted
            file.write("".join(f"{address} {name}\n" for name, address in addresses.items()))


class Names(unittest.TestCase):
    def test_a_name_comes_back_with_its_node(self):
        cluster = Cluster(3)
        hosts = Hosts(os.path.join(cluster.directory, "hosts"))
        names = {f"node-{node.index}.test": "127.0.0.1" for node in cluster.nodes}
        peers = [f"{name}:{node.peer_port}" for name, node in zip(names, cluster.nodes)]
        for node, peer in zip(cluster.nodes, peers):
            node.write_config(3, peers, {"listen": {"advertise_peer": peer}})
        hosts.write(names)
        self.addCleanup(hosts.close)
        with cluster:
            away = cluster.nodes[1]
            for address in ("127.0.0.1", "127.0.0.2"):
                away.stop()
                hosts.write({name: where for name, where in names.items() if name != "node-2.test"})
                time.sleep(AWAY_SECONDS)
                names["node-2.test"] = address
                away.write_config(3, peers, {"listen": {"advertise_peer": peers[1], "peer": f"{address}:{away.peer_port}"}})
                away.start()
                away.wait_serving()
                hosts.write(names)
                with timed("a node is up after its name is back", SOON_SECONDS):
                    cluster.wait_connected(seconds=AWAY_SECONDS)

    def test_a_client_follows_a_name_to_its_new_address(self):
        cluster = Cluster(1)
        hosts = Hosts(os.path.join(cluster.directory, "hosts"))
        self.addCleanup(hosts.close)
        hosts.silent.close()  # the client would wait for an IPv6 address
        node, = cluster.nodes
        node.advertised = f"node.test:{node.client_port}"
        node.write_config(1, [], {"listen": {"advertise_client": node.advertised}})
        hosts.write({"node.test": "127.0.0.1"})
        command = [*DIE_WITH_PARENT, GYRE, "--endpoints", node.advertised, "--timeout", "1s", "-o", "json", "shell"]
        with cluster, subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                       env=ENVIRONMENT, text=True, bufsize=1) as shell:
            def answers():
                shell.stdin.write("get cart\n")
                return '"found"' in shell.stdout.readline()

            wait_until("the client reaches the node", answers)
            node.stop()
            self.assertFalse(answers())
            node.write_config(1, [], {"listen": {"advertise_client": node.advertised, "client": f"127.0.0.2:{node.client_port}"}})
            node.start()
            node.wait_ready()
            hosts.write({"node.test": "127.0.0.2"})
            wait_until("it does so again, long before gRPC's 30 seconds are over", answers, 15)


if __name__ == "__main__":
    network.enter()
    unittest.main()
