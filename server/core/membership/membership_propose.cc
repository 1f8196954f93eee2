// Membership: having an operator's change chosen by the voters.
#include <algorithm>
#include <utility>

#include "ring/features.h"
#include "server/core/layout/layout_line.h"
#include "server/core/membership/membership.h"
#include "server/core/membership/membership_codec.h"
#include "storage/format/meta_codec.h"

namespace gyre {
namespace {

constexpr Micros kAskAgain = Millis(200);  // voters that have not answered
constexpr Micros kBackOff = Millis(20);  // the unit of jitter after a refusal; doubles with each one in a row
constexpr int kDoublingsMax = 5;
// Rounds with a majority and unanimous ones take turns of this length, where both could choose the layout.
constexpr Micros kRoundsTakeTurns = Millis(1500);

// A layout of format 2 needs members that know it; those of such a base do.
absl::Status CheckVersions(const View& base, const Layout& next,
                           const std::map<NodeId, NodeInfoValue>& known) {
  if (!NeedsFormat2(next) || next.abort) return absl::OkStatus();
  const bool had = NeedsFormat2(base.layout);
  const Feature& needed = HasRegisters(next) ? feature::kLinearizable : feature::kPartitions;
  std::string too_old;
  for (const Member& member : next.members) {
    if (had && base.ring.IndexOf(member.id) >= 0) continue;
    const auto info = known.find(member.id);
    const std::string version = info == known.end() ? "" : info->second.facts.version;
    if (!HoldsBack(needed, version)) continue;
    too_old +=
        WhatItRuns(NodeName(member.id) + (version.empty() ? "" : " at " + info->second.address), version);
  }
  if (too_old.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(WhyHeldBack(needed, too_old));
}

// A layout of format 3 needs that of the nodes that live. One that is away is upgraded before it returns.
absl::Status CheckFormat3(const Layouts& layouts, const Layout& next,
                          const std::map<NodeId, NodeInfoValue>& known, const FailureDetector& detector) {
  if (!NeedsFormat3(next)) return absl::OkStatus();
  const bool had = NeedsFormat3(layouts.view->layout);
  for (const NodeId node : ParticipantsOf(next, layouts.moving() ? &layouts.other->layout : nullptr)) {
    if (had && layouts.HasMember(node)) continue;
    const auto info = known.find(node);
    const std::string version = info == known.end() ? "" : info->second.facts.version;
    // A voter that is no member, and was never heard of, counts as away.
    const bool silent_voter =
        version.empty() && !layouts.HasMember(node) && std::ranges::binary_search(next.voters, node);
    if (HoldsBack(feature::kGiveUp, version, detector.Suspects(node) || silent_voter))
      return absl::FailedPreconditionError(
          WhyHeldBack(feature::kGiveUp, WhatItRuns(NodeName(node), version)));
  }
  return absl::OkStatus();
}

}  // namespace

// SplitMix64 (Steele, Lea, Flood, 2014): jitter needs no more.
uint64_t Membership::Random() {
  uint64_t z = random_state_ += 0x9e3779b97f4a7c15;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}

// Begins an attempt for the first change that can be made on the layout of now; answers those that cannot.
void Membership::Propose(Now now, MembershipOutbox& out) {
  proposer_.reset();
  while (!changes_.empty() && !proposer_) {
    const LayoutChange::What& what = changes_.front().change.what;
    if (std::holds_alternative<LayoutChange::GiveUp>(what) && Shows(*view(), what)) {
      AnswerFirst(absl::OkStatus(), out);
      continue;
    }
    absl::StatusOr<Layout> wanted = Wanted(what);
    if (!wanted.ok()) {
      AnswerFirst(wanted.status(), out);
      continue;
    }
    Proposer::Plan plan = {.base = {epoch(), view()->digest}, .voters = view()->layout.voters};
    if (IsTimeForUnanimity(now, *wanted)) {
      plan.majority = plan.voters.size() / 2 + 1;
      plan.voters = AskedUnanimously(*wanted);
      plan.unanimous = true;
    }
    // Above the ballots that this node, or all who promised them, may have forgotten.
    if (plan.unanimous || Abstains()) round_ = std::max(round_, now.wall_ms);
    round_ = NextRound(round_, plan.unanimous);
    // Durable before it is used, so that no later life uses this ballot for another layout.
    out.persists.push_back({MembershipKey("round"), EncodeRound(round_)});
    plan.given_up = view()->layout.given_up.size();
    plan.ballot = {round_, self()};
    plan.wanted = *std::move(wanted);
    proposer_.emplace(std::move(plan));
    AskVoters(now, out);
  }
}

absl::StatusOr<Layout> Membership::Wanted(const LayoutChange::What& what) const {
  if (taking_over()) {
    return absl::FailedPreconditionError(
        "a take-over has begun and not ended, and nothing was changed; see gyre cluster status");
  }
  absl::StatusOr<Layout> wanted =
      Apply({.newest = *view(), .other = moves_.other().get(), .progress = progress()}, what);
  if (!wanted.ok()) return wanted;
  // A plan that is forced gives its lost nodes up for good. Beside version 0.2 only the rebalance does
  // without them.
  if (std::holds_alternative<LayoutChange::Members>(what) && !wanted->lost.empty()) {
    const Layout given_up = GivenUp(view()->layout, wanted->lost);
    Layout for_good = *wanted;
    for_good.given_up = given_up.given_up;
    if (HasMajorityLeft(given_up) && CheckFormat3(layouts(), for_good, book_.nodes(), detector_).ok())
      wanted = std::move(for_good);
  }
  absl::Status status = CheckVersions(*view(), *wanted, book_.nodes());
  status.Update(CheckFormat3(layouts(), *wanted, book_.nodes(), detector_));
  return status.ok() ? std::move(wanted) : status;
}

std::vector<NodeId> Membership::AskedUnanimously(const Layout& wanted) const {
  std::vector<NodeId> nodes =
      ParticipantsOf(view()->layout, moves_.moving() ? &moves_.other()->layout : nullptr);
  // Newcomers that an abort has done without have nothing to act on.
  const std::vector<NodeId>& lost = view()->layout.lost;
  std::erase_if(nodes, [&](NodeId node) {
    return wanted.GaveUp(node) || (view()->layout.abort && std::ranges::binary_search(lost, node));
  });
  return nodes;
}

// A round with a majority comes first, because it does not need everybody. Only what gives nodes up or brings
// votes back is worth more. REQUIRES: a change is under way.
bool Membership::IsTimeForUnanimity(Now now, const Layout& wanted) const {
  const Pending& pending = changes_.front();
  const bool votes_lost = Abstains() || std::ranges::any_of(view()->layout.voters, [&](NodeId voter) {
                            const auto info = book_.nodes().find(voter);
                            return info != book_.nodes().end() && info->second.facts.layout_vote_lost;
                          });
  const bool recovers = wanted.given_up != view()->layout.given_up ||
                        std::holds_alternative<LayoutChange::GiveUp>(pending.change.what) ||
                        (std::holds_alternative<LayoutChange::Finish>(pending.change.what) && votes_lost);
  if (!recovers || (now.steady - pending.since).value / kRoundsTakeTurns.value % 2 == 0) return false;
  return std::ranges::none_of(AskedUnanimously(wanted),
                              [&](NodeId node) { return detector_.Suspects(node); });
}

void Membership::AskVoters(Now now, MembershipOutbox& out) {
  retry_at_ = now.steady + kAskAgain;
  for (const NodeId voter : proposer_->Unanswered()) {
    const std::string* const address = book_.PeerAddressOf(voter);
    if (address != nullptr) SendTo({voter, *address}, proposer_->Request(), out);
  }
}

void Membership::Receive(Now now, Sender from, const control::Prepared& prepared, MembershipOutbox& out) {
  const bool consistent = prepared.accepted.has_value() == (prepared.accepted_ballot.round > 0);
  if (!proposer_ || !consistent || (prepared.accepted && !IsSuccessor(*prepared.accepted))) return;
  if (!prepared.accepted || !prepared.accepted->begins_abort() ||
      (moves_.moving() && !moves_.AbortIsImpossible())) {
    return Heed(now, proposer_->Step(from.id, prepared), out);
  }
  // So many voters are committed that the abort that a minority accepted was not chosen and never is, so that
  // it need not be carried on. (What is above it in another voter's answer still is.)
  control::Prepared without = prepared;
  without.accepted.reset();
  without.accepted_ballot = {};
  Heed(now, proposer_->Step(from.id, without), out);
}

void Membership::Receive(Now now, Sender from, const control::Accepted& accepted, MembershipOutbox& out) {
  if (proposer_) Heed(now, proposer_->Step(from.id, accepted), out);
}

void Membership::Heed(Now now, Proposer::Verdict verdict, MembershipOutbox& out) {
  switch (verdict) {
    case Proposer::Verdict::kPending:
      return;
    case Proposer::Verdict::kAccept:
      if (proposer_->offers_wanted()) {
        changes_.front().offer = {proposer_->value().epoch, DigestOf(proposer_->value())};
      }
      AskVoters(now, out);
      return;
    case Proposer::Verdict::kRefused: {
      round_ = std::max(round_, proposer_->highest().round);
      const uint64_t units = uint64_t{2} << std::min(refusals_++, kDoublingsMax);
      const auto unit = static_cast<uint64_t>(kBackOff.value);
      retry_at_ = now.steady + kBackOff + Micros{static_cast<int64_t>(Random() % (units * unit))};
      return;
    }
    case Proposer::Verdict::kChosen: {
      const Layout chosen = proposer_->value();  // Install moves on to the next attempt
      control::LayoutPush push = {.layout = chosen};
      if (chosen.begins_move()) push.other = view()->layout;
      if (chosen.move_digest != 0 && moves_.moving()) push.other = moves_.other()->layout;
      if (Install(now, {self(), book_.self().peer_address}, push, out)) Announce(out);
      return;
    }
  }
}

void Membership::AnswerFirst(absl::Status status, MembershipOutbox& out) {
  if (changes_.front().unasked) {
    TellOfUnasked(status, out);
  } else if (changes_.front().change.until_known && (status.ok() || absl::IsAlreadyExists(status))) {
    AnswerWhenKnown(changes_.front().change, std::move(status));
  } else {
    const bool ok = status.ok();
    out.answers.push_back({changes_.front().change.ticket, std::move(status), ok ? view() : nullptr});
  }
  changes_.pop_front();
  refusals_ = 0;
}

// A newer layout is active: is what was offered in it? One that was not chosen for its epoch never will be.
void Membership::JudgeOffer(MembershipOutbox& out) {
  refusals_ = 0;
  if (changes_.empty() || !changes_.front().offer) return;
  const Pending::Offer offer = *std::exchange(changes_.front().offer, std::nullopt);
  if (epoch() == offer.epoch || epoch() == offer.epoch + 1) {
    const uint64_t chosen = epoch() == offer.epoch ? view()->digest : view()->layout.base_digest;
    if (chosen == offer.digest) AnswerFirst(absl::OkStatus(), out);
  } else if (Shows(*view(), changes_.front().change.what)) {
    AnswerFirst(absl::OkStatus(), out);
  } else {
    AnswerFirst(
        absl::UnknownError("outcome unknown: this node missed " + std::to_string(epoch() - offer.epoch) +
                           " layouts, and the change may have been made and undone in them; read the state "
                           "and decide"),
        out);
  }
}

absl::Status Membership::StatusAtDeadline(const Pending& pending) const {
  if (pending.offer) {
    return absl::UnknownError(
        "outcome unknown: some voters may have accepted the change, and it may yet take effect; read the "
        "state again");
  }
  if (&pending != &changes_.front() || !proposer_) {
    return absl::UnavailableError(
        "other changes were made first, and there was no time left; nothing was changed");
  }
  const std::string way_out =
      "; nothing was changed; gyre cluster status says who is missing, and what to do if they never return";
  if (proposer_->unanimous() && !proposer_->refused()) {
    return absl::UnavailableError("too few voters have their vote, so every member must answer, but " +
                                  NodeNames(proposer_->Unanswered()) + " did not" + way_out);
  }
  const std::string of_voters =
      std::to_string(proposer_->answered()) + " of " + std::to_string(proposer_->voters());
  if (proposer_->refused() || proposer_->answered() >= proposer_->majority()) {
    return absl::UnavailableError(of_voters +
                                  " voters answered, but another node is changing the layout at the same " +
                                  "time; nothing was changed; try again");
  }
  return absl::UnavailableError(of_voters + " voters answered; a majority of " +
                                std::to_string(proposer_->majority()) + " is needed" + way_out);
}

// Gives up on changes whose time is over.
void Membership::Expire(Now now, MembershipOutbox& out) {
  if (changes_.empty()) return;
  const auto expired = [&](const Pending& pending) { return pending.change.deadline <= now.steady; };
  const bool first_expired = expired(changes_.front());
  for (const Pending& pending : changes_) {
    if (!expired(pending)) continue;
    if (pending.unasked) {
      TellOfUnasked(StatusAtDeadline(pending), out);
    } else {
      out.answers.push_back({pending.change.ticket, StatusAtDeadline(pending), nullptr});
    }
  }
  std::erase_if(changes_, expired);
  if (!first_expired) return;
  refusals_ = 0;
  Propose(now, out);
}

}  // namespace gyre
