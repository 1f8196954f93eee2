"""What operators ask of a cluster: whether a node can be restarted, which keys are hot, how fast it is."""

import json
import unittest

from cases import ClusterTest
from cluster import wait_until


class Operators(ClusterTest):
    def document(self, *arguments, code=0):
        result = self.cluster.cli("-o", "json", *arguments)
        self.assert_exit(code, result) if code == 0 else self.assertEqual(result.code, code, result)
        return json.loads(result.stdout)

    def ids(self):
        return {node["address"]: node["id"] for node in self.document("cluster", "status")["nodes"]}

    def test_can_restart(self):
        ids = self.ids()
        for node in self.nodes:
            told = self.document("cluster", "can-restart", node.address)
            self.assertEqual(told, {"node": ids[node.address], "can_restart": True, "why_not": []})
        self.nodes[0].kill()
        wait_until("it is seen to be away",
                   lambda: self.cluster.cli("cluster", "can-restart", ids[self.nodes[1].address]).code == 1)
        told = self.document("cluster", "can-restart", ids[self.nodes[1].address], code=1)
        self.assertFalse(told["can_restart"])
        self.assertIn(ids[self.nodes[0].address], told["why_not"][0])
        self.assert_exit(2, self.cluster.cli("cluster", "can-restart", "ffffffffffffffff"), "no member has the name, id or address")
        # What is down already may be started again.
        self.assertTrue(self.document("cluster", "can-restart", ids[self.nodes[0].address])["can_restart"])
        self.cluster.start()
        self.assert_exit(0, self.cluster.cli("cluster", "can-restart", ids[self.nodes[1].address], "--wait"))

    def test_repair_of_a_range(self):
        ranges = {digest["range"] for digest in self.document("cluster", "digests")}
        told = self.document("cluster", "repair", "--range", min(ranges), "--wait")
        self.assertGreater(told["ranges"], 0)
        self.assertEqual(told["records_sent"], 0)
        for wrong in ("1:2", min(ranges).replace(":", "-"), min(ranges)[:-1]):
            self.assert_exit(2, self.cluster.cli("cluster", "repair", "--range", wrong), "16 hexadecimal digits")

    def test_repair_and_digests_do_without_a_member_that_is_down(self):
        ids = self.ids()
        dead = min(self.nodes, key=lambda node: ids[node.address])  # it is asked first
        dead.kill()
        self.addCleanup(self.cluster.start)

        def partial(*command):
            result = self.cluster.cli("-o", "json", "cluster", *command)
            self.assertEqual(result.code, 5, result)
            self.assertIn(f"node {ids[dead.address]}", json.loads(result.stderr)["error"]["message"])
            return json.loads(result.stdout)

        digests = partial("digests")
        self.assertEqual({digest["node"] for digest in digests}, set(ids.values()) - {ids[dead.address]})
        self.assertGreater(partial("repair", "--wait", "--range", digests[0]["range"])["ranges"], 0)
        self.assertGreater(partial("repair", "--wait")["ranges"], 0)

    def test_console(self):
        status, page = self.nodes[0].http("/api/cluster")
        self.assertEqual(status, 200)
        for id in self.ids().values():
            self.assertIn(id, page)

    def test_hot_keys(self):
        self.assert_exit(0, self.cluster.cli("bench", "--op", "mixed", "--keys", "1", "--seconds", "2"))
        hot = self.document("node", "hotkeys", "--limit", "1")
        hottest = max(hot, key=lambda one: one["calls"])
        self.assertEqual((hottest["keyspace"], hottest["key"]), ("default", "bench-000000000"))
        self.assertEqual(set(hottest), {"node", "keyspace", "key", "calls", "too_many", "share"})
        self.assertGreater(hottest["share"], 0.5)
        text = self.cluster.cli("node", "hotkeys", "--node", hottest["node"])
        self.assert_exit(0, text)
        self.assertIn(b"bench-000000000", text.stdout)

    def test_workloads(self):
        for workload in "abcdf":
            report = self.document("bench", "--workload", workload, "--load", "--keys", "500", "--seconds", "0.5", "--in-flight", "16")
            self.assertEqual((report["op"], report["errors"]), (workload, {}))
            self.assertGreater(report["operations"], 16)
        report = self.document("bench", "--workload", "b", "--distribution", "uniform", "--keys", "500", "--seconds", "1", "--rate",
                               "200", "--histogram")
        self.assertEqual(report["operations"], 200)
        self.assertEqual(sum(bucket["count"] for bucket in report["histogram"]), 200)
        self.assert_exit(2, self.cluster.cli("bench", "--workload", "e"))
        self.assert_exit(2, self.cluster.cli("bench", "--workload", "a", "--op", "put"))


if __name__ == "__main__":
    unittest.main()
