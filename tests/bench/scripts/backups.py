"""Measures what large backups cost. Their rates are in tests/bench/bulk.

manifest:   a generated manifest is written, listed, walked and pruned: time and peak memory.
old:        the same walk of a manifest of 0.3 that has 1.1 GiB.
bucket:     a backup of 1 GB into MinIO, and a second one after 20 puts: objects, and bytes sent.
encrypted:  first backups of JSON values, plain and encrypted by turns: time, processor time and size.
            With GYRE_BEFORE, that command line takes the plain ones.

Usage: tests/bench/backups [JOB...] [--terabytes 10] [--nodes 30] [--rows 1000000]
"""

import argparse
import hashlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import tempfile
import time

from loaded import HOUR, are_equal, gyre, is_at_rest

from backing_up import ALL, Repository
from buckets import FaultyProxy, Minio
from cluster import ENVIRONMENT, GYRE, Cluster, wait_until
from encrypting import WITH_PASSPHRASE, load_orders

LARGE_BACKUP = pathlib.Path(GYRE).parent / "tests/bench/large_backup"


def measure(what, *words):
    """The peak is never below this script's own memory, which the child has until it starts its program."""
    begun = time.monotonic()
    with subprocess.Popen(list(map(str, words)), stdout=subprocess.PIPE, env=ENVIRONMENT) as process:
        said = process.stdout.read().decode()
        _, status, usage = os.wait4(process.pid, 0)
    assert status == 0, words
    print(f"{what}: {time.monotonic() - begun:.1f} s, {usage.ru_maxrss * 1024 / 1e6:.0f} MB of memory\n{said}", end="", flush=True)


def manifest(options, home):
    measure(f"write {options.terabytes:g} TB of {options.nodes} nodes", LARGE_BACKUP, home, options.terabytes, options.nodes)
    print(f"the manifest has {sum(file.stat().st_size for file in home.glob('manifests/*/*')) / 1e9:.2f} GB")
    measure("list", GYRE, "backups", "list", home)
    measure("walk", GYRE, "-o", "json", "backups", "check", "--quick", home)
    measure("prune", GYRE, "backups", "prune", home)


def old(_, home):
    """It lists one chunk of one row again and again."""
    with Cluster(1) as cluster:
        cluster.nodes[0].put(b"key", b"value")
        gyre(cluster, "cluster", "backup", home)
    chunk = next(home.glob("packs/*/*")).read_bytes()
    name = hashlib.sha256(chunk).hexdigest()
    (home / "chunks" / name[:2]).mkdir(parents=True)
    (home / "chunks" / name[:2] / name).write_bytes(chunk)
    head = json.loads(next(home.glob("generations/*")).read_text().splitlines()[0]) | {"format": 1}
    listed = f'"{name} 1 {len(chunk)}"'
    many = (listed + ",") * 10_000
    pieces = [json.dumps(head), '\n{"node":"a","stable_cut":"0000000000000000","complete":[]}\n{"hints_for":"","chunks":[',
              *[many] * int(1.1 * 2**30 / len(many) + 1), listed, "]}\n"]
    digest = hashlib.sha256()
    with open(home / "manifest.jsonl", "w", encoding="ascii") as file:
        for piece in pieces:
            digest.update(piece.encode())
            file.write(piece)
        file.write(f'{{"sha256":"{digest.hexdigest()}"}}\n')
    measure("walk an old manifest of 1.1 GiB", GYRE, "backups", "check", "--generation", 0, home)


def bucket(*_):
    with Cluster(3) as cluster, Minio() as minio, FaultyProxy(minio, seed=1, rate=0) as proxy:
        gyre(cluster, "bench", "--keys", 1_000_000, "--value-bytes", 1000, "--op", "get", "--load", "--seconds", 0.001)
        wait_until("the replicas are equal", lambda: are_equal(cluster.nodes), HOUR)
        repository = Repository("s3://backups/large", {**proxy.environment, "S3_STALL_SECONDS": "30"})
        for which in ("first", "second"):
            proxy.bytes_put = 0
            taken = repository.backup(cluster)
            objects = sum(page["KeyCount"] for page in minio.s3.get_paginator("list_objects_v2").paginate(Bucket="backups"))
            print(f"{which} backup: {taken['bytes']:,} bytes; {proxy.bytes_put:,} sent; {objects} objects in the bucket", flush=True)
            for i in range(20):
                cluster.nodes[0].put(b"changed-%d" % i, bytes(1000), w=ALL)


def encrypted(options, home):
    def clocks():
        """Seconds: of the wall, of commands that have ended, and of the nodes."""
        stats = [pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split() for node in cluster.nodes]
        return time.monotonic(), sum(os.times()[2:4]), sum(int(each[13]) + int(each[14]) for each in stats) / os.sysconf("SC_CLK_TCK")

    kinds = {"plain": Repository(home / "backup", program=(os.environ.get("GYRE_BEFORE", GYRE),)),
             "encrypted": Repository(home / "backup", WITH_PASSPHRASE)}
    runs = {kind: [] for kind in kinds}
    with Cluster(3) as cluster:
        load_orders(cluster.nodes[0], options.rows, w=ALL)
        wait_until("compaction has caught up", lambda: is_at_rest(cluster.nodes), HOUR)
        for kind, repository in list(kinds.items()) * 3:
            before = clocks()
            repository.backup(cluster)
            spent = [now - then for now, then in zip(clocks(), before)]
            runs[kind].append((*spent, sum(file.stat().st_size for file in home.rglob("*") if file.is_file()) / 1e6))
            print("{}: {:.2f} s; processor: {:.2f} s in gyre, {:.2f} s in the nodes; {:.1f} MB".format(kind, *runs[kind][-1]), flush=True)
            shutil.rmtree(repository.location)
    plain, sealed = ([statistics.median(column) for column in zip(*each)] for each in runs.values())
    print(f"encrypted: {plain[0] / sealed[0]:.2f} of the rate, {sealed[3] / plain[3]:.2f} of the space")


def main():
    jobs = {job.__name__: job for job in (manifest, old, bucket, encrypted)}
    parser = argparse.ArgumentParser()
    parser.add_argument("jobs", nargs="*", help=", ".join(jobs))
    parser.add_argument("--terabytes", type=float, default=10)
    parser.add_argument("--nodes", type=int, default=30)
    parser.add_argument("--rows", type=int, default=1_000_000)
    options = parser.parse_args()
    if unknown := set(options.jobs) - set(jobs):
        parser.error(f"there is no job {', '.join(unknown)}")
    for name in options.jobs or jobs:
        with tempfile.TemporaryDirectory(prefix="gyre-bench-") as home:
            jobs[name](options, pathlib.Path(home))


if __name__ == "__main__":
    main()
