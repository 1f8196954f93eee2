"""Nodes die for good while a majority of the voters lives: nothing waits for them once they are given up."""

import json
import unittest

from cluster import ENVIRONMENT, GYRE, Cluster, run, wait_until
from losing import (FAST_BYTES_PER_SECOND, Operator, advised, begin_slow_rebalance, gyre, keys_of, kill_for_good, living, put_keys, said,
                    set_rate, status, wait_collected, wait_status, wipe_store)
from moving import add_node, change, id_of, plan
from pages import ROOT
from terminal import Terminal


class GiveUp(unittest.TestCase):
    def answer(self, cluster, word, *arguments):
        """Runs the command on a terminal, and answers its question. Returns what it then shows, and its exit code."""
        terminal = Terminal([GYRE, "--endpoints", cluster.endpoints(living(cluster)), *arguments], ENVIRONMENT)
        self.addCleanup(terminal.close)
        terminal.until("These nodes will be declared permanently dead:")
        terminal.until("[y/N]")
        terminal.type(word + "\n")
        return terminal.read()

    def assert_refused(self, code, words, result):
        self.assertEqual(result.code, code, result)
        self.assertIn(words, result.stderr)

    def test_a_rebalance_ends_without_a_dead_member_that_has_its_rows(self):
        cluster = self.enterContext(Cluster(3))
        keys = put_keys(cluster.nodes[0], "k", 600)
        begin_slow_rebalance(cluster)
        kill_for_good(cluster, cluster.nodes[2])
        set_rate(cluster, FAST_BYTES_PER_SECOND)
        wait_status(cluster, "the rebalance ends", lambda now: now["active_layouts"] == 1)
        operator = Operator(cluster)
        operator.recover()
        self.assertEqual((operator.done, operator.told), (["give-up", "replace"], []))
        self.assertEqual(keys_of(cluster.nodes[0]), keys)

    def test_a_rebalance_waits_for_a_dead_member_that_fetches_until_it_is_given_up(self):
        cluster = self.enterContext(Cluster(3))
        first, second, _ = cluster.nodes
        keys = put_keys(first, "k", 600)
        dead = begin_slow_rebalance(cluster)
        (dead_id,) = kill_for_good(cluster, dead)
        set_rate(cluster, FAST_BYTES_PER_SECOND)
        wait_status(cluster, "it names who is waited for", lambda now: dead_id in now["rebalance_waits_for"] and now["advice"])
        self.assertEqual(status(cluster)["advice"][0]["command"], f"gyre cluster give-up {dead_id}")
        self.assertRegex(said(cluster, "cluster", "moves"), f"\nrebalance: .*{dead_id}")
        wait_until("a metric says so", lambda: first.metric("gyre_rebalance_blocked") == 1)

        self.assert_refused(1, "is up", gyre(cluster, "cluster", "give-up", second.address, "--yes"))
        self.assert_refused(2, "--yes", gyre(cluster, "cluster", "give-up", dead.address))
        self.assertEqual(self.answer(cluster, "n", "cluster", "give-up", dead.address)[1], 1)
        self.assertEqual([node["id"] for node in status(cluster)["nodes"] if node["given_up"]], [])
        shown, code = self.answer(cluster, "y", "cluster", "give-up", dead_id[:8])
        self.assertEqual(code, 0, shown)
        self.assertIn(f"Declared dead: {dead_id[:8]}\r\n", shown)

        now = wait_status(cluster, "the rebalance ends", lambda now: now["active_layouts"] == 1 and advised(now) == ["replace"])
        self.assertFalse(now["converged"])
        self.assertEqual((first.metric("gyre_members_given_up"), first.metric("gyre_rebalance_blocked")), (1, 0))
        self.assertEqual(json.loads(said(cluster, "-o", "json", "cluster", "backup", "backup"))["given_up"], [dead_id])
        for command in ("repair --wait", "hints --wait", "digests", "moves resume", f"give-up {dead_id} --yes"):
            said(cluster, "cluster", *command.split())
        self.assert_refused(1, "waiting does not help", gyre(cluster, "cluster", "can-restart", first.address, "--wait"))

        dead.start()
        self.assertEqual(dead.process.wait(30), 3)
        dead.process = None
        self.assertIn("never joins again", dead.log_tail(5))

        operator = Operator(cluster)
        operator.recover()
        self.assertEqual((operator.done, operator.told), (["replace"], []))
        self.assertEqual(keys_of(first), keys)

    def test_one_member_is_dead_and_another_has_a_new_disk(self):
        cluster = self.enterContext(Cluster(5))
        first, wiped, dead = cluster.nodes[0], cluster.nodes[1], cluster.nodes[4]
        keys = put_keys(first, "k", 300)
        kill_for_good(cluster, dead)
        wiped.stop()
        wipe_store(wiped)
        wiped.start()
        wait_status(cluster, "it fills", lambda now: any(node["filling"] and node["state"] == "up" for node in now["nodes"]))
        operator = Operator(cluster)
        operator.recover()
        self.assertEqual(operator.done, ["give-up", "replace"])
        self.assertNotEqual(operator.told, [], "a write that just these two had acknowledged would be lost")
        self.assertEqual(keys_of(first), keys)

    def test_a_plan_beside_a_dead_member_is_refused_or_runs(self):
        cluster = self.enterContext(Cluster(5))
        keys = put_keys(cluster.nodes[0], "k", 300)
        (dead_id,) = kill_for_good(cluster, cluster.nodes[4])
        newcomer = add_node(cluster)

        # A removal gives the dead member rows to fetch.
        made, path = plan(cluster, "--remove", id_of(cluster.nodes[3]), nodes=living(cluster))
        self.assertIn(dead_id, {move["to"] for move in made["moves"]})
        self.assertIn(dead_id, " ".join(made["obstacles"]))
        self.assert_refused(1, f"gyre cluster give-up {dead_id}", gyre(cluster, "cluster", "apply", path))

        # An addition gives it none.
        made = change(cluster, "--add", id_of(newcomer), nodes=living(cluster), seconds=60)
        self.assertNotIn("obstacles", made)
        said(cluster, "keyspace", "create", "later")
        self.assertEqual(keys_of(newcomer), keys)

    def test_a_plan_that_may_lose_writes_needs_force_which_gives_the_dead_up(self):
        cluster = self.enterContext(Cluster(5))
        keys = put_keys(cluster.nodes[0], "k", 300)
        dead_ids = kill_for_good(cluster, *cluster.nodes[3:])
        replacements = [word for old in dead_ids for word in ("--replace", f"{old}={id_of(add_node(cluster))}")]
        _, path = plan(cluster, *replacements, nodes=living(cluster))
        self.assert_refused(1, "may lose data", gyre(cluster, "cluster", "apply", path))
        said(cluster, "cluster", "apply", path, "--force", "--wait")
        self.assertEqual(wait_status(cluster, "it is converged", lambda now: now["converged"])["advice"], [], "nobody waits for them")
        self.assertEqual(keys_of(cluster.nodes[0]), keys)

    def test_a_dead_node_that_was_replaced_holds_tombstones_until_it_is_given_up(self):
        cluster = self.enterContext(Cluster(3))
        dead = cluster.nodes[2]
        (dead_id,) = kill_for_good(cluster, dead)
        newcomer = add_node(cluster)

        # A node that is no member yet sees what the members see.
        wait_until("the newcomer misses it", lambda: {node["id"]: node["state"] for node in status(cluster, nodes=[newcomer])["nodes"]
                                                      if node["state"] != "up"} == {dead_id: "down"})
        self.assertEqual(plan(cluster, "--replace", f"{dead_id}={id_of(newcomer)}", nodes=[newcomer])[0]["loss"], [])

        change(cluster, "--replace", f"{dead_id}={id_of(newcomer)}", nodes=living(cluster), seconds=60)
        wait_status(cluster, "it holds the cut back", lambda now: dead_id in {each["node"] for each in now["stable_cut"]["blocked_by"]})
        self.assertIn(f"gyre cluster give-up {dead_id}", said(cluster, "cluster", "status"))
        said(cluster, "cluster", "give-up", dead_id, "--yes")
        wait_collected(cluster)

    def test_a_rolling_restart_skips_a_node_that_was_given_up(self):
        cluster = self.enterContext(Cluster(3))
        said(cluster, "keyspace", "set", "default", "--r", "one", "--w", "one")
        (dead_id,) = kill_for_good(cluster, cluster.nodes[2])
        said(cluster, "cluster", "give-up", dead_id, "--yes")
        result = run([ROOT / "deploy/rolling-restart", "--gyre", GYRE, "sh", "-c", "echo restarts $NODE_ID"],
                     environment={**ENVIRONMENT, "GYRE_ENDPOINTS": cluster.nodes[0].address})
        self.assertEqual(result.code, 0, result)
        restarted = [line.split()[1] for line in result.stdout.decode().splitlines() if line.startswith("restarts ")]
        self.assertCountEqual(restarted, map(id_of, living(cluster)))

    def test_a_changed_zone_or_weight_names_the_plan_that_applies_it(self):
        cluster = self.enterContext(Cluster(3))
        node = cluster.nodes[0]
        own = id_of(node)
        node.stop()
        node.write_config(3, [each.peer_address for each in cluster.nodes], {"node": {"zone": "rack7", "weight": 4}})
        cluster.start()
        wait_until("it warns", lambda: f"--zone {own}=rack7" in node.log() and f"--weight {own}=4" in node.log())
        change(cluster, "--zone", f"{own}=rack7", "--weight", f"{own}=4")
        self.assertEqual([(each["zone"], each["weight"]) for each in status(cluster)["nodes"] if each["id"] == own], [("rack7", 4)])


if __name__ == "__main__":
    unittest.main()
