"""A backup that is interrupted at random moments must end with the same chunks as one that ran through."""

import hashlib
import json
import os
import pathlib
import random
import shutil
import signal
import subprocess
import tempfile
import time

from loaded import HOUR, are_equal, gyre

from backing_up import saved_nodes
from cluster import DIE_WITH_PARENT, ENVIRONMENT, GYRE, Cluster

KILLS_OF_EACH_SIDE = 3
TRIES = 10
EXIT_UNAVAILABLE = 5


def _digests(backup: pathlib.Path) -> list[str]:
    """The SHA-256 of each chunk that the manifest lists, computed from its bytes."""
    def digest(chunk):
        with open(chunk.pack, "rb") as pack:
            return hashlib.sha256(os.pread(pack.fileno(), chunk.bytes, chunk.offset)).hexdigest()

    if not (backup / "manifest.jsonl").exists():
        return [digest(chunk) for node in saved_nodes(backup) for chunks in node.runs.values() for chunk in chunks]
    lines = map(json.loads, (backup / "manifest.jsonl").read_text().splitlines())
    names = [chunk.split()[0] for line in lines for chunk in line.get("chunks", [])]
    return [hashlib.sha256((backup / "chunks" / name[:2] / name).read_bytes()).hexdigest() for name in names]


def _interrupt(cluster: Cluster, command: str, backup: pathlib.Path, side: str, seconds: float) -> bool:
    """Begins a backup, and kills one side after `seconds`. False if the backup no longer needed that side."""
    victims = cluster.nodes if side == "nodes" else []  # all of them, so that the one being read is among them
    words = [*DIE_WITH_PARENT, command, "--endpoints", cluster.endpoints(), "cluster", "backup", str(backup)]
    words += ["--wait", "0s"] if command == GYRE else []
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, env=ENVIRONMENT) as process:
        try:
            time.sleep(seconds)
            for node in victims:
                node.check_running()
                node.close()
            if not victims:
                process.kill()
            errors = process.communicate(timeout=HOUR)[1]
        finally:
            process.kill()
    assert process.returncode in (0, EXIT_UNAVAILABLE if victims else -signal.SIGKILL), (process.returncode, errors)
    if victims:
        cluster.start()
    return process.returncode != 0


def back_up_with_kills(cluster: Cluster, command: str, home: str, chance: random.Random) -> None:
    """Prints a line for each kill. Each hits a new backup, which lies in `home` until it has been checked."""
    with tempfile.TemporaryDirectory(dir=home) as directory:
        backup, begun = pathlib.Path(directory, "backup"), time.monotonic()
        keys = gyre(cluster, "cluster", "backup", backup, program=command)["keys"]
        seconds, digests = time.monotonic() - begun, _digests(backup)
        for side in ("command", "nodes") * KILLS_OF_EACH_SIDE:
            after = seconds
            for _ in range(TRIES):
                shutil.rmtree(backup)
                after = chance.uniform(0, after)
                if _interrupt(cluster, command, backup, side, after):
                    break
            else:
                raise AssertionError("each backup had ended before the kill: give more --rows")
            resumed = gyre(cluster, "cluster", "backup", backup, program=command)
            there, chunks = resumed["reused"], resumed["files"]
            assert (resumed["keys"], chunks) == (keys, len(set(digests))), resumed
            assert _digests(backup) == digests
            assert are_equal(cluster.nodes)
            print(f"  killed the {side} after {after:.1f} of {seconds:.1f} s; {there:,} of {chunks:,} chunks were reused;"
                  " all digests equal", flush=True)
