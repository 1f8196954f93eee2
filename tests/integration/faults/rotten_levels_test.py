"""One flipped bit in the store of each of three nodes, where a scan of many tables has to notice it: all keys are there
in the end, and no store that was set aside goes before that."""

import os
import unittest

from cluster import admin_pb2, wait_until
from rotting import FULL_SECONDS, RottingTest, flip_bit, store


class RottenLevels(RottingTest):
    VALUE_BYTES = 18_000
    KEYS = 15_000  # so that the lowest level has several tables

    def large_tables(self, node):
        """The ones with most rows, the oldest first."""
        names = sorted(name for name in os.listdir(store(node)) if name.endswith(".sst"))
        tables = [os.path.join(store(node), name) for name in names]
        return [table for table in tables if os.path.getsize(table) > 4 << 20]

    def test_all_keys_are_there_after_three_rebuilds(self):
        self.put_all(self.KEYS)
        self.assert_exit(0, self.cluster.cli("node", "compact", seconds=FULL_SECONDS))
        for node in self.nodes:
            node.stop()
        # What leads into a table, of another one on each node: so each key can be read on two of them.
        for node, which, place in zip(self.nodes, (1, 2, 3), (100, 100, -20_000)):
            tables = self.large_tables(node)
            self.assertGreater(len(tables), 3)
            flip_bit(tables[which], place)
        self.start_all()
        kept_until_full = []
        for node in self.nodes:
            # Whoever looks at all rows meets it. Then one after the other is rebuilt.
            self.status(node.admin.NodeVerify, admin_pb2.NodeVerifyRequest(), timeout=60)
        for node in self.nodes:
            wait_until(f"node {node.index} has rebuilt its store", lambda node=node: "was rebuilt" in node.log(), FULL_SECONDS)
            kept_until_full.append(os.path.exists(store(node, "store.damaged")) or self.filling(node) is False)
        self.assertEqual(kept_until_full, [True] * 3)
        for node in self.nodes:
            node.wait_logged("intact SST files were kept")
        self.wait_full(*self.nodes)
        self.check_all_equal(self.KEYS)


if __name__ == "__main__":
    unittest.main()
