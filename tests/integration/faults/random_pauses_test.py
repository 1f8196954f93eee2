"""One round of tests/campaign/pauses.py: with paused nodes and short timeouts, no write is undone or applied twice."""

import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

import pauses  # noqa: E402

if __name__ == "__main__":
    sys.exit(pauses.main(["--rounds", "1"]))
