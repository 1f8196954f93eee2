// Finds the change that is due, and waits for this node's turn to propose it.
#include "server/core/membership/agreement/upkeep.h"

#include <algorithm>
#include <utility>

#include "ring/features.h"
#include "server/core/layout/layout_line.h"
#include "server/core/layout/regions.h"
#include "server/core/membership/agreement/strict_default.h"

namespace gyre {
namespace {

constexpr Duration kTurn = Millis(500);  // that a node gives each living member with a lower id
constexpr size_t kTurnsMax = 20;
constexpr Duration kDeadline = Seconds(4);
constexpr Duration kHeardLately = Seconds(10);
constexpr Duration kStandsStill = Seconds(5);

}  // namespace

void Upkeep::Round(Now now, MembershipOutbox& out) {
  if (!known_.moves.ready_to_commit()) bound_since_.reset();
  if (known_.moves.ready_to_commit() && !bound_since_) bound_since_ = now.steady;
  if (!known_.view() || !proposals_.idle() || take_over_.under_way()) return;
  std::optional<LayoutChange::What> what = Due(now);
  for (std::string& warning : machines_.TakeWarnings()) out.warnings.push_back(std::move(warning));
  if (!what) {
    intent_.reset();
    return;
  }
  if (!intent_ || intent_->kind != what->index() || intent_->epoch != known_.epoch()) {
    intent_ = Intent{what->index(), known_.epoch(), now.steady};
  }
  const auto turns = static_cast<int64_t>(std::min(RankAmongLiving(), kTurnsMax));
  if (now.steady - intent_->since < kTurn * turns) return;
  intent_->since = now.steady + kDeadline;  // then again
  proposals_.BeginUnasked(now, {.ticket = 0, .deadline = now.steady + kDeadline, .what = *std::move(what)},
                          out);
}

std::optional<LayoutChange::What> Upkeep::Due(Now now) {
  const Layout& layout = known_.view()->layout;
  const bool votes = known_.IsVoter();
  const std::optional<Layout>& accepted = votes_.accepted();
  // A node that has accepted a give-up shuns those nodes until it is decided; whoever proposed it may be
  // dead.
  if (accepted && accepted->given_up != layout.given_up) return LayoutChange::GiveUp{accepted->given_up};
  if (known_.moves.moving()) {
    if (known_.moves.must_go_back() && (!votes || (votes_.MayAbort() && !votes_.Abstains())))
      return votes ? std::optional<LayoutChange::What>(LayoutChange::Abort{}) : std::nullopt;
    // Too few voters may commit themselves: they have lost their votes, or wait for a layout that they
    // accepted.
    if (bound_since_ && now.steady - *bound_since_ >= kStandsStill &&
        proposals_.Wanted(LayoutChange::GiveUp{}).ok())
      return LayoutChange::GiveUp{};
    // Once one voter has accepted an abort it waits for the end of it; whoever proposed it may be dead.
    const bool begun = accepted && accepted->begins_abort();
    if (begun && !known_.moves.committed() && !known_.moves.AbortIsImpossible())
      return LayoutChange::Abort{accepted->lost};
    return std::nullopt;
  }
  const bool member = known_.view()->ring.IndexOf(known_.self()) >= 0;
  if (!IsFinished(layout)) {
    return member || votes ? std::optional<LayoutChange::What>(LayoutChange::Finish{}) : std::nullopt;
  }
  // With a next layout this node has a vote again; else the store of one more voter may not be lost.
  if (votes && votes_.Abstains() && (votes_.AwaitsNextLayout() || known_.HasRunFor(kStandsStill)))
    return LayoutChange::Finish{.renew = true};
  if (member && StrictDefault::IsDue(known_)) return LayoutChange::MakeStrict{};
  return Join(now);
}

// The next node that is no member, if they join by themselves.
std::optional<LayoutChange::What> Upkeep::Join(Now now) {
  // After an operator went back from a change nobody undoes that by himself.
  if (!auto_join_ || known_.view()->layout.abort || RankAmongLiving() > 0) return std::nullopt;
  if (known_.view()->ring.IndexOf(known_.self()) < 0) return std::nullopt;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (!known_.layouts().IsOutsider(id) || known_.layouts().GaveUp(id) ||
        Predates(feature::kServing, info.facts.version))
      continue;
    const std::optional<Instant> heard = known_.book.last_heard(id);
    if (!heard || now.steady - *heard >= kHeardLately) continue;
    if (info.facts.layout_epoch == 0) continue;  // It may yet form or join another cluster.
    // A new region takes a plan: its name may be a typing error.
    if (MembersInRegion(known_.view()->layout, info.region).empty()) continue;
    MemberChanges changes;
    changes.add.push_back({.node = id, .zone = info.zone, .weight = info.weight, .region = info.region});
    if (!machines_.MayJoin(*known_.view(), changes, known_.book.nodes())) continue;
    return LayoutChange::Members{
        .changes = std::move(changes), .base_digest = known_.view()->digest, .base_epoch = known_.epoch()};
  }
  return std::nullopt;
}

size_t Upkeep::RankAmongLiving() const {
  const auto before = [&](const Member& member) {
    return member.id < known_.self() && !known_.detector.Suspects(member.id);
  };
  return static_cast<size_t>(std::ranges::count_if(known_.view()->layout.members, before));
}

}  // namespace gyre
