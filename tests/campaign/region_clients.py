"""The clients of a cluster with regions, on real nodes 60 ms apart; tests/campaign/run region_clients runs it.

tables    east=2,west=2,north=1 with items, indexes, transactions and streams, while each region is cut off, and then killed
backups   a backup restores into the same regions, into one region and into regions of other names; and a region is away
keys      watches, sets, locks and imports in each region, also behind forwarded ports, across a rename and with a cut link
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "harness"))
from bank import BALANCE, STREAM, AnyFront, Consumer, at_work, by_id, open_accounts, total  # noqa: E402
from cluster import GYRE, Cluster, run, wait_until  # noqa: E402
from fronts import Front, Unsigned  # noqa: E402
from regional import RegionalCluster  # noqa: E402
from transactions import Bank  # noqa: E402
from watching import Printing, Watch  # noqa: E402

SITES = {"east": 2, "west": 2, "north": 1}
EVERYWHERE = "east=2,north=1,west=2"  # as the nodes list it: the home, and then by name
ROWS = "".join(json.dumps({"key": f"k{i}", "value": str(i)}) + "\n" for i in range(20_000))


def expect(result, code=0, words=""):
    assert result.code == code and words in result.stdout.decode() + result.stderr, result
    return result.stdout.decode()


def copies(cluster, prefix):
    """Each different placement among these keyspaces."""
    return {(",".join(f"{part.region}={part.n}" for part in each.copies) or str(each.n)) + " local" * each.local_quorums
            for each in cluster.nodes[0].topology().keyspaces if each.name.startswith(prefix)}


def check_bank(bank, consumer, front):
    plain, any_front = Unsigned(front.port), AnyFront([front], 0)
    sums = len(bank.sums)
    wait_until("all accounts are read at once", lambda: bank.audit(any_front, None) or len(bank.sums) > sums, 60)
    faults = list(bank.faults(plain))
    assert not faults, faults
    items = by_id(plain.all_items("Scan", TableName="savings"))
    wait_until("the stream has all changes, in order", lambda: consumer.poll(any_front) or consumer.replay() == (items, 0), 120)


def tables(options):
    with RegionalCluster(SITES, round_trip_ms=60) as cluster, contextlib.ExitStack() as running:
        fronts = {region: running.enter_context(Front(cluster, "--region", region, "--replicas", "2")) for region in SITES}
        cluster.change("--copies", "dynamodb*:" + EVERYWHERE)
        bank = Bank(Unsigned(fronts["west"].port))
        assert copies(cluster, "dynamodb") == {EVERYWHERE}
        consumer = Consumer(Unsigned(fronts["north"].port), "savings")

        def await_transfers():
            before = set(bank.answers)
            wait_until("transfers succeed", lambda: sum("OK" in bank.answers[each] for each in set(bank.answers) - before) >= 8, 180)

        for fault, region in [(fault, region) for fault in ("cut off", "killed") for region in SITES]:
            print(region, "is", fault, flush=True)
            others = [front for name, front in fronts.items() if name != region]

            def pay(side):
                return lambda front, token: bank.pay(front, f"{fault} {region} {side} {token}")

            with at_work(others, [pay("kept"), pay("kept"), bank.churn, consumer.poll], options.seed, 0.1):
                with at_work([fronts[region]], [pay("lost"), bank.churn], options.seed + 1, 0.1):
                    await_transfers()
                    cluster.link.cut(region) if fault == "cut off" else cluster.kill_all(cluster.regions[region])
                    await_transfers()
            check_bank(bank, consumer, others[0])
            cluster.link.heal()
            cluster.start()
            check_bank(bank, consumer, fronts[region])


def check_restored(cluster, carts, of_tables):
    """Nothing waits before the cut, so the last region has the keys only if the restore has waited for it."""
    assert (copies(cluster, "carts"), copies(cluster, "dynamodb")) == ({carts}, {of_tables}), copies(cluster, "")
    if isinstance(cluster, RegionalCluster):
        cluster.link.cut(cluster.nodes[-1].region)
    assert len(expect(cluster.cli("-k", "carts", "scan", nodes=cluster.nodes[-1:], seconds=120)).splitlines()) == ROWS.count("\n")
    with Front(cluster) as front:
        assert total(Unsigned(front.port).all_items("Scan", TableName="accounts")) == 5 * BALANCE
    if isinstance(cluster, RegionalCluster):
        cluster.link.heal()
        cluster.wait_connected()


def backups(_):
    with tempfile.TemporaryDirectory() as repository:
        def restore(cluster, *flags):
            return cluster.cli("cluster", "restore", repository, "--generation", "1", *flags, seconds=400)

        with RegionalCluster({"east": 3, "west": 2}, round_trip_ms=60) as cluster:
            cluster.create("carts", "east=3,west=2", "--quorums", "local")
            expect(cluster.cli("--region", "west", "-k", "carts", "import", "-", stdin=ROWS.encode(), seconds=120))
            with Front(cluster) as front:
                cluster.change("--copies", "dynamodb*:west=2")
                open_accounts(Unsigned(front.port), "accounts", 5, **STREAM)
            print(cluster.gyre("cluster", "backup", repository), end="")
            cluster.drop_keyspace("carts")
            cluster.link.limit(5)
            restored = restore(cluster)
            print(expect(restored), f"in {restored.seconds:.0f} s", flush=True)
            check_restored(cluster, "east=3,west=2 local", "east=3,west=2")
            cluster.kill_all(cluster.regions["west"])
            expect(cluster.cli("cluster", "backup", repository), 5, "--skip-down backs up the other regions")
            expect(cluster.cli("cluster", "backup", repository, "--skip-down"), 1, "generation 2 was stored, but only in part")
            expect(cluster.cli("backups", "list", repository, "--keyspaces"), 0, "(in part)")
            expect(restore(cluster, "--only", "carts", "--wait", "5s"), 1, "some regions may still lack them")
        with Cluster(3) as cluster:
            expect(restore(cluster), 0, "carts (N = 3)")
            check_restored(cluster, "3", "3")
        with RegionalCluster({"oslo": 3, "rome": 1}, round_trip_ms=60) as cluster:
            expect(restore(cluster), 1, "--copies oslo=3,rome=1")
            expect(restore(cluster, "--copies", "olso=3"), 2, "no members in region olso")
            assert copies(cluster, "") == {"oslo=3"}
            expect(restore(cluster, "--copies", "oslo=3,rome=1"))
            check_restored(cluster, "oslo=3,rome=1 local", "oslo=3,rome=1")


def contend(cluster):
    """One process in each region takes the lock. `mkdir` fails if two hold it."""
    def take(nodes):
        script = 'mkdir "$0" && sleep 1 && rmdir "$0"'
        return run([GYRE, "--endpoints", cluster.endpoints(nodes), "-k", "exact", "lock", "job", "--",
                    "sh", "-c", script, os.path.join(cluster.directory, "held")], seconds=120)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        for result in pool.map(take, cluster.regions.values()):
            expect(result)


def interrupt_import(cluster):
    rows = pathlib.Path(cluster.directory, "rows.jsonl")
    rows.write_text(ROWS)
    with Printing([GYRE, "--endpoints", cluster.endpoints(), "--region", "west", "import", str(rows)]):
        wait_until("the import has a checkpoint", pathlib.Path(f"{rows}.gyre-import").exists)
    expect(cluster.cli("--region", "north", "import", str(rows), "--resume"), 1, "resume it with --region west")
    expect(cluster.cli("import", str(rows), "--resume", seconds=180))


def keys(_):
    with RegionalCluster({"default": 2, "west": 2, "north": 1}, round_trip_ms=60) as cluster, contextlib.ExitStack() as running:
        cluster.create("carts", "default=2,west=2", "--quorums", "local", "--partition-until", "/")
        cluster.create("exact", "default=2,west=2,north=1", "--conflict", "linearizable")
        expect(cluster.cli("--region", "wets", "get", "k"), 2, "default, north, west")
        interrupt_import(cluster)
        cluster.kill_all()
        cluster.hidden().start()  # From here on each client reaches only its endpoints.
        ports = [nodes[0] for nodes in cluster.regions.values()]
        watches = {(region, keyspace): running.enter_context(Watch(cluster, "--region", region, "-k", keyspace, nodes=ports))
                   for region in cluster.regions for keyspace in ("carts", "exact")}
        for watch in watches.values():
            watch.until()

        def put(region, keyspace, name, seen_in=tuple(cluster.regions)):
            cluster.gyre("-k", keyspace, "--timeout", "30s", "put", name, "1", region=region)
            return {event for each in seen_in for event in watches[each, keyspace].until(lambda copy: name.encode() in copy)}

        cluster.change("--name-region", "east")
        assert put("north", "exact", "a") == put("default", "carts", "c/milk") == put("west", "carts", "c/tea") == {"put"}
        contend(cluster)
        cluster.link.cut("west")
        cluster.wait_cut("west")
        for member in ("c/milk", "c/tea"):
            cluster.gyre("-k", "carts", "delete", member)
        cluster.gyre("-k", "carts", "put", "c/milk", "2", region="west")
        assert put("west", "carts", "c/jam", ["west"]) == {"put"}
        put("north", "exact", "b", ["default", "north"])
        cluster.link.heal()
        for region in cluster.regions:  # The add has won against the concurrent remove.
            watches[region, "carts"].until(lambda copy: copy == {b"c/milk": ["2"], b"c/jam": ["1"]})
            assert cluster.gyre("-k", "carts", "range", "c/", "--sum", region=region) == "3\n"
        watches["west", "exact"].until(lambda copy: b"b" in copy)
        cluster.wait_connected()
        cluster.change("--copies", "carts:north=1")
        cluster.link.cut("north")
        put("north", "carts", "c/fish", ["north"])


def main():
    parts = {part.__name__: part for part in (tables, backups, keys)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=parts)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    for name in [options.only] if options.only else parts:
        begun = time.monotonic()
        parts[name](options)
        print(f"{name}: passed in {time.monotonic() - begun:.0f} s", flush=True)


if __name__ == "__main__":
    main()
