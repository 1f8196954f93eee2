"""The faults of pairs.py: how each is made, and how the status shows the recovery from it."""

import os
import pathlib

import grpc

from cluster import GYRED, admin_pb2, run, wait_until
from losing import advised, gyre, put_copy_back, wipe_store
from moving import QUORUM, change, id_of
from rotting import flip, flip_bit, largest, store

ERASE_ROWS = os.path.join(os.path.dirname(GYRED), "tests", "integration", "erase_rows")


class Fault:
    def __init__(self, game, victim, chance):
        self.game = game
        self.victim = victim
        self.chance = chance

    def __str__(self):
        return self.__doc__.format(self.victim.index)

    def strike(self):
        """The moment of the fault. It is short, because the other recovery must outlast it."""
        self.victim.kill()
        self.victim.close()

    def go_on(self):
        """What follows without an operator's decision, such as the start of the node."""

    def release(self):
        """After the second fault: lets a recovery go on that would else have been too short to hit."""

    def recovers(self, now):
        """Whether this status shows that the recovery has begun, and not ended."""
        return any(node["filling"] or node["abstains"] or node["damaged"] for node in now["nodes"]
                   if node["address"] == self.victim.address)

    def scrub(self):
        return gyre(self.game.cluster, "node", "verify", "--node", self.victim.address, nodes=[self.victim])


class LostDisk(Fault):
    """node {} loses its disk"""

    def go_on(self):
        wipe_store(self.victim)
        self.victim.start()


class OlderCopy(Fault):
    """node {} starts from an older copy"""

    def go_on(self):
        put_copy_back(self.victim)
        self.victim.start()


class Rot(Fault):
    """a block rots on node {}"""

    def strike(self):
        flip(largest(self.victim, ".sst"), self.chance.uniform(0.02, 0.9))
        result = self.scrub()
        assert result.code == 1, f"the damage was not found: {result}"


class DamagedManifest(Fault):
    """the MANIFEST of node {} is damaged"""

    def go_on(self):
        folder = pathlib.Path(store(self.victim))
        manifest = folder / (folder / "CURRENT").read_text().strip()
        size = manifest.stat().st_size
        if self.chance.random() < 0.5:
            flip_bit(manifest, int(size * self.chance.random()))
        else:
            os.truncate(manifest, int(size * self.chance.uniform(0.3, 0.7)))
        self.victim.start()


class SilentLoss(Fault):
    """node {} silently loses rows"""

    TEXT = b"resting-1"  # in more than half of the resting keys

    def held(self):
        dumps = [admin_pb2.NodeDumpRequest(key=key) for key in self.game.resting[-30:] if self.TEXT in key]
        return sum(bool(self.victim.admin.NodeDump(dump, timeout=10).record) for dump in dumps)

    def strike(self):
        self.held_before = self.held()
        self.victim.stop()  # which saves its Merkle sums, so they go on counting the rows
        self.victim.close()

    def go_on(self):
        erased = run([ERASE_ROWS, store(self.victim), self.TEXT])
        assert erased.code == 0 and int(erased.stdout) > 0, erased
        self.victim.start()
        wait_until("it has opened its store", lambda: "gyre_filling" in self.victim.http("/metrics")[1], eager=True)
        self.game.read_some()  # read repair begins to heal it

    def release(self):
        self.scrub()

    def recovers(self, now):
        try:
            return super().recovers(now) or self.held() < self.held_before
        except grpc.RpcError:  # it is out of service for a rebuild
            return True


class Crash(Fault):
    """node {} is killed and started"""

    def go_on(self):
        self.victim.start()


class MissedWrites(Fault):
    """node {} is killed, and misses writes"""

    def go_on(self):
        wait_until("it is missed", lambda: any(node["state"] != "up" for node in self.game.status()["nodes"]))
        keys = [b"%d/missed" % i for i in range(20)]
        self.game.write(keys, replicas=QUORUM)
        self.game.write(self.game.resting[:20], delete=True, replicas=QUORUM)
        self.game.resting[:20] = keys
        wait_until("it is owed hints", lambda: self.recovers(self.game.status()))

    def release(self):
        self.victim.start()

    def recovers(self, now):
        return any(node["address"] == self.victim.address and node["hints_owed"] for node in now["nodes"])


class Death(Fault):
    """node {} dies"""

    def recovers(self, now):
        return "replace" in self.game.operator.done and (now["active_layouts"] > 1 or "replace" in advised(now))


class OneWayCut(Fault):
    """the way to node {} is cut"""

    def strike(self):
        self.game.cut_off = id_of(self.victim)
        self.game.hosts.block(self.game.asked.index, self.victim.index, self.victim.peer_port)

    def recovers(self, now):
        return "restore-link" in advised(now)


class InRebalance(Fault):
    def newcomer(self):
        """The node that joins, once it has fetched some rows. If none does, one is added."""
        game = self.game
        if game.status()["active_layouts"] == 1:
            change(game.cluster, "--add", id_of(game.add_node()), nodes=[game.asked], flags=())
        node = game.cluster.nodes[-1]
        wait_until("the newcomer has rows", lambda: any(each.address == node.address and each.facts.keys for each in node.topology().nodes))
        return node


class DeadNewcomer(InRebalance):
    """a newcomer dies"""

    def strike(self):
        self.newcomer().kill()

    def recovers(self, now):
        return bool(self.game.operator.done) and not now["converged"]


class Abort(InRebalance):
    """the rebalance is aborted"""

    def strike(self):
        self.newcomer()
        self.game.command("cluster", "moves", "abort")

    def recovers(self, now):
        return not now["converged"]


# The first faults take turns, so that any eleven seeds in a row have them all.
FIRST = (Death, LostDisk, Rot, Death, OlderCopy, SilentLoss, DamagedManifest, DeadNewcomer, Abort, MissedWrites, OneWayCut)
SECOND = (LostDisk, Rot, Rot, OlderCopy, SilentLoss, DamagedManifest, Death, Crash, OneWayCut)


def draw_faults(seed, game, victims, chance):
    first = FIRST[seed % len(FIRST)]
    seconds = [kind for kind in SECOND if (first, kind) != (OneWayCut, OneWayCut)]
    second = chance.choice(seconds + [DeadNewcomer, Abort] * 2 if first is Death else seconds)
    same = second is Crash and first in (LostDisk, Rot, OlderCopy) and chance.random() < 0.5  # the node that recovers
    return first(game, victims[0], chance), second(game, victims[0 if same else 1], chance)
