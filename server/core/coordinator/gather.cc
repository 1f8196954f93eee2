// Gather: reads one row from its replicas.
#include "server/core/coordinator/gather.h"

#include <absl/container/inlined_vector.h>
#include <algorithm>
#include <cassert>

#include "server/core/coordinator/record_values.h"

namespace gyre {

auto Gather::Ask(const Turn& turn, OpId op) const {
  return [this, &turn, op](NodeId to) {
    const ReplicaSet& replicas = fanout_.replicas();
    turn.Send(
        to, op,
        peer::FetchRow{row_key_, replicas.hint_for(replicas.SlotOf(to)), write_id_, marks_, without_values_});
  };
}

auto Gather::Answers() const {
  absl::InlinedVector<const CutRecord*, Quorum::kReplicasMax> answers;
  for (int slot = 0; slot < fanout_.replicas().size(); ++slot) {
    if ((good_ >> slot & 1) != 0) answers.push_back(&records_[static_cast<size_t>(slot)]);
  }
  return answers;
}

void Gather::Start(const Turn& turn, OpId op, const Cuts& cuts) {
  forgotten_ = cuts.forgotten;
  highest_ = cuts.highest;
  fanout_.Start(turn, Ask(turn, op));
}

void Gather::AskNext(const Turn& turn, OpId op) { fanout_.AskNext(turn, Ask(turn, op)); }

Verdict Gather::Lost(const Turn& turn, OpId op, NodeId node) {
  return fanout_.Lost(turn, node, Ask(turn, op));
}

Verdict Gather::Answer(const Turn& turn, OpId op, NodeId from, peer::FetchReply reply) {
  const int slot = fanout_.Awaited(from);
  if (slot < 0) return fanout_.verdict();
  if (reply.code != absl::StatusCode::kOk) return fanout_.Failed(turn, slot, Ask(turn, op));
  recall_.replaced = recall_.replaced || reply.replaced;
  recall_.has_arrived |= reply.replaced || reply.below_floor || reply.attempt.witnesses != 0;
  recall_.memory_ms = std::max(recall_.memory_ms, reply.memory_ms);
  if (reply.attempt.witnesses != 0 && reply.attempt.limit_ms >= limit_ms_) {
    ++recall_.witnesses;
    recall_.witnesses_needed = std::min<int>(recall_.witnesses_needed, reply.attempt.witnesses);
  }
  if (!write_id_.empty() && reply.record != nullptr) {
    const Record record = DecodeRecord(*reply.record).value_or(Record{});  // Merged reports damage
    if (const Version* const version = FindWrite(record, write_id_)) recall_.held = version->dot;
  }
  records_[static_cast<size_t>(slot)] = {std::move(reply.record), reply.cut};
  good_ |= 1u << slot;
  // A fallback holds only the writes that it has acknowledged itself.
  const bool stale = reply.expects_hints || fanout_.replicas().hint_for(slot);
  return stale ? fanout_.YesButStale(turn, slot, Ask(turn, op)) : fanout_.Yes(turn, slot);
}

absl::StatusOr<CutRecord> Gather::Merged(ConflictRule rule) const {
  std::optional<CutRecord> current;
  std::optional<CutRecord> outdated;  // also the answers of fallbacks, which hold no old values
  for (const CutRecord* const answer : Answers()) {
    std::optional<CutRecord>& side = answer->cut >= forgotten_ ? current : outdated;
    // The first is decoded as the others are, so that damage shows.
    absl::StatusOr<RecordBytes> merged = MergeBytes(side ? side->record : nullptr, answer->record, rule);
    if (!merged.ok()) return merged.status();
    side = CutRecord{*std::move(merged), side ? std::min(side->cut, answer->cut) : answer->cut};
  }
  if (current && outdated) return MergeAtCuts(*current, *outdated, rule);
  return current ? *std::move(current) : outdated.value_or(CutRecord{});
}

const CutRecord* Gather::CommonAnswer() const {
  const CutRecord* first = nullptr;
  for (const CutRecord* const answer : Answers()) {
    if (first == nullptr) first = answer;
    if (!SameRecord(first->record, answer->record)) return nullptr;
  }
  return first;
}

Timestamp Gather::highest_cut() const {
  return std::ranges::max_element(records_.begin(), records_.begin() + fanout_.replicas().size(), {},
                                  &CutRecord::cut)
      ->cut;
}

bool Gather::MustAskAgain() const {
  if (highest_cut() <= highest_) return false;
  const auto answers = Answers();
  return std::ranges::any_of(answers, [&](const CutRecord* later) {
    return std::ranges::any_of(answers, [&](const CutRecord* earlier) {
      return later->cut > std::max(highest_, earlier->cut) &&
             LacksOldValue(later->record, earlier->record, later->cut);
    });
  });
}

size_t Gather::bytes() const {
  size_t bytes = 0;
  for (const CutRecord& answer : records_) bytes += answer.record ? answer.record->size() : 0;
  return bytes;
}

std::vector<NodeId> Gather::Stale(const RecordBytes& merged) const {
  assert(!without_values_);
  std::vector<NodeId> stale;
  for (int slot = 0; slot < fanout_.replicas().size(); ++slot) {
    const bool answered = (good_ >> slot & 1) != 0 && !fanout_.replicas().hint_for(slot);
    if (answered && !SameRecord(records_[static_cast<size_t>(slot)].record, merged))
      stale.push_back(fanout_.replicas()[slot]);
  }
  return stale;
}

std::optional<bool> Gather::HasSeen(NodeId node, const VersionVector& seen) const {
  const int slot = fanout_.replicas().SlotOf(node);
  if (slot < 0 || (good_ >> slot & 1) == 0 || fanout_.replicas().hint_for(slot)) return std::nullopt;
  const RecordBytes& record = records_[static_cast<size_t>(slot)].record;
  return record != nullptr && SeenOf(*record).Covers(seen);
}

}  // namespace gyre
