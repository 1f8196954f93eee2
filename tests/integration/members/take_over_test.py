"""A majority is lost for good, or stores go back in time: the cluster goes on, and no deleted key returns."""

import json
import pathlib
import select
import subprocess
import unittest

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, wait_until
from losing import (FAST_BYTES_PER_SECOND, Operator, advised, begin_slow_rebalance, copy_disk, delete_keys, gyre, keys_of, kill_for_good,
                    living, put_copy_back, put_keys, said, set_rate, status, wait_collected, wait_status, wipe_store)
from moving import add_node, id_of, plan


class TakeOver(unittest.TestCase):
    def test_two_of_three_are_gone(self):
        cluster = self.enterContext(Cluster(3))
        kept = cluster.nodes[0]
        keys = put_keys(kept, "k", 300)
        said(cluster, "cluster", "backup", "before")
        former = status(cluster)["cluster"]
        identity = pathlib.Path(kept.data_dir, "identity")
        former_identity = identity.read_bytes()
        lost_ids = kill_for_good(cluster, *cluster.nodes[1:])

        now = wait_status(cluster, "it advises a take-over", lambda now: advised(now)[:1] == ["take-over"])
        self.assertNotEqual(now["layout_blocked"], "")
        wait_until("a metric says so", lambda: kept.metric("gyre_layout_changes_blocked") == 1)
        _, path = plan(cluster, *(word for old in lost_ids for word in ("--replace", f"{old}={id_of(add_node(cluster))}")), nodes=[kept])
        for command in (["apply", path, "--force"], ["give-up", *lost_ids, "--yes"]):
            self.assertIn("gyre cluster take-over", gyre(cluster, "cluster", *command).stderr)

        refused = gyre(cluster, "cluster", "take-over", "--keep", kept.address)
        self.assertEqual(refused.code, 2, refused)
        self.assertIn("may be lost", refused.stdout.decode())
        for words in ("locks", "Backups made so far can still be restored"):
            self.assertIn(words, refused.stderr)
        self.assertEqual(status(cluster)["cluster"], former)
        done = json.loads(said(cluster, "-o", "json", "cluster", "take-over", "--keep", kept.address, "--yes"))
        self.assertCountEqual(done["given_up"], lost_ids)

        # As after kill -9 between the write to the store and that to the identity file.
        wait_until("the identity file has the new id", lambda: identity.read_bytes() != former_identity)
        new_identity = identity.read_bytes()
        kept.kill()
        identity.write_bytes(former_identity)
        kept.start()
        cluster.wait_connected([kept])
        now = status(cluster, nodes=[kept])
        self.assertEqual((now["cluster"], now["former_clusters"], now["layout_blocked"]), (done["cluster"], [former], ""))
        wait_until("the identity file has it again", lambda: identity.read_bytes() == new_identity)

        operator = Operator(cluster)
        operator.recover()
        self.assertEqual(operator.done, ["replace"])
        self.assertEqual(keys_of(kept), keys)
        said(cluster, "keyspace", "create", "later")

        self.assertIn("from before a take-over", gyre(cluster, "cluster", "backup", "before").stderr)
        said(cluster, "cluster", "backup", "after")
        delete_keys(kept, [b"k-1"])
        self.assertEqual(json.loads(said(cluster, "-o", "json", "cluster", "restore", "before", "--yes"))["written"], 1)

        # The kept node loses its disk. Its saved identity has the former id, and its seeds are the lost nodes.
        kept.kill()
        wipe_store(kept)
        identity.write_bytes(former_identity)
        kept.start()
        kept.wait_ready(60)
        self.assertEqual((keys_of(kept), status(cluster, nodes=[kept])["cluster"]), (keys, done["cluster"]))

    def start_lost_side(self, cluster, ignore_take_over):
        for node in cluster.nodes[1:]:
            node.close()
            node.write_config(3, [each.peer_address for each in cluster.nodes],
                              {"cluster": {"ignore_take_over": ignore_take_over}, "node": {"reset_after_removal": True}})
            node.start()
        if ignore_take_over:
            cluster.wait_connected(cluster.nodes[1:])

    def assert_lost_side_exits(self, cluster):
        self.start_lost_side(cluster, ignore_take_over=False)
        for node in cluster.nodes[1:]:
            self.assertEqual(node.process.wait(60), 3)
            self.assertIn("--cluster.ignore_take_over=true", node.log_tail(1))
            node.close()

    def test_the_lost_side_lives_after_all(self):
        cluster = self.enterContext(Cluster(3))
        kept, *lost = cluster.nodes
        said(cluster, "keyspace", "set", "default", "--r", "one", "--w", "one")
        former = status(cluster)["cluster"]
        kill_for_good(cluster, *lost)
        said(cluster, "cluster", "take-over", "--keep", kept.address, "--yes")
        kept.put(b"side", b"kept")
        ours = status(cluster)

        # The lost side has a majority of the old voters, and goes on to higher epochs while the kept node is away.
        kept.stop()
        self.start_lost_side(cluster, ignore_take_over=True)
        for name in ("one", "two", "three"):
            said(cluster, "keyspace", "create", name, nodes=lost)
        lost[0].put(b"side", b"lost")
        theirs = status(cluster, nodes=lost)
        self.assertEqual(theirs["cluster"], former)
        self.assertGreater(theirs["layout"]["version"], ours["layout"]["version"])

        # One client, which begins on the lost side.
        shell = self.enterContext(subprocess.Popen(
            [*DIE_WITH_PARENT, GYRE, "--endpoints", cluster.endpoints([*lost, kept]), "--timeout", "1s", "shell"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=ENVIRONMENT, bufsize=0))
        self.addCleanup(shell.kill)

        def side():
            shell.stdin.write(b"get side\n")
            self.assertTrue(select.select([shell.stdout], [], [], 30)[0], "the shell does not answer")
            return shell.stdout.readline().decode().strip()

        self.assertEqual(side(), "lost")
        kept.start()
        cluster.wait_connected([kept])
        wait_until("the client has found the kept node", lambda: side() == "kept")
        self.assertEqual({side() for _ in range(50)}, {"kept"})
        now = status(cluster, nodes=[kept])
        self.assertEqual(now["cluster"], ours["cluster"])
        self.assertEqual([node["address"] for node in now["nodes"] if node["state"] == "up"], [kept.address])
        self.assertEqual(([each.name for each in kept.topology().keyspaces], kept.values(b"side")), (["default"], [b"kept"]))

        # With the override, the lost side can be exported. It leads no client to the kept one.
        for node in lost:
            wait_until("it has learned of the take-over", lambda node=node: node.metric("gyre_take_over_ignored"))
            self.assertNotIn(kept.address, [each.address for each in node.topology().nodes])
        wait_status(cluster, "it says so", lambda now: "take-over-ignored" in [each["kind"] for each in now["problems"]], nodes=lost)
        self.assertEqual(json.loads(said(cluster, "export", nodes=lost))["value"], "lost")
        kept.kill()
        self.assertIn("UNAVAILABLE", side())

        # Without a read quorum, the export needs R = 1. The lost side can also take over itself.
        lost[0].put(b"cart", b"milk", keyspace="one")
        kill_for_good(cluster, lost[1])
        self.assertEqual(gyre(cluster, "-k", "one", "export").code, 5)
        self.assertEqual(json.loads(said(cluster, "-k", "one", "export", "-r", "one"))["value"], "milk")
        said(cluster, "cluster", "take-over", "--keep", lost[0].address, "--yes")
        said(cluster, "cluster", "repair", "--wait")
        said(cluster, "keyspace", "set", "one", "--r", "one")
        self.assertEqual(json.loads(said(cluster, "-k", "one", "export"))["value"], "milk")

    def test_the_lost_side_stops_and_a_mistaken_take_over_is_undone(self):
        cluster = self.enterContext(Cluster(3))
        kept, *lost = cluster.nodes
        keys = put_keys(kept, "k", 10)
        kill_for_good(cluster, *lost)
        said(cluster, "cluster", "take-over", "--keep", kept.address, "--yes")
        self.assert_lost_side_exits(cluster)
        kept_id, = kill_for_good(cluster, kept)
        self.assert_lost_side_exits(cluster)

        self.start_lost_side(cluster, ignore_take_over=True)
        wait_status(cluster, "it advises to give the other side up", lambda now: "give-up" in advised(now))
        said(cluster, "cluster", "give-up", kept_id, "--yes")
        self.start_lost_side(cluster, ignore_take_over=False)
        cluster.wait_connected(lost)
        self.assertEqual({row.key for row in lost[0].scan()}, keys)

    def test_a_majority_is_gone_during_a_rebalance(self):
        cluster = self.enterContext(Cluster(3))
        keys = put_keys(cluster.nodes[0], "k", 600)
        begin_slow_rebalance(cluster)
        kill_for_good(cluster, *cluster.nodes[1:3])
        set_rate(cluster, FAST_BYTES_PER_SECOND)
        operator = Operator(cluster)
        operator.recover()
        self.assertEqual(operator.done, ["take-over", "replace"])
        self.assertEqual(keys_of(cluster.nodes[0]), keys, "the kept member had every key")


class Stores(unittest.TestCase):
    def test_two_voters_of_three_lose_their_stores(self):
        cluster = self.enterContext(Cluster(3))
        first, *wiped = cluster.nodes
        keys = put_keys(first, "k", 300)
        cluster.kill_all(wiped)
        for node in wiped:
            wipe_store(node)

        # While one of them is away, it could know a later layout.
        wiped[0].start()
        now = wait_status(cluster, "a vote is lost", lambda now: any(node["layout_vote_lost"] for node in now["nodes"]))
        self.assertEqual((now["layout_blocked"] != "", now["converged"]), (True, False))

        wiped[1].start()
        now = wait_status(cluster, "the votes are back", lambda now: now["converged"])
        self.assertEqual((now["layout_blocked"], [node["id"] for node in now["nodes"] if node["layout_vote_lost"]]), ("", []))
        said(cluster, "keyspace", "create", "later")
        self.assertEqual(keys_of(wiped[1]), keys)

    def test_an_older_copy_of_a_disk_brings_no_deleted_key_back(self):
        cluster = self.enterContext(Cluster(3))
        first, copied, _ = cluster.nodes
        cluster.create_keyspace("exact", n=3, conflict="linearizable")
        cluster.create_keyspace("newest", n=3, conflict="last-write-wins")
        keyspaces = ("default", "exact", "newest")
        old = {keyspace: put_keys(first, "old", 100, keyspace) for keyspace in keyspaces}
        copy_disk(cluster, copied)
        for keyspace in keyspaces:
            delete_keys(first, old[keyspace], keyspace)
        new = {keyspace: put_keys(first, "new", 100, keyspace) for keyspace in keyspaces}
        wait_collected(cluster)

        copied.stop()
        put_copy_back(copied)
        copied.start()
        wait_until("it says so", lambda: "older copy" in copied.log())
        copied.wait_ready(60)
        wait_status(cluster, "it has caught up", lambda now: now["converged"])
        said(cluster, "cluster", "repair", "--wait")
        for node in living(cluster):
            self.assertEqual({keyspace: keys_of(node, keyspace) for keyspace in keyspaces}, new)


if __name__ == "__main__":
    unittest.main()
