"""A store goes from OTHER_GYRED to GYRED and back. Each build writes, compacts and is killed, and the export stays exact."""

import json
import os
import pathlib
import random
import unittest

from cluster import GYRED, Cluster

SETTINGS = {"storage": {"memory": "128MiB", "blob_files": True}}


class RoundTrip(unittest.TestCase):
    def gyre(self, *arguments, stdin=b""):
        result = self.cluster.cli(*arguments, stdin=stdin, seconds=300)
        self.assertEqual(result.code, 0, result.stderr)
        return result.stdout

    def change(self, small, large):
        """Overwrites and adds rows, and deletes a tenth. The large ones go into blob files."""
        rows = {f"small-{self.dice.randrange(100_000)}": self.dice.randbytes(200).hex() for _ in range(small)}
        rows |= {f"large-{self.dice.randrange(500)}": self.dice.randbytes(50_000).hex() for _ in range(large)}
        self.gyre("import", "-", stdin="".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in rows.items()).encode())
        self.expected |= rows
        deleted = self.dice.sample(sorted(self.expected), len(rows) // 10)
        self.gyre("delete", "--from", "-", stdin="\n".join(deleted).encode())
        for key in deleted:
            del self.expected[key]

    def check(self):
        exported = {row["key"]: row["value"] for row in map(json.loads, self.gyre("export").splitlines())}
        differing = [key for key in exported.keys() | self.expected.keys() if exported.get(key) != self.expected.get(key)]
        self.assertEqual(differing[:10], [])
        self.gyre("node", "verify")

    def test_export_is_exact_each_time(self):
        self.dice = random.Random(1)
        self.expected = {}
        self.cluster = Cluster(1, SETTINGS)
        node = self.cluster.nodes[0]
        store = pathlib.Path(node.data_dir) / "store"
        node.program = os.environ["OTHER_GYRED"]
        with self.cluster:
            for next_program in (GYRED, node.program, GYRED, node.program):
                before = set(store.iterdir())
                self.change(small=60_000, large=300)
                self.gyre("node", "compact")
                self.change(small=60_000, large=300)  # Some of these are flushed, and the last ones only logged.
                self.assertLessEqual({".sst", ".blob", ".log"}, {file.suffix for file in set(store.iterdir()) - before})
                node.kill()
                node.program = next_program
                self.cluster.start()
                self.check()
            # A rebuild would hide a file that the other build cannot read.
            self.assertNotRegex(node.log(), "damaged|rebuil")
            self.assertNotIn("deprecated", node.log())


if __name__ == "__main__":
    unittest.main()
