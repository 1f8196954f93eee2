"""Divides the planted bugs among the days of a rotation, for runs that have no time for all of them."""

import zlib

# A change to the protocol changes what each seed plays, so a range of seeds may stop finding its bug at any
# commit. Those bugs are therefore planted more often than the ones with a directed test.
SEED_RANGE_DAYS = 7
DIRECTED_DAYS = 28


def relies_on_seeds(bug):
    return "--seeds" in bug.test


def share_of_day(bugs, day):
    """The bugs to plant on `day`, which is any integer that rises by one each day.

    Those that rely on a range of seeds come first. A bug's days depend on its name, so adding or removing
    other bugs does not make it miss a turn.
    """
    def is_due(bug):
        period = SEED_RANGE_DAYS if relies_on_seeds(bug) else DIRECTED_DAYS
        return zlib.crc32(bug.name.encode()) % period == day % period

    return sorted(filter(is_due, bugs), key=lambda bug: not relies_on_seeds(bug))
