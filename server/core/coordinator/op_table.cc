// The table of operations: removal, alarms and lingering.
#include "server/core/coordinator/op_table.h"

#include <algorithm>
#include <functional>

namespace gyre {

void OpTable::Remove(OpId id) {
  const auto found = ops_.find(id);
  assert(found != ops_.end());
  if (const std::optional<size_t> bytes = found->second.lingering_bytes) {
    assert(lingering_bytes_ >= *bytes);
    --lingering_;
    lingering_bytes_ -= *bytes;
  }
  removed_.push_back(std::move(found->second.op));
  ops_.erase(found);
}

std::vector<OpId> OpTable::SortedIds() const {
  std::vector<OpId> ids;
  ids.reserve(ops_.size());
  for (const auto& [id, entry] : ops_) ids.push_back(id);
  std::ranges::sort(ids);
  return ids;
}

bool OpTable::AnyBefore(OpId id) const {
  return std::ranges::any_of(ops_, [&](const auto& each) { return each.first < id; });
}

OpId OpTable::Oldest() const {
  OpId oldest = next_id();
  for (const auto& [id, op] : ops_) oldest = std::min(oldest, id);
  return oldest;
}

void OpTable::SetAlarm(Instant when, OpId id) {
  // Most operations end long before their deadline, so obsolete alarms would pile up.
  constexpr size_t kObsoleteMax = 1024;
  if (alarms_.size() > 4 * ops_.size() + kObsoleteMax) {
    std::erase_if(alarms_, [&](const Alarm& alarm) { return !ops_.contains(alarm.id); });
    std::make_heap(alarms_.begin(), alarms_.end(), std::greater<>());
  }
  alarms_.push_back({when, id});
  std::push_heap(alarms_.begin(), alarms_.end(), std::greater<>());
}

std::optional<OpId> OpTable::TakeDueAlarm(Instant now) {
  if (alarms_.empty() || alarms_.front().when > now) return std::nullopt;
  const OpId id = alarms_.front().id;
  std::pop_heap(alarms_.begin(), alarms_.end(), std::greater<>());
  alarms_.pop_back();
  return id;
}

std::optional<Instant> OpTable::next_alarm() const {
  return alarms_.empty() ? std::nullopt : std::optional(alarms_.front().when);
}

void OpTable::Linger(const Turn& turn, OpId id, size_t bytes) {
  Entry& entry = ops_.at(id);
  assert(!entry.lingering_bytes);
  entry.lingering_bytes = bytes;
  ++lingering_;
  lingering_bytes_ += bytes;
  while (!lingering_order_.empty() && !ops_.contains(lingering_order_.front())) lingering_order_.pop_front();
  lingering_order_.push_back(id);
  while (lingering_ > kLingeringMax || lingering_bytes_ > kLingeringBytesMax) StopOldestLingering(turn);
}

void OpTable::StopAllLingering(const Turn& turn) {
  while (lingering_ > 0) StopOldestLingering(turn);
  assert(lingering_bytes_ == 0);
}

void OpTable::StopOldestLingering(const Turn& turn) {
  const OpId id = lingering_order_.front();
  lingering_order_.pop_front();
  if (CallOp* const op = Find(id)) op->StopLingering(turn);
  assert(!ops_.contains(id));
}

}  // namespace gyre
