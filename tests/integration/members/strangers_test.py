"""Nodes that have formed clusters of their own, and meet: each says so, as a warning, and what to do."""

import re
import unittest

from cluster import Cluster, wait_until


class Strangers(unittest.TestCase):
    def test_both_warn(self):
        with Cluster(1) as one, Cluster(1) as other:
            caller, called = one.nodes[0], other.nodes[0]
            caller.stop()
            caller.write_config(2, [called.peer_address], {})
            caller.start()
            for node, stranger in ((caller, called), (called, caller)):
                warning = re.compile(rf" warning .* at {stranger.peer_address}.* cluster [0-9a-f]{{16}}.*; check the seeds of both")
                wait_until("it warns", lambda node=node, warning=warning: warning.search(node.log()))
                node.wait_logged(" warning This node has formed a cluster of its own")
                self.assertEqual(node.log().count(" warning This node has formed a cluster of its own"), 1)


if __name__ == "__main__":
    unittest.main()
