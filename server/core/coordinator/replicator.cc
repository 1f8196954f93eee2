// Sends a write to its replicas, counts their acknowledgements, and stores hints.
#include "server/core/coordinator/replicator.h"

#include <algorithm>
#include <bit>
#include <cassert>
#include <utility>

#include "server/core/coordinator/fanout.h"
#include "storage/format/record_codec.h"

namespace gyre {
namespace {

constexpr Quorum::Slots SlotBit(int slot) { return 1u << slot; }

// A joining node is connected only after the layout that adds it has arrived.
bool IsAboutToConnect(const Turn& turn, NodeId node) { return turn.layouts.Joins(node) && !turn.Up(node); }

}  // namespace

void Replicator::Start(const Turn& turn, RecordBytes record, Timestamp cut, peer::OrderCheck check,
                       const peer::Attempt& attempt) {
  assert(record_ == nullptr);
  record_ = std::move(record);
  cut_ = cut;
  check_ = check;
  attempt_ = attempt;
  if (!attempt.write_id.empty())
    attempt_.witnesses = check == peer::OrderCheck::kNone ? 1 : CountWitnesses(turn);
  quorum_ = Quorum(route_.replicas.size(), route_.need, route_.need_previous);
  for (int slot = 0; slot < route_.replicas.size(); ++slot) {
    if (route_.replicas[slot] != turn.self) SendTo(turn, slot);
  }
}

// A node that is shutting down no longer counts as up, but still serves the calls that began before.
bool Replicator::CanReach(const Turn& turn, NodeId node) const {
  return turn.Up(node) || env_.restarts.WaitsFor(node, op_);
}

// Each node that may object must remember the attempt, or it may yet get a second round.
uint8_t Replicator::CountWitnesses(const Turn& turn) const {
  uint8_t witnesses = 0;
  for (int slot = 0; slot < route_.replicas.size(); ++slot) {
    const NodeId node = route_.replicas[slot];
    if (node != turn.self && route_.replicas.Counts(slot) && CanReach(turn, node)) ++witnesses;
  }
  return witnesses;
}

void Replicator::SendTo(const Turn& turn, int slot) {
  const NodeId node = route_.replicas[slot];
  if (!CanReach(turn, node)) {
    has_skipped_node_ = true;
    quorum_.No(slot);
    return;
  }
  // A new layout has made a replica of this fallback. Its reply could be the one for the hint.
  if (FindUncounted(node) != nullptr) {
    quorum_.No(slot);
    return;
  }
  if (turn.IsFar(node) && !AdmitToRemoteLink(turn, slot)) return;
  // `hint_for` is set for a fallback, which then stores the record as a hint for that primary replica.
  const bool counts = route_.replicas.Counts(slot);
  turn.Send(node, op_,
            peer::StoreRow{.row_key = row_key_,
                           .record = record_,
                           .cut = cut_,
                           .hint_for = route_.replicas.hint_for(slot),
                           .check = counts ? check_ : peer::OrderCheck::kNone,
                           .attempt = counts ? attempt_ : peer::Attempt{}});
}

void Replicator::SendToFallbacks(const Turn& turn, const ReplicaSet& holders) {
  for (int slot = 0; slot < holders.size(); ++slot) {
    const NodeId node = holders[slot];
    const NodeId hint_for = holders.hint_for(slot);
    if (!hint_for || turn.layouts.GaveUp(hint_for)) continue;
    if (turn.IsFar(node)) {  // No quorum needs this copy, so it must not add to a congested link.
      LinkPace& pace = turn.PaceOf(node);
      if (pace.IsLate(turn.now.steady) || !pace.Admits()) continue;
      pace.Spend(row_key_.size() + record_->size());
    }
    uncounted_.push_back({node, hint_for});
    ++fallbacks_awaited_;
    turn.Send(node, op_,
              peer::StoreRow{.row_key = row_key_, .record = record_, .cut = cut_, .hint_for = hint_for});
  }
}

Replicator::UncountedFallback* Replicator::FindUncounted(NodeId node) {
  for (UncountedFallback& fallback : uncounted_) {
    if (fallback.node == node) return &fallback;
  }
  return nullptr;
}

bool Replicator::FallbackHasHintFor(NodeId replica) const {
  return std::ranges::any_of(uncounted_, [&](const UncountedFallback& fallback) {
    return fallback.hint_for == replica && fallback.stored == true;
  });
}

void Replicator::OnReply(const Turn& turn, NodeId from, uint64_t fence, const peer::StoreReply& reply,
                         Instant deadline) {
  const absl::StatusCode code = reply.code;
  if (UncountedFallback* const fallback = FindUncounted(from)) {
    if (fallback->stored) return;
    fallback->stored = code == absl::StatusCode::kOk;
    --fallbacks_awaited_;
    return;
  }
  const int slot = route_.replicas.SlotOf(from);
  if (slot < 0 || (held_ & SlotBit(slot)) != 0) return;
  if (code == absl::StatusCode::kOk && reply.refilling) {
    if (std::exchange(held_, held_ | SlotBit(slot)) == 0) {
      held_until_ = Fanout::EndOfExtension(turn.now.steady, deadline);
      env_.ops.SetAlarm(held_until_, op_);
    }
  } else if (code == absl::StatusCode::kOk) {
    quorum_.Yes(slot);
  } else if (code != kWrongLayout || quorum_.verdict() != Verdict::kPending) {
    if (code == absl::StatusCode::kResourceExhausted) exhausted_ = from;
    quorum_.No(slot);
  } else if (fence > turn.layouts.mark().fence) {
    resend_ |= SlotBit(slot);  // The replica's layout is on its way here, and Reroute will send again.
  } else {
    SendTo(turn, slot);  // The layout arrived before this refusal, so Reroute has skipped the replica.
  }
  if (held_ != 0 && !AwaitsCompleteReplica()) CountHeldAcks();
}

bool Replicator::AwaitsCompleteReplica() const {
  for (int slot = 0; quorum_.verdict() == Verdict::kPending && slot < route_.replicas.size(); ++slot) {
    if (route_.replicas.Counts(slot) && !quorum_.Answered(slot) && (held_ & SlotBit(slot)) == 0) return true;
  }
  return false;
}

void Replicator::CountHeldAcks() {
  for (; held_ != 0; held_ &= held_ - 1) quorum_.Yes(std::countr_zero(held_));
}

int Replicator::fallback_acks() const {
  int acks = 0;
  for (int slot = 0; slot < route_.replicas.size(); ++slot) {
    if (route_.replicas.hint_for(slot) && quorum_.SaidYes(slot)) ++acks;
  }
  return acks;
}

void Replicator::StoreHints(const Turn& turn, bool coordinates_as_fallback) const {
  assert(quorum_.replicas() == route_.replicas.size());
  for (int slot = 0; slot < quorum_.replicas(); ++slot) {
    const NodeId target = route_.replicas.primary(slot);
    if (quorum_.SaidYes(slot) || target == turn.self || FallbackHasHintFor(target)) continue;
    // A primary replica has the row, so its hint is only a marker. A fallback's hint must hold the record.
    env_.replica.Owe(turn, target, row_key_, coordinates_as_fallback ? record_ : EmptyRecord());
  }
}

// Keeps a copy off a congested link to another region if the quorum can do without it. A copy that is never
// sent becomes a hint.
bool Replicator::AdmitToRemoteLink(const Turn& turn, int slot) {
  constexpr Duration kLocalQuorumTimeout = Millis(200);
  LinkPace& pace = turn.PaceOf(route_.replicas[slot]);
  const bool congested = pace.IsLate(turn.now.steady);
  if (!route_.replicas.Counts(slot) && (congested || !pace.Admits())) {
    quorum_.No(slot);
    resend_ |= SlotBit(slot);  // It may count in the next layout.
    return false;
  }
  const bool was_deferred = (deferred_ & SlotBit(slot)) != 0;
  if (congested && !was_deferred && !NeedsFarReplicas(turn, route_.replicas, quorum_)) {
    Defer(turn, slot, kLocalQuorumTimeout);
    return false;
  }
  pace.Spend(row_key_.size() + record_->size());
  return true;
}

void Replicator::Defer(const Turn& turn, int slot, Duration delay) {
  if (deferred_ == 0) env_.ops.SetAlarm(turn.now.steady + delay, op_);
  deferred_ |= SlotBit(slot);
  resend_ |= SlotBit(slot);
}

void Replicator::OnAlarm(const Turn& turn) {
  if (turn.now.steady >= held_until_) CountHeldAcks();
  for (int slot = 0; slot < route_.replicas.size(); ++slot) {
    if ((deferred_ & SlotBit(slot)) == 0 || IsAboutToConnect(turn, route_.replicas[slot])) continue;
    SendTo(turn, slot);
    deferred_ &= ~SlotBit(slot);
    resend_ &= ~SlotBit(slot);
  }
  if (deferred_ != 0) env_.ops.SetAlarm(turn.now.steady + kLayoutRetryDelay, op_);
}

void Replicator::DropDeferred() {
  for (; deferred_ != 0; deferred_ &= deferred_ - 1) quorum_.No(std::countr_zero(deferred_));
}

void Replicator::Reroute(const Turn& turn, const WriteRoute& route) {
  assert((deferred_ & ~resend_) == 0);
  CountHeldAcks();
  was_rerouted_ = true;
  // The new replicas are not among the witnesses that the others were told of.
  if (check_ != peer::OrderCheck::kNone) attempt_.witnesses = 0;
  const ReplicaSet old_replicas = std::exchange(route_, route).replicas;
  const Quorum old_quorum =
      std::exchange(quorum_, Quorum(route.replicas.size(), route.need, route.need_previous));
  const Quorum::Slots resend = std::exchange(resend_, 0);
  deferred_ = 0;
  for (int slot = 0; slot < route.replicas.size(); ++slot) {
    const NodeId node = route.replicas[slot];
    const int old_slot = old_replicas.SlotOf(node);
    const bool same_role = old_slot >= 0 && old_replicas.hint_for(old_slot) == route.replicas.hint_for(slot);
    if (same_role && (resend & SlotBit(old_slot)) == 0) {
      if (old_quorum.SaidYes(old_slot)) {
        quorum_.Yes(slot);
      } else if (old_quorum.Answered(old_slot)) {
        quorum_.No(slot);
      }
    } else if (IsAboutToConnect(turn, node)) {
      Defer(turn, slot, kLayoutRetryDelay);  // Waiting is better than failing with an unknown outcome.
    } else if (node != turn.self) {
      SendTo(turn, slot);
    }
  }
}

}  // namespace gyre
