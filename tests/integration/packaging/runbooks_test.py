"""The runbooks, on clusters of deploy/local: their `gyre` commands run as written, and print what is written below them.

A drill causes the failure, and does what the page says in prose. Commands for hosts have stand-ins.
machines_test.py plays the runbooks that are mostly about a host's files.

With RUNBOOK_DELAY, that many seconds seem to pass between each failure and the operator's action. Without it, only one
drill is delayed.
"""

import dataclasses
import json
import os
import re
import shutil
import tempfile
import time
import unittest

from cluster import skip, wait_until
from machine import Machine, need_machines
from pages import commands, play_runbook, sections
from wall_clocks import HOUR, AllClocks, need_wall_clocks

OPERATIONS = "docs/operations.md"
RECOVERY, REGIONS, SECURITY, UPGRADES = (f"docs/operating/{name}.md" for name in ("recovery", "regions", "security", "upgrades"))
ON_HOSTS = [(OPERATIONS, "Replace a dead node"), (RECOVERY, "Replace a failed disk"), (SECURITY, "Replace the CA"),
            (SECURITY, "Turn TLS on in an existing cluster"), (RECOVERY, "If the lost nodes return")]
DELAY = int(os.environ.get("RUNBOOK_DELAY", "0"))

KNOWN = re.compile(r"gyre |ssh |for host in |/usr/share/gyre/rolling-restart ")
STAND_INS = {
    "scp": '[[ $1 == debs/* ]]',
    "ssh": """[[ $1 != -n ]] || shift
node=$1; shift
case $* in
  "sudo apt-get install --yes ./gyre-server.deb") ;;
  "sudo rm -r /var/lib/gyre/node/store") rm -r ".local/$node/data/store" ;;
  "sudo systemctl start gyred") deploy/local start "$node" ;;
  "sudo systemctl stop gyred" | "sudo systemctl disable --now gyred") deploy/local stop "$node" ;;
  "sudo systemctl restart gyred")  # all nodes have one host, so rolling-restart's port tells them apart
    node=$(((${NODE_ADDRESS##*:} - 7400) / 10 + 1)); deploy/local stop $node; deploy/local start $node ;;
  *) echo "there is no stand-in for: $*" >&2; exit 1 ;;
esac""",
}

UP = "deploy/local up --installed"
FILL = "gyre keyspace create carts && gyre -k carts put cart:7 milk -w all"
ADD = "deploy/local add"
APPLY = " --out plan.json && gyre cluster apply plan.json --wait"
CONVERGED = "until gyre cluster status | grep '[0-9]  converged'; do sleep 0.3; done"
COLLECTIBLE = "until gyre -o json cluster status | jq -e '[.nodes[].collectible] | add {}'; do sleep 0.2; done"

HEALTHY = "gyre cluster status --wait --max-wait 2m"
LATER = object()


@dataclasses.dataclass
class Advised:
    """The status suggests this command, and reports no problems but those of `kinds`. A later step runs the command."""
    command: str
    kinds: str = "down"


def followed(command, kinds="down", suffix=""):
    return [Advised(command, kinds), command + suffix]


# A step is a command, LATER, an Advised, or (page, heading) for the next block below that heading. At the end, the cluster
# must be healthy, and all replicas must have cart:7.
DRILLS = {
    "add_remove_and_upgrade": [
        UP, FILL, ADD, LATER, (OPERATIONS, "Add a node"), (OPERATIONS, "Remove a node"), (OPERATIONS, "Plans"),
        *[(UPGRADES, "Upgrade a running cluster")] * 2],
    "node_that_returns": [
        UP, FILL, "deploy/local kill 3", "gyre put missed tea", LATER, *followed("deploy/local start 3"),
        "until gyre -o json cluster status | jq -e 'all(.nodes[]; .state == \"up\")'; do sleep 0.2; done",
        "gyre -o json cluster status | jq -e '.verdict != \"degraded\"'"],
    "node_that_is_declared_dead": [
        UP, FILL, "deploy/local kill 3", LATER, *followed("gyre cluster give-up node-3", suffix=" --yes"), LATER, ADD,
        Advised("gyre cluster plan --replace node-3=node-4 --out plan.json", "given-up"),
        "gyre cluster plan --replace node-3=node-4" + APPLY],
    "replaced_node_that_may_return": [
        UP, FILL, "deploy/local kill 3", LATER, ADD, "gyre cluster plan --replace node-3=node-4" + APPLY,
        *followed("gyre cluster give-up node-3", "", " --yes")],
    "removed_node_that_may_return": [
        UP + " --nodes 4", FILL, "deploy/local kill 4", LATER, "gyre cluster plan --remove node-4" + APPLY,
        *followed("gyre cluster give-up node-4", "", " --yes")],
    "snapshot": [
        UP, FILL, "deploy/local kill 2", LATER, Advised("deploy/local start 2"), (RECOVERY, "Start a node from a disk snapshot"),
        CONVERGED],
    "snapshot_that_keeps_its_store": [
        UP, FILL, "gyre put deleted milk -w all",
        "deploy/local stop 2 && cp -a .local/node-2/data snapshot && deploy/local start 2",
        "gyre delete deleted -w all", COLLECTIBLE.format("> 0"), COLLECTIBLE.format("== 0"),
        "deploy/local stop 2 && rm -r .local/node-2/data && mv snapshot .local/node-2/data", LATER, *followed("deploy/local start 2"),
        "until grep 'older copy' .local/node-2/gyred.log; do sleep 0.3; done", CONVERGED,
        "gyre get deleted -r all; [ $? = 3 ]"],
    "death_in_a_rebalance": [
        UP + " --nodes 4", FILL, "gyre cluster moves pause",
        "gyre cluster plan --remove node-4 --out plan.json && gyre cluster apply plan.json", "deploy/local kill 3",
        LATER, Advised("gyre cluster give-up node-3", "down rebalance"),
        (RECOVERY, "Finish a rebalance after a node dies"), "gyre cluster moves resume",
        (RECOVERY, "Finish a rebalance after a node dies"), ADD, "gyre cluster plan --replace node-3=node-5" + APPLY],
    "lost_zone": [
        UP + " --nodes 5", "gyre cluster plan --zone node-1=a --zone node-2=a --zone node-3=b --zone node-4=c --zone node-5=c" + APPLY,
        FILL, "deploy/local kill 4 && deploy/local kill 5", LATER, Advised("gyre cluster give-up node-4 node-5"),
        (RECOVERY, "Replace a lost zone"), *[ADD + " --zone d"] * 2, (RECOVERY, "Replace a lost zone")],
    "lost_majority": [
        UP, FILL, "gyre cluster backup backups", "deploy/local kill 2 && deploy/local kill 3",
        LATER, Advised("gyre cluster take-over --keep node-1", "down layout-blocked"),
        (RECOVERY, "Recover from losing a majority"), ADD, ADD, *[(RECOVERY, "Recover from losing a majority")] * 2,
        "gyre cluster backup backups-after"],
    "lost_cluster": [
        UP, FILL, "echo correct horse >passphrase.txt && gyre cluster backup vault --passphrase-file passphrase.txt",
        "deploy/local down && rm -r .local", LATER, UP, *[(RECOVERY, "Restore a lost cluster")] * 2],
    "add_and_remove_a_region": [
        UP, FILL, (REGIONS, "Add a region"), *[ADD + " --region west"] * 3, LATER, (REGIONS, "Add a region"),
        "gyre --region west -k carts put wishes tea", (REGIONS, "Remove a region"), "gyre -k carts get wishes | grep tea"],
    "disconnected_and_lost_region": [
        UP + " --regions east=2,west=2", "gyre cluster plan --copies default:east=2,west=2 --quorums default:local" + APPLY,
        "gyre keyspace create carts --copies east=2,west=2 --quorums local",
        "deploy/local cut west", LATER, (REGIONS, "Operate while regions are disconnected"), "gyre -k carts put cart:7 milk",
        "deploy/local heal", "until gyre --region west -k carts get cart:7; do sleep 0.3; done",
        "deploy/local kill 1 && deploy/local kill 2", "gyre profile add west --endpoints 127.0.0.1:7420 && gyre profile use west",
        LATER, Advised("gyre cluster take-over --keep node-3 node-4", "region-unreachable layout-blocked"),
        (REGIONS, "Recover from losing a region")],
}


def let_time_pass(clocks, seconds):
    """Some of the time really passes, between the jumps, because one timer of a node may start the next."""
    time.sleep(5)
    for _ in range(3):
        clocks.advance(seconds // 3)
        time.sleep(2)


def all_blocks():
    return {(page, heading): blocks
            for page in (OPERATIONS, RECOVERY, REGIONS, SECURITY, UPGRADES) for heading, blocks in sections(page).items()}


class Runbooks(unittest.TestCase):
    def test_every_block_is_played(self):
        played = [step for steps in DRILLS.values() for step in steps if isinstance(step, tuple)]
        self.assertCountEqual(played, [section for section, blocks in all_blocks().items() if section not in ON_HOSTS for _ in blocks])

    def test_a_replacement_two_days_later(self):
        self.drill(DRILLS["replaced_node_that_may_return"], 48 * HOUR)

    def check_advice(self, run, advised):
        def mismatch():
            now = json.loads(run("gyre -o json cluster status").stdout or "null")
            if not now:
                return "there is no status"
            text = "\n".join(command for each in now["problems"] + now["notes"] for step in each["steps"] for command in step["commands"])
            for node in now["nodes"] + now["leavers"]:
                text = text.replace(node["id"], node["name"])
            kinds = {each["kind"] for each in now["problems"]}
            suggested = sorted(advised.command.split()) in [sorted(line.split()) for line in text.splitlines()]
            return None if suggested and kinds <= set(advised.kinds.split()) else f"{advised}, but {kinds} and:\n{text}"

        try:
            wait_until("the status gives that advice", lambda: not mismatch())
        except AssertionError:
            self.fail(mismatch())

    def drill(self, steps, delay=DELAY):
        machine = Machine(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        clocks = self.enterContext(AllClocks())
        if delay:
            machine.environment.update(clocks.environment)
        self.addCleanup(machine.close)
        for name, script in STAND_INS.items():
            with open(os.path.join(machine.directory, "deploy", name), "w", encoding="utf-8") as file:
                file.write(f"#!/bin/bash\nset -e\n{script}\n")
            os.chmod(file.name, 0o755)
        machine.environment["PATH"] = f"{machine.directory}/deploy:{machine.environment['PATH']}"

        def run(command):
            return machine.run(command.replace("/usr/share/gyre/", "deploy/"))

        blocks = all_blocks()
        for step in [*steps, HEALTHY, "gyre -k carts get cart:7 -r all | grep -x milk"]:
            if step is LATER:
                if delay:
                    let_time_pass(clocks, delay)
            elif isinstance(step, Advised):
                self.check_advice(run, step)
            elif isinstance(step, tuple):
                block = blocks[step].pop(0)
                for command, _ in commands(block):
                    self.assertTrue(KNOWN.match(command), f"there is no stand-in for: {command}")
                play_runbook(block, run)
            else:
                result = run(step)
                self.assertEqual(result.code, 0, (step, result))


for drill_name, drill_steps in DRILLS.items():
    setattr(Runbooks, f"test_{drill_name}", lambda self, steps=drill_steps: self.drill(steps))

if __name__ == "__main__":
    need_machines()
    need_wall_clocks()
    if shutil.which("script") is None:
        skip("there is no script here")
    unittest.main()
