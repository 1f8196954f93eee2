"""The rotation plants every bug in its turn, those that rely on seeds first, and none whose test is skipped."""

import subprocess
import sys
import unittest

import bugs
import run
from rotation import share_of_day

DIRECTED = [bugs.Bug(f"directed-{i}", ("quorum_test",), []) for i in range(500)]
SEEDED = [bugs.Bug(f"seeded-{i}", ("gyre_sim", "--regions", "--seeds", "1:40"), []) for i in range(50)]


def names_planted(candidates, days):
    return [bug.name for day in days for bug in share_of_day(candidates, day)]


class Rotation(unittest.TestCase):
    def test_any_28_days_plant_each_bug_with_a_directed_test_once(self):
        for first in (0, 20_003):
            self.assertCountEqual(names_planted(DIRECTED, range(first, first + 28)), [bug.name for bug in DIRECTED])

    def test_any_7_days_plant_each_bug_that_relies_on_seeds_once(self):
        for first in (0, 20_003):
            self.assertCountEqual(names_planted(SEEDED, range(first, first + 7)), [bug.name for bug in SEEDED])

    def test_a_share_begins_with_the_bugs_that_rely_on_seeds(self):
        seeded, directed = share_of_day(SEEDED, 3), share_of_day(DIRECTED, 3)
        self.assertTrue(seeded and directed)
        self.assertEqual(share_of_day(DIRECTED + SEEDED, 3), seeded + directed)

    def test_no_share_is_twice_as_large_as_the_average(self):
        self.assertLess(max(len(share_of_day(DIRECTED, day)) for day in range(28)), 2 * len(DIRECTED) / 28)

    def test_removing_a_bug_moves_no_other_to_another_day(self):
        for day in range(28):
            others = [bug for bug in share_of_day(DIRECTED, day) if bug != DIRECTED[0]]
            self.assertEqual(share_of_day(DIRECTED[1:], day), others)

    def test_the_option_selects_the_share_of_its_day(self):
        real = [bugs.read(path, bugs.HERE.parent.parent) for path in sorted(bugs.HERE.glob("*.toml"))]
        for day in (0, 1):
            command = [sys.executable, "-B", bugs.HERE / "run.py", "--day", str(day), "--list"]
            self.assertEqual(subprocess.check_output(command, text=True).split(), names_planted(real, [day]))

    def test_a_test_counts_as_skipped_only_if_all_its_cases_are(self):
        program = ("import unittest\n"
                   "class T(unittest.TestCase):\n"
                   "    def test_passes(self): pass\n"
                   "    def test_skips(self): self.skipTest('needs an old release')\n"
                   "unittest.main()")
        self.assertIsNone(run.failure_of([sys.executable, "-c", program], {}, 60))
        with self.assertRaises(run.Skipped):
            run.failure_of([sys.executable, "-c", program, "T.test_skips"], {}, 60)


if __name__ == "__main__":
    unittest.main()
