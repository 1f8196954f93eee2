// Gives each input to the parts of membership that it concerns.
#include "server/core/membership/membership.h"

#include <algorithm>
#include <cassert>
#include <variant>

#include "server/core/base/overloaded.h"

namespace gyre {
namespace {

constexpr Duration kLookAtMoves = Millis(50);

}  // namespace

Membership::Membership(const Config& config, const Persisted& persisted, absl::Status* status)
    : known_(config.self, config.random_seed, config.store),
      random_(config.random_seed ^ config.self.id.value),
      bootstrap_(known_, post_, {config.bootstrap_expect, config.only_joins, config.cluster_id}),
      store_(known_, config.filling, config.restarted),
      lost_side_(known_, config.ignores_take_over),
      upkeep_(known_, take_over_, votes_, proposals_, config.auto_join),
      gossip_(known_, post_, random_, votes_, local_, former_, config.seeds, config.bootstrap_expect),
      stop_claim_(known_, post_, local_, gossip_.facts(), config.random_seed) {
  assert(config.bootstrap_expect >= 1);
  *status = succession_.Load(persisted, config.filling);
  if (!status->ok()) return;
  store_.Check();
  status->Update(bootstrap_.Load(persisted));
  strict_default_.Load(persisted);
  status->Update(votes_.Load(persisted));
  status->Update(gossip_.Load(persisted));
  status->Update(former_.Load(persisted));
  status->Update(take_over_.Load(persisted));
  status->Update(local_.Load(persisted));
  status->Update(lost_side_.Load(persisted));
  CollectMemberFacts();
  handed_out_ = layouts().stamp;
}

std::pair<std::string, std::string> Membership::VotesForgotten() {
  return {MembershipKey("abstains"), EncodeAbstention({})};
}

void Membership::Step(Now now, const control::Message& message, MembershipOutbox& out) {
  if (StopsAsOlderCopy(out) || !filter_.Admit(now, message, out)) return;
  if (message.cluster_id != 0) HeardOfCluster(out);
  Receive(now, {message.from, message.from_address}, message.body, out);
  Settle(now, out);
}

void Membership::Change(Now now, LayoutChange change, MembershipOutbox& out) {
  const auto refuse = [&](const std::string& why) {
    out.answers.push_back({change.ticket, absl::UnavailableError(why), nullptr});
  };
  if (!view()) return refuse("the cluster has not formed yet. " + obstacle());
  if (StopsAsOlderCopy(out)) return refuse("this node is about to refill its store; ask another one");
  if (std::holds_alternative<LayoutChange::TakeOver>(change.what)) {
    take_over_.Ask(now, change, out);
  } else {
    proposals_.Ask(now, std::move(change), out);
  }
  Settle(now, out);
}

void Membership::AskAboutStop(Now now, StopRequest request, MembershipOutbox& out) {
  stop_claim_.Ask(now, std::move(request), out);
  StopsAsOlderCopy(out);
}

void Membership::Tick(Now now, MembershipOutbox& out) {
  moves_at_ = now.steady + kLookAtMoves;
  if (StopsAsOlderCopy(out)) return;
  proposals_.Expire(now, out);
  local_.Tick(now, out);
  stop_claim_.Tick(now, out);
  if (now.steady >= gossip_.next_round()) {
    strict_default_.Update(out);
    gossip_.Round(now, local_.WantsAnswers(now), stop_claim_.holder(), out);
    bootstrap_.Round(out);
    gossip_.GreetSeeds(now, out);
    upkeep_.Round(now, out);
    layout_check_.Round();
    machines_.Round(out);
    take_over_.Round(now, out);
    store_.WarnOfIgnoredSettings(out);
  }
  proposals_.Retry(now, out);
  Settle(now, out);
  gossip_.AskForEpoch(spreading_.Tick(now, out), out);
}

Instant Membership::next_deadline() const {
  if (!store_.older_copy().empty()) return moves_at_;
  const Instant next = spreading_.next_deadline(proposals_.next_deadline(gossip_.next_round()));
  return known_.moves.moving() ? std::min(next, moves_at_) : next;
}

void Membership::Receive(Now now, control::Peer from, const control::Body& body, MembershipOutbox& out) {
  std::visit(
      Overloaded{[&](const control::Hello& hello) { ReceiveHello(now, from, hello, out); },
                 [&](const control::FormationPromise& promise) { bootstrap_.OnPromise(from.id, promise); },
                 [&](const control::LayoutPush& push) { ReceiveLayouts(now, from, push, out); },
                 [&](const control::LayoutWanted&) {
                   if (view()) post_.Send(from, known_.Push(), out);
                 },
                 [&](const control::Prepare& prepare) {
                   if (votes_.Receive(now, from, prepare, out)) proposals_.StandBack(now);
                 },
                 [&](const control::Accept& accept) { votes_.Receive(now, from, accept, out); },
                 [&](const control::Prepared& vote) {
                   Adopt(now, proposals_.Receive(now, from.id, vote, out), out);
                 },
                 [&](const control::Accepted& vote) {
                   Adopt(now, proposals_.Receive(now, from.id, vote, out), out);
                 },
                 [&](const control::StopQuestion& question) { stop_claim_.Receive(from, question, out); },
                 [&](const control::StopAnswer& answer) { stop_claim_.Receive(now, from.id, answer, out); },
                 [&](const control::TakeOverProposal& proposal) { take_over_.Receive(from, proposal, out); },
                 [&](const control::TakeOverPromise& promise) {
                   if (!take_over_.Receive(now, promise, out)) return;
                   ReceiveLayouts(now, from, promise.layouts, out);
                   Adopt(now, take_over_.Collect(from.id, promise.layouts.layout.epoch, out), out);
                 }},
      body);
}

void Membership::ReceiveHello(Now now, control::Peer from, const control::Hello& hello,
                              MembershipOutbox& out) {
  if (!gossip_.IsCurrent(now, from, hello, out)) return;
  // The seeds may be in two clusters, so a new node takes no addresses before it has adopted a layout.
  if (bootstrap_.cluster_id() == 0 && hello.layout_epoch != 0)
    return post_.Send(from, control::LayoutWanted{}, out);
  local_.CheckForTwin(now, hello, out);
  gossip_.Merge(now, hello, out);
  bootstrap_.OnHello(from.id, hello);
  votes_.HeardOfEpoch(from.id, hello.layout_epoch, out);
  spreading_.HeardOfEpoch(from.id, hello.layout_epoch);
  local_.OnHello(now, from.id, hello);
  layout_check_.Heard(from.id, hello);
  former_.OnHello(now, hello);
  if (gossip_.CompareLayouts(now, from, hello, out)) succession_.LearnSteps(hello.steps);
  if (hello.answer_wanted) gossip_.Answer(from, hello, out);
}

void Membership::ReceiveLayouts(Now now, control::Peer from, const control::LayoutPush& push,
                                MembershipOutbox& out) {
  if (push.layout.epoch > known_.epoch()) {
    const bool outlived = take_over_.Outlived(from.id, push.layout);
    if (Install(now, from, push, out) && outlived) take_over_.Release(out);
  } else if (view() && push.layout.epoch == known_.epoch() && DigestOf(push.layout) == view()->digest) {
    succession_.LearnSteps(push.steps);
    if (!push.other && known_.moves.moving()) {
      known_.moves.Retire();  // the sender knows enough steps to say so
      Retired(now, out);
    }
  }
}

// Handles what this node said to itself, and what may have become possible.
void Membership::Settle(Now now, MembershipOutbox& out) {
  if (take_over_.under_way()) proposals_.EndAttempt();
  if (const std::optional<Layout> first = bootstrap_.Form(out)) {
    votes_.Formed();
    Adopt(now, control::LayoutPush{.layout = *first}, out);
  }
  do {
    while (post_.has_own()) Receive(now, post_.self(), post_.TakeOwn(), out);
    Advance(now, out);
  } while (post_.has_own());
  store_.Check();
  if (StopsAsOlderCopy(out)) return;
  if (local_.AdvanceDeparture(now, out)) gossip_.TellThatAllIsHandedOver(now, out);
  CollectMemberFacts();
  if (std::exchange(handed_out_, layouts().stamp) != layouts().stamp) out.new_layouts = layouts();
}

void Membership::CollectMemberFacts() {
  if (!view()) return;
  known_.moves.SetMemberFacts({.confirmed = local_.confirmed(),
                               .leaving = former_.awaited(),
                               .turned_back = former_.turned_back(),
                               .kept = take_over_.kept(),
                               .witnesses = layout_check_.verdict(),
                               .machines = machines_.Update()});
}

// This node is the first to know that the layout is chosen, so it tells the others.
void Membership::Adopt(Now now, const std::optional<control::LayoutPush>& chosen, MembershipOutbox& out) {
  if (chosen && Install(now, post_.self(), *chosen, out)) post_.AnnounceLayout(out);
}

// Makes a chosen layout active, unless it is refused.
bool Membership::Install(Now now, control::Peer from, const control::LayoutPush& push,
                         MembershipOutbox& out) {
  std::optional<Succession::Checked> checked = succession_.Check(now, from, push, out);
  if (!checked) return false;
  const bool was_taking_over = take_over_.under_way();
  const bool taken_over = was_taking_over && push.layout.cluster_id == take_over_.cluster_id();
  local_.BeforeLayout(push.layout);
  succession_.Activate(*std::move(checked), push.steps, out);
  bootstrap_.OnLayoutActivated();
  layout_check_.LayoutChanged();
  former_.OnLayoutsChanged(now);
  votes_.LayoutChanged(taken_over, out);
  // A crash must not leave members without addresses: a removed node is awaited only if it is in the book.
  gossip_.PersistBookIfChanged(out);
  succession_.PersistLayout(out);
  strict_default_.Update(out);
  if (was_taking_over && !take_over_.under_way()) take_over_.Answer(absl::OkStatus(), out);
  proposals_.LayoutChanged(now, out);
  return true;
}

// Takes the steps of a movement that can be taken now.
void Membership::Advance(Now now, MembershipOutbox& out) {
  // The steps were told with the promise, and the other side's may be among them.
  if (take_over_.under_way()) return;
  if (known_.moves.moving()) known_.moves.SetAway(known_.detector.suspects());
  const Moves::News news = known_.moves.Advance(known_.lane, votes_.IsBound(now));
  if (news.retired) Retired(now, out);
  if (news.step) succession_.PersistSteps(out);
  if (news.step || news.retired) gossip_.TellSteps(out);
}

void Membership::Retired(Now now, MembershipOutbox& out) {
  former_.OnLayoutsChanged(now);
  succession_.Retired(out);
  proposals_.Propose(now, out);  // an abort comes too late now
}

// Nothing of this step is stored or told, so that the next start notices the same. Callers are answered,
// because the node does not end while one waits.
bool Membership::StopsAsOlderCopy(MembershipOutbox& out) {
  if (store_.older_copy().empty()) return false;
  const absl::Status unknown = absl::UnknownError(
      "outcome unknown: this node is about to refill its store; read the state at another one");
  const MembershipOutbox dropped = std::exchange(out, {.older_copy = store_.older_copy()});
  for (const MembershipOutbox::Answer& answer : dropped.answers)
    out.answers.push_back({answer.ticket, unknown, nullptr});
  proposals_.AnswerAll(unknown, out);
  take_over_.Answer(unknown, out);
  stop_claim_.Refuse(unknown, out);
  return true;
}

}  // namespace gyre
