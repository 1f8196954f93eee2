"""three-machines.md and the runbooks that change a host's files, as written, on hosts of their own with the real packages and TLS.

Also what removing and purging the packages leaves.
"""

import os
import tempfile
import unittest

import network
from cluster import GYRED, skip, wait_until
from hosts import Hosts
from pages import play_runbook, sections

NODES = ["node-1", "node-2", "node-3"]
SETUP = list(sections("docs/operating/three-machines.md").values())
# This drill also works on real hosts. Run it as root on one host to cut that host off: reads and writes
# continue. After `nft delete table inet drill`, the host catches up.
FIREWALL = """nft -f - <<END
table inet drill {
  chain arriving { type filter hook input priority 0; tcp dport 7400-7401 drop; }
  chain leaving { type filter hook output priority 0; tcp dport 7400-7401 drop; }
}
END"""


class ThreeMachines(unittest.TestCase):
    def said(self, host, command):
        result = self.hosts.run(host, command)
        self.assertEqual(result.code, 0, result)
        return result.stdout.decode()

    def play(self, *blocks, host=None, repeated=()):
        """On the workstation. Each command has its own shell, so a file keeps the page's variable `id`."""
        def run(command):
            return self.hosts.run("desk", f"host={host} id=$(cat id 2>/dev/null); {command}\necho $id >id")

        play_runbook("\n".join(blocks).replace("host=node-1\n", ""), run, repeated)

    def play_setup(self, *steps, host=None):
        self.play(*(block for step in steps for block in SETUP[step - 1]), host=host)

    def assert_all_replicas_have(self, key, value):
        self.assertEqual(self.said("desk", f"gyre -k carts get {key} -r all"), value)

    def set_up_the_cluster(self):
        self.assertEqual(len(SETUP), 7)
        self.play_setup(1)
        for host in NODES:
            self.play_setup(2, 3, 4, host=host)
        self.play_setup(5, 6, 7)

    def turn_tls_off_and_on(self):
        restart = sections("docs/operating/security.md")["Turn TLS on in an existing cluster"]
        for host in NODES:
            self.said(host, "sed -i.tls '/^ca = /,$c allow_insecure = true' /etc/gyre/gyred.toml")
        self.play(*restart)
        self.said("desk", "gyre profile remove prod")
        self.said("desk", "export GYRE_ENDPOINTS=node-1:7400; gyre cluster status --wait && gyre -k carts put cart:9 tea")
        for host in NODES:
            self.said(host, "mv /etc/gyre/gyred.toml.tls /etc/gyre/gyred.toml")
        self.play(*restart)
        self.play_setup(5)
        self.assert_all_replicas_have("cart:9", "tea")

    def export_from_a_minority(self):
        """The commands for nodes that return after a take-over. Only one of them runs, so that it has no quorum."""
        for host in ("node-1", "node-2"):
            self.said(host, "systemctl stop gyred")
        self.play(*sections("docs/operating/recovery.md")["If the lost nodes return"])
        self.assertIn('"milk"', self.said("desk", "cat lost-carts.jsonl"))
        for host in ("node-1", "node-2"):
            self.said(host, "systemctl start gyred")
        self.said("desk", "gyre cluster status --wait")

    def cut_one_off(self):
        self.said("node-3", FIREWALL)
        wait_until("node-3 is down", lambda: "is down" in (self.hosts.directory / "node-1/gyred.log").read_text(), 60)
        self.said("desk", "gyre -k carts put cart:8 bread && gyre -k carts get cart:7")
        self.said("node-3", "nft delete table inet drill")
        self.said("desk", "until gyre cluster status -o json | grep -q converged.:true; do sleep 0.3; done")
        self.assert_all_replicas_have("cart:8", "bread")

    def renew_certificates_and_replace_the_ca(self):
        self.play_setup(3, host="node-1")
        trust_both, issue, trust_new = sections("docs/operating/security.md")["Replace the CA"]
        check = ["gyre cluster status --wait"]  # fails until the nodes have loaded their new files
        self.play(trust_both, issue, repeated=check)
        for host in NODES:
            self.play_setup(3, host=host)
        self.play(trust_new, repeated=check)

    def replace_a_disk(self):
        self.said("node-2", "systemctl stop gyred && rm -r /var/lib/gyre")
        self.play(*sections("docs/operating/recovery.md")["Replace a failed disk"])
        self.assert_all_replicas_have("cart:7", "milk")

    def replace_a_node(self):
        self.said("node-2", "systemctl stop gyred")
        declare_dead, replace = sections("docs/operations.md")["Replace a dead node"]
        self.play(declare_dead)
        self.play_setup(2, 3, 4, host="node-4")
        self.play(replace)
        self.assert_all_replicas_have("cart:7", "milk")

    def remove_and_purge(self):
        for host in ("node-1", "node-4"):  # hosts see each other's processes, and a user who has some cannot be deleted
            self.said(host, "systemctl stop gyred")
        self.said("node-3", "apt-get remove --yes gyre-server && ls /etc/gyre/gyred.toml /var/lib/gyre/node/store/CURRENT")
        self.assertIn("stop gyred.service gyred@*.service\n", (self.hosts.directory / "node-3/systemctl.log").read_text())
        self.assertIn("The data in /var/lib/gyre stays", self.said("node-3", "apt-get purge --yes gyre-server"))
        self.said("node-3", "ls /var/lib/gyre/node/store/CURRENT && test ! -e /etc/gyre && grep ^gyre: /etc/passwd")

    def test_from_bare_hosts_to_a_cluster_and_back(self):
        self.hosts = Hosts(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")), [*NODES, "node-4", "desk"])
        self.addCleanup(self.hosts.close)
        os.symlink(os.path.dirname(GYRED), self.hosts.directory / "desk/home/build")
        self.set_up_the_cluster()
        self.turn_tls_off_and_on()
        self.export_from_a_minority()
        self.cut_one_off()
        self.renew_certificates_and_replace_the_ca()
        self.replace_a_disk()
        self.replace_a_node()
        self.remove_and_purge()


if __name__ == "__main__":
    if os.path.exists("/etc/gyre"):
        skip("Gyre is installed here, so that no host would be bare")
    network.enter()
    unittest.main()
