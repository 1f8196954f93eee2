"""The judges of tests/campaign/soak.py find each kind of defect, and call a run invalid that proves too little."""

import os
import sys
import unittest
from collections.abc import Callable

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "campaign"))

from dynamodb import Operation  # noqa: E402
from plain_history import Call  # noqa: E402
from soak_load import name_of, value_of  # noqa: E402
from soak_verdict import CALLS_MIN, CHURNED_MIB_MIN, DESCRIPTORS, DISK, MEMORY, Fault, Ledger, shortcomings, verdict  # noqa: E402

SECONDS = 5400


def series(amount_at: Callable[[int], float]) -> list[tuple[float, float]]:
    return [(second, amount_at(second)) for second in range(0, SECONDS, 10)]


def sawtooth(second: int) -> float:
    return 10 + 40 * (second % 700) / 700


class Verdict(unittest.TestCase):
    def setUp(self) -> None:
        """A run that passes."""
        self.ledger = Ledger(0, SECONDS, faults=[Fault("kill", 10, 20), Fault("partition", 70, 80)],
                             chores={"backup": [True], "rebalance": [True, False, True]}, churned_mib=CHURNED_MIB_MIN)
        self.ledger.calls["SDK"] = [Call("default/absent", "get", "ok", second, second + 1) for second in range(0, SECONDS, 10)]
        self.ledger.counters["stock"] = [Operation(0, 1, "done", "a", 1, "a")]
        self.ledger.finals["stock"] = 1
        for processes in self.ledger.samples.values():
            processes["node 1"] = series(sawtooth)

    def assert_verdict(self, code: int, words: str = "") -> None:
        found, reasons = verdict(self.ledger, [], shortcomings(self.ledger, {"SDK": ("get",)}, ["kill", "partition"], 2))
        self.assertEqual((found, [words in reason for reason in reasons]), (code, [True] if code else []), reasons)

    def test_a_sound_run_passes(self) -> None:
        self.assert_verdict(0)

    def test_a_defect_of_the_run_itself_outweighs_a_shortcoming(self) -> None:
        self.assertEqual(verdict(self.ledger, ["node 3 ended"], ["too few faults"]), (1, ["node 3 ended"]))

    def test_one_clients_writes_are_compared_with_anothers_gets(self) -> None:
        for key in ("default/cart", "linearizable/cart"):
            milk, tea = Call(key, "put", "ok", 1, 2, ("milk",)), Call(key, "put", "ok", 3, 4, ("tea",))
            delete = Call(key, "delete", "ok", 3, 4)
            for writes, values, words in (([milk], (), "is lost"), ([milk, tea], ("milk",), "outlives"),
                                          ([milk, delete], ("milk",), "outlives"), ([milk, tea], ("milk", "tea"), "siblings"),
                                          ([milk], ("jam",), "was not put")):
                with self.subTest(key=key, words=words):
                    self.setUp()
                    self.ledger.calls["HTTP"] = self.ledger.calls["SDK"] + writes
                    self.ledger.calls["SDK"].append(Call(key, "get", "ok", 5, 6, values, ("a.1@1",) * len(values)))
                    self.assert_verdict(1, words)

    def test_a_large_value_is_checked_whole(self) -> None:
        value = value_of("churn-1")
        self.assertEqual(name_of(value), "churn-1")
        for damaged in (value[:-1], value[:-1] + "x", "churn-1", value_of("churn-2").replace("churn-2", "churn-1")):
            self.assertRegex(name_of(damaged), "^damaged")

    def test_a_counter_must_be_linearizable(self) -> None:
        for operation, final, words in ((Operation(0, 1, "done", "b", 1, "b"), 2, "the same value"),
                                        (Operation(2, 3, "done", None, 0, None), 1, "before it began"),
                                        (Operation(2, 3, "unknown", "b", 2, "b"), 3, "the counter is 3")):
            with self.subTest(words):
                self.setUp()
                self.ledger.counters["stock"].append(operation)
                self.ledger.finals["stock"] = final
                self.assert_verdict(1, words)

    def test_a_write_may_fail_in_a_partition_but_not_in_a_crash(self) -> None:
        self.ledger.calls["SDK"].append(Call("default/cart", "delete", "unknown", 71, 76))
        self.assert_verdict(0)
        self.ledger.calls["SDK"].append(Call("default/cart", "delete", "unknown", 9, 14))
        self.assert_verdict(1, "did not fail over")

    def test_a_client_must_recover(self) -> None:
        self.ledger.calls["SDK"][-7:] = [call._replace(outcome="refused") for call in self.ledger.calls["SDK"][-7:]]
        self.assert_verdict(1, "no call of SDK succeeded")

    def test_a_leak_is_found(self) -> None:
        leaks: dict[str, tuple[str, Callable[[int], float]]] = {
            "a third of a MiB a minute": (MEMORY, lambda second: 35 + second / 180),
            "one in every third fault": (DESCRIPTORS, lambda second: 50 + second // 180),
            "beneath a sawtooth": (DISK, lambda second: sawtooth(second) + second / 50),
            "only near the end": (MEMORY, lambda second: 100 + max(0, second - 4500) / 10)}
        for name, (resource, amount_at) in leaks.items():
            with self.subTest(name):
                self.setUp()
                self.ledger.samples[resource]["HTTP"] = series(amount_at)
                self.assert_verdict(1, f"HTTP does not level off: {resource}")

    def test_warming_up_and_a_spike_are_no_leak(self) -> None:
        self.ledger.samples[MEMORY]["node 2"] = series(lambda second: min(second, 2000))
        self.ledger.samples[DESCRIPTORS]["node 2"] = series(lambda second: 500 if second == 5000 else 50)
        self.assert_verdict(0)

    def test_a_run_that_proves_too_little_is_invalid(self) -> None:
        gets = [Call("default/absent", "get", "ok", 55 * i, 55 * i + 1) for i in range(CALLS_MIN - 1)]
        for field, value, words in (("faults", [Fault("kill", 1, 2)] * 2, "no fault of the kind partition"),
                                    ("calls", {"SDK": gets}, "get calls of SDK"), ("calls", {}, "only 0 get calls"),
                                    ("chores", {"backup": [True]}, "0 of 0 rebalances"),
                                    ("chores", {"backup": [True, False], "rebalance": [True]}, "1 of 2 backups"),
                                    ("churned_mib", 100, "too short"), ("samples", {MEMORY: {}}, "too short")):
            with self.subTest(words):
                self.setUp()
                setattr(self.ledger, field, value)
                self.assert_verdict(2, words)
        self.setUp()
        self.assertEqual(shortcomings(self.ledger, {}, [], 3), ["only 2 of 3 faults"])


if __name__ == "__main__":
    unittest.main()
