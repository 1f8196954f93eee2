// How many of a key's replicas must answer a call. replication.h says which replicas those are.
#pragma once

#include <concepts>
#include <cstdint>

namespace gyre {

// How many replicas must answer, as the user said it.
struct ReplicaCount {
  enum class How : uint8_t { kQuorum = 0, kOne, kAll, kCount };
  How how = How::kQuorum;
  int64_t count = 0;  // for kCount
  bool operator==(const ReplicaCount&) const = default;
};

// The only formula for a majority, of replicas or of voters. Any two majorities have a member in common.
template <std::integral Count>
constexpr Count Majority(Count all) {
  return all / 2 + 1;
}

// The answers that `need` asks for of a key that has `replicas`, which is N, or the number of members if
// that is less. Only a count can be more than there are; then no call succeeds.
constexpr int64_t AnswersNeeded(const ReplicaCount& need, int replicas) {
  switch (need.how) {
    case ReplicaCount::How::kQuorum:
      return Majority(replicas);
    case ReplicaCount::How::kOne:
      return 1;
    case ReplicaCount::How::kAll:
      return replicas;
    case ReplicaCount::How::kCount:
      break;
  }
  return need.count;
}

// The same, but 0 when `need` asks for none or for more than there are.
constexpr int CountOf(const ReplicaCount& need, int replicas) {
  const int64_t answers = AnswersNeeded(need, replicas);
  return answers >= 1 && answers <= replicas ? static_cast<int>(answers) : 0;
}

}  // namespace gyre
