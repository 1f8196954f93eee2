"""Usage: tests/bench/shares [SECONDS]

What a quiet client's puts into `carts` notice of a loud one in `photos`, with and without a share of 256 KiB. Three nodes.
"""

import concurrent.futures
import json
import sys
import time

from cluster import Cluster

SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 8
LOADS = {"32 puts of 500 kB": ["--in-flight=32", "--value-bytes=500000", "--keys=200"],
         "4,096 puts of 100 bytes": ["--in-flight=4096"]}


def measure(load, shares):
    with Cluster(3, {"limits": {"shares": shares}}) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        def bench(keyspace, flags):
            return json.loads(cluster.cli("-k", keyspace, "-o", "json", "bench", "--op=put", f"--seconds={SECONDS}", *flags,
                                          seconds=SECONDS + 60).stdout)

        def each(name):
            return [node.metric(name) for node in cluster.nodes]

        def quiet_median():
            times = []
            end = time.monotonic() + SECONDS
            while (begun := time.monotonic()) < end:
                cluster.nodes[len(times) % 3].put(b"%f" % begun, bytes(100), keyspace="carts")
                times.append(time.monotonic() - begun)
                time.sleep(0.05)
            return sorted(times)[len(times) // 2]

        for keyspace in ("photos", "carts"):
            cluster.create_keyspace(keyspace, n=3)
        usual = quiet_median()
        rows, batches = sum(each("gyre_commit_rows_total")), sum(each("gyre_commit_batches_total"))
        loud, quiet = pool.submit(bench, "photos", load), pool.submit(quiet_median)
        charged = waiting = 0
        while not loud.done():
            charged = max(charged, *each('gyre_keyspace_call_bytes{keyspace="photos"}'))
            waiting = max(waiting, *each('gyre_keyspace_calls_waiting{keyspace="carts"}'))
            time.sleep(0.2)
        batch = (sum(each("gyre_commit_rows_total")) - rows) / (sum(each("gyre_commit_batches_total")) - batches)
        return [f"{quiet.result() / usual:.1f}", f"{waiting:.0f}", f"{batch:.1f}", f"{charged:,.0f}",
                f"{loud.result()['ops_per_second']:,.0f}", str(loud.result()["errors"])]


print("| loud client | limit | quiet put, times its usual median | most quiet calls waiting | rows in a disk batch | most bytes charged "
      "| loud puts/s | loud errors |\n|---|---|---:|---:|---:|---:|---:|---|")
for name, flags in LOADS.items():
    for limit in ("none", "256KiB"):
        print("|", " | ".join([name, limit, *measure(flags, [] if limit == "none" else ["* photos " + limit])]), "|", flush=True)
