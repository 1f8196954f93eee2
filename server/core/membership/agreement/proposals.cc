// Has changes of the layout chosen by the voters, and answers them.
#include "server/core/membership/agreement/proposals.h"

#include <algorithm>
#include <utility>

#include "ring/features.h"
#include "server/core/layout/colocation.h"
#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

constexpr Duration kAskAgain = Millis(200);  // voters that have not answered
constexpr Duration kBackOff =
    Millis(20);  // the unit of jitter after a refusal; doubles with each one in a row
constexpr int kDoublingsMax = 5;
// Rounds with a majority and unanimous ones take turns of this length, where both could choose the layout.
constexpr Duration kRoundsTakeTurns = Millis(1500);
// An attempt of this node's own rests so long when another node begins a unanimous round.
constexpr Duration kStandBack = Millis(700);

// An older node that is away is refused when it returns. An abort may be the way to get rid of one.
absl::Status CheckVersions(const Knowledge& known, const Layout& next) {
  if (next.begins_abort()) return absl::OkStatus();
  for (const NodeId node : ParticipantsOf(next, known.other())) {
    const auto info = known.book.nodes().find(node);
    if (info == known.book.nodes().end() || known.detector.Suspects(node)) continue;
    if (const std::string& version = info->second.facts.version; Predates(feature::kServing, version))
      return absl::FailedPreconditionError(WhyHeldBack(feature::kServing, NodeName(node), version));
  }
  return absl::OkStatus();
}

// The keyspace of `next` that the change has created, or whose W it has set. nullptr if there is none.
const KeyspaceSpec* KeyspaceMadeBy(const LayoutChange::What& what, const Layout& next) {
  if (std::holds_alternative<LayoutChange::Create>(what)) return &next.keyspaces.back();
  const auto* const set = std::get_if<LayoutChange::Set>(&what);
  if (set == nullptr || !set->w) return nullptr;
  return &*std::ranges::find(next.keyspaces, set->name, &KeyspaceSpec::name);
}

}  // namespace

void Proposals::Ask(Now now, LayoutChange change, MembershipOutbox& out) {
  if (changes_.size() >= kChangesMax) {
    out.answers.push_back(
        {change.ticket,
         absl::ResourceExhaustedError(std::to_string(kChangesMax) +
                                      " changes wait at this node already; try again later"),
         nullptr});
    return;
  }
  // What nobody asked for may be waiting for the very node that the operator gives up. It is begun again.
  if (!changes_.empty() && changes_.front().unasked) changes_.pop_front();
  changes_.push_back({.change = std::move(change), .since = now.steady});
  if (changes_.size() == 1) Propose(now, out);
}

void Proposals::BeginUnasked(Now now, LayoutChange change, MembershipOutbox& out) {
  changes_.push_back({.change = std::move(change), .unasked = true, .since = now.steady});
  Propose(now, out);
}

void Proposals::LayoutChanged(Now now, MembershipOutbox& out) {
  JudgeOffer(out);
  // A new layout renews the votes, whoever had it chosen. It may also have keyspaces that were made sloppy.
  if (!changes_.empty() && changes_.front().unasked &&
      (std::holds_alternative<LayoutChange::GiveUp>(changes_.front().change.what) ||
       std::holds_alternative<LayoutChange::MakeStrict>(changes_.front().change.what)))
    changes_.pop_front();
  Propose(now, out);
}

void Proposals::Propose(Now now, MembershipOutbox& out) {
  proposer_.reset();
  while (!changes_.empty() && !proposer_) {
    const LayoutChange::What& what = changes_.front().change.what;
    if (std::holds_alternative<LayoutChange::GiveUp>(what) && Shows(*known_.view(), what)) {
      AnswerFirst(absl::OkStatus(), out);
      continue;
    }
    absl::StatusOr<Layout> wanted = Wanted(what);
    if (!wanted.ok()) {
      AnswerFirst(wanted.status(), out);
      continue;
    }
    Proposer::Plan plan = {.base = {known_.epoch(), known_.view()->digest},
                           .voters = known_.view()->layout.voters};
    if (IsTimeForUnanimity(now, *wanted)) {
      plan.majority = Majority(plan.voters.size());
      plan.voters = AskedUnanimously(*wanted);
      plan.unanimous = true;
    }
    plan.given_up = known_.view()->layout.given_up.size();
    plan.ballot = votes_.NextBallot(now, plan.unanimous, out);
    plan.wanted = *std::move(wanted);
    proposer_.emplace(std::move(plan));
    AskVoters(now, out);
  }
}

absl::StatusOr<Layout> Proposals::Wanted(const LayoutChange::What& what) const {
  if (take_over_.under_way()) {
    return absl::FailedPreconditionError(
        "a take-over has begun and not ended, and nothing was changed; see gyre cluster status");
  }
  absl::StatusOr<Layout> wanted = Apply({.newest = *known_.view(),
                                         .other = known_.moves.other().get(),
                                         .progress = known_.moves.moving() ? known_.moves.Progress() : ""},
                                        what);
  if (!wanted.ok()) return wanted;
  if (const KeyspaceSpec* const keyspace = KeyspaceMadeBy(what, *wanted)) {
    const MachineLabels labels = MachineLabelsOf(known_.book.nodes());
    if (absl::Status apart = CheckMachines(*known_.view(), *keyspace, labels); !apart.ok()) return apart;
  }
  // A plan that is forced gives its lost nodes up for good.
  if (std::holds_alternative<LayoutChange::Members>(what) && !wanted->lost.empty()) {
    const Layout given_up = GivenUp(known_.view()->layout, wanted->lost);
    if (HasMajorityLeft(given_up)) wanted->given_up = given_up.given_up;
  }
  const absl::Status status = CheckVersions(known_, *wanted);
  return status.ok() ? std::move(wanted) : status;
}

std::vector<NodeId> Proposals::AskedUnanimously(const Layout& wanted) const {
  std::vector<NodeId> nodes = ParticipantsOf(known_.view()->layout, known_.other());
  // Newcomers that an abort has done without have nothing to act on.
  const std::vector<NodeId>& lost = known_.view()->layout.lost;
  std::erase_if(nodes, [&](NodeId node) {
    return wanted.GaveUp(node) || (known_.view()->layout.abort && std::ranges::binary_search(lost, node));
  });
  return nodes;
}

// A round with a majority comes first, because it does not need everybody. Only what gives nodes up or brings
// votes back is worth more. REQUIRES: a change is under way.
bool Proposals::IsTimeForUnanimity(Now now, const Layout& wanted) const {
  const Pending& pending = changes_.front();
  const bool votes_lost =
      votes_.Abstains() || std::ranges::any_of(known_.view()->layout.voters, [&](NodeId voter) {
        const auto info = known_.book.nodes().find(voter);
        return info != known_.book.nodes().end() && info->second.facts.layout_vote_lost;
      });
  const bool recovers = wanted.given_up != known_.view()->layout.given_up ||
                        std::holds_alternative<LayoutChange::GiveUp>(pending.change.what) ||
                        (std::holds_alternative<LayoutChange::Finish>(pending.change.what) && votes_lost);
  if (!recovers || (now.steady - pending.since) / kRoundsTakeTurns % 2 == 0) return false;
  return std::ranges::none_of(AskedUnanimously(wanted),
                              [&](NodeId node) { return known_.detector.Suspects(node); });
}

void Proposals::AskVoters(Now now, MembershipOutbox& out) {
  retry_at_ = now.steady + kAskAgain;
  for (const NodeId voter : proposer_->Unanswered()) post_.Send(voter, proposer_->Request(), out);
}

void Proposals::Retry(Now now, MembershipOutbox& out) {
  if (!proposer_ || now.steady < retry_at_) return;
  const bool turn_is_over = proposer_->unanimous() != IsTimeForUnanimity(now, proposer_->wanted());
  if (proposer_->refused() || (turn_is_over && !proposer_->is_about_to_end())) {
    Propose(now, out);
  } else {
    AskVoters(now, out);
  }
}

void Proposals::StandBack(Now now) {
  if (!proposer_) return;
  proposer_->Abandon();
  retry_at_ = now.steady + kStandBack;
}

Instant Proposals::next_deadline(Instant at_most) const {
  Instant next = proposer_ ? std::min(at_most, retry_at_) : at_most;
  for (const Pending& pending : changes_) next = std::min(next, pending.change.deadline);
  return next;
}

std::optional<control::LayoutPush> Proposals::Receive(Now now, NodeId from, const control::Prepared& prepared,
                                                      MembershipOutbox& out) {
  const bool consistent = prepared.accepted.has_value() == (prepared.accepted_ballot.round > 0);
  if (!proposer_ || !consistent || (prepared.accepted && !votes_.IsSuccessor(*prepared.accepted)))
    return std::nullopt;
  if (!prepared.accepted || !prepared.accepted->begins_abort() ||
      (known_.moves.moving() && !known_.moves.AbortIsImpossible())) {
    return Heed(now, proposer_->Step(from, prepared), out);
  }
  // So many voters are committed that the abort that a minority accepted was not chosen and never is, so that
  // it need not be carried on. (What is above it in another voter's answer still is.)
  control::Prepared without = prepared;
  without.accepted.reset();
  without.accepted_ballot = {};
  return Heed(now, proposer_->Step(from, without), out);
}

std::optional<control::LayoutPush> Proposals::Receive(Now now, NodeId from, const control::Accepted& accepted,
                                                      MembershipOutbox& out) {
  return proposer_ ? Heed(now, proposer_->Step(from, accepted), out) : std::nullopt;
}

std::optional<control::LayoutPush> Proposals::Heed(Now now, Proposer::Verdict verdict,
                                                   MembershipOutbox& out) {
  switch (verdict) {
    case Proposer::Verdict::kPending:
      break;
    case Proposer::Verdict::kAccept:
      if (proposer_->offers_wanted()) {
        changes_.front().offer = {proposer_->value().epoch, DigestOf(proposer_->value())};
      }
      AskVoters(now, out);
      break;
    case Proposer::Verdict::kRefused: {
      votes_.SawRound(proposer_->highest().round);
      const uint64_t units = uint64_t{2} << std::min(refusals_++, kDoublingsMax);
      const auto unit = static_cast<uint64_t>(kBackOff.count());
      retry_at_ = now.steady + kBackOff + Duration(static_cast<int64_t>(random_.Below(units * unit)));
      break;
    }
    case Proposer::Verdict::kChosen: {
      const Layout& chosen = proposer_->value();
      control::LayoutPush push = {.layout = chosen};
      if (chosen.begins_move()) push.other = known_.view()->layout;
      if (chosen.move_digest != 0 && known_.moves.moving()) push.other = known_.moves.origin()->layout;
      return push;
    }
  }
  return std::nullopt;
}

void Proposals::AnswerFirst(absl::Status status, MembershipOutbox& out) {
  if (changes_.front().unasked) {
    TellOfUnasked(status, out);
  } else if (changes_.front().change.until_known && (status.ok() || absl::IsAlreadyExists(status))) {
    spreading_.Hold(changes_.front().change, changes_.front().since, std::move(status));
  } else {
    const bool ok = status.ok();
    out.answers.push_back({changes_.front().change.ticket, std::move(status), ok ? known_.view() : nullptr});
  }
  changes_.pop_front();
  refusals_ = 0;
}

void Proposals::AnswerAll(const absl::Status& status, MembershipOutbox& out) {
  for (const Pending& pending : std::exchange(changes_, {})) {
    if (!pending.unasked) out.answers.push_back({pending.change.ticket, status, nullptr});
  }
  proposer_.reset();
}

// Nobody waits for the answer, so the log has it: once, until it is another one.
void Proposals::TellOfUnasked(const absl::Status& status, MembershipOutbox& out) {
  const std::string sentence =
      status.ok()
          ? ""
          : "A change of the layout that nodes make by themselves (a new node joins, the members become "
            "voters, a rebalance goes back, lost votes return, or keyspaces become strict) was not made; it "
            "is tried again: " +
                std::string(status.message());
  if (std::exchange(unasked_said_, sentence) != sentence && !sentence.empty()) out.log.push_back(sentence);
}

// A newer layout is active: is what was offered in it? One that was not chosen for its epoch never will be.
void Proposals::JudgeOffer(MembershipOutbox& out) {
  refusals_ = 0;
  if (changes_.empty() || !changes_.front().offer) return;
  const Pending::Offer offer = *std::exchange(changes_.front().offer, std::nullopt);
  if (known_.epoch() == offer.epoch || known_.epoch() == offer.epoch + 1) {
    const uint64_t chosen =
        known_.epoch() == offer.epoch ? known_.view()->digest : known_.view()->layout.base_digest;
    if (chosen == offer.digest) AnswerFirst(absl::OkStatus(), out);
  } else if (Shows(*known_.view(), changes_.front().change.what)) {
    AnswerFirst(absl::OkStatus(), out);
  } else {
    AnswerFirst(absl::UnknownError(
                    "outcome unknown: this node missed " + std::to_string(known_.epoch() - offer.epoch) +
                    " layouts, and the change may have been made and undone in them; read the state "
                    "and decide"),
                out);
  }
}

absl::Status Proposals::StatusAtDeadline(const Pending& pending) const {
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

void Proposals::Expire(Now now, MembershipOutbox& out) {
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
