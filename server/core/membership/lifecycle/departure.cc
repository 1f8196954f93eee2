// Notices that this node was removed, and decides when it may end.
#include "server/core/membership/lifecycle/departure.h"

#include <algorithm>
#include <span>
#include <utility>

namespace gyre {
namespace {

constexpr Micros kTellAllFor = Seconds(5);  // that nothing is left to be waited for
constexpr char kMayHoldOnlyCopy[] =
    "Its data directory may hold the only copy of some writes. Once you no longer need it, remove it, "
    "identity "
    "included, to start as a new node";

std::string RefusedRecords(uint64_t count) {
  return std::to_string(count) +
         " records were not taken, because they are older than what the others remember of deletes: they "
         "were replaced or deleted meanwhile, or never reached another node";
}

}  // namespace

absl::Status Departure::Load(const Persisted& persisted) {
  absl::Status status = LoadOne(persisted, "left", DecodeRound, [&](uint64_t left_at) {
    handed_over_ = true;
    return left_at <= known_.epoch();
  });
  status.Update(LoadOne(persisted, "refused", DecodeRound, [&](uint64_t count) {
    refused_records_ = count;
    return true;
  }));
  return status;
}

// Where nothing moves there is no layout before in which it could take part while it leaves.
void Departure::BeforeLayout(const Layout& next) {
  const bool follows = known_.view() && known_.layouts().confirmed &&
                       next.base_digest == known_.view()->digest && !next.moves();
  if (follows && known_.view()->ring.IndexOf(known_.self()) >= 0) left_in_order_ = true;
}

void Departure::Heard(const control::Hello& hello) {
  const auto told = std::span(hello.handed_over).first(std::min(hello.handed_over.size(), Leavers::kToldMax));
  if (std::ranges::find(told, known_.self()) != told.end()) others_know_ = handed_over_;
}

bool Departure::Notice(Now now, MembershipOutbox& out) {
  if (!known_.view() || removal_said_) return false;
  if (known_.layouts().GaveUp(known_.self())) {
    removal_said_ = true;
    left_in_order_ = false;
    known_.moves.SetConfirmed(false);
    out.removed = removed();
    return false;
  }
  if (!known_.layouts().IsFormerMember(known_.self())) {
    left_in_order_ =
        known_.layouts().confirmed && known_.layouts().StateOf(known_.self()) == MemberState::kLeaving;
    return false;
  }
  if (!left_in_order_ && !std::exchange(late_said_, true)) {
    known_.moves.SetConfirmed(false);
    out.log.push_back(
        "This node was removed from the cluster while it was away, as the layout of epoch " +
        std::to_string(known_.epoch()) +
        " says: it answers no clients, hands over what nobody else has, and then ends. Its data "
        "directory is needed until then.");
  }
  if (!handed_over_) {
    const bool votes = known_.IsVoter();
    if (votes || !known_.moves.LaneIsDone(known_.lane)) return false;
    handed_over_ = true;
    ends_at_ = now.steady + kTellAllFor;
    refused_records_ = known_.lane.too_old;
    if (refused_records_ > 0)
      out.persists.push_back({MembershipKey("refused"), EncodeRound(refused_records_)});
    out.persists.push_back({MembershipKey("left"), EncodeRound(known_.epoch())});
    return true;
  }
  if (!others_know_ && now.steady < ends_at_) return false;
  removal_said_ = true;
  if (left_in_order_) {
    if (refused_records_ == 0) {
      out.log.push_back("This node has left the cluster and handed over all it had: it may be stopped.");
    } else {
      out.warnings.push_back("This node has left the cluster and may be stopped, but " +
                             RefusedRecords(refused_records_) + ".");
    }
  } else {
    out.removed = removed();
  }
  return false;
}

std::string Departure::removed() const {
  if (known_.layouts().GaveUp(known_.self())) {
    return "this node (" + ToString(known_.self()) + ") was given up, as the layout of epoch " +
           std::to_string(known_.epoch()) +
           " says, and never joins again: its rows may be older than deletes that the others have "
           "forgotten. " +
           kMayHoldOnlyCopy;
  }
  if (!handed_over_ || !known_.layouts().IsFormerMember(known_.self())) return "";
  const std::string removed = "this node (" + ToString(known_.self()) +
                              ") was removed from the cluster, as the layout of epoch " +
                              std::to_string(known_.epoch()) + " says, ";
  if (refused_records_ > 0) {
    return removed + "could not hand over all (" + RefusedRecords(refused_records_) +
           "), and never joins again. " + kMayHoldOnlyCopy;
  }
  return removed +
         "has handed over what only it had, and never joins again; remove its data directory, identity "
         "included, to start as a new node";
}

}  // namespace gyre
