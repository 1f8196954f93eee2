"""Nodes have names. Logs and terminals show them, commands take them, and a pipe still gets the ids."""

import json
import os
import socket
import unittest

from cluster import ENVIRONMENT, GYRE, GYRED, Cluster, run
from losing import kill_for_good, living, said
from moving import add_node, id_of
from terminal import Terminal


def named_cluster(*names):
    cluster = Cluster(len(names))
    for node, name in zip(cluster.nodes, names):
        node.write_config(len(names), [each.peer_address for each in cluster.nodes], {"node": {"name": name}})
    return cluster


def names_at(node):
    return {each.id: each.name for each in node.topology().nodes}


class NodeNames(unittest.TestCase):
    def shown(self, cluster, command, code=0, variables=()):
        terminal = Terminal(["env", "-u", "NO_COLOR", *variables, GYRE, "--endpoints", cluster.endpoints(living(cluster)),
                             *command.split()], ENVIRONMENT)
        self.addCleanup(terminal.close)
        text, ended_with = terminal.read()
        self.assertEqual(ended_with, code, text)
        return text.replace("\r\n", "\n").split("\r\x1b[K")[-1]

    def test_a_bad_name_is_refused(self):
        for name in ("a b", "host:7400", "a=b", "-a", "a" * 65):
            result = run([GYRED, "--check-config", f"--node.name={name}"])
            self.assertEqual(result.code, 2, result)
            self.assertIn("node.name must be up to 64 letters", result.stderr)

    def test_a_terminal_shows_names_within_100_columns(self):
        cluster = self.enterContext(named_cluster("ant", "b" * 64))
        ant = id_of(cluster.nodes[0])
        for command, pattern in (
                ("cluster ring", rf"\nant +{ant[:8]} .*% +[.|2-9+]{{50}}\n"),
                ("cluster digests", r"\nant +default +[0-9a-f:]{33}  "),
                ("cluster moves", r"\nant +none\n"),
                ("cluster hints", r"^No hints are waiting"),
                ("cluster plan --weight ant=2", r"\n  weight ant 2\n"),
                ("cluster can-restart ant --except default", r"^node ant can be restarted"),
                ("keyspace list", r"\ndefault +[23]  quorum  quorum  strict  siblings "),
                (f"node stats --node {ant[:8]}", r"(?s)^Node ant, .*\nDisk .* [KMGT]iB free"),
                ("node verify --node ant", r"^Verified 0 rows on 1 node"),
                ("node compact --node ant", r"^node ant is compacted: .*B now"),
                ("node hotkeys", r"^No key is hot")):
            with self.subTest(command):
                text = self.shown(cluster, command)
                self.assertRegex(text, pattern)
                self.assertLessEqual(max(map(len, text.splitlines())), 100, text)
                self.assertNotIn(ant, text)
        self.assertRegex(self.shown(cluster, "cluster ring --wide"), rf"(?s){ant}.*\nb{{64}} .*\nTOKEN ")
        self.assertIn("\ngyre_store_keys ", self.shown(cluster, "node stats --wide"))
        self.assertIn("node ant is up", self.shown(cluster, f"cluster give-up {ant} --yes", code=1))
        self.assertEqual(json.loads(self.shown(cluster, "-o json node stats --node ant"))["node"], ant)

        self.assertIn("\x1b[33mthe next rebalance starts paused", self.shown(cluster, "cluster moves pause"))
        for variable in ("NO_COLOR=1", "TERM=dumb"):
            self.assertNotIn("\x1b", self.shown(cluster, "cluster moves", variables=[variable]))

        self.assertRegex(said(cluster, "cluster", "ring"), rf"(?s)^NODE +ADDRESS +TOKENS +OWNED\n.*{ant}  127")
        self.assertRegex(said(cluster, "node", "stats", "--node", "ant"), rf"^node {ant}\ngyre_")

    def test_a_dead_node_keeps_its_name_and_is_replaced_by_a_namesake(self):
        cluster = self.enterContext(named_cluster("ant", "bee", "cat"))
        ant, bee, cat = cluster.nodes
        names = dict(zip(map(id_of, cluster.nodes), ("ant", "bee", "cat")))
        ant.wait_logged(f"{id_of(ant)} (ant) ")
        (dead,) = kill_for_good(cluster, cat)
        ant.wait_logged(f"{dead} (cat) ")
        bee.stop()
        ant.stop()
        ant.start()
        bee.start()
        cluster.wait_connected([ant, bee])
        self.assertEqual(names_at(ant), names)

        self.assertIn("Declared dead: cat\n", self.shown(cluster, "cluster give-up cat --yes"))
        new = id_of(add_node(cluster, {"node": {"name": "cat"}}))
        self.assertIn("matches several nodes", self.shown(cluster, "cluster give-up cat --yes", code=2))
        plan = os.path.join(cluster.directory, "plan.json")
        self.assertIn(f"replace cat ({dead[:8]}) by cat ({new[:8]})",
                      self.shown(cluster, f"cluster plan --replace cat=cat --out {plan}"))
        said(cluster, "cluster", "apply", plan, "--wait")
        self.assertEqual(json.loads(said(cluster, "-o", "json", "node", "stats", "--node", "cat"))["node"], new)

    def test_the_default_is_the_host(self):
        cluster = self.enterContext(Cluster(2))
        self.assertEqual(list(names_at(cluster.nodes[1]).values()), [socket.gethostname()] * 2)


if __name__ == "__main__":
    unittest.main()
