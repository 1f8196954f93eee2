"""Damages each kind of file in the data directory of one node of three: seeded bit flips, a cut end, and a removal.

The node must refuse to start and give advice, or end up with exactly its rows. No get may be wrong, and the rows of the other two
nodes must not change. The cluster is filled once, and each case starts from a copy of all three directories.
Exit 0: all cases passed. 1: some failed. The seed decides where in a file a bit flips, but the files differ a little between runs.
"""

import argparse
import collections
import contextlib
import pathlib
import random
import re
import shutil
import sys
import time

import grpc

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "harness"))

from cluster import Cluster, admin_pb2, kv_pb2, wait_until  # noqa: E402
from losing import ALL, said, wait_collected  # noqa: E402

KEYSPACES = {"default": None, "newest": "last-write-wins", "exact": "linearizable"}
KEYS_OF_A_GROUP = 8
ADVICE = re.compile(r"^gyred: .*(move that directory away|put back)", re.MULTILINE)


def kind_of(path):
    """As store/N.sst."""
    return re.sub(r"\d+", "N", str(path))


def damage(path, how, chance):
    """Returns what it did."""
    content = bytearray(path.read_bytes())
    if how == "removal":
        path.unlink()
        return "is removed"
    place = int(chance.random() * len(content))
    if how == "cut":
        path.write_bytes(content[:place])
        return f"is cut from {len(content)} bytes to {place}"
    bit = chance.randrange(8)
    content[place] ^= 1 << bit
    path.write_bytes(content)
    return f"has bit {bit} of byte {place} of {len(content)} flipped"


class Campaign:
    def __init__(self, cluster):
        self.cluster = cluster
        self.sick, *self.others = cluster.nodes
        self.values = {}  # by keyspace and key; none of a deleted key
        self.rows = {}

    def put(self, group):
        for keyspace in KEYSPACES:
            for i in range(KEYS_OF_A_GROUP):
                key = f"{group}-{i}".encode()
                value = random.Random(key).randbytes(70_000 if (group, i) == ("old", 0) else 600)  # some go to a blob file
                self.sick.put(key, value, keyspace=keyspace)
                self.values[keyspace, key] = [value]

    def delete(self, group):
        for keyspace, key in self.values:
            if key.startswith(group.encode()):
                self.sick.delete(key, keyspace=keyspace)
                self.values[keyspace, key] = []
        wait_collected(self.cluster, 120)

    def flush(self):
        self.sick.stop()
        self.cluster.start()

    def fill(self):
        """Both the SST files and the log get resting rows, and erasures of rows in older files."""
        for name, conflict in KEYSPACES.items():
            if conflict:
                self.cluster.create_keyspace(name, n=3, conflict=conflict)
        for group in ("old", "early", "late"):
            self.put(group)
        self.flush()
        self.delete("early")
        self.flush()
        self.put("new")
        self.delete("late")
        said(self.cluster, "cluster", "repair", "--wait")
        self.rows = self.rows_of(self.sick)
        assert all(bool(self.rows[key]) == bool(values) for key, values in self.values.items())
        archive = pathlib.Path(self.sick.data_dir, "store/archive")
        archived = {path: path.read_bytes() for path in archive.iterdir()}
        for node in self.cluster.nodes:
            node.stop()
        for path, content in archived.items():  # a stop may have had the time to delete them
            path.write_bytes(content)
        for node in self.cluster.nodes:
            shutil.copytree(node.data_dir, node.data_dir + ".kept")

    def files_by_kind(self):
        kept = pathlib.Path(self.sick.data_dir + ".kept")
        kinds = collections.defaultdict(list)
        for path in sorted(filter(pathlib.Path.is_file, kept.rglob("*"))):
            kinds[kind_of(path.relative_to(kept))].append((path.relative_to(kept), path.stat().st_size))
        return kinds

    def rows_of(self, node):
        """The bytes on its disk. Of a linearizable key only the values, because a read may raise its ballot."""
        calls = {(keyspace, key): node.admin.NodeDump.future(admin_pb2.NodeDumpRequest(keyspace=keyspace, key=key), timeout=30)
                 for keyspace, key in self.values}
        return {name: [self.state_of(name, each.value.value) for each in call.result().versions if each.value.value]
                if name[0] == "exact" else call.result().record for name, call in calls.items()}

    def state_of(self, name, register):
        """Its version and value. A read may drop the remembered writes that lie between them: see storage/FORMAT.md."""
        return register[1:9], register[-len(b"".join(self.values[name])):]

    def reset(self):
        for node in self.cluster.nodes:
            node.close()
            shutil.rmtree(node.data_dir)
            shutil.copytree(node.data_dir + ".kept", node.data_dir)
            pathlib.Path(node.log_path).write_bytes(b"")

    def get_all(self):
        """Read repair would spread what is wrong. A get may fail, because it needs the damaged node."""
        calls = [{"get": kv_pb2.GetRequest(keyspace=keyspace, key=key, r=None if keyspace == "exact" else ALL)}
                 for keyspace, key in self.values]
        for (name, values), reply in zip(self.values.items(), self.others[0].session(calls, timeout_ms=2000)):
            assert reply.code != 0 or [each.value for each in reply.get.values] == values, f"a get of {name} is wrong"

    def ready_or_ended(self):
        return not self.sick.running() or self.sick.http("/readyz")[0] == 200

    def healed_or_ended(self):
        with contextlib.suppress(grpc.RpcError):
            if self.ready_or_ended() and self.sick.admin.NodeVerify(admin_pb2.NodeVerifyRequest(), timeout=60).differences == 0:
                return self.rows_of(self.sick) == self.rows
        return not self.sick.running()

    def outcome(self):
        self.sick.start()
        wait_until("it opens its store or ends", lambda: not self.sick.running() or "serves clients at" in self.sick.log())
        if self.sick.running():  # else it has opened no port for peers, and they need not run
            for node in self.others:
                node.start()
            self.cluster.wait_connected(self.others)
            slowly("it is ready", self.ready_or_ended)
            self.get_all()
            slowly("it has its rows", self.healed_or_ended)
            for node in self.others:
                assert self.rows_of(node) == self.rows, f"rows of node {node.index} have changed"
                assert node.metric("gyre_rows_healed_total") == node.metric("gyre_store_damage_total") == 0
        log = self.sick.log()
        if self.sick.running():
            return "rebuilt" if "was rebuilt" in log else "refilled" if "older copy" in log else "whole"
        assert self.sick.process.returncode == 1 and ADVICE.search(log), f"it ended with {self.sick.process.returncode}, without advice"
        return "refused"

    def play(self, name, how, chance):
        self.reset()
        done = damage(pathlib.Path(self.sick.data_dir, name), how, chance)
        try:
            return self.outcome()
        except (AssertionError, grpc.RpcError) as error:
            print(f"FAILED: {name} {done}: {error}\n{self.sick.log_tail()}", flush=True)
            return "FAILED"
        finally:
            for node in self.cluster.nodes:
                node.close()


def slowly(what, condition):
    """For conditions that are costly to ask."""
    wait_until(what, lambda: condition() or time.sleep(0.25), 90)


def main(arguments=None):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--flips", type=int, default=20, help="for each kind of file")
    parser.add_argument("--kinds", nargs="+", help="as the report names them, such as store/N.sst; default: all")
    options = parser.parse_args(arguments)
    total = collections.Counter()
    with Cluster(3, {"storage": {"blob_files": True}}) as cluster:
        campaign = Campaign(cluster)
        campaign.fill()
        kinds = campaign.files_by_kind()
        for kind in options.kinds or list(kinds):
            assert kinds[kind], f"the data directory has no {kind}"
            chance = random.Random(f"{options.seed} {kind}")
            filled = [name for name, size in kinds[kind] if size > 0]
            cases = [(name, "flip") for name in (filled * options.flips)[:options.flips]]
            cases += [(name, "cut") for name in filled] + [(name, "removal") for name, _ in kinds[kind]]
            outcomes = collections.Counter(campaign.play(name, how, chance) for name, how in cases)
            print(f"{kind}: " + ", ".join(f"{count} {outcome}" for outcome, count in sorted(outcomes.items())), flush=True)
            total += outcomes
    print(f"{total.total() - total['FAILED']} of {total.total()} cases passed")
    return 1 if total["FAILED"] else 0


if __name__ == "__main__":
    sys.exit(main())
