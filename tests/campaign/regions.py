"""Regions on real nodes, with a round trip of 60 ms between them. It needs no root, and runs at most seven nodes.

  local   No local call waits for the link. With ten keyspaces and hot keys, the stable cut's median age is under 60 s.
  cut     The link is cut for two minutes under load. One node restarts, and another loses its disk. No local call fails.
  slow    8 Mbit/s are offered to a link of 5 for a minute. No local call fails, and no global one takes five seconds.
  move    The west is added, aborted, added and removed, while clients in both regions read their own writes.
  faults  Rounds of two faults, one of which is a cut or slow link (region_faults.py).

Exit 0: all parts passed. 1: one failed, and its logs are kept.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import sys
import tempfile
import time
import traceback

import grpc

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness"))

import region_faults  # noqa: E402
from cluster import admin_pb2, kv_pb2, wait_until  # noqa: E402
from losing import ALL, FAST_BYTES_PER_SECOND, put_keys, set_rate, wait_status, wipe_store  # noqa: E402
from moving import id_of  # noqa: E402
from region_load import Client, Puts, hints_held, rows_of  # noqa: E402
from regional import RegionalCluster  # noqa: E402
from watching import Watch  # noqa: E402

ROUND_TRIP_MS = 60
TWO_REGIONS = {"east": 3, "west": 3}
LOCAL = ("east=3,west=3", "--quorums", "local")
LOCAL_NEWEST = (*LOCAL, "--conflict", "last-write-wins")


@contextlib.contextmanager
def running(contexts):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(each) for each in contexts]


def clients_of(cluster, *keyspaces):
    return running(Client(nodes, keyspace) for nodes in cluster.regions.values() for keyspace in keyspaces)


def check(cluster, clients):
    for client in clients:
        client.check_calls()
        for nodes in cluster.regions.values():
            client.check_keys(nodes[0])


def local(cluster, scale):
    keyspaces = [f"hot-{i}" for i in range(10)]
    for keyspace in keyspaces:
        cluster.create(keyspace, *LOCAL_NEWEST)
    seconds, ages = int(180 * scale), []
    with running(Puts(cluster, region, keyspace, 15, seconds, keys=5) for region in TWO_REGIONS for keyspace in keyspaces) as loads, \
            clients_of(cluster, keyspaces[0]) as clients:
        for _ in range(seconds):
            cut = cluster.nodes[0].admin.ClusterStatus(admin_pb2.ClusterStatusRequest(), timeout=10).stable_cut
            ages.append(cut.lag_ms / 1000 if cut.HasField("lag_ms") else float("inf"))
            time.sleep(1)
        print(f"  {sum(load.finish() for load in loads)} puts; the cut's median age is {statistics.median(ages):.0f} s")
    assert statistics.median(ages) < 60, ages
    for client in clients:
        client.check_calls()
        assert statistics.median(client.seconds) < ROUND_TRIP_MS / 1000, client

    # On a busy machine, any call can take 60 ms. A far longer round trip shows that not one waits for it.
    cluster.link.delay(900)
    print("  with a round trip of 900 ms:")
    with clients_of(cluster, keyspaces[0]) as clients:
        time.sleep(30 * scale)
    for client in clients:
        client.check_calls()
        assert max(client.seconds) < 0.9, client


def all_copies_answer(node, keys):
    with contextlib.suppress(grpc.RpcError):
        replies = node.session([{"get": kv_pb2.GetRequest(keyspace="carts", key=key, r=ALL, strict=True)} for key in keys])
        return all([each.value for each in reply.get.values] == [key] for key, reply in zip(keys, replies))


def cut(cluster, scale):
    cluster.create("carts", *LOCAL)
    cluster.create("ballast", *LOCAL_NEWEST)
    cluster.create("locks", "east=3", "--conflict", "linearizable")
    (e1, e2, e3), west = cluster.regions.values()
    resting = sorted(put_keys(e1, "resting", 200, "carts"))

    def take_locks():
        for number in range(6):  # Several keys, so that each node coordinates some.
            cluster.gyre("-k", "locks", "lock", f"lock-{number}", "--wait", "0", "--", "true")

    with running(Watch(cluster, "-k", "carts", nodes=nodes) for nodes in cluster.regions.values()) as watchers:
        for watcher in watchers:
            watcher.until()
        with running(Puts(cluster, region, "ballast", 250, int(120 * scale)) for region in TWO_REGIONS) as loads, \
                running([Client([e1, e3], "carts"), Client(west, "carts")]) as clients:
            cluster.link.cut("west")
            cluster.wait_cut("west")
            e1.stop()
            e1.start()
            cluster.wait_connected([e1, e2, e3])
            e1.wait_ready()
            take_locks()
            e2.kill()
            wipe_store(e2)
            e2.start()
            begun = time.monotonic()
            wait_until("the node with the new disk answers reads", lambda: all_copies_answer(e3, resting), 90)
            print(f"  the new disk answers reads after {time.monotonic() - begun:.0f} s")
            take_locks()
            print(f"  {sum(load.finish() for load in loads)} puts; {hints_held(cluster)} hints")
        cluster.link.heal()
        begun = time.monotonic()
        wait_status(cluster, "the regions have converged", lambda now: now["converged"], 90)
        wanted = {key: [key.decode()] for key in rows_of(e1, "carts")}
        for watcher in watchers:
            watcher.until(lambda copy: copy == wanted)
        print(f"  regions and watchers agree after {time.monotonic() - begun:.0f} s")
        assert time.monotonic() - begun < 90
    for keyspace in ("carts", "ballast"):
        assert rows_of(e1, keyspace) == rows_of(west[0], keyspace), f"the regions differ in {keyspace}"
    check(cluster, clients)


def slow(cluster, scale):
    cluster.create("carts", *LOCAL)
    cluster.create("ballast", *LOCAL_NEWEST)
    cluster.create("exact", "east=3,west=3", "--conflict", "linearizable")
    cluster.link.limit(5)
    # A put of 1,000 bytes sends 3,700 across.
    with Puts(cluster, "east", "ballast", 270, int(60 * scale), value_bytes=1000) as load, clients_of(cluster, "carts") as clients, \
            Client(cluster.regions["east"], "exact", linearizable=True) as distant:
        print(f"  {load.finish()} puts; {hints_held(cluster)} hints")
        begun = time.monotonic()
    wait_until("all hints are delivered", lambda: hints_held(cluster) == 0, 120)
    print(f"  the hints are gone after {time.monotonic() - begun:.0f} s")
    wait_status(cluster, "the regions have converged", lambda now: now["converged"], 120)
    check(cluster, [*clients, distant])
    assert max(distant.seconds) < 5, distant


def move(cluster, scale):
    keyspaces = {"carts": "siblings", "newest": "last-write-wins"}
    for keyspace, conflict in keyspaces.items():
        cluster.create(keyspace, "east=3", "--conflict", conflict)
    east = cluster.regions["east"]
    resting = put_keys(east[0], "resting", int(8000 * scale), "carts")

    def for_all(flag, value):
        return [word for keyspace in keyspaces for word in (flag, f"{keyspace}:{value}")]

    def timed(what, *arguments):
        begun = time.monotonic()
        cluster.change(*arguments)
        print(f"  {what} in {time.monotonic() - begun:.0f} s")

    def await_writes(clients):
        goals = [len(client.deleted) + 10 for client in clients]
        wait_until("the clients have written", lambda: all(len(each.deleted) >= goal for each, goal in zip(clients, goals)), 120)

    with clients_of(cluster, *keyspaces) as in_east:
        west = cluster.add_nodes(["west"] * 3)
        timed("members added", "--add", *map(id_of, west))
        cluster.wait_connected()
        with running(Client(west, keyspace) for keyspace in keyspaces) as in_west:
            adding = for_all("--copies", "west=3") + for_all("--quorums", "local")
            set_rate(cluster, 20_000)
            cluster.change(*adding, flags=())
            await_writes(in_west)
            cluster.gyre("cluster", "moves", "abort")
            set_rate(cluster, FAST_BYTES_PER_SECOND)
            wait_status(cluster, "the abort has ended", lambda now: now["active_layouts"] == 1, 240)
            await_writes(in_west)
            timed("copies added", *adding)
            await_writes(in_west)
            assert resting <= rows_of(west[0], "carts").keys()
            timed("copies removed", *for_all("--copies", "west=0"))
            await_writes(in_west)
        timed("members removed", "--remove", *map(id_of, west))
        for node in west:
            node.close()
            cluster.nodes.remove(node)
    check(cluster, in_east + in_west)
    assert resting <= rows_of(east[0], "carts").keys()


def faults(cluster, seed):
    game = region_faults.Round(cluster, seed)
    print(f"  {game}")
    game.play()


def passes(name, sizes, part, argument):
    print(name)
    begun = time.monotonic()
    try:
        with RegionalCluster(sizes, {"storage": {"memory": "128MiB"}}, ROUND_TRIP_MS) as cluster:
            try:
                part(cluster, argument)
            except Exception:
                kept = tempfile.mkdtemp(prefix="gyre-regions-")
                for node in cluster.nodes:
                    shutil.copy(node.log_path, os.path.join(kept, f"node-{node.index}.log"))
                print(f"  the logs are in {kept}")
                raise
    except Exception:
        print(f"{traceback.format_exc()}  FAILED")
        return False
    print(f"  passed in {time.monotonic() - begun:.0f} s")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["local", "cut", "slow", "move", "faults"], help="run only this part")
    parser.add_argument("--short", action="store_true", help="a third of each time, and of the keys")
    parser.add_argument("--seed", type=int, default=1, help="of the first round of faults; the others have the following ones")
    parser.add_argument("--rounds", type=int, default=20, help="of faults")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be 1 or more")
    sys.stdout.reconfigure(line_buffering=True)
    scale = 1 / 3 if options.short else 1
    runs = [(part.__name__, {"east": 3} if part is move else TWO_REGIONS, part, scale) for part in (local, cut, slow, move)]
    runs += [(f"faults, seed {seed}", region_faults.SIZES, faults, seed) for seed in range(options.seed, options.seed + options.rounds)]
    runs = [run for run in runs if run[0].startswith(options.only or "")]
    failed = [run[0] for run in runs if not passes(*run)]
    print(f"{len(runs) - len(failed)} of {len(runs)} passed" + (f"; failed: {failed}" if failed else ""))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
