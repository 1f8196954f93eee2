"""Without a terminal, a command that would destroy or revive data changes nothing, and exits with 2."""

import os
import stat
import unittest

from backing_up import Repository
from cases import ClusterTest
from cluster import GYRE, run


class Confirmations(ClusterTest):
    def repository(self, name):
        return Repository(os.path.join(self.cluster.directory, name))

    def test_a_drop(self):
        self.cluster.create_keyspace("kept", n=3)
        self.nodes[0].put(b"k", b"v", keyspace="kept")
        self.assert_exit(2, self.cluster.cli("keyspace", "drop", "kept"), "--yes")
        self.assertEqual(self.nodes[0].values(b"k", keyspace="kept"), [b"v"])
        self.assert_exit(0, self.cluster.cli("keyspace", "drop", "kept", "--yes"))

    def test_a_restore_revives_only_what_was_named_and_confirmed(self):
        for keyspace in ("carts", "logins"):
            self.cluster.create_keyspace(keyspace, n=3)
            for key in (b"deleted", b"other"):
                self.nodes[0].put(key, b"v", keyspace=keyspace)
        repository = self.repository("revive")
        repository.backup(self.cluster)
        for keyspace in ("carts", "logins"):
            self.nodes[0].delete(b"deleted", keyspace=keyspace)

        def revived():
            return [keyspace for keyspace in ("carts", "logins") if self.nodes[0].values(b"deleted", keyspace=keyspace)]

        restore = ("-k", "carts", "cluster", "restore", repository.location)
        self.assert_exit(2, self.cluster.cli(*restore), "--yes")
        self.assertEqual(revived(), [])
        self.assert_exit(0, self.cluster.cli(*restore, "--yes"))
        self.assertEqual(revived(), ["carts"])

    def test_a_backup_prunes_only_by_a_retention_that_was_given(self):
        repository = self.repository("retention")
        for _ in range(3):
            repository.backup(self.cluster)
        self.assertFalse(repository.must("list")["prunes"])
        repository.backup(self.cluster, "--keep", 3, "--keep-for", "0s")
        self.assertEqual(repository.numbers(), [2, 3, 4])
        repository.backup(self.cluster, "--keep", 1)
        self.assertEqual(repository.numbers(), [3, 4, 5])
        repository.backup(self.cluster, "--keep", 1, "--yes")
        self.assertEqual(repository.numbers(), [6])
        for age in ("6m", "1h30m"):
            self.assert_exit(2, repository.run("backup", "--keep-for", age, cluster=self.cluster), "minutes or months")

    def test_a_plan_that_lowers_the_copies(self):
        plan = os.path.join(self.cluster.directory, "plan.json")
        epoch = self.nodes[0].topology().layout_epoch
        self.assert_exit(0, self.cluster.cli("cluster", "plan", "--remove", self.nodes[2].address, "--out", plan))
        self.assert_exit(2, self.cluster.cli("cluster", "apply", plan), "--yes")
        self.assertEqual(self.nodes[0].topology().layout_epoch, epoch)

    def test_a_failed_command_in_a_pipe_empties_no_value(self):
        self.nodes[0].put(b"piped", b"v")
        put = [GYRE, "--endpoints", self.cluster.endpoints(), "put", "piped", "-"]
        self.assert_exit(2, run(["bash", "-c", 'false | "$@"', "bash", *put]), "empty")
        self.assertEqual(self.nodes[0].values(b"piped"), [b"v"])

    def test_other_users_cannot_read_a_store(self):
        self.assertEqual(stat.S_IMODE(os.stat(self.nodes[0].data_dir).st_mode), 0o700)


if __name__ == "__main__":
    unittest.main()
