// Follows each value from its put to its last copy.
#include "tests/sim/judges/ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/call_checks.h"
#include "storage/format/context_codec.h"
#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/sim/cluster.h"

namespace gyre::sim {
namespace {

// With the values that clients see.
Record AsShown(const RecordBytes& bytes, ConflictRule rule) {
  Record record = bytes ? DecodeRecord(*bytes).value_or(Record{}) : Record{};
  if (rule != ConflictRule::kLinearizable || record.versions.empty()) return record;
  const Register state = DecodeRegister(bytes)->value_or(Register{});
  record.versions.back().value = state.value;
  if (state.version == 0) record.versions.clear();
  return record;
}

bool HasValue(const Record& record, const std::string& text) {
  return std::ranges::count(record.versions, text, &Version::value) > 0;
}

// Whether a record with this vector, and without that version, removes it in a merge.
bool Removes(const VersionVector& seen, const Dot& dot) { return seen.Covers(dot) || dot < FloorOf(seen); }

Timestamp OldestValueOf(const Record& record) {
  Timestamp oldest = kTimestampInfinite;
  for (const Version& version : record.versions) oldest = std::min(oldest, version.dot.counter);
  return oldest;
}

RowKeyParts PartsOf(const std::string& row_key) {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  return parts;
}

CausalContext ContextOf(const std::string& encoded, const std::string& row_key) {
  const RowKeyParts parts = PartsOf(row_key);
  return DecodeContext(encoded, parts.keyspace, parts.key).value_or(CausalContext{});
}

}  // namespace

Ledger::Entry* Ledger::EntryOf(const Call& call) {
  const auto of_key = [&](const auto& one) -> Entry* {
    const KeyspaceSpec* const keyspace = KeyspaceOfCall(cluster_.view(), one.keyspace);
    if (keyspace == nullptr || (keyspace->linearizable() && !world_.recoveries())) return nullptr;
    const std::string row_key = MakeRowKey(keyspace->id, keyspace->partition.TokenOf(one.key).value, one.key);
    const auto [entry, is_new] = entries_.try_emplace(row_key, Entry{row_key, keyspace->conflict});
    if (is_new) ++world_.verdicts().keys;
    return &entry->second;
  };
  return std::visit(Overloaded{[](const ScanCall&) -> Entry* { return nullptr; },
                               [](const ChangesCall&) -> Entry* { return nullptr; },
                               [](const PutPageCall&) -> Entry* { return nullptr; }, of_key},
                    call);
}

std::vector<std::string> Ledger::RowKeys() const {
  std::vector<std::string> row_keys;
  row_keys.reserve(entries_.size());
  for (const auto& [row_key, entry] : entries_) row_keys.push_back(row_key);
  return row_keys;
}

std::optional<Instant> Ledger::LastHandled(NodeId node, const std::string& row_key) const {
  const auto entry = entries_.find(row_key);
  if (entry == entries_.end() || !entry->second.handled_at.contains(node)) return std::nullopt;
  return entry->second.handled_at.at(node);
}

bool Ledger::HasLostEveryDelete(const std::string& row_key, const std::string& text) const {
  const auto entry = entries_.find(row_key);
  if (entry == entries_.end()) return false;
  const auto value = entry->second.values.find(text);
  return value != entry->second.values.end() && value->second.may_return == Excuse::kEveryDeleteLost;
}

void Ledger::Asked(const Call& call) {
  Entry* const entry = std::holds_alternative<GetCall>(call) ? nullptr : EntryOf(call);
  if (entry == nullptr) return;
  const auto* const put = std::get_if<PutCall>(&call);
  const bool adds_sibling =
      put != nullptr && put->context && ContextOf(*put->context, entry->row_key) == CausalContext{};
  entry->may_replace = entry->may_replace || !adds_sibling;
  if (entry->rule == ConflictRule::kLinearizable) {
    for (auto& [text, value] : entry->values) value.replaced = true;
  }
  if (const auto* const del = std::get_if<DeleteCall>(&call); del != nullptr && del->context && world_.sets())
    RemoveAsked(*entry, ContextOf(*del->context, entry->row_key));
  if (put == nullptr) return;
  Value& value = entry->values[put->value];
  value.write_id = put->write_id;
  value.replaced = value.replaced || put->ttl_ms.has_value();
}

void Ledger::RecordSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes) {
  const auto found = entries_.find(row_key);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.handled_at[node.id()] = world_.now();
  const Record record = AsShown(bytes, entry.rule);
  const bool minted = std::ranges::any_of(record.seen.entries(), [&](const VersionVector::Entry& each) {
    return (each.actor.node == node.id().value || each.actor == kRegisterActor) &&
           !entry.writes.Covers(Dot{each.actor, each.counter});
  });
  for (const Version& version : record.versions) {
    Value& value = entry.values[version.value];
    if (std::ranges::count(value.dots, version.dot) > 0) continue;
    value.dots.push_back(version.dot);
    value.is_restamped = world_.sets() && value.dots.size() > 1;
    if (world_.sets()) NoteLaterAdds(entry, version.dot, value);
    // A fallback shows its write only when the commit begins. Its handoff may have sent a later one by then.
    const auto later = entry.last_written.find(node.id());
    if (!minted && version.dot.actor.node == node.id().value && later != entry.last_written.end())
      Written(node.id(), entry, AsShown(later->second, entry.rule), {});
  }
  if (!minted) return;
  entry.last_written[node.id()] = bytes;
  std::set<std::string> puts;
  for (const Version& version : record.versions) {
    if (world_.sets() && !entry.writes.Covers(version.dot)) puts.insert(version.value);
  }
  entry.writes.Join(record.seen);
  if (entry.rule != ConflictRule::kLinearizable) Written(node.id(), entry, record, puts);
}

// A coordinator has made `record` of a put or a delete. `history` judges whether its client had seen what it
// replaces.
void Ledger::Written(NodeId writer, Entry& entry, const Record& record, const std::set<std::string>& puts) {
  for (auto& [text, value] : entry.values) {
    if (value.is_restamped && record.seen.Covers(value.dots.back()) && !HasValue(record, text)) {
      value.is_restamped = false;
      value.replaced_by.insert(puts.begin(), puts.end());
    }
    if (value.replaced || value.dots.empty()) continue;
    if (entry.rule == ConflictRule::kLastWriteWins) {
      value.replaced = std::ranges::max(value.dots) < entry.writes.Highest();
      continue;
    }
    const auto is_dropped = [&](const Dot& dot) {
      return record.seen.Covers(dot) && std::ranges::count(record.versions, dot, &Version::dot) == 0;
    };
    const bool is_below_floor = std::ranges::max(value.dots) < FloorOf(entry.writes);
    if (!is_below_floor && std::ranges::none_of(value.dots, is_dropped) &&
        std::ranges::count(record.superseded, value.write_id, &SupersededWrite::write_id) == 0)
      continue;
    value.replaced = entry.may_replace;
    value.replaced_by.insert(puts.begin(), puts.end());
    if (value.forgetful_writers.contains(writer)) value.may_vanish = Excuse::kForgetfulWriter;
  }
}

void Ledger::Answered(const SimNode& node, const Call& call, const CallResult& result) {
  Entry* const entry = result.status.ok() ? EntryOf(call) : nullptr;
  if (entry == nullptr) return;
  if (const auto* got = std::get_if<GetResult>(&result.result)) return JudgeGet(node, *entry, *got);
  if (const auto* put = std::get_if<PutCall>(&call)) {
    Value& value = entry->values[put->value];
    value.acknowledged = true;
    if (value.must_stay() && value.holders.empty() && !FindHolders(*entry, put->value, value) && value.harm)
      value.may_vanish = Excuse::kEveryCopyLost;
    return;
  }
  const CausalContext after = ContextOf(std::get<WriteResult>(result.result).context, entry->row_key);
  for (auto& [text, value] : entry->values) {
    if (value.deleted || value.dots.empty()) continue;
    value.deleted = entry->rule == ConflictRule::kLinearizable ? value.acknowledged && value.replaced
                                                               : Removes(after.seen, value.dots.front());
    if (!value.deleted) continue;
    value.deleted_dots = {value.dots.front()};
    std::copy_if(value.dots.begin() + 1, value.dots.end(), std::back_inserter(value.deleted_dots),
                 [&](const Dot& dot) { return Removes(after.seen, dot); });
    if (cluster_.ever_lost()) LookForDelete(*entry, text, value);
  }
}

void Ledger::JudgeGet(const SimNode& node, Entry& entry, const GetResult& got) {
  if (reads_ == Reads::kNothing) return;
  const bool calm = reads_ == Reads::kBothRules;
  if (calm && world_.sets() && entry.rule == ConflictRule::kSiblings) JudgeMember(entry, !got.values.empty());
  for (auto& [text, value] : entry.values) {
    const bool shown = std::ranges::count(got.values, text, &ReadValue::value) > 0;
    value.settled = value.settled || (calm && shown);
    if (calm) LookForRepair(entry, text, value);
    if (calm && !shown && value.may_return) ForgetLostDelete(entry, value);
    const bool broken = shown ? calm && value.deleted : value.must_stay() && (calm || value.settled);
    if (!broken || (!calm && MayBeHidden(value))) continue;
    if (!calm && value.harm && value.harm->off_groups.contains(node.region())) continue;
    std::optional<Excuse> excuse = shown ? value.may_return : value.may_vanish;
    if (!excuse && shown && value.dots != value.deleted_dots && entry.rule != ConflictRule::kLinearizable)
      excuse = Excuse::kRetriedPut;
    if (!excuse) {
      return world_.Violated(
          std::string(shown ? "rule 2: a get shows the deleted " : "rule 1: a get lacks the acknowledged ") +
          text + " of " + DescribeRowKey(entry.row_key) + (calm ? "" : ", before the calm") +
          Whereabouts(entry, value));
    }
    CountExcuse(entry, *excuse);
  }
}

// Its row first, then its hints.
std::vector<RecordBytes> Ledger::RecordsOn(SimNode& node, const Entry& entry) {
  std::vector<RecordBytes> records = {node.Durable(entry.row_key)};
  for (const NodeId target : node.ever_hinted())
    records.push_back(node.Durable(MakeHintKey(target.value, entry.row_key)));
  return records;
}

bool Ledger::Holds(SimNode& node, const Entry& entry, const std::string& text) {
  return std::ranges::any_of(RecordsOn(node, entry), [&](const RecordBytes& bytes) {
    return HasValue(AsShown(bytes, entry.rule), text);
  });
}

// Whether there is one. Gyre's own erasures were noted already, so a fault has taken any other copy.
bool Ledger::FindHolders(const Entry& entry, const std::string& text, Value& value, bool silently) {
  std::set<NodeId> holders;
  for (SimNode* node : cluster_.Living()) {
    if (Holds(*node, entry, text)) holders.insert(node->id());
  }
  for (const NodeId node : std::exchange(value.holders, {})) {
    if (!holders.contains(node)) NoteLost(node, value, silently);
  }
  for (const NodeId node : holders) NoteHeld(node, entry, value);
  return !value.holders.empty();
}

void Ledger::Look(bool silently) {
  if (world_.recoveries()) cluster_.view();  // Their gets are judged by the replicas of this moment.
  for (auto& [row_key, entry] : entries_) {
    for (auto& [text, value] : entry.values) {
      if (value.deleted && !value.may_return) LookForDelete(entry, text, value);
      // An older copy of a disk may bring a lost value back.
      if ((value.replaced && !value.is_restamped) || (value.holders.empty() && !value.may_vanish)) continue;
      if (!FindHolders(entry, text, value, silently) && !value.may_vanish)
        value.may_vanish = Excuse::kEveryCopyLost;
      if (value.harm) LookAtReplicas(entry, value);
    }
  }
}

bool Ledger::HasTombstone(SimNode& node, const Entry& entry, const std::string& text, const Value& value) {
  return std::ranges::any_of(RecordsOn(node, entry), [&](const RecordBytes& bytes) {
    const Record record = AsShown(bytes, entry.rule);
    const auto is_covered = [&](const Dot& dot) { return Removes(record.seen, dot); };
    return std::ranges::all_of(value.deleted_dots, is_covered) && !HasValue(record, text);
  });
}

// Once a tombstone is collected, the delete lives on as the missing row of a full replica.
void Ledger::LookForDelete(const Entry& entry, const std::string& text, Value& value) {
  const RowKeyParts parts = PartsOf(entry.row_key);
  const View& complete = cluster_.CompleteView();
  const KeyspaceSpec* const keyspace = complete.Keyspace(parts.keyspace);
  if (keyspace == nullptr) return;
  const ReplicaSet replicas = ReplicaSet::Of(complete, *keyspace, Token{parts.token});
  bool on_suspect_store = false;
  for (SimNode* node : cluster_.Living()) {
    const bool has_tombstone = HasTombstone(*node, entry, text, value);
    const bool full = cluster_.IsFull(node->id());
    if (has_tombstone && full) return;
    if (value.collected && full && replicas.SlotOf(node->id()) >= 0 && node->CanRead(entry.row_key) &&
        !Holds(*node, entry, text))
      return;
    on_suspect_store = on_suspect_store || has_tombstone;
  }
  value.may_return = on_suspect_store ? Excuse::kOnlyOnSuspectStore : Excuse::kEveryDeleteLost;
}

void Ledger::RowDurable(SimNode& node, const RowCommit& change) {
  const auto found = entries_.find(HintedRowKey(change.row_key));
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  const Record before = AsShown(change.before, entry.rule);
  const Record after = AsShown(change.after, entry.rule);
  for (const Version& version : after.versions) {
    Value& value = entry.values[version.value];
    if (cluster_.IsGone(node.id())) {
      NoteLost(node.id(), value, /*silently=*/false);
    } else {
      NoteHeld(node.id(), entry, value);
      LookForRepair(entry, version.value, value);
    }
  }
  if (change.cause == RowCause::kHandedOver && HandsOverLate(node)) {
    for (auto& [text, value] : entry.values) {  // The row may have been the last trace of a delete.
      if (!value.deleted || value.may_return) continue;
      LookForDelete(entry, text, value);
      if (value.may_return) value.may_return = Excuse::kHandedOverLate;
    }
  }
  if (change.cause == RowCause::kCollected) {
    for (auto& [text, value] : entry.values)
      value.collected =
          value.collected || (!value.dots.empty() && before.seen.Covers(value.dots.front()) && after.empty());
  }
  for (const Version& version : before.versions) {
    Value& value = entry.values[version.value];
    if (value.replaced || HasValue(after, version.value) || cluster_.IsGone(node.id())) continue;
    if (Holds(node, entry, version.value)) continue;
    // Written() goes by a put's highest attempt. A crash may have taken that before it reached any disk.
    // Then a write that wins against the last stored attempt replaces the value.
    const Dot floor = entry.rule == ConflictRule::kLastWriteWins ? after.seen.Highest() : FloorOf(after.seen);
    if (value.dots.size() > 1 && version.dot < floor) {
      value.holders.erase(node.id());
      value.replaced = !FindHolders(entry, version.value, value);
      continue;
    }
    Erased(node, entry, version.value, value, {change.cause, OldestValueOf(before)});
  }
}

void Ledger::Dismissed(SimNode& node) {
  for (auto& [row_key, entry] : entries_) {
    for (auto& [text, value] : entry.values) {
      if (value.replaced || !value.holders.contains(node.id())) continue;
      const Timestamp oldest = OldestValueOf(AsShown(node.Durable(row_key), entry.rule));
      Erased(node, entry, text, value, {RowCause::kHandedOver, oldest});
    }
  }
}

void Ledger::Erased(SimNode& node, const Entry& entry, const std::string& text, Value& value,
                    const Erasure& erasure) {
  value.holders.erase(node.id());
  if (FindHolders(entry, text, value) || value.may_vanish) return;
  if (cluster_.view().Keyspace(PartsOf(entry.row_key).keyspace) == nullptr) return;  // it was dropped
  value.may_vanish = ExcuseFor(node, entry, value, erasure);
  if (value.may_vanish || !value.acknowledged) return;
  world_.Violated("rule 1: " + node.name() + " has erased the last copy of " + text + " of " +
                  DescribeRowKey(entry.row_key) + ", as " + Describe(erasure.cause) +
                  Whereabouts(entry, value));
}

}  // namespace gyre::sim
