"""gyre inspect, touch and node dump show what is there, and no more."""

import json
import shlex
import unittest

from cases import ClusterTest
from cluster import GYRE, run, wait_until


class Inspect(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.create_keyspace("exact", n=3, conflict="linearizable")

    def inspect(self, *arguments, code=0):
        result = self.cluster.cli("-o", "json", "--timeout", "2s", "inspect", *arguments)
        self.assertEqual(result.code, code, result)
        return json.loads(result.stdout)

    def copies(self, *arguments, code=0):
        return sorted(each["copy"] for each in self.inspect(*arguments, code=code)["replicas"])

    def on_terminal(self, *arguments):
        command = shlex.join([GYRE, "--endpoints", self.cluster.endpoints(), *arguments])
        return run(["script", "--quiet", "--return", "--command", command, "/dev/null"]).stdout

    def test_it_shows_sizes_and_expiry_without_values(self):
        nothing = self.nodes[0].get(b"cart").context
        for value, ttl_ms in ((b"secret", None), (b"secret" * 100_000, 3_600_000)):
            self.nodes[0].put(b"cart", value, context=nothing, ttl_ms=ttl_ms)
        wait_until("all copies are stored", lambda: self.copies("cart") == ["current"] * 3)
        small, large = self.inspect("cart")["values"]
        self.assertEqual((small, large["bytes"], round(large["ttl_ms"] / 600_000)), ({"bytes": 6, "ttl_ms": None}, 600_000, 6))
        shown = self.on_terminal("inspect", "cart")
        self.assertIn(b"2 siblings: 6 B, never expires; 586 KiB, expires in ", shown)
        self.assertNotIn(b"secret", shown)
        self.assertLess(len(self.on_terminal("node", "dump", "cart")), 2000)
        self.assertIn(b"secret" * 100_000, self.on_terminal("node", "dump", "cart", "--wide"))
        self.assertEqual(self.copies("absent", code=3), ["current"] * 3)

    def test_it_shows_the_copies_without_a_quorum(self):
        self.assert_exit(0, self.cluster.cli("-k", "exact", "put", "leader", "ada"))
        wait_until("all copies are stored", lambda: self.copies("-k", "exact", "leader") == ["current"] * 3)
        self.nodes[2].kill()
        self.assertEqual(self.copies("-k", "exact", "leader"), ["current", "current", "unreachable"])
        self.nodes[1].kill()
        self.assertEqual(self.copies("-k", "exact", "leader", code=5), ["present", "unreachable", "unreachable"])

    def test_touch(self):
        self.assert_exit(3, self.cluster.cli("-k", "exact", "touch", "session", "--ttl", "1h"))
        self.assert_exit(0, self.cluster.cli("-k", "exact", "put", "session", "ada", "--ttl", "1m"))
        self.assertEqual(self.cluster.cli("-k", "exact", "touch", "session", "--ttl", "1h").stdout, b"ada")
        self.assertGreater(self.inspect("-k", "exact", "session")["values"][0]["ttl_ms"], 60_000)

    def test_the_default_check_of_haproxy_passes(self):
        result = run(["curl", "--silent", "--fail", "--noproxy", "*", "--http1.0", "-X", "OPTIONS",
                      f"127.0.0.1:{self.nodes[0].http_port}/servingz"])
        self.assertEqual(result.stdout, b"ok\n")


if __name__ == "__main__":
    unittest.main()
