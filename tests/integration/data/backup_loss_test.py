"""Backups while the replica that is read first has lost rows, and its Merkle sums still count them."""

import json
import os
import unittest

from backing_up import saved_nodes
from cluster import GYRED, Cluster, run, wait_until
from losing import keys_of, put_keys, said
from moving import id_of

ERASE_ROWS = os.path.join(os.path.dirname(GYRED), "tests", "integration", "erase_rows")
KEPT, LOST = 900, 30


class SilentLoss(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(3))
        self.path = os.path.join(self.cluster.directory, "backup")
        self.sick = min(self.cluster.nodes, key=id_of)
        self.keys = put_keys(self.sick, "kept", KEPT) | put_keys(self.sick, "lost", LOST)
        self.sick.stop()
        erased = run([ERASE_ROWS, os.path.join(self.sick.data_dir, "store"), "lost-"])
        self.assertEqual((erased.code, erased.stdout), (0, b"%d\n" % LOST), erased)
        self.cluster.start()

    def backup(self):
        result = self.cluster.cli("-o", "json", "cluster", "backup", self.path, nodes=[self.sick])
        self.assertEqual(result.code, 0, result)
        return json.loads(result.stdout)

    def assert_restores(self):
        with Cluster(3) as new:
            said(new, "cluster", "restore", self.path)
            self.assertEqual(keys_of(new.nodes[0]), self.keys)

    def test_the_other_replicas_are_read(self):
        first, second = self.backup(), self.backup()
        self.assertEqual((first["keys"], second["keys"], first["mismatched"]), (KEPT + LOST, KEPT + LOST, [id_of(self.sick)]))
        self.assertGreater(second["unread"], 0)

        def has_cuts_of_all():
            said(self.cluster, "cluster", "repair", "--wait")  # which hurries the cut
            self.assertEqual(self.backup()["keys"], KEPT + LOST)
            return all(0 < node.cut_of_all <= node.stable_cut for node in saved_nodes(self.path))

        wait_until("the manifest has each node's cut of all", has_cuts_of_all, 90)
        self.assert_restores()


if __name__ == "__main__":
    unittest.main()
