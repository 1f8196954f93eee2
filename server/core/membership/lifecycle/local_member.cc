// Decides whether this node may serve clients, and takes it through its departure.
#include "server/core/membership/lifecycle/local_member.h"

#include <algorithm>
#include <cassert>
#include <limits>
#include <span>

namespace gyre {
namespace {

constexpr Duration kConfirmAloneAfter = Seconds(5);
// Only at first, because answers would double the gossip when many nodes start together.
constexpr Duration kWantAnswersFor = Seconds(1);
// A member with so many heartbeats has passed its own admission check.
constexpr uint64_t kSettledHeartbeat =
    static_cast<uint64_t>((kConfirmAloneAfter + Seconds(1)) / FailureDetector::kRound);
constexpr Duration kAnnounceFor = Seconds(5);

constexpr char kMayHoldOnlyCopy[] =
    "Its data directory may hold the only copy of some writes. Once you no longer need it, remove it, "
    "identity included, to start as a new node";

std::string RefusedRecords(uint64_t count) {
  return std::to_string(count) +
         " records were not taken, because they are older than what the others remember of deletes: they "
         "were replaced or deleted meanwhile, or never reached another node";
}

// The sender may not have kept to the limit.
template <typename T>
std::span<const T> AtMost(size_t limit, const std::vector<T>& list) {
  return std::span(list).first(std::min(list.size(), limit));
}

}  // namespace

absl::Status LocalMember::Load(const Persisted& persisted) {
  if (NeedsConfirmation()) admission_ = Admission::kChecking;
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

// Only other living members can have removed this node.
bool LocalMember::NeedsConfirmation() const {
  const Layouts& layouts = known_.layouts();
  if (is_former_member()) return true;
  if (!layouts.view || !layouts.HasMember(known_.self())) return false;
  const auto is_other = [&](const Member& member) {
    return member.id != known_.self() && !layouts.GaveUp(member.id);
  };
  return std::ranges::any_of(layouts.view->layout.members, is_other) ||
         (layouts.moving() && std::ranges::any_of(layouts.other->layout.members, is_other));
}

void LocalMember::CheckForTwin(Now now, const control::Hello& hello, MembershipOutbox& out) {
  const auto heard = [&](uint64_t generation, uint64_t heartbeat) {
    // No clock gives the highest generation, and this node could not take a higher one.
    if (generation <= known_.book.self().generation || generation == std::numeric_limits<uint64_t>::max())
      return;
    if (!twin_.known()) {
      out.log.push_back(
          "Other nodes know a process of this node (" + ToString(known_.self()) +
          ") that started later: this one answers no clients meanwhile. If both run, they have the same "
          "data: stop one of them. Once the other has ended this one goes on by itself, and fills from the "
          "other replicas.");
    }
    if (twin_.Heard(now.steady, generation, heartbeat)) out.outlived = std::max(out.outlived, generation);
  };
  for (const NodeInfoValue& info : AtMost(control::Hello::kKnownMax, hello.known)) {
    if (info.id == known_.self()) heard(info.generation, info.heartbeat);
  }
  for (const control::Beat& beat : AtMost(control::Hello::kBeatsMax, hello.beats)) {
    if (beat.node == known_.self()) heard(beat.generation, beat.heartbeat);
  }
}

void LocalMember::OnHello(Now now, NodeId from, const control::Hello& hello) {
  if (admission_ == Admission::kChecking) CountConfirmation(now, from, hello);
  if (departure_ != Departure::kAnnouncing) return;
  const std::span<const NodeId> finished = AtMost(control::Hello::kHandedOverMax, hello.handed_over);
  if (std::ranges::contains(finished, known_.self())) announce_until_ = now.steady;
}

void LocalMember::CountConfirmation(Now now, NodeId from, const control::Hello& hello) {
  assert(known_.view());
  if (is_former_member() || is_dead() || twin_.known() || lost_side_.must_stop()) return;
  if (hello.layout_epoch > known_.epoch()) confirm_at_ = now.steady + kConfirmAloneAfter;  // It will send it.
  if (hello.layout_epoch != known_.epoch() || hello.layout_digest != known_.view()->digest) return;
  if (!known_.layouts().HasMember(from)) return;
  agreeing_.insert(from);
  const std::vector<NodeId>& voters = known_.view()->layout.voters;
  const auto agrees = [&](NodeId voter) { return voter == known_.self() || agreeing_.contains(voter); };
  const auto count = static_cast<size_t>(std::ranges::count_if(voters, agrees));
  if (hello.known.front().heartbeat >= kSettledHeartbeat || count >= Majority(voters.size()))
    admission_ = Admission::kConfirmed;
}

bool LocalMember::WantsAnswers(Now now) const {
  return !confirmed() && confirm_at_ && *confirm_at_ - now.steady > kConfirmAloneAfter - kWantAnswersFor;
}

void LocalMember::Tick(Now now, MembershipOutbox& out) {
  if (!known_.view() || admission_ == Admission::kRefused || is_former_member() || is_dead()) return;
  // The twin, or the other side, may acknowledge writes that this node would overwrite without seeing them.
  if (twin_.known() || lost_side_.must_stop()) {
    admission_ = twin_.known() ? Admission::kRefused : Admission::kChecking;
    return;
  }
  if (confirmed()) return;
  if (!confirm_at_) confirm_at_ = now.steady + kConfirmAloneAfter;
  if (now.steady < *confirm_at_) return;
  admission_ = Admission::kConfirmed;
  out.log.push_back("No other member could be asked for " + std::to_string(kConfirmAloneAfter / Seconds(1)) +
                    " s whether this node still belongs to the cluster: it answers clients all the same.");
}

void LocalMember::BeforeLayout(const Layout& next) {
  agreeing_.clear();
  // A removal that moves no data has no rebalance in which this node could see itself leaving.
  const bool follows = known_.view() && next.base_digest == known_.view()->digest && !next.moves();
  if (follows && confirmed() && known_.view()->ring.IndexOf(known_.self()) >= 0) leaves_in_order_ = true;
}

bool LocalMember::AdvanceDeparture(Now now, MembershipOutbox& out) {
  if (departure_ == Departure::kDone) return false;
  if (is_dead()) {
    admission_ = Admission::kRefused;
    leaves_in_order_ = false;
    Depart(out);
    return false;
  }
  if (!is_former_member()) {
    leaves_in_order_ = confirmed() && known_.layouts().StateOf(known_.self()) == MemberState::kLeaving;
    return false;
  }
  if (departure_ == Departure::kStaying) BeginHandover(out);
  if (departure_ == Departure::kHandingOver) {
    // A voter stays until the next layout has replaced it, because that layout may need its vote.
    if (known_.IsVoter() || !known_.moves.LaneIsDone(known_.lane)) return false;
    BeginAnnouncing(now, out);
    return true;
  }
  if (now.steady >= announce_until_) Depart(out);
  return false;
}

void LocalMember::BeginHandover(MembershipOutbox& out) {
  assert(departure_ == Departure::kStaying);
  departure_ = handed_over_ ? Departure::kAnnouncing : Departure::kHandingOver;
  if (leaves_in_order_) return;
  admission_ = Admission::kRefused;
  out.log.push_back("This node was removed from the cluster while it was away, as the layout of epoch " +
                    std::to_string(known_.epoch()) +
                    " says: it answers no clients, hands over what nobody else has, and then ends. Its data "
                    "directory is needed until then.");
}

void LocalMember::BeginAnnouncing(Now now, MembershipOutbox& out) {
  assert(departure_ == Departure::kHandingOver && !handed_over_);
  departure_ = Departure::kAnnouncing;
  announce_until_ = now.steady + kAnnounceFor;
  handed_over_ = true;
  refused_records_ = known_.lane.too_old;
  if (refused_records_ > 0) out.persists.push_back({MembershipKey("refused"), EncodeRound(refused_records_)});
  out.persists.push_back({MembershipKey("left"), EncodeRound(known_.epoch())});
}

void LocalMember::Depart(MembershipOutbox& out) {
  assert(handed_over_ || is_dead());
  departure_ = Departure::kDone;
  if (!leaves_in_order_) {
    out.removed = WhyRemoved();
  } else if (refused_records_ == 0) {
    out.log.push_back("This node has left the cluster and handed over all it had: it may be stopped.");
  } else {
    out.warnings.push_back("This node has left the cluster and may be stopped, but " +
                           RefusedRecords(refused_records_) + ".");
  }
}

std::string LocalMember::WhyRemoved() const {
  if (is_dead()) {
    return "this node (" + ToString(known_.self()) + ") was given up, as the layout of epoch " +
           std::to_string(known_.epoch()) +
           " says, and never joins again: its rows may be older than deletes that the others have "
           "forgotten. " +
           kMayHoldOnlyCopy;
  }
  if (!handed_over_ || !is_former_member()) return "";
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
