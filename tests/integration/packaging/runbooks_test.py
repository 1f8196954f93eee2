"""The runbooks, on clusters of deploy/local: their `gyre` commands run as written, and print what is written below them.

A drill causes the failure, and does what the page says in prose. Commands for hosts have stand-ins.
machines_test.py plays the runbooks that are mostly about a host's files.
"""

import os
import re
import shutil
import tempfile
import unittest

from cluster import skip
from machine import Machine, need_machines
from pages import commands, play_runbook, sections

OPERATIONS = "docs/operations.md"
RECOVERY, REGIONS, SECURITY, UPGRADES = (f"docs/operating/{name}.md" for name in ("recovery", "regions", "security", "upgrades"))
ON_HOSTS = [(OPERATIONS, "Replace a dead node"), (RECOVERY, "Replace a failed disk"), (SECURITY, "Replace the CA")]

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

# A step is a command, or (page, heading) for the next block below that heading. At the end, all replicas must have cart:7.
DRILLS = {
    "add_remove_and_upgrade": [
        UP, FILL, ADD, (OPERATIONS, "Add a node"), (OPERATIONS, "Remove a node"), (OPERATIONS, "Plans"),
        *[(UPGRADES, "Upgrade a running cluster")] * 2],
    "snapshot": [
        UP, FILL, "deploy/local kill 2", (RECOVERY, "Start a node from a disk snapshot"), CONVERGED],
    "snapshot_that_keeps_its_store": [
        UP, FILL, "gyre put deleted milk -w all",
        "deploy/local stop 2 && cp -a .local/node-2/data snapshot && deploy/local start 2",
        "gyre delete deleted -w all", COLLECTIBLE.format("> 0"), COLLECTIBLE.format("== 0"),
        "deploy/local stop 2 && rm -r .local/node-2/data && mv snapshot .local/node-2/data && deploy/local start 2",
        "until grep 'older copy' .local/node-2/gyred.log; do sleep 0.3; done", CONVERGED,
        "gyre get deleted -r all; [ $? = 3 ]"],
    "death_in_a_rebalance": [
        UP + " --nodes 4", FILL, "gyre cluster moves pause",
        "gyre cluster plan --remove node-4 --out plan.json && gyre cluster apply plan.json", "deploy/local kill 3",
        (RECOVERY, "Finish a rebalance after a node dies"), "gyre cluster moves resume",
        (RECOVERY, "Finish a rebalance after a node dies"), ADD, "gyre cluster plan --replace node-3=node-5" + APPLY],
    "lost_zone": [
        UP + " --nodes 5", "gyre cluster plan --zone node-1=a --zone node-2=a --zone node-3=b --zone node-4=c --zone node-5=c" + APPLY,
        FILL, "deploy/local kill 4 && deploy/local kill 5", (RECOVERY, "Replace a lost zone"),
        *[ADD + " --zone d"] * 2, (RECOVERY, "Replace a lost zone")],
    "lost_majority": [
        UP, FILL, "gyre cluster backup backups", "deploy/local kill 2 && deploy/local kill 3",
        (RECOVERY, "Recover from losing a majority"), ADD, ADD, *[(RECOVERY, "Recover from losing a majority")] * 2,
        "gyre cluster backup backups-after"],
    "lost_cluster": [
        UP, FILL, "echo correct horse >passphrase.txt && gyre cluster backup vault --passphrase-file passphrase.txt",
        "deploy/local down && rm -r .local", UP, *[(RECOVERY, "Restore a lost cluster")] * 2],
    "add_and_remove_a_region": [
        UP, FILL, (REGIONS, "Add a region"), *[ADD + " --region west"] * 3, (REGIONS, "Add a region"),
        "gyre --region west -k carts put wishes tea", (REGIONS, "Remove a region"), "gyre -k carts get wishes | grep tea"],
    "disconnected_and_lost_region": [
        UP + " --regions east=2,west=2", "gyre cluster plan --copies default:east=2,west=2 --quorums default:local" + APPLY,
        "gyre keyspace create carts --copies east=2,west=2 --quorums local",
        "deploy/local cut west", (REGIONS, "Operate while regions are disconnected"), "gyre -k carts put cart:7 milk",
        "deploy/local heal", "until gyre --region west -k carts get cart:7; do sleep 0.3; done",
        "deploy/local kill 1 && deploy/local kill 2", "gyre profile add west --endpoints 127.0.0.1:7420 && gyre profile use west",
        (REGIONS, "Recover from losing a region")],
}


def all_blocks():
    return {(page, heading): blocks
            for page in (OPERATIONS, RECOVERY, REGIONS, SECURITY, UPGRADES) for heading, blocks in sections(page).items()}


class Runbooks(unittest.TestCase):
    def test_every_block_is_played(self):
        played = [step for steps in DRILLS.values() for step in steps if isinstance(step, tuple)]
        self.assertCountEqual(played, [section for section, blocks in all_blocks().items() if section not in ON_HOSTS for _ in blocks])

    def drill(self, steps):
        machine = Machine(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")))
        self.addCleanup(machine.close)
        for name, script in STAND_INS.items():
            with open(os.path.join(machine.directory, "deploy", name), "w", encoding="utf-8") as file:
                file.write(f"#!/bin/bash\nset -e\n{script}\n")
            os.chmod(file.name, 0o755)
        machine.environment["PATH"] = f"{machine.directory}/deploy:{machine.environment['PATH']}"

        def run(command):
            return machine.run(command.replace("/usr/share/gyre/", "deploy/"))

        blocks = all_blocks()
        for step in [*steps, "gyre -k carts get cart:7 -r all | grep -x milk"]:
            if isinstance(step, tuple):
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
    if shutil.which("script") is None:
        skip("there is no script here")
    unittest.main()
