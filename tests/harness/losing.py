"""What tests of lasting losses share: ways to lose nodes and stores, and an operator who does only what the status advises."""

import json
import os
import re
import shlex
import shutil
import time

from cluster import GYRE, admin_pb2, kv_pb2, run, wait_until
from moving import add_node, change, id_of

ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
SLOW_BYTES_PER_SECOND = 20_000  # about 20 rows
FAST_BYTES_PER_SECOND = 100_000_000
ACCEPTED = "accept-loss: writes of linearizable keys"


def living(cluster):
    return [node for node in cluster.nodes if node.running()]


def gyre(cluster, *arguments, nodes=None, seconds=90):
    """Runs `gyre` at these nodes (all that run), in the cluster's directory."""
    return run(["env", "-C", cluster.directory, GYRE, "--endpoints", cluster.endpoints(nodes or living(cluster)), *arguments],
               seconds=seconds)


def said(cluster, *arguments, **where):
    """What a command prints, which must succeed."""
    result = gyre(cluster, *arguments, **where)
    assert result.code == 0, f"{arguments}: {result}"
    return result.stdout.decode()


def status(cluster, **where):
    return json.loads(said(cluster, "-o", "json", "cluster", "status", **where))


def wait_status(cluster, what, holds, seconds=60, **where):
    """Returns the first status of which `holds` is true."""
    deadline = time.monotonic() + seconds
    while not holds(now := status(cluster, **where)):
        assert time.monotonic() < deadline, f"not within {seconds:g} s: {what}\n{said(cluster, 'cluster', 'status', **where)}"
        time.sleep(0.2)
    return now


def advised(now):
    return [step["kind"] for step in now["advice"]]


def kill_for_good(cluster, *nodes):
    """Returns their ids, once the other members take them for down."""
    ids = [id_of(node) for node in nodes]
    cluster.kill_all(nodes)
    for node in living(cluster):
        wait_until(f"node {node.index} misses them", lambda node=node: all(
            each.state == kv_pb2.Node.DOWN for each in node.topology().nodes if each.member and each.id in ids))
    return ids


def wipe_store(node):
    """As a new disk would, with the identity file put back. The node must be stopped."""
    node.close()  # the first call on a channel to the old process would fail
    shutil.rmtree(os.path.join(node.data_dir, "store"))


def copy_disk(cluster, node):
    """Restarts the node, and keeps a copy of its data directory from in between."""
    node.stop()
    shutil.copytree(node.data_dir, node.data_dir + ".copy")
    node.start()
    cluster.wait_connected(living(cluster))
    node.wait_ready()


def put_copy_back(node):
    """The node must be stopped."""
    node.close()  # as in wipe_store
    shutil.rmtree(node.data_dir)
    os.rename(node.data_dir + ".copy", node.data_dir)


def _on_all_replicas(node, calls):
    for reply in node.session(calls):
        assert reply.code == 0, reply.message


def _replicas(keyspace):
    return {} if keyspace == "exact" else {"w": ALL}  # a linearizable keyspace takes no W


def put_keys(node, prefix, count, keyspace="default"):
    """Writes keys whose values are the keys themselves, and returns them. The keyspace "exact" is a linearizable one."""
    keys = {b"%s-%d" % (prefix.encode(), i) for i in range(count)}
    _on_all_replicas(node, [{"put": kv_pb2.PutRequest(keyspace=keyspace, key=key, value=key, **_replicas(keyspace))} for key in keys])
    return keys


def delete_keys(node, keys, keyspace="default"):
    _on_all_replicas(node, [{"delete": kv_pb2.DeleteRequest(keyspace=keyspace, key=key, **_replicas(keyspace))} for key in keys])


def keys_of(node, keyspace="default"):
    rows = node.scan(keyspace=keyspace)
    assert [row.key for row in rows if {value.value for value in row.values} != {row.key}] == [], "these keys have other values"
    return {row.key for row in rows}


def set_rate(cluster, bytes_per_second, nodes=None):
    for node in nodes or living(cluster):
        node.admin.ControlMoves(admin_pb2.ControlMovesRequest(bytes_per_second=bytes_per_second), timeout=10)


def begin_slow_rebalance(cluster):
    """Adds a node, and returns it once the other members have nothing left to fetch. It fetches slowly until set_rate says otherwise."""
    newcomer = add_node(cluster)
    set_rate(cluster, SLOW_BYTES_PER_SECOND)
    change(cluster, "--add", id_of(newcomer), flags=())
    wait_status(cluster, "only the newcomer fetches",
                lambda now: [node["address"] for node in now["nodes"] if node.get("step") != "sync"] == [newcomer.address])
    return newcomer


def wait_collected(cluster, seconds=60):
    """Deletes a key, and waits until no member has a tombstone left."""
    node = living(cluster)[0]
    node.put(b"passing", b"passing")
    node.delete(b"passing")
    holders = [each for each in living(cluster) if id_of(each) in {one.id for one in node.topology().nodes if one.member}]

    def has_record(holder):
        return holder.admin.NodeDump(admin_pb2.NodeDumpRequest(key=b"passing"), timeout=10).record

    assert any(map(has_record, holders)), "the delete has left no tombstone"
    wait_status(cluster, "tombstones are collected", lambda now: not any(map(has_record, holders)) and not any(
        each["collectible"] for each in now["nodes"] if each["member"]), seconds)


class Operator:
    """Knows which machines run, and beyond that nothing but the status."""

    def __init__(self, cluster, asked=None, start_node=None):
        """`asked`: the member at which commands are run; by default the first that runs. `start_node` returns a new node."""
        self.cluster = cluster
        self._at = [asked or living(cluster)[0]]
        self._start_node = start_node or (lambda: add_node(cluster))
        self.done = []  # the kinds of advice that were followed, in order
        self.told = []  # what the commands said may be lost, before they changed anything
        self.refusals = []  # of commands that were advised, and failed
        self._spares = []  # started, and not yet in a plan that was applied

    def recover(self, seconds=90, when_whole=lambda: None):
        """Follows the first step of the advice again and again, until the cluster is converged.

        A cluster under load never is, so `when_whole` is called once nothing else is missing, and may end the load.
        """
        deadline = time.monotonic() + seconds
        while not (now := status(self.cluster, nodes=self._at))["converged"] or now["advice"]:
            assert time.monotonic() < deadline, (
                f"not converged {seconds:g} s after the loss; done: {self.done}; refused: {self.refusals[-2:]}\n"
                + said(self.cluster, "cluster", "status", nodes=self._at))
            away = {node["address"] for node in now["nodes"] if node["member"] and node["state"] != "up"}
            if not away and not now["advice"] and now["active_layouts"] == 1:
                when_whole()
            starting = away & {node.address for node in living(self.cluster)}
            too_early = advised(now)[:1] == ["replace"] and now["active_layouts"] > 1
            if starting or too_early or not now["advice"] or not self.follow(now["advice"][0]):
                time.sleep(0.3)

    def follow(self, step):
        """Whether all commands of the step succeeded."""
        places = step["command"].count("NEW")
        while len(self._spares) < places:
            self._spares.append(self._start_node())
        spares = iter(self._spares)
        words = shlex.split(re.sub("NEW", lambda _: id_of(next(spares)), step["command"]))[1:]
        if not self._run(words) or (words[1] == "plan" and not self._run(["cluster", "apply", words[-1]])):
            return False
        del self._spares[:places]
        self.done.append(step["kind"])
        return True

    def _run(self, words):
        if words[1] in ("give-up", "take-over", "accept-loss"):
            preview = gyre(self.cluster, "-o", "json", *words, nodes=self._at)
            if "--yes" not in preview.stderr:
                self.refusals.append(f"{words}: {preview}")
                return False
            self.told += [ACCEPTED] if words[1] == "accept-loss" else json.loads(preview.stdout)["loss"]
            words = [*words, "--yes"]
        result = gyre(self.cluster, "-o", "json", *words, nodes=self._at)
        if result.code != 0:
            self.refusals.append(f"{words}: {result}")
        elif words[1] == "plan":
            self.told += json.loads(result.stdout)["loss"]
        return result.code == 0
