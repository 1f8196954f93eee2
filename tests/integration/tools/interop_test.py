"""Clients in other languages, by the .proto files alone, against three nodes with TLS: Python's stubs, and Node."""

import json
import os
import sys
import unittest

from cases import ClusterTest
from cluster import ENVIRONMENT, free_ports, run
from npm import install
from secured import SecuredCluster

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
SOURCE = os.path.join(ROOT, "tests", "interop")
INSTALLED = os.path.join(os.environ["TEST_STUBS"], "..", "interop")
PROTOS = os.path.join(os.environ["TEST_STUBS"], "..", "..", "made")


class Interop(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SecuredCluster(3, permissions=["app default read+write+delete+scan"]))
        cls.nodes = cls.cluster.nodes
        cls.ids = sorted(node.id for node in cls.nodes)
        cls.dead = f"127.0.0.1:{free_ports(1)[0]}"

    def assert_told(self, told):
        self.assertEqual(told["acks"], 3)
        self.assertEqual(told["got"], ["milk"])
        self.assertEqual(told["siblings"], ["bread", "eggs"])
        self.assertEqual(told["resolved"], ["bread,eggs"])
        self.assertEqual(told["deleted"], [])
        self.assertEqual(told["nodes"], [[node_id, "UP"] for node_id in self.ids])

    def test_node(self):
        install(SOURCE, INSTALLED)
        authority, user = self.cluster.authority, self.cluster.admin
        for node in self.nodes:
            result = run(["node", os.path.join(SOURCE, "client.js"), f"{self.dead},{node.address}", PROTOS, authority.path("ca.pem"),
                          authority.path(user + ".pem"), authority.path(user + "-key.pem"),
                          os.path.join(INSTALLED, "node_modules")], seconds=60)
            self.assertEqual(result.code, 0, result)
            told = json.loads(result.stdout)
            self.assert_told(told)
            self.assertEqual(told["session"], [["1", 0], ["2", 0]])
            self.assertEqual(told["bytes"], "0100ff")
            self.assertEqual(told["scanned"], ["node-js/1", "node-js/2", "node-js/cart"])
            self.assertEqual(told["left"], ["node-js/1", "node-js/2"])
            # What it wrote is what others read.
            self.assertEqual(node.values(b"node-js/1"), [b"\x01\x00\xff"])

    def test_node_refuses_a_certificate_for_another_host(self):
        install(SOURCE, INSTALLED)
        files = [self.cluster.authority.path(name) for name in ("ca.pem", self.cluster.admin + ".pem", self.cluster.admin + "-key.pem")]
        result = run(["node", os.path.join(SOURCE, "client.js"), self.nodes[0].address.replace("127.0.0.1", "localhost"), PROTOS, *files,
                      os.path.join(INSTALLED, "node_modules")], seconds=60)
        self.assert_exit(1, result, "ERR_TLS_CERT_ALTNAME_INVALID")

    def test_python(self):
        files = [self.cluster.authority.path(name) for name in ("ca.pem", self.cluster.admin + ".pem", self.cluster.admin + "-key.pem")]
        for node in self.nodes:
            result = run([sys.executable, "-B", os.path.join(SOURCE, "client.py"), f"{self.dead},{node.address}", *files],
                         environment={**ENVIRONMENT, "PYTHONPATH": os.environ["TEST_STUBS"]})
            self.assertEqual(result.code, 0, result)
            told = json.loads(result.stdout)
            self.assert_told(told)
            self.assertEqual((told["scanned"], told["left"]), (["python/cart"], []))


if __name__ == "__main__":
    unittest.main()
