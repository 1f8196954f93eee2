"""A sample of tests/campaign/files.py: a node with a damaged file refuses to start with advice, or is healed."""

import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

import files  # noqa: E402

if __name__ == "__main__":
    sys.exit(files.main("--flips 1 --kinds store/MANIFEST-N store/CURRENT store/N.log".split()))
