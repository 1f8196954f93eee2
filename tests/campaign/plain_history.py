"""Checks a history of plain puts, deletes and gets against the promises of docs/using/consistency.md.

Every put has a value of its own. A write whose outcome is unknown may take effect at any later time."""

import bisect
import collections
import itertools
import math
from collections.abc import Iterable, Iterator
from typing import NamedTuple


class Call(NamedTuple):
    key: str
    kind: str  # put, delete or get
    outcome: str  # ok, unknown or refused
    start: float
    end: float
    values: tuple[str, ...] = ()  # that of a put, or those that a get returned
    dots: tuple[str, ...] = ()  # of a get's values

    @property
    def acknowledged_at(self) -> float:
        return self.end if self.outcome == "ok" else math.inf

    @property
    def timestamp(self) -> int:
        """Of a get's newest value."""
        return max(int(dot.rpartition("@")[2]) for dot in self.dots)


class Highest:
    """For pairs of a time and a number: the highest number before a given time."""

    def __init__(self, pairs: Iterable[tuple[float, float]]) -> None:
        ordered = sorted(pairs)
        self._times = [time for time, _ in ordered]
        self._highest = list(itertools.accumulate((number for _, number in ordered), max, initial=-math.inf))

    def before(self, time: float) -> float:
        return self._highest[bisect.bisect_left(self._times, time)]


def _check_key(calls: list[Call]) -> Iterator[tuple[str, Call]]:
    writes = [call for call in calls if call.kind != "get" and call.outcome != "refused"]
    puts = {call.values[0]: call for call in writes if call.kind == "put"}
    gets = [call for call in calls if call.kind == "get" and call.outcome == "ok"]
    # Each of these gives the start of the latest write that is known to have taken effect.
    acknowledged = Highest((write.acknowledged_at, write.start) for write in writes)
    acknowledged_put = Highest((put.acknowledged_at, put.start) for put in puts.values())
    read_put = Highest((get.end, puts[value].start) for get in gets for value in get.values if value in puts)

    read_absent = Highest((get.end, get.start) for get in gets if not get.values)
    read_timestamp = Highest((get.end, get.timestamp) for get in gets if get.values)
    last_delete = Highest((write.start, write.acknowledged_at) for write in writes if write.kind == "delete")
    for get in gets:
        if len(get.values) > 1:
            yield "a get returns siblings", get
        elif not get.values:
            if last_delete.before(get.end) < acknowledged_put.before(get.start):
                yield "an acknowledged put is lost", get
            elif last_delete.before(get.end) < read_put.before(get.start):
                yield "a get is older than an earlier one", get
        elif (put := puts.get(get.values[0])) is None or put.start > get.end:
            yield "a get returns a value that was not put", get
        elif put.acknowledged_at < acknowledged.before(get.start):
            yield "a value outlives a later write", get
        elif (get.timestamp < read_timestamp.before(get.start)
              or put.acknowledged_at < max(read_absent.before(get.start), read_put.before(get.start))):
            yield "a get is older than an earlier one", get


def violations(calls: Iterable[Call]) -> dict[str, list[Call]]:
    """The gets that break a promise, by what is wrong with them."""
    by_key = collections.defaultdict(list)
    for call in calls:
        by_key[call.key].append(call)
    found = collections.defaultdict(list)
    for of_key in by_key.values():
        for what, get in _check_key(of_key):
            found[what].append(get)
    return dict(found)
