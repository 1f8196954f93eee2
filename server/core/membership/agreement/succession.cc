// Makes chosen layouts active, and persists them.
#include "server/core/membership/agreement/succession.h"

#include <algorithm>
#include <span>
#include <utility>

#include "server/core/membership/agreement/layout_news.h"

namespace gyre {
namespace {

std::string ClusterName(uint64_t id) { return ToString(Token{id}); }

}  // namespace

absl::Status Succession::Load(const Persisted& persisted, bool filling) {
  std::shared_ptr<const View> view;
  std::shared_ptr<const View> other;
  std::optional<StoredSteps> steps;
  const auto make = [](Layout layout, std::shared_ptr<const View>& made) {
    auto result = MakeView(std::move(layout));
    made = result.value_or(nullptr);
    return result.ok();
  };
  absl::Status status = LoadOne(persisted, "layout", DecodeLayout,
                                [&](Layout layout) { return make(std::move(layout), view); });
  if (!status.ok() || view == nullptr) return status;
  // A movement is stored under the epoch of the layout that began it.
  const uint64_t epoch = view->layout.moves() ? view->layout.fence : view->layout.epoch;
  // What belongs to an older layout is settled. That of one which moves data must be there: without it an
  // unfinished movement would look like one that is over.
  bool complete = !view->layout.moves();
  status = LoadOne(persisted, "other", DecodeOther, [&](StoredOther stored) {
    if (stored.epoch != epoch) return stored.epoch < epoch;
    complete = true;
    if (!stored.other) return true;
    return view->layout.moves() && make(*std::move(stored.other), other) &&
           other->digest == view->layout.moves_from();
  });
  if (!status.ok()) return status;
  status = LoadOne(persisted, "steps", DecodeSteps, [&](StoredSteps stored) {
    if (stored.epoch != epoch) return stored.epoch < epoch;
    steps = std::move(stored);
    return true;
  });
  if (!status.ok()) return status;
  if (!complete || (view->layout.moves() && !steps)) {
    return absl::DataLossError("what is stored about the movement to the layout of epoch " +
                               std::to_string(epoch) + " is missing; restore the store");
  }
  known_.moves.Begin(std::move(view), std::move(other));
  if (steps) known_.moves.Remember(steps->steps, filling);
  return absl::OkStatus();
}

// The view of the layout that is active beside a pushed one; nullptr without one.
absl::StatusOr<std::shared_ptr<const View>> Succession::CheckOther(const control::LayoutPush& push) const {
  if (!push.other) return nullptr;
  if (!push.layout.moves() || push.other->epoch + 1 != push.layout.fence ||
      DigestOf(*push.other) != push.layout.moves_from()) {
    return absl::InvalidArgumentError("it came with a layout that is not its base");
  }
  if (known_.view() && known_.view()->digest == push.layout.moves_from()) return known_.view();
  if (absl::Status status = CheckLayout(*push.other); !status.ok()) return status;
  return MakeView(*push.other);
}

std::optional<Succession::Checked> Succession::Check(Now now, control::Peer from,
                                                     const control::LayoutPush& push, MembershipOutbox& out) {
  const Layout& layout = push.layout;
  const uint64_t cluster_id = bootstrap_.cluster_id();
  const bool taken_over = layout.Succeeds(cluster_id) && !layout.GaveUp(known_.self());
  const bool same_cluster = cluster_id == 0 || layout.cluster_id == cluster_id || taken_over;
  const bool same_line = !known_.view() || taken_over || layout.epoch != known_.epoch() + 1 ||
                         layout.base_digest == known_.view()->digest;
  absl::Status status = CheckLayout(layout);
  if (!same_cluster) status = absl::InvalidArgumentError("it is of another cluster");
  if (!same_line)
    status = absl::InvalidArgumentError("it does not follow this node's layout; two were chosen");
  absl::StatusOr<std::shared_ptr<const View>> made = status.ok() ? MakeView(layout) : status;
  absl::StatusOr<std::shared_ptr<const View>> other = made.ok() ? CheckOther(push) : made.status();
  if (!other.ok()) {
    post_.WarnOncePerMinute(now, from.id,
                            "Refused the layout of epoch " + std::to_string(layout.epoch) + " of cluster " +
                                ClusterName(layout.cluster_id) + " from node " + ToString(from.id) + " at " +
                                from.address + ": " + std::string(other.status().message()) + ".",
                            out);
    return std::nullopt;
  }
  return Checked{*std::move(made), *std::move(other)};
}

void Succession::Activate(Checked checked, const std::vector<control::MemberStep>& steps,
                          MembershipOutbox& out) {
  const Layout& layout = checked.view->layout;
  const std::shared_ptr<const View> before = known_.view();
  if (layout.moves() && known_.view() && known_.view()->layout.moves() &&
      known_.view()->layout.fence == layout.fence) {
    known_.moves.CarryOn(std::move(checked.view));
    if (!checked.other) known_.moves.Retire();
  } else {
    known_.moves.Begin(std::move(checked.view), std::move(checked.other));
  }
  LearnSteps(steps);
  out.log.push_back(DescribeActivation(before.get(), *known_.view(), known_.self()));
  if (known_.moves.moving())
    out.log.back() += " Rebalancing from epoch " + std::to_string(known_.moves.other()->layout.epoch) + ".";
  if (!known_.view()->layout.moves()) return;
  PersistOther(out);
  PersistSteps(out);
}

void Succession::PersistLayout(MembershipOutbox& out) const {
  out.persists.push_back({MembershipKey("layout"), EncodeLayout(known_.view()->layout)});
}

void Succession::LearnSteps(const std::vector<control::MemberStep>& steps) {
  if (!known_.view() || !known_.view()->layout.moves()) return;
  known_.moves.Learn(std::span(steps).first(std::min(steps.size(), control::kStepsMax)));
}

void Succession::PersistOther(MembershipOutbox& out) const {
  StoredOther stored = {.epoch = known_.view()->layout.fence, .other = std::nullopt};
  if (known_.moves.moving()) stored.other = known_.moves.origin()->layout;
  out.persists.push_back({MembershipKey("other"), EncodeOther(stored)});
}

void Succession::PersistSteps(MembershipOutbox& out) const {
  out.persists.push_back(
      {MembershipKey("steps"), EncodeSteps({known_.view()->layout.fence, known_.moves.steps()})});
}

void Succession::Retired(MembershipOutbox& out) const {
  PersistOther(out);
  out.log.push_back("The rebalance to epoch " + std::to_string(known_.epoch()) +
                    " is complete: all data has moved" + (known_.view()->layout.abort ? " back." : "."));
}

}  // namespace gyre
