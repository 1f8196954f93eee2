"""docs/operating/three-machines.md, as written, on hosts of their own with the real packages; and what removing and purging them leaves."""

import os
import tempfile
import unittest

import network
import pages
from cluster import GYRED, skip
from hosts import Hosts

NODES = ["db1", "db2", "db3"]


class ThreeMachines(unittest.TestCase):
    def said(self, host, command):
        result = self.hosts.run(host, command)
        self.assertEqual(result.code, 0, result)
        return result.stdout.decode()

    def test_from_bare_hosts_to_a_cluster_and_back(self):
        self.hosts = Hosts(self.enterContext(tempfile.TemporaryDirectory(prefix="gyre-test-")), [*NODES, "desk"])
        self.addCleanup(self.hosts.close)
        os.symlink(os.path.dirname(GYRED), self.hosts.directory / "desk/home/build")
        pages.play(pages.read("docs/operating/three-machines.md"), lambda command: self.hosts.run("desk", "set -eo pipefail; " + command))
        self.assertIn("is down", (self.hosts.directory / "db1/gyred.log").read_text(), "db3 was not cut off")

        for host in ("db1", "db2"):  # hosts see each other's processes, and a user who has some cannot be deleted
            self.said(host, "systemctl stop gyred")
        self.said("db3", "apt-get remove --yes gyre-server && ls /etc/gyre/gyred.toml /var/lib/gyre/node/store/CURRENT")
        self.assertIn("stop gyred.service gyred@*.service\n", (self.hosts.directory / "db3/systemctl.log").read_text())
        self.said("db3", "apt-get purge --yes gyre-server")
        self.assertEqual(self.said("db3", "find ../changes -name '*gyre*'; ! grep gyre /etc/passwd /etc/group"), "")


if __name__ == "__main__":
    if os.path.exists("/etc/gyre"):
        skip("Gyre is installed here, so that no host would be bare")
    network.enter()
    unittest.main()
