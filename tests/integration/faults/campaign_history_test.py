"""The judge of campaigns finds what it is for: each way in which a store can be wrong, told from what it may do."""

import os
import sys
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

from dynamodb import Operation, faults_in  # noqa: E402
from history import ACKNOWLEDGED, DELETE, PUT, REFUSED, UNKNOWN, History, judge, value_of  # noqa: E402

KEY = b"key"
NOW_MS = 1_000_000


class JudgeOfCounters(unittest.TestCase):
    def test_each_way_of_not_being_linearizable_is_found(self):
        first = Operation(0, 1, "done", "a", 1, "a")
        for then, final, words in (([Operation(2, 3, "done", None, 0, None)], 1, "before it began"),
                                   ([Operation(0, 1, "done", "b", 1, "b")], 2, "the same value"),
                                   ([Operation(2, 3, "refused", "b", 0, None), Operation(4, 5, "done", None, 2, "b")], 1, "was refused"),
                                   ([Operation(2, 3, "done", None, 2, "b"), Operation(4, 5, "unknown", "b", 0, None)], 2, "not yet sent"),
                                   ([], 2, "the counter is 2")):
            with self.subTest(words):
                self.assertEqual([words in fault for fault in faults_in([first, *then], final)], [True])

    def test_an_unknown_outcome_may_go_either_way(self):
        history = [Operation(0, 2, "done", "a", 1, "a"), Operation(1, 3, "done", None, 0, None), Operation(4, 5, "unknown", "b", 0, None)]
        self.assertEqual(faults_in(history, 1) + faults_in(history, 2), [])


class Judge(unittest.TestCase):
    def setUp(self):
        self.history = History()

    def write(self, state, superseded=(), kind=PUT, expires_at_ms=None):
        name = self.history.begin(KEY, kind, "test", superseded, expires_at_ms)
        for attempt in state if isinstance(state, list) else [state]:
            self.history.answer(KEY, name, attempt)
        self.history.end(KEY, name)
        return name

    def assert_found(self, names, expected=""):
        """What the judge says when the values of these puts are there: the kind of defect, or nothing."""
        verdict = judge(self.history, {KEY: [value_of(KEY, name) for name in names]}, NOW_MS)
        kinds = [kind for kind in ("lost", "invented", "resurrected") if getattr(verdict, kind)]
        self.assertEqual(kinds, expected.split(), names)

    def test_what_was_acknowledged_is_there(self):
        first = self.write(ACKNOWLEDGED)
        self.assert_found([first])
        self.assert_found([], "lost")

    def test_an_open_outcome_may_go_either_way(self):
        first = self.write(UNKNOWN)
        self.assert_found([first])
        self.assert_found([])
        self.assertEqual(self.history.acknowledged, 0)

    def test_what_was_refused_is_not_there(self):
        first = self.write(REFUSED)
        self.assert_found([])
        self.assert_found([first], "invented")

    def test_of_several_attempts_the_one_that_was_carried_out_counts(self):
        self.assert_found([self.write([UNKNOWN, REFUSED])])
        self.history = History()
        self.write([UNKNOWN, ACKNOWLEDGED])
        self.assert_found([], "lost")

    def test_a_refused_put_that_was_read_was_invented(self):
        first = self.write(REFUSED)
        self.history.saw(KEY, [value_of(KEY, first)])
        self.assert_found([], "invented")

    def test_concurrent_puts_stay_side_by_side(self):
        first = self.write(ACKNOWLEDGED)
        second, third = self.write(ACKNOWLEDGED, [first]), self.write(ACKNOWLEDGED, [first])
        self.assert_found([second, third])
        self.assert_found([second], "lost")
        self.assert_found([first, second, third], "resurrected")

    def test_a_chain_of_unknown_puts_supersedes(self):
        first = self.write(ACKNOWLEDGED)
        second = self.write(UNKNOWN, [first])
        third = self.write(UNKNOWN, [second])
        self.assert_found([third])
        self.assert_found([first])
        self.assert_found([], "lost")

    def test_a_deleted_key_stays_away(self):
        first = self.write(ACKNOWLEDGED)
        deleted = self.write(ACKNOWLEDGED, [first], DELETE)
        self.assert_found([])
        self.assert_found([first], "resurrected")
        second = self.write(ACKNOWLEDGED, [deleted])
        self.assert_found([second])
        self.assert_found([first, second], "resurrected")
        self.assert_found([], "lost")

    def test_a_delete_of_which_nothing_is_known_explains_either(self):
        first = self.write(ACKNOWLEDGED)
        self.write(UNKNOWN, [first], DELETE)
        self.assert_found([])
        self.assert_found([first])

    def test_a_refused_delete_explains_nothing(self):
        first = self.write(ACKNOWLEDGED)
        self.write(REFUSED, [first], DELETE)
        self.assert_found([], "lost")

    def test_what_expired_stays_away_and_takes_along_what_it_superseded(self):
        first = self.write(ACKNOWLEDGED)
        second = self.write(ACKNOWLEDGED, [first], expires_at_ms=NOW_MS)
        self.assert_found([])
        self.assert_found([second], "resurrected")
        self.assert_found([first], "resurrected")

    def test_what_has_not_expired_is_there(self):
        first = self.write(ACKNOWLEDGED, expires_at_ms=NOW_MS + 1)
        self.assert_found([first])
        self.assert_found([], "lost")

    def test_a_put_is_there_once(self):
        first = self.write(ACKNOWLEDGED)
        self.assert_found([first, first], "invented")

    def test_values_and_keys_that_nobody_wrote(self):
        first = self.write(ACKNOWLEDGED)
        flipped = bytearray(value_of(KEY, first))
        flipped[5] ^= 1
        for found in ({KEY: [value_of(KEY, first), value_of(KEY, 99)]}, {KEY: [value_of(KEY, first), bytes(flipped)]},
                      {KEY: [value_of(KEY, first)], b"other": [value_of(b"other", 1)]}):
            self.assertEqual(len(judge(self.history, found, NOW_MS).invented), 1)


if __name__ == "__main__":
    unittest.main()
