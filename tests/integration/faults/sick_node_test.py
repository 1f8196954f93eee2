"""One of three nodes runs, but cannot do its work: commands get past it, and load balancers are told."""

import os
import subprocess
import time
import unittest

import grpc

import network
from cluster import CALL_SECONDS, DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, admin_pb2, kv_pb2, wait_until
from fronts import Front, Unsigned, table
from losing import gyre, said
from mounts import SmallDisks
from moving import id_of

KV = b"gyre.v1.Kv"
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)


def writes_to_all(node):
    try:
        node.put(b"probe", b"x", w=ALL)
    except grpc.RpcError:
        return False
    return True


class SickNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.hosts = network.Network(3)

    def reason_of_put(self, node, **fields):
        with self.assertRaises(grpc.RpcError) as refused:
            node.put(b"cart", b"milk", **fields)
        return dict(refused.exception.trailing_metadata()).get("gyre-reason")

    def test_a_full_node_forwards_while_the_others_make_a_quorum(self):
        disks = self.enterContext(SmallDisks(3))
        directories = [os.path.join(path, "data") for path in disks.paths]
        cluster = self.enterContext(Cluster(3, {"limits": {"disk_reserve_bytes": 8 << 20}}, directories))
        full, other, _ = cluster.nodes
        disks.fill(0, spare=4 << 20)
        wait_until("it refuses writes", lambda: full.metric("gyre_writes_refused") == 1)
        self.assertEqual(self.reason_of_put(full, w=ALL), "REASON_DISK_FULL")
        self.assertEqual(self.reason_of_put(other, w=ALL), "REASON_DISK_FULL")
        full.put(b"order", b"bread")
        self.assertEqual(other.values(b"order"), [b"bread"])

        def blockers():
            cut = other.admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=CALL_SECONDS).stable_cut
            return [(blocker.node, blocker.kind) for blocker in cut.blocked_by]

        wait_until("the status names it", lambda: blockers() == [(id_of(full), admin_pb2.CutBlocker.DISK_REFUSES)])

    def test_locks_and_tables_get_past_each_node_that_loses_its_peers(self):
        hosts = self.hosts
        # The lock leaves 400 ms for a renewal, which one sync of a busy disk can use up.
        settings = {"security": {"allow_insecure": True}, "storage": {"durability": "memory"}}
        cluster = self.enterContext(Cluster(3, settings, network=hosts))
        cluster.create_keyspace("locks", n=3, conflict="linearizable")
        tables = Unsigned(self.enterContext(Front(cluster)).port)
        command = [GYRE, "--endpoints", cluster.endpoints(), "-k", "locks", "lock", "--ttl", "5s", "job", "--", "sh", "-c", "echo; cat"]
        holder = self.enterContext(subprocess.Popen([*DIE_WITH_PARENT, *command], env=ENVIRONMENT, stdin=subprocess.PIPE,
                                                    stdout=subprocess.PIPE))
        self.addCleanup(holder.kill)
        self.assertEqual(holder.stdout.readline(), b"\n")
        for alone in cluster.nodes:
            others = [node for node in cluster.nodes if node is not alone]
            hosts.cut([alone.index], [node.index for node in others])
            renewed_ms = time.time() * 1000 + 2 * 5000
            tables.must("CreateTable", **table(f"beside-{alone.index}", ["id"], id="S"))
            tables.must("DeleteTable", TableName=f"beside-{alone.index}")
            wait_until("the lock outlasts its time to live",
                       lambda: others[0].get(b"job", keyspace="locks").values[0].expires_at_ms > renewed_ms)
            hosts.heal()
            said(cluster, "cluster", "status", "--wait", "--max-wait", "80s")
            # TCP retransmits over a healed link only after a pause. Until then, the next cut would be a second fault.
            wait_until("each node reaches all others", lambda: all(map(writes_to_all, cluster.nodes)), 80)
        holder.stdin.close()
        self.assertEqual(holder.wait(CALL_SECONDS), 0)

    def test_a_node_without_peers(self):
        hosts = self.hosts
        cluster = self.enterContext(Cluster(3, {"security": {"allow_insecure": True}}, network=hosts))
        alone, *others = cluster.nodes
        wait_until("all pass", lambda: all(node.http("/servingz") == (200, "ok\n") for node in cluster.nodes))
        hosts.cut([alone.index], [node.index for node in others])
        wait_until("its health service fails", lambda: alone.health(KV) == "NOT_SERVING", 30)
        status, why = alone.http("/servingz")
        self.assertEqual(status, 503)
        self.assertIn("reaches no other member", why)
        self.assertEqual((alone.http("/readyz?member=1")[0], alone.health()), (200, "SERVING"))
        self.assertEqual([(node.http("/servingz")[0], node.health(KV)) for node in others], [(200, "SERVING")] * 2)

        self.assertNotEqual(gyre(cluster, "keyspace", "create", "carts", nodes=[alone]).code, 0)
        said(cluster, "keyspace", "create", "orders")
        said(cluster, "put", "cart", "milk")

        hosts.heal()
        wait_until("it passes again", lambda: alone.health(KV) == "SERVING", 30)
        self.assertEqual(alone.http("/servingz")[0], 200)


if __name__ == "__main__":
    network.enter()
    unittest.main()
