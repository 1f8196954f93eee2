"""What the console costs with 1,000 simulated nodes and 100 keyspaces, and how soon it names the faults of console_test.py.

Fails above 1 s to the first sentence, 5 % of a core on the asked node, or 3 s for a fault. Needs a quiet machine.
"""

import contextlib
import os
import pathlib
import subprocess
import sys
import time

from browser import Browser, console, large_cluster
from pages import ROOT

WATCHED_SECONDS = 30  # with one whole status in them


def busy_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main():
    holds = True
    with Browser() as browser, large_cluster() as (asked, endpoint, own_page):
        for name, served in (("gyre console", console(endpoint)), ("the node's own page", contextlib.nullcontext(own_page))):
            with served as address:
                begun, busy = time.monotonic(), busy_seconds(asked)
                browser.open(address)
                browser.sees("3 nodes are down")
                first = time.monotonic() - begun
                time.sleep(WATCHED_SECONDS)
                load = (busy_seconds(asked) - busy) / (time.monotonic() - begun)
            print(f"{name}: first sentence after {first:.2f} s, {100 * load:.1f} % of a core on the asked node", flush=True)
            holds = holds and first < 1 and load < 0.05
    faults = [sys.executable, "-B", ROOT / "tests/integration/tools/console_test.py", "InABrowser"]
    return subprocess.call(faults, env={**os.environ, "CONSOLE_SECONDS": "3"}) or not holds


sys.exit(main())
