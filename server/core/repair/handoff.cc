// Hinted handoff: reads hints in pages, sends them, and erases those that were acknowledged.
#include "server/core/repair/handoff.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/repair/hint_plan.h"
#include "storage/format/row_key.h"

namespace gyre {

void Handoff::Tick(const Turn& turn) {
  AnswerWaiting(turn);
  if (turn.now.steady >= next_loss_check_) EndLostDeliveries(turn);
  for (auto& [target, queue] : queues_) BeginDeliveries(turn, target, queue);
  if (!page_) ReadNextPage(turn);
}

std::optional<Instant> Handoff::next_deadline() const {
  std::optional<Instant> next = waiters_.next_deadline();
  if (!counted() && !page_) next = Earlier(next, inventory_.page_due());
  if (!deliveries_.empty())
    next =
        Earlier(next, std::max(next_loss_check_, deliveries_.begin()->second.since + HintWindow::kTimeout));
  for (const auto& [target, queue] : queues_) {
    next = Earlier(next, DeliveryDue(queue));
    if (counted() && !page_) next = Earlier(next, PageDue(target, queue));
  }
  return next;
}

std::optional<Instant> Handoff::PageDue(NodeId target, const HintQueue& queue) const {
  if (paused_ || !replica_.hints().by_node().contains(target)) return std::nullopt;
  return queue.page_due();
}

std::optional<Instant> Handoff::DeliveryDue(const HintQueue& queue) const {
  const std::optional<Instant> due = queue.delivery_due();
  if (paused_ || !due) return std::nullopt;
  return std::max(*due, throttled_until_);
}

void Handoff::ReadNextPage(const Turn& turn) {
  if (!counted()) {
    if (turn.now.steady >= inventory_.page_due()) ReadPage(turn, NodeId{}, inventory_.cursor());
    return;
  }
  if (turn.view() == nullptr) return;
  // A target that was removed or declared dead never comes up. Its hints go to the key's current replicas.
  for (const auto& [target, count] : replica_.hints().by_node()) {
    if (!turn.layouts.HasMember(target) || turn.layouts.GaveUp(target)) queues_[target].Activate();
  }
  for (const auto& [target, queue] : queues_) {
    const std::optional<Instant> due = PageDue(target, queue);
    if (due && turn.now.steady >= *due) return ReadPage(turn, target, queue.cursor());
  }
}

// Reads the hints of `target`, or those of all targets if it is zero.
void Handoff::ReadPage(const Turn& turn, NodeId target, const std::string& cursor) {
  assert(!page_);
  page_ = {.op = ids_.Next(), .target = target, .hint_changes = replica_.hints().changes()};
  const std::string after = cursor.empty() ? RowKeyFloor(kHintsKeyspace, target.value) : cursor;
  const std::string end = target ? RowKeyCeiling(kHintsKeyspace, target.value) : std::string(16, '\xff');
  replica_.ReadPage(turn, {.asked_by = turn.self,
                           .op = page_->op,
                           .use = PageRequest::Use::kHandoff,
                           .page = {after, end, ScanCall::kRowsMax, peer::FetchPage::kBytesMax,
                                    /*skip_damage=*/true}});
}

void Handoff::OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) {
  if (!page_ || page_->op != op) return;
  const PendingPage request = *std::exchange(page_, std::nullopt);
  if (!request.target) return inventory_.AddPage(turn.now.steady, page, replica_);
  HintQueue& queue = queues_.at(request.target);
  if (page.code != absl::StatusCode::kOk) return queue.BackOff(turn.now.steady);
  // A hint that was stored while the page was being read may be missing from it.
  const bool may_be_stale = replica_.hints().changes() != request.hint_changes;
  if (queue.AddPage(turn.now.steady, page, may_be_stale) == HintQueue::Scan::kNoHintsLeft)
    replica_.hints().OnNoneOnDisk(request.target);
  BeginDeliveries(turn, request.target, queue);
}

void Handoff::BeginDeliveries(const Turn& turn, NodeId target, HintQueue& queue) {
  const std::optional<Instant> due = DeliveryDue(queue);
  if (!due || turn.now.steady < *due) return;
  for (size_t i = 0; i < HintWindow::kLoadingMax && queue.delivery_due() && queue.AdmitSend(turn, target);
       ++i) {
    const OpId op = ids_.Next();
    deliveries_[op] = {.target = target, .row_key = queue.Pop(turn.now.steady), .since = turn.now.steady};
    queue.window().BeginLoading();
    Resume(turn, op);
  }
}

void Handoff::Resume(const Turn& turn, OpId op) {
  const auto found = deliveries_.find(op);
  if (found == deliveries_.end()) return;  // It has timed out, or the link to its target has changed.
  Delivery& delivery = found->second;
  const std::string hint_key = MakeHintKey(delivery.target.value, delivery.row_key);
  RowTable& rows = replica_.rows();
  const RowTable::Entry* const hint = rows.Find(hint_key);
  if (hint == nullptr) return rows.Park(hint_key, ResumeHint{op}, turn.out);
  const RowTable::Entry* const row = rows.Find(delivery.row_key);
  if (row == nullptr) return rows.Park(delivery.row_key, ResumeHint{op}, turn.out, /*kept=*/{&hint_key, 1});
  if (hint->latest == nullptr) return EndDelivery(op);  // It was erased after its page was read.

  if (delivery.stage == Delivery::Stage::kLoading) return Send(turn, op, delivery, hint->latest, row->latest);
  EraseIfUnchanged(turn, delivery, hint->latest, row->latest);
  EndDelivery(op);
}

void Handoff::Send(const Turn& turn, OpId op, Delivery& delivery, const RecordBytes& hint,
                   const RecordBytes& row) {
  HintQueue& queue = queues_.at(delivery.target);
  if (!queue.AdmitSend(turn, delivery.target)) {  // The rows that were loaded with this one were large.
    queue.PutBack(std::move(delivery.row_key));
    return EndDelivery(op);
  }
  delivery.stage = Delivery::Stage::kSent;
  delivery.since = turn.now.steady;
  delivery.hint = hint;
  delivery.row = row;
  queue.window().BeginSending(delivery.bytes());
  const uint64_t cost = std::max<uint64_t>(delivery.bytes(), kRowCostMin);
  headroom_.Spent(cost);
  throttled_until_ = std::max(throttled_until_, turn.now.steady) + TimeAtRate(cost, headroom_.rate());

  HintPlan plan = PlanHint(turn, replica_, {delivery.target, delivery.row_key, hint, row});
  switch (plan.action) {
    case HintPlan::Action::kSend:
      delivery.unacknowledged = std::move(plan.receivers);
      for (const NodeId node : delivery.unacknowledged) {
        if (turn.IsFar(node)) turn.PaceOf(node).Spend(delivery.row_key.size() + plan.payload.record->size());
        turn.Send(node, op,
                  peer::StoreRow{
                      .row_key = delivery.row_key, .record = plan.payload.record, .cut = plan.payload.cut});
      }
      return;
    case HintPlan::Action::kEraseObsolete:
      delivery.stage = Delivery::Stage::kErasable;
      return Resume(turn, op);
    case HintPlan::Action::kAwaitReceivers:
      queue.BackOff(turn.now.steady);
      return EndDelivery(op);
    case HintPlan::Action::kSkipCorrupt:
      return EndDelivery(op);
  }
}

void Handoff::OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) {
  const auto found = deliveries_.find(op);
  if (found == deliveries_.end()) return;
  Delivery& delivery = found->second;
  if (std::erase(delivery.unacknowledged, from) == 0) return;
  assert(delivery.stage == Delivery::Stage::kSent);
  HintQueue& queue = queues_.at(delivery.target);
  const Duration round_trip = turn.now.steady - delivery.since;
  turn.links.Answered(from, delivery.bytes(), round_trip);
  queue.window().Adapt(round_trip, turn.links.Window(from));

  // OUT_OF_RANGE says that the record predates the receiver's garbage collection, and may hold a deleted
  // value. The receiver would never accept it, so that counts as an acknowledgement.
  const bool too_old = reply.code == absl::StatusCode::kOutOfRange;
  if (too_old) ++too_old_;
  if (reply.code != absl::StatusCode::kOk && !too_old) {
    queue.window().Shrink();
    queue.BackOff(turn.now.steady);
    return EndDelivery(op);
  }
  if (!delivery.unacknowledged.empty()) return;
  delivery.stage = Delivery::Stage::kErasable;
  Resume(turn, op);
}

void Handoff::EraseIfUnchanged(const Turn& turn, const Delivery& delivery, const RecordBytes& hint,
                               const RecordBytes& row) {
  assert(delivery.stage == Delivery::Stage::kErasable);
  // A write that arrived meanwhile relies on the same hint, and has not been delivered.
  if (!SameRecord(hint, delivery.hint) || !SameRecord(row, delivery.row)) return;

  // If this node coordinated a write as a fallback, it now forgets that write. The version vector of its next
  // write to the key would supersede the value unseen, so the node continues under a new incarnation.
  for (const Actor actor : {replica_.clock().actor(), replica_.clock().second_actor()}) {
    if (!SeenCounter(*hint, actor).is_zero()) replica_.clock().Retire();
  }
  replica_.Erase(turn, {RowCause::kDelivered, 0, MakeHintKey(delivery.target.value, delivery.row_key),
                        replica_.state().version()});
}

void Handoff::EndDelivery(OpId op) {
  const auto found = deliveries_.find(op);
  if (found == deliveries_.end()) return;
  const Delivery& delivery = found->second;
  HintWindow& window = queues_.at(delivery.target).window();
  if (delivery.stage == Delivery::Stage::kLoading) {
    window.EndLoading();
  } else {
    window.EndSending(delivery.bytes());
  }
  deliveries_.erase(found);
}

// An overdue delivery may just be queued on a slow link, so it is abandoned only once it is known to be lost.
void Handoff::EndLostDeliveries(const Turn& turn) {
  next_loss_check_ = turn.now.steady + Links::kProbeEvery;
  auto next = deliveries_.begin();
  while (next != deliveries_.end() && turn.now.steady >= next->second.since + HintWindow::kTimeout) {
    const OpId op = next->first;
    const Delivery& overdue = (next++)->second;
    queues_.at(overdue.target).window().Shrink();
    const auto is_lost = [&](NodeId node) { return turn.IsLost(node, overdue.since); };
    if (std::ranges::all_of(overdue.unacknowledged, is_lost)) EndDelivery(op);
  }
}

// Abandons the target's pass and deliveries. Its hints stay on disk.
void Handoff::Reset(NodeId target, HintQueue queue) {
  if (page_ && page_->target == target) page_.reset();
  std::erase_if(deliveries_, [&](const auto& each) { return each.second.target == target; });
  queues_[target] = std::move(queue);
}

}  // namespace gyre
