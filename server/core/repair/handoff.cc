// Hinted handoff.
#include "server/core/repair/handoff.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/layout/replica_set.h"
#include "storage/format/row_key.h"

namespace gyre {
namespace {

std::string FirstHintKey(NodeId node) { return RowKeyFloor(kHintsKeyspace, node.value); }

}  // namespace

void Handoff::Tick(const Turn& turn) {
  AnswerWaiting(turn);
  if (turn.now.steady >= check_at_) EndLost(turn);
  for (auto& [node, pass] : passes_) {
    const std::optional<Micros> due = DeliveriesDue(pass);
    if (due && turn.now.steady >= *due) BeginDeliveries(turn, node, pass);
  }
  if (page_op_ != 0) return;
  if (!counted_) {
    if (turn.now.steady >= count_at_)
      ReadPage(turn, NodeId{}, counted_to_.empty() ? FirstHintKey({}) : counted_to_);
    return;
  }
  if (turn.view() == nullptr) return;
  for (const auto& [node, count] : replica_.hints()) {
    // Others are given what was for a node that never takes it.
    if (!turn.layouts.HasMember(node) || turn.layouts.GaveUp(node)) passes_[node].up = true;
  }
  for (auto& [node, pass] : passes_) {
    const std::optional<Micros> due = PageDue(node, pass);
    if (!due || turn.now.steady < *due) continue;
    return ReadPage(turn, node, pass.after.empty() ? FirstHintKey(node) : pass.after);
  }
}

// The next pass sends those hints again.
void Handoff::EndLost(const Turn& turn) {
  check_at_ = turn.now.steady + Links::kProbeEvery;
  for (auto next = sent_.begin(); next != sent_.end() && turn.now.steady >= next->second.since + kPatience;) {
    const OpId op = next->first;
    const Delivery& late = (next++)->second;
    passes_[late.target].window = kUnsentMax;
    if (std::ranges::all_of(late.to, [&](NodeId node) { return turn.IsLost(node, late.since); })) End(op);
  }
}

// A new pass waits for the end of the last one, or it would deliver the same hints again.
std::optional<Micros> Handoff::PageDue(NodeId node, const Pass& pass) const {
  if (doubted_ || !pass.up || !replica_.hints().contains(node)) return std::nullopt;
  if (!pass.after.empty())
    return pass.queued.size() < kUnderWayMax / 4 ? std::optional(pass.next) : std::nullopt;
  if (pass.under_way > 0 || !pass.queued.empty()) return std::nullopt;
  return std::max(pass.next, pass.next_pass);
}

std::optional<Micros> Handoff::DeliveriesDue(const Pass& pass) const {
  const bool has_room = pass.unsent < kUnsentMax && pass.under_way < pass.window &&
                        pass.bytes + pass.unsent * pass.last_bytes < pass.bytes_max;
  if (doubted_ || pass.queued.empty() || !has_room) return std::nullopt;
  return std::max(pass.next, paced_until_);
}

void Handoff::BeginDeliveries(const Turn& turn, NodeId node, Pass& pass) {
  for (size_t left = kUnsentMax; left > 0 && DeliveriesDue(pass) && !MustWait(turn, node, pass); --left) {
    const OpId op = next_op_++;
    sent_[op] = {.target = node, .row_key = std::move(pass.queued.front()), .since = turn.now.steady};
    pass.queued.pop_front();
    ++pass.under_way;
    ++pass.unsent;
    pass.next_pass = turn.now.steady + kErasedAfter;
    Resume(turn, op);
  }
}

std::optional<Micros> Handoff::next_deadline() const {
  std::optional<Micros> next;
  if (!counted_ && page_op_ == 0) next = count_at_;
  for (const Waiting& waiting : waiting_) next = Earlier(next, waiting.deadline);
  if (!sent_.empty()) next = Earlier(next, std::max(check_at_, sent_.begin()->second.since + kPatience));
  for (const auto& [node, pass] : passes_) {
    next = Earlier(next, DeliveriesDue(pass));
    if (counted_ && page_op_ == 0) next = Earlier(next, PageDue(node, pass));
  }
  return next;
}

void Handoff::ReadPage(const Turn& turn, NodeId target, const std::string& after) {
  page_op_ = next_op_++;
  page_of_ = target;
  hint_changes_then_ = replica_.hint_changes();
  const std::string end = target ? RowKeyCeiling(kHintsKeyspace, target.value) : std::string(16, '\xff');
  replica_.ReadPage(turn, {.asked_by = turn.self,
                           .op = page_op_,
                           .use = PageRequest::Use::kHandoff,
                           .page = {after, end, ScanCall::kRowsMax, peer::FetchPage::kBytesMax,
                                    /*skip_damage=*/true}});
}

void Handoff::PageRead(const Turn& turn, OpId op, const peer::FetchPageReply& page) {
  if (op != page_op_) return;
  page_op_ = 0;
  if (!page_of_) return CountPage(turn, page);
  Pass& pass = passes_[page_of_];
  if (page.code != absl::StatusCode::kOk) {
    pass.next = turn.now.steady + kPassesApart;
    return;
  }
  for (const Row& row : page.rows) {
    uint64_t node = 0;
    std::string_view row_key;
    if (ParseHintKey(row.row_key, node, row_key)) pass.queued.emplace_back(row_key);
  }
  // A hint that was counted while the page was on its way may be missing in it.
  pass.found =
      pass.found || !page.rows.empty() || page.skipped || replica_.hint_changes() != hint_changes_then_;
  if (page.complete) {
    if (!std::exchange(pass.found, false)) replica_.ForgetHintCount(page_of_);
    pass.after.clear();
    if (page.rows.empty())
      pass.next_pass = turn.now.steady + (page.skipped ? kDamagedPassesApart : kPassesApart);
  } else {
    pass.after = page.rows.back().row_key;
  }
  if (turn.now.steady >= std::max(pass.next, paced_until_)) BeginDeliveries(turn, page_of_, pass);
}

void Handoff::CountPage(const Turn& turn, const peer::FetchPageReply& page) {
  if (page.code != absl::StatusCode::kOk) {
    count_at_ = turn.now.steady + kPassesApart;
    return;
  }
  for (const Row& row : page.rows) replica_.CountHint(row.row_key, row.record);
  damaged_ = damaged_ || page.skipped;
  counted_ = page.complete;
  if (!page.complete) counted_to_ = page.rows.back().row_key;
}

// The rows that were read together have turned out to be large, or the link to another region is full.
bool Handoff::MustWait(const Turn& turn, NodeId target, Pass& pass) {
  if (pass.bytes >= pass.bytes_max) return true;
  if (!turn.IsFar(target) || !turn.Up(target)) return false;
  LinkPace& pace = turn.PaceOf(target);
  if (pace.Admits()) return false;
  pass.next = std::max(pass.next, pace.period_end());
  return true;
}

void Handoff::Resume(const Turn& turn, OpId op) {
  const auto found = sent_.find(op);
  if (found == sent_.end()) return;  // the target went away meanwhile
  Delivery& delivery = found->second;
  const std::string hint_key = MakeHintKey(delivery.target.value, delivery.row_key);
  RowTable& rows = replica_.rows();
  RowTable::Entry* const hint = rows.Find(hint_key);
  if (hint == nullptr) return rows.Park(hint_key, ResumeHint{op}, turn.out);
  const RowTable::Entry* const own = rows.Find(delivery.row_key);
  if (own == nullptr) return rows.Park(delivery.row_key, ResumeHint{op}, turn.out, {&hint_key, 1});
  if (hint->latest == nullptr) return End(op);
  if (Pass& pass = passes_[delivery.target]; !delivery.sent && MustWait(turn, delivery.target, pass)) {
    pass.queued.push_front(std::move(delivery.row_key));
    return End(op);
  }
  if (!delivery.sent) return Send(turn, op, delivery, *own, *hint);
  if (!delivery.confirmed) return;
  if (SameRecord(hint->latest, delivery.hint) && SameRecord(own->latest, delivery.own)) {
    Erase(turn, delivery, *hint);
  }
  End(op);
}

void Handoff::Send(const Turn& turn, OpId op, Delivery& delivery, const RowTable::Entry& own,
                   const RowTable::Entry& hint) {
  RowKeyParts parts;
  ParseRowKey(delivery.row_key, parts);
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
  // All replicas have had what lies below the cut of all. If a hint still owes it, the hint is from an older
  // copy of the disk, and the values may have been deleted since.
  const auto is_outdated = [&](const RecordBytes& record) {
    return turn.layouts.HasMember(turn.self) && NewestCounter(*record) <= replica_.cuts().all;
  };
  const CutRecord data = {IsEmptyRecord(hint.latest) || is_outdated(hint.latest) ? nullptr : hint.latest};
  const bool has_row = keyspace != nullptr && own.latest && !(replica_.filling() && is_outdated(own.latest));
  const absl::StatusOr<CutRecord> record =
      has_row ? WithOwnRow(turn, *keyspace, delivery.row_key, own.latest, data.record) : data;
  delivery.own = own.latest;
  delivery.hint = hint.latest;
  delivery.sent = true;
  delivery.since = turn.now.steady;
  delivery.bytes = (own.latest ? own.latest->size() : 0) + hint.latest->size();
  Pass& pass = passes_[delivery.target];
  --pass.unsent;
  pass.bytes += delivery.bytes;
  pass.last_bytes = delivery.bytes;
  const uint64_t cost = std::max<uint64_t>(delivery.bytes, kRowCostMin);
  headroom_.Spent(cost);
  paced_until_ = std::max(paced_until_, turn.now.steady) + TimeAtRate(cost, headroom_.rate());
  // Nothing is owed of a row that is not there, or of a keyspace that is gone.
  if (keyspace != nullptr) delivery.to = HeirsOf(turn, *keyspace, delivery);
  const bool to_target = !delivery.to.empty() && delivery.to.front() == delivery.target;
  const bool owed_to_nobody = !to_target && data.record == nullptr;
  if (keyspace == nullptr || owed_to_nobody || (record.ok() && record->record == nullptr)) {
    delivery.confirmed = true;
    return Resume(turn, op);
  }
  if (!record.ok()) return End(op);  // unreadable: the next pass tries again
  if (delivery.to.empty()) {
    pass.next = turn.now.steady + kPassesApart;
    return End(op);
  }
  // To a replica of now goes what was kept for the one of then, and no more.
  const CutRecord& sent = to_target ? *record : data;
  for (const NodeId heir : delivery.to) {
    if (turn.IsFar(heir)) turn.PaceOf(heir).Spend(delivery.row_key.size() + sent.record->size());
    turn.Send(heir, op, peer::StoreRow{.row_key = delivery.row_key, .record = sent.record, .cut = sent.cut});
  }
}

// Only a full replica of the key gets all its deletes, so only its row travels with a cut. Any other row may
// be refused, and must not take the hint's values with it. Nor may the cut cover an old value of the hint.
absl::StatusOr<CutRecord> Handoff::WithOwnRow(const Turn& turn, const KeyspaceSpec& keyspace,
                                              const std::string& row_key, const RecordBytes& own,
                                              const RecordBytes& data) const {
  RowKeyParts parts;
  ParseRowKey(row_key, parts);
  const bool replica =
      ReplicaSet::Of(*turn.reads(), AsRead(turn, keyspace), Token{parts.token}).SlotOf(turn.self) >= 0;
  if (!replica || replica_.holdings().filling(row_key)) return CutRecord{data ? data : own};
  const uint64_t cut = replica_.cuts().cut;
  if (LacksOldValue(own, data, cut)) return CutRecord{data};
  return MergeAtCuts({own, cut}, {data, cut}, keyspace.conflict);
}

// Who is to have what a hint is for: the target, while a layout gives it the row; else a replica of now, this
// node if it is one. For a replica that is given up, all the others. Empty: the hint has to stay for now.
std::vector<NodeId> Handoff::HeirsOf(const Turn& turn, const KeyspaceSpec& keyspace,
                                     const Delivery& delivery) const {
  RowKeyParts parts;
  ParseRowKey(delivery.row_key, parts);
  const Token token{parts.token};
  ReplicaSet replicas = ReplicaSet::Of(*turn.view(), keyspace, token);
  if (const View* const other = turn.layouts.other.get()) {
    const KeyspaceSpec* const there = other->Keyspace(keyspace.id);
    if (there != nullptr) replicas.Join(ReplicaSet::Of(*other, *there, token));
  }
  const auto ids = replicas.ids();
  if (replicas.SlotOf(delivery.target) >= 0) {
    if (!turn.layouts.GaveUp(delivery.target)) return {delivery.target};
    // The hint counted as a copy of its own. It stays one unless the other replicas make up for it now.
    const auto is_away = [&](NodeId node) { return !turn.Up(node) && !turn.layouts.GaveUp(node); };
    const Replication replication = turn.reads()->ReplicationOf(keyspace);
    std::vector<NodeId> up = replication.NodesOf(replication.HoldersOf(token));
    std::erase_if(up, [&](NodeId node) { return !turn.Up(node); });
    // Its write was promised as many copies as a quorum of the target's group has. They may lie in any
    // region.
    const size_t promised =
        replication.GroupOf(turn.layouts.RegionOf(delivery.target)).QuorumSize(Replication::Need::kWrite);
    if (std::ranges::any_of(ids, is_away) || up.size() < promised) return {};
    std::vector<NodeId> others(ids.begin(), ids.end());
    std::erase_if(others, [&](NodeId node) { return turn.layouts.GaveUp(node); });
    return others;
  }
  if (replicas.SlotOf(turn.self) >= 0) return {turn.self};
  auto up = std::ranges::find_if(ids, [&](NodeId node) { return turn.Up(node) && !turn.IsFar(node); });
  if (up == ids.end()) up = std::ranges::find_if(ids, [&](NodeId node) { return turn.Up(node); });
  if (up == ids.end()) return {};
  return {*up};
}

void Handoff::StoreReply(const Turn& turn, NodeId from, OpId op, absl::StatusCode code) {
  const auto found = sent_.find(op);
  if (found == sent_.end() || std::erase(found->second.to, from) == 0) return;
  Pass& pass = passes_[found->second.target];
  const Micros took = turn.now.steady - found->second.since;
  turn.links.Answered(from, found->second.bytes, took);
  pass.bytes_max = turn.links.Window(from);
  pass.quickest = std::min(pass.quickest, took);
  pass.window =
      std::clamp(took < pass.quickest + kQuick ? pass.window + 1 : pass.window - 1, kUnsentMax, kUnderWayMax);
  // Below the target's stable cut nothing is owed any more.
  if (code != absl::StatusCode::kOk && code != absl::StatusCode::kOutOfRange) {
    pass.window = kUnsentMax;
    pass.next = turn.now.steady + kPassesApart;  // it cannot take any just now
    return End(op);
  }
  if (code == absl::StatusCode::kOutOfRange) ++too_old_;
  if (!found->second.to.empty()) return;
  found->second.confirmed = true;
  Resume(turn, op);
}

// With the hint goes what it alone may have known of this node's own writes: the actor ends (design, section
// 5).
void Handoff::Erase(const Turn& turn, const Delivery& delivery, RowTable::Entry& hint) {
  for (const Actor actor : {replica_.clock().actor(), replica_.clock().second_actor()}) {
    if (SeenCounter(*hint.latest, actor) > 0) replica_.clock().Retire();
  }
  replica_.Erase(turn, {RowCause::kDelivered, 0, MakeHintKey(delivery.target.value, delivery.row_key),
                        replica_.holdings().changes()});
}

void Handoff::End(OpId op) {
  const auto found = sent_.find(op);
  if (found == sent_.end()) return;
  Pass& pass = passes_[found->second.target];
  --pass.under_way;
  if (!found->second.sent) --pass.unsent;
  pass.bytes -= found->second.bytes;
  sent_.erase(found);
}

void Handoff::Await(const Turn& turn, const AwaitHints& asked) {
  if (waiting_.size() >= kWaitingMax) {
    const absl::Status full = absl::ResourceExhaustedError(
        "too many requests are already waiting for hint delivery; ask again without waiting");
    turn.out.replies.push_back({asked.ticket, {.status = full}});
    return;
  }
  waiting_.push_back({.ticket = asked.ticket, .deadline = asked.deadline});
}

void Handoff::AnswerWaiting(const Turn& turn) {
  std::erase_if(waiting_, [&](Waiting& waiting) {
    if (counted_ && !std::exchange(waiting.counted, true)) {
      for (const auto& [node, count] : replica_.hints())
        waiting.delivered[node] = Delivered(node) + count.hints;
    }
    if (!IsOver(turn, waiting) && turn.now.steady < waiting.deadline) return false;
    turn.out.replies.push_back({waiting.ticket, {}});
    return true;
  });
}

uint64_t Handoff::Delivered(NodeId node) const {
  const auto delivered = replica_.hints_delivered().find(node);
  return delivered == replica_.hints_delivered().end() ? 0 : delivered->second;
}

bool Handoff::IsOver(const Turn& turn, const Waiting& waiting) const {
  const bool all_up =
      turn.view() != nullptr && std::ranges::all_of(turn.view()->layout.members, [&](const Member& member) {
        return turn.Up(member.id) || turn.layouts.GaveUp(member.id);
      });
  return all_up && waiting.counted && std::ranges::all_of(waiting.delivered, [&](const auto& goal) {
           return !replica_.hints().contains(goal.first) || Delivered(goal.first) >= goal.second;
         });
}

void Handoff::BeginPass(NodeId node, Pass pass) {
  if (page_of_ == node) page_op_ = 0;  // it is of the pass before
  std::erase_if(sent_, [&](const auto& each) { return each.second.target == node; });
  passes_[node] = std::move(pass);
}

void Handoff::PeerUp(const Turn& turn, NodeId node) {
  BeginPass(node, {.up = true, .next = turn.now.steady});
}

void Handoff::PeerLost(NodeId node) { BeginPass(node, {}); }

}  // namespace gyre
