"""A short run of tests/campaign/plain.py, and proof that its checker finds each broken promise."""

import os
import sys
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

import plain  # noqa: E402
from plain_history import Call, violations  # noqa: E402


def put(value, start, end, outcome="ok"):
    return Call("cart", "put", outcome, start, end, (value,))


def delete(start, end, outcome="ok"):
    return Call("cart", "delete", outcome, start, end)


def get(start, end, **timestamps):
    return Call("cart", "get", "ok", start, end, tuple(timestamps), tuple(f"a.1@{each}" for each in timestamps.values()))


class Checker(unittest.TestCase):
    def test_it_finds_each_broken_promise(self):
        histories = [
            ("a get returns siblings", [put("milk", 1, 3), put("tea", 2, 4), get(5, 6, milk=1, tea=2)]),
            ("an acknowledged put is lost", [delete(1, 2), put("milk", 3, 4), get(5, 6)]),
            ("a get returns a value that was not put", [put("milk", 1, 2, "refused"), get(3, 4, milk=1)]),
            ("a value outlives a later write", [put("milk", 1, 2), delete(3, 4), get(5, 6, milk=1)]),
            ("a get is older than an earlier one", [put("milk", 1, 9), put("tea", 1, 9), get(2, 3, tea=2), get(4, 5, milk=1)]),
            ("a get is older than an earlier one", [put("milk", 1, 9), get(2, 3, milk=1), get(4, 5)]),
            ("a get is older than an earlier one", [put("milk", 1, 2), delete(3, 9), get(4, 5), get(6, 7, milk=1)]),
        ]
        for what, history in histories:
            self.assertEqual(violations(history), {what: [history[-1]]})

    def test_it_allows_a_running_write_to_take_effect_twice_and_an_unknown_one_late(self):
        self.assertEqual(violations([put("milk", 1, 9), put("tea", 1, 9), get(2, 3, milk=1), get(4, 5, tea=2), get(6, 7, milk=3)]), {})
        self.assertEqual(violations([delete(1, 2, "unknown"), put("milk", 3, 4), get(5, 6)]), {})


class RealNodes(unittest.TestCase):
    def test_the_promises_hold_beside_hangs_crashes_and_wrong_clocks(self):
        self.assertEqual(plain.main(["--minutes", "0.2"]), 0)


if __name__ == "__main__":
    unittest.main()
