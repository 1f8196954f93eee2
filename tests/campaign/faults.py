"""What is done to the nodes, from a seed. Each fault is a generator that yields what it waits for.

They overlap: the network, the power and all else have a track each, which run side by side. A node has one fault of its
own at a time, so at most two nodes are down at once, one of them for want of power, while the network has a fault, too.
"""

import collections
import itertools
import random
import signal
import time

READY_SECONDS = 60.0
# How each kind is named in the summary.
KINDS = {"kill": "kill -9", "cut": "power cut", "partition": "partition", "pause": "SIGSTOP", "loss": "packet loss",
         "slow": "slow links", "delay": "packet delay", "full": "full disk", "clock": "clock offset"}
OF_NETWORK = ("partition", "loss", "slow", "delay")
CLOCK_OFFSETS = (-600, -30, -3, -1, 1, 3, 30, 600)  # seconds; 2 are allowed
SPARES = (0, 1 << 20, 32 << 20)  # bytes left on a full disk; the node wants 64 MiB


class Until:
    """A fact that a fault waits for."""

    def __init__(self, what, holds, seconds):
        self.what = what
        self.holds = holds
        self.deadline = time.monotonic() + seconds
        self.seconds = seconds

    def check(self):
        if self.holds():
            return True
        if time.monotonic() > self.deadline:
            raise AssertionError(f"not within {self.seconds:g} s: {self.what}")
        return False


def lasting(seconds):
    """A fault is there for so long."""
    end = time.monotonic() + seconds
    return Until("time passes", lambda: time.monotonic() >= end, seconds + 60)


class World:
    """The cluster, its disks and its network, and what was done to them."""

    def __init__(self, cluster, disks, hosts, seed, note, clock_library=None):
        """`note`: is told each fault. `clock_library`: what is preloaded into a node whose clock is to be off."""
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.disks = disks
        self.hosts = hosts
        self.chance = random.Random(seed)
        self.note = note
        self.clock_library = clock_library
        self.done = collections.Counter()
        self.facts = collections.Counter()  # of the faults
        self.busy = set()  # nodes that have a fault of their own
        self.down = set()
        self.ending = False  # no fault is begun any more

    def reachable(self):
        """The nodes that clients ask: all but those that are known to be down."""
        return [node for node in self.nodes if node not in self.down]

    def tracks(self, wanted):
        """One generator for each track. `wanted`: how many faults of each kind."""
        decks = ([kind for kind in OF_NETWORK for _ in range(wanted[kind])], ["cut"] * wanted["cut"],
                 [kind for kind in KINDS if kind not in (*OF_NETWORK, "cut") for _ in range(wanted[kind])])
        most = max(len(deck) for deck in decks)
        for deck in decks:
            self.chance.shuffle(deck)
            yield self._play(deck, most / max(1, len(deck)), random.Random(self.chance.random()))

    def _play(self, deck, stretch, chance):
        """`stretch`: of the time between faults, so that short decks last about as long as long ones."""
        for kind in itertools.cycle(deck):
            yield lasting(chance.uniform(0.2, 1.0) * stretch)
            if self.ending:
                return
            yield from self.strike(kind, chance, self.nodes)

    def strike(self, kind, chance, targets):
        """One fault, from its beginning to its end. Unless it is of the network, it strikes one of the nodes `targets`."""
        if kind in OF_NETWORK:
            yield from _OF_NETWORK[kind](self, chance)
        else:
            yield Until("a node without a fault", lambda: not self.busy.issuperset(targets), READY_SECONDS)
            node = chance.choice([node for node in targets if node not in self.busy])
            self.busy.add(node)
            yield from _OF_NODES[kind](self, node, chance)
            self.busy.remove(node)

    def begin(self, kind, what):
        self.done[kind] += 1
        self.note(f"{KINDS[kind]}: {what}")

    def end_hard(self, node):
        self.down.add(node)
        node.process.kill()
        node.process.wait(10)
        node.process = None

    def start(self, node):
        node.start()
        yield Until(f"node {node.index} serves", node.serves, READY_SECONDS)
        self.down.discard(node)

    def play(self, wanted, enough, deadline, each_turn):
        """Plays all tracks, again and again, until all that is wanted was done and there is `enough` else, or the deadline.

        Returns when the last faults are over. `each_turn` is called all the time.
        """
        waiting = {track: lasting(0) for track in self.tracks(wanted)}
        while waiting:
            for track in list(waiting):
                try:
                    while waiting[track].check():
                        waiting[track] = next(track)
                except StopIteration:
                    del waiting[track]
            done = all(self.done[kind] >= count for kind, count in wanted.items())
            self.ending = (done and enough()) or time.monotonic() > deadline
            self.check()
            each_turn()
            time.sleep(0.02)

    def check(self):
        """No node ended by itself."""
        for node in self.nodes:
            node.check_running()


# --- of nodes

def kill(world, node, chance):
    """Sometimes again while it starts."""
    node.check_running()
    world.begin("kill", f"node {node.index}")
    world.end_hard(node)
    yield lasting(chance.uniform(0.1, 1.5))
    if chance.random() < 0.2:
        node.start()
        yield lasting(chance.uniform(0.02, 0.3))
        world.begin("kill", f"node {node.index}, while it starts")
        world.facts["kills of nodes that start"] += 1
        world.end_hard(node)
    yield from world.start(node)


def cut(world, node, chance):
    node.check_running()
    world.begin("cut", f"node {node.index}")
    world.disks.lose_power(node.index - 1)
    world.end_hard(node)
    recovered, lost = world.disks.restore_power(node.index - 1)
    world.facts["journals recovered"] += recovered
    world.facts["cuts that lost unsynced bytes"] += lost
    yield lasting(chance.uniform(0.1, 1.0))
    yield from world.start(node)


def pause(world, node, chance):
    world.begin("pause", f"node {node.index}")
    node.pause()
    yield lasting(chance.uniform(1.0, 6.0))
    node.resume()


def full(world, node, chance):
    spare = chance.choice(SPARES)
    world.begin("full", f"node {node.index}, but {spare} bytes")
    world.disks.fill(node.index - 1, spare)
    yield lasting(chance.uniform(2.0, 5.0))
    if chance.random() < 0.5:
        node.check_running()
        world.begin("kill", f"node {node.index}, whose disk is full")
        world.facts["kills of nodes with a full disk"] += 1
        world.end_hard(node)
        world.disks.free(node.index - 1)
        yield from world.start(node)
    else:
        world.disks.free(node.index - 1)


def clock(world, node, chance):
    """From one start of the node to the next."""
    offset = chance.choice(CLOCK_OFFSETS)
    world.begin("clock", f"node {node.index}, {offset:+} s")
    through = node.through
    yield from _stop(world, node)
    node.through = [*through, "env", f"LD_PRELOAD={world.clock_library}", f"CLOCK_OFFSET_SECONDS={offset}"]
    yield from world.start(node)
    yield lasting(chance.uniform(2.0, 6.0))
    yield from _stop(world, node)
    node.through = through
    yield from world.start(node)


def _stop(world, node):
    world.down.add(node)
    process, node.process = node.process, None
    process.send_signal(signal.SIGTERM)
    try:
        yield Until(f"node {node.index} ends after SIGTERM", lambda: process.poll() is not None, 30)
    finally:
        if process.poll() is None:
            process.kill()
            process.wait(10)
    if process.returncode != 0:
        raise AssertionError(f"node {node.index} exited with {process.returncode} after SIGTERM:\n{node.log_tail()}")


# --- of the network

def partition(world, chance):
    hosts = [node.index for node in world.nodes]
    chance.shuffle(hosts)
    shape = chance.choice(("two sides", "one node alone", "one way", "one way to a node", "one way from a node"))
    size = len(hosts) // 2 if shape in ("two sides", "one way") else 1
    one, other = sorted(hosts[:size]), sorted(hosts[size:])
    if shape == "one way to a node":
        one, other = other, one
    world.begin("partition", f"{shape}: {one} from {other}")
    world.facts["partitions, " + ("one way" if "way" in shape else "both ways")] += 1
    world.hosts.cut(one, other, one_way="way" in shape)
    yield lasting(chance.uniform(2.0, 6.0))
    dropped = world.hosts.dropped()
    world.facts["packets dropped"] += dropped
    world.facts["partitions that dropped nothing"] += not dropped
    world.hosts.heal()


def loss(world, chance):
    percent = chance.choice((2, 10, 30))
    world.begin("loss", f"{percent} %")
    world.hosts.lose(percent)
    yield lasting(chance.uniform(2.0, 5.0))
    world.facts["packets lost"] += world.hosts.dropped()
    world.hosts.heal()


def slow(world, chance):
    """So few bytes a second that they queue."""
    yield from _shaped(world, chance, "slow", ("tbf", "rate", chance.choice(("1mbit", "4mbit")), "burst", "16kb",
                                               "latency", "500ms"))


def delay(world, chance):
    yield from _shaped(world, chance, "delay", ("netem", "delay", chance.choice(("20ms", "100ms")), "10ms"))


def _shaped(world, chance, kind, how):
    hosts = chance.sample([node.index for node in world.nodes], chance.choice((1, len(world.nodes))))
    world.begin(kind, f"{hosts}, {how[2]}")
    for host in hosts:
        if not world.hosts.shape(host, *how):
            raise AssertionError(f"no such queue: {how}")
    yield lasting(chance.uniform(2.0, 5.0))
    for host in hosts:
        world.hosts.unshape(host)


_OF_NODES = {"kill": kill, "cut": cut, "pause": pause, "full": full, "clock": clock}
_OF_NETWORK = {"partition": partition, "loss": loss, "slow": slow, "delay": delay}
