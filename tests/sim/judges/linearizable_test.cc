// The check of registers, checked: orders that exist are found, and histories without one are not passed.
#include "tests/sim/judges/linearizable.h"

#include <algorithm>
#include <gtest/gtest.h>
#include <numeric>
#include <string>
#include <vector>

#include "tests/sim/world/random.h"

namespace gyre::sim {
namespace {

using History = std::vector<RegisterCall>;
using Kind = RegisterCall::Kind;

RegisterCall Read(int64_t start, int64_t end, std::optional<std::string> value) {
  return {.kind = Kind::kRead,
          .expected = {},
          .value = std::move(value),
          .start = Instant(Duration(start)),
          .end = Instant(Duration(end))};
}
RegisterCall Write(int64_t start, int64_t end, std::optional<std::string> value) {
  return {.kind = Kind::kWrite,
          .expected = {},
          .value = std::move(value),
          .start = Instant(Duration(start)),
          .end = Instant(Duration(end))};
}
RegisterCall Replace(int64_t start, int64_t end, std::optional<std::string> expected, std::string value,
                     bool applied = true) {
  return {.kind = Kind::kReplace,
          .expected = std::move(expected),
          .value = std::move(value),
          .start = Instant(Duration(start)),
          .end = Instant(Duration(end)),
          .applied = applied};
}
RegisterCall Unknown(RegisterCall call) {
  call.end.reset();
  return call;
}

TEST(Linearizable, NothingHappened) { EXPECT_TRUE(Linearizable({})); }

TEST(Linearizable, OneAfterTheOther) {
  EXPECT_TRUE(Linearizable(
      History{Read(0, 1, {}), Write(2, 3, "a"), Read(4, 5, "a"), Write(6, 7, {}), Read(8, 9, {})}));
}

TEST(Linearizable, AReadThatMissesWhatWasAcknowledged) {
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "a"), Read(2, 3, {})}));
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "a"), Write(2, 3, "b"), Read(4, 5, "a")}));
}

TEST(Linearizable, AReadOfWhatNobodyWrote) {
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "a"), Read(2, 3, "b")}));
}

TEST(Linearizable, WhatOverlapsMayComeEitherWay) {
  EXPECT_TRUE(Linearizable(History{Write(0, 10, "a"), Read(1, 2, {}), Read(3, 4, "a")}));
  EXPECT_TRUE(Linearizable(History{Write(0, 10, "a"), Write(0, 10, "b"), Read(11, 12, "a")}));
  EXPECT_TRUE(Linearizable(History{Write(0, 10, "a"), Write(0, 10, "b"), Read(11, 12, "b")}));
}

TEST(Linearizable, WhatWasSeenDoesNotUnhappen) {
  EXPECT_FALSE(Linearizable(History{Write(0, 10, "a"), Read(1, 2, "a"), Read(3, 4, {})}));
  EXPECT_FALSE(Linearizable(
      History{Write(0, 9, "a"), Write(0, 9, "b"), Read(1, 2, "a"), Read(3, 4, "b"), Read(5, 6, "a")}));
}

TEST(Linearizable, WhatTouchesOverlaps) {
  EXPECT_TRUE(Linearizable(History{Write(0, 5, "a"), Read(5, 6, {})}));
}

TEST(Linearizable, AnUnknownOutcomeMayHappenLateOrNever) {
  EXPECT_TRUE(Linearizable(History{Unknown(Write(0, 0, "a")), Read(1, 2, {}), Read(3, 4, {})}));
  EXPECT_TRUE(Linearizable(History{Unknown(Write(0, 0, "a")), Read(1, 2, {}), Read(3, 4, "a")}));
  EXPECT_FALSE(Linearizable(History{Unknown(Write(0, 0, "a")), Read(1, 2, "a"), Read(3, 4, {})}));
  EXPECT_FALSE(Linearizable(History{Read(1, 2, "a"), Unknown(Write(3, 0, "a"))}));
}

TEST(Linearizable, OnlyOneOfTwoReplacesTheSame) {
  const RegisterCall first = Replace(0, 10, {}, "a");
  EXPECT_FALSE(Linearizable(History{first, Replace(0, 10, {}, "b")}));
  EXPECT_TRUE(Linearizable(History{first, Replace(0, 10, {}, "b", false), Read(11, 12, "a")}));
  EXPECT_FALSE(Linearizable(History{first, Replace(0, 10, {}, "b", false), Read(11, 12, "b")}));
}

TEST(Linearizable, AReplaceThatFoundWhatItExpectedMayNotSayOtherwise) {
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "a"), Replace(2, 3, "a", "b", false)}));
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "a"), Replace(2, 3, "c", "b")}));
}

TEST(Linearizable, AReplaceOfUnknownOutcome) {
  const RegisterCall lost = Unknown(Replace(2, 0, "a", "b"));
  EXPECT_TRUE(Linearizable(History{Write(0, 1, "a"), lost, Read(3, 4, "a"), Read(5, 6, "b")}));
  EXPECT_TRUE(Linearizable(History{Write(0, 1, "c"), lost, Read(3, 4, "c")}));
  EXPECT_FALSE(Linearizable(History{Write(0, 1, "c"), lost, Read(3, 4, "b")}));
}

// A register that is one, called by many at once: whatever happens between start and end, there is an order.
History Played(uint64_t seed, int calls, int at_once) {
  Random random(seed);
  std::optional<std::string> value;
  History history;
  int64_t now = 0;
  std::vector<int64_t> free(static_cast<size_t>(at_once), 0);  // when each client may call again
  for (int i = 0; i < calls; ++i) {
    int64_t& client = free[random.Below(free.size())];
    // Calls take effect one after the other, at `now`; each begins before and ends after that.
    now += 10;
    const int64_t start = std::max(client, now - static_cast<int64_t>(random.Below(40)));
    now = std::max(now, start + 1);
    const int64_t end = now + static_cast<int64_t>(random.Below(40));
    client = end + 1;
    const std::string written = "v" + std::to_string(random.Below(4));
    switch (random.Below(3)) {
      case 0:
        history.push_back(Read(start, end, value));
        break;
      case 1:
        history.push_back(Write(start, end, written));
        value = written;
        break;
      default: {
        const std::string expected = "v" + std::to_string(random.Below(4));
        const bool applies = value == expected;
        history.push_back(Replace(start, end, expected, written, applies));
        if (applies) value = written;
      }
    }
    if (history.back().kind != Kind::kRead && history.back().applied && random.Chance(0.1))
      history.back().end.reset();
  }
  return history;
}

TEST(Linearizable, WhatARegisterDid) {
  for (uint64_t seed = 0; seed < 50; ++seed) EXPECT_TRUE(Linearizable(Played(seed, 200, 6))) << seed;
}

TEST(Linearizable, OneReadThatWasChanged) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    History history = Played(seed, 200, 6);
    for (RegisterCall& call : history) {
      if (call.kind != Kind::kRead || call.start < Instant(Duration(1000))) continue;
      call.value = "never written";
      break;
    }
    EXPECT_FALSE(Linearizable(history)) << seed;
  }
}

// A second judge, from the definition alone. Whether the calls, in this order, are what a register does in
// time.
bool HoldsInOrder(const History& history, const std::vector<size_t>& order) {
  std::optional<std::string> value;
  Instant last_start = {};
  for (const size_t index : order) {
    const RegisterCall& call = history[index];
    if (call.end && *call.end < last_start) return false;
    last_start = std::max(last_start, call.start);
    const bool writes = call.kind == Kind::kWrite || (call.kind == Kind::kReplace && call.expected == value);
    if (call.end && call.kind == Kind::kRead && call.value != value) return false;
    if (call.end && call.kind == Kind::kReplace && call.applied != writes) return false;
    if (writes) value = call.value;
    if (call.kind != Kind::kAdd) continue;
    value = std::to_string((value ? std::stoi(*value) : 0) + call.delta);
    if (call.end && call.value != value) return false;
  }
  return true;
}

// A call without an end that never happened is as one that came last.
bool HoldsInSomeOrder(const History& history) {
  std::vector<size_t> order(history.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    if (HoldsInOrder(history, order)) return true;
  } while (std::ranges::next_permutation(order).found);
  return false;
}

RegisterCall AnyCall(Random& random) {
  const std::optional<std::string> values[] = {std::nullopt, "1", "2"};
  const auto start = static_cast<int64_t>(random.Below(12));
  RegisterCall call = {.kind = static_cast<Kind>(random.Below(3)),
                       .expected = values[random.Below(3)],
                       .value = values[random.Below(3)],
                       .start = Instant(Duration(start)),
                       .end = Instant(Duration(start + static_cast<int64_t>(random.Below(8))))};
  if (call.value && random.Chance(0.2)) {
    call.kind = Kind::kAdd;
    call.delta = 1;
  }
  if (random.Chance(0.15)) return Unknown(call);
  call.applied = call.kind != Kind::kReplace || random.Chance(0.5);
  return call;
}

TEST(Linearizable, AgreesWithTryingAllOrders) {
  int right = 0;
  for (uint64_t seed = 0; seed < 100'000; ++seed) {
    Random random(seed);
    History history(2 + random.Below(5));
    for (RegisterCall& call : history) call = AnyCall(random);
    const bool holds = HoldsInSomeOrder(history);
    ASSERT_EQ(Linearizable(history), holds) << seed;
    right += holds ? 1 : 0;
  }
  EXPECT_GT(std::min(right, 100'000 - right), 30'000) << "too few of one verdict";
}

}  // namespace
}  // namespace gyre::sim
