"""A wall clock is set back by a year, and stays there: threads and timers go on, and peers still hear the node."""

import socket
import subprocess
import unittest

from cluster import CALL_SECONDS, DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster, admin_pb2, free_ports, wait_until
from wall_clocks import YEAR, WallClock, cluster_with, need_wall_clocks, true_ms


class Waits(unittest.TestCase):
    def test_threads_wake_and_a_lock_is_renewed_after_a_step_back(self):
        with WallClock() as clock, cluster_with(clock, 1, 1) as idle, Cluster(1) as cluster:
            cluster.create_keyspace("locks", n=1, conflict="linearizable")
            command = [GYRE, "--endpoints", cluster.endpoints(), "-k", "locks", "lock", "--ttl", "8s", "job", "--", "sh", "-c", "echo; cat"]
            with subprocess.Popen([*DIE_WITH_PARENT, *clock.through, *command], env=ENVIRONMENT, stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE) as holder:
                try:
                    holder.stdout.readline()
                    clock.set_ahead(-YEAR)
                    # By then a thread that oversleeps has been silent for long enough to show in the metric.
                    renewed_ms = true_ms() + 8000 + 3500
                    wait_until("the lock is renewed",
                               lambda: cluster.nodes[0].get(b"job", keyspace="locks").values[0].expires_at_ms > renewed_ms)
                    for thread in ("lane", "commit", "control"):
                        wait_until(f"the {thread} thread wakes",
                                   lambda: idle.nodes[0].metric(f'gyre_thread_stalled_seconds{{thread="{thread}"}}') == 0)
                    holder.stdin.close()
                    self.assertEqual(holder.wait(CALL_SECONDS), 0)
                finally:
                    holder.kill()

    def test_a_deadline_of_grpc_passes_after_a_step_back(self):
        with WallClock() as clock, socket.create_server(("127.0.0.1", free_ports(1)[0])) as silent:
            silent.settimeout(CALL_SECONDS)
            command = [GYRE, "--endpoints", "%s:%d" % silent.getsockname(), "--timeout", "1s", "cluster", "status"]
            with subprocess.Popen([*DIE_WITH_PARENT, *clock.through, *command], env=ENVIRONMENT, stderr=subprocess.PIPE) as caller:
                try:
                    with silent.accept()[0] as connection:
                        connection.recv(1)
                        clock.set_ahead(-YEAR)
                        self.assertGreater(caller.wait(CALL_SECONDS), 0)
                finally:
                    caller.kill()


class Starts(unittest.TestCase):
    def test_peers_hear_a_node_that_was_started_during_a_step_and_again_after_it(self):
        with WallClock() as clock, cluster_with(clock, 3, 1) as cluster:
            stepped, peer, _ = cluster.nodes
            for seconds in (YEAR, 0):
                stepped.stop()
                clock.set_ahead(seconds)
                cluster.start()
                wait_until("the node compares its clock", lambda: stepped.metric("gyre_clock_is_off") == (seconds != 0))
            started_ms = true_ms()

            def cut_has_passed_the_start():
                asked_ms = true_ms()
                lag_ms = peer.admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=CALL_SECONDS).stable_cut.lag_ms
                return 0 < lag_ms < asked_ms - started_ms

            wait_until("the stable cut passes the last start", cut_has_passed_the_start, 60)


if __name__ == "__main__":
    need_wall_clocks()
    unittest.main()
