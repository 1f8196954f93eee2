"""A short campaign of tests/campaign: a few faults of each kind under load, and nothing acknowledged is lost."""

import os
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

import campaign  # noqa: E402

if __name__ == "__main__":
    sys.exit(campaign.main("--kills 5 --cuts 2 --partitions 2 --pauses 1 --losses 1 --slow 1 --delays 1 --full 1 --clocks 1"
                           " --writes 2000 --rate 300 --minutes 2".split()))
