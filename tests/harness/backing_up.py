"""Repositories of backups: their commands, and a reader of manifests that follows docs/design/backup-format.md."""

import collections
import contextlib
import io
import json
import os
import pathlib
import subprocess

from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, kv_pb2, run

QUORUM = kv_pb2.Replicas(name=kv_pb2.Replicas.QUORUM)
ALL = kv_pb2.Replicas(name=kv_pb2.Replicas.ALL)
LONG_SECONDS = 120.0


def contents(node, keyspace="default"):
    """Every key of a keyspace, with its values and their times of expiry."""
    return {row.key: sorted((value.value, value.expires_at_ms) for value in row.values)
            for row in node.scan(keyspace=keyspace, r=QUORUM, timeout=LONG_SECONDS)}


def load(node, prefix, number, value=b"v", **fields):
    replies = node.session([{"put": kv_pb2.PutRequest(key=b"%s-%d" % (prefix, i), value=b"%s-%d" % (value, i), **fields)}
                            for i in range(number)])
    assert all(reply.code == 0 for reply in replies), [reply for reply in replies if reply.code != 0][:3]


def flip_a_bit(path, offset=None, in_silence=True):
    """By default in the middle, and without a trace in the file's time."""
    about, content = os.stat(path), bytearray(pathlib.Path(path).read_bytes())
    content[len(content) // 2 if offset is None else offset] ^= 4
    pathlib.Path(path).write_bytes(content)
    if in_silence:
        os.utime(path, ns=(about.st_atime_ns, about.st_mtime_ns))


class Repository:
    """A command is `backup` or `restore` with a cluster, or one of `gyre backups` without."""

    def __init__(self, location, environment=None, program=(GYRE,)):
        self.location, self.program = str(location), program
        self.environment = {**ENVIRONMENT, **(environment or {})}

    def _words(self, command, flags, cluster):
        group = ["--endpoints", cluster.endpoints(), "cluster"] if cluster else ["backups"]
        return [*self.program, "-o", "json", *group, command, self.location, *map(str, flags)]

    def run(self, command, *flags, cluster=None):
        return run(self._words(command, flags, cluster), seconds=LONG_SECONDS, environment=self.environment)

    def must(self, command, *flags, cluster=None):
        result = self.run(command, *flags, cluster=cluster)
        assert result.code == 0, result
        assert all(json.loads(line).keys() <= {"warning", "note"} for line in result.stderr.splitlines()), result
        return json.loads(result.stdout)

    @contextlib.contextmanager
    def running(self, command, *flags, cluster=None):
        """Its process, which is killed on leaving."""
        with subprocess.Popen([*DIE_WITH_PARENT, *self._words(command, flags, cluster)], env=self.environment,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    def backup(self, cluster, *flags):
        return self.must("backup", *flags, cluster=cluster)

    def restore(self, cluster, *flags):
        """It confirms a restore into keyspaces that have keys."""
        return self.must("restore", "--yes", *flags, cluster=cluster)

    def numbers(self):
        return [each["generation"] for each in self.must("list")["generations"]]


Chunk = collections.namedtuple("Chunk", "sha256 pack offset bytes rows")
SavedNode = collections.namedtuple("SavedNode", "id stable_cut cut_of_all runs")


class _Part(io.BytesIO):
    def __init__(self, path, letters):
        super().__init__(path.read_bytes())
        self.letter, = self.read(1)
        assert self.letter in letters

    def varint(self):
        byte, = self.read(1)
        return byte if byte < 128 else byte - 128 + (self.varint() << 7)

    def items(self, size):
        return [self.read(size) for _ in range(self.varint())]

    def text(self):
        return self.read(self.varint())


def _chunks(root, path):
    page = _Part(path, b"PQ")
    for _ in range(page.varint()):
        sha256, pack = page.read(32).hex(), page.read(8).hex()
        offset, size, rows, _, _ = (page.varint() for _ in range(5))
        page.read(8 * page.read(21)[-1])
        page.text()
        if page.letter == ord("Q"):
            page.varint()
        yield Chunk(sha256, root / "packs" / pack[:2] / pack, offset, size, rows)


def saved_nodes(directory):
    """Of the newest generation. `runs` has the chunks by the node for which they are hints, or by ""."""
    root = pathlib.Path(directory)
    head = json.loads(max(root.glob("generations/*.jsonl")).read_text().splitlines()[0])
    folder = root / "manifests" / head["manifest"]
    for i in range(len(head["nodes"])):
        part = _Part(folder / f"{i}.node", b"N")
        node = SavedNode(part.text().decode(), int.from_bytes(part.read(8)), int.from_bytes(part.read(8)), {})
        part.items(20)
        part.items(24)
        for _ in range(part.varint()):
            hints_for = part.text().decode()
            node.runs[hints_for] = [chunk for page in part.items(32) for chunk in _chunks(root, folder / f"{page[:8].hex()}.page")]
        yield node


def saved_chunks(directory):
    return {chunk for node in saved_nodes(directory) for chunks in node.runs.values() for chunk in chunks}
