// The operators' service: plans, applying them, and the movement of data that follows.
#include <absl/strings/str_join.h>
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "ring/ownership.h"
#include "server/core/base/headroom.h"
#include "server/core/layout/losses.h"
#include "server/core/layout/row_spread.h"
#include "server/rpc/admin/admin_service.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/rpc/admin/convert_plan.h"
#include "server/rpc/base/status.h"
#include "server/rpc/base/topology.h"

namespace gyre {
namespace {

constexpr double kFractionTelling = .05;  // of a range that was fetched, from which the rest can be told

std::string ProgressOf(const Layouts& layouts, const std::vector<control::MemberStep>& steps) {
  const auto synced =
      std::ranges::count_if(steps, [](const auto& member) { return member.step >= MoveStep::kSync; });
  return "data still moves to layout " + std::to_string(layouts.view->layout.epoch) + ": " +
         std::to_string(synced) + " of " + std::to_string(steps.size()) +
         " members have got all that it gives them";
}

uint64_t Total(uint64_t done, double fraction, uint64_t estimate) {
  if (fraction >= 1) return done;
  if (fraction >= kFractionTelling) return static_cast<uint64_t>(static_cast<double>(done) / fraction);
  return std::max(done, estimate);
}

v1::Move::State StateOf(MoveStats::State state, bool paused) {
  switch (state) {
    case MoveStats::State::kDone:
      return v1::Move::DONE;
    case MoveStats::State::kRunning:
      return paused ? v1::Move::PAUSED : v1::Move::RUNNING;
    case MoveStats::State::kWaiting:
      break;
  }
  return paused ? v1::Move::PAUSED : v1::Move::WAITING;
}

// The moves of this node, in the order in which they are made.
class MoveTeller {
 public:
  MoveTeller(const Backend& backend, const Layouts& layouts, bool stands_still)
      : stands_still_(stands_still),
        stats_(backend.lane_stats.Read()),
        view_(*layouts.view),
        giving_(layouts.moving() ? *layouts.other : *layouts.view),
        known_(backend.state.known()) {}

  void Tell(const MoveStats& from, v1::Move& to) {
    const bool paused = stats_.moves_paused && !from.refill;
    const bool done = from.state == MoveStats::State::kDone;
    const KeyspaceSpec* const keyspace = view_.Keyspace(from.keyspace);
    // How many tokens were passed says nothing of rows that lie in partitions.
    const bool even = keyspace != nullptr && !keyspace->partition;
    const double fraction = done || from.fraction_done >= 1 ? 1 : even ? from.fraction_done : 0;
    const RowTotals estimate = done ? RowTotals{} : Estimate(from);
    to.set_from(ToString(from.from));
    to.set_keyspace(keyspace == nullptr ? "" : keyspace->name);
    to.set_begin(from.range.begin.value);
    to.set_end(from.range.end.value);
    to.set_keys_done(from.keys_done);
    to.set_keys_total(Total(from.keys_done, fraction, estimate.rows));
    to.set_bytes_done(from.bytes_done);
    to.set_state(StateOf(stands_still_ && !done ? MoveStats::State::kWaiting : from.state, paused));
    bytes_ahead_ += static_cast<double>(
        std::max<uint64_t>(Total(from.bytes_done, fraction, estimate.bytes) - from.bytes_done,
                           (to.keys_total() - from.keys_done) * kRowCostMin));
    const auto rate = static_cast<double>(Rate());
    if (done) {
      to.set_eta_seconds(0);
    } else if (!paused && !stands_still_ && rate > 0) {
      to.set_eta_seconds(bytes_ahead_ / rate);
    }
  }

 private:
  // As measured. Before that is possible, an operator's bound is the best guess. 0: not known.
  uint64_t Rate() const {
    const uint64_t measured = stats_.taken_bytes_per_second;
    const uint64_t bound = stats_.move_bytes_per_second;
    return measured != 0 ? std::min(measured, bound) : bound < Headroom::kRateMax ? bound : 0;
  }

  // What a range holds, by what the node that gives it says of itself.
  RowTotals Estimate(const MoveStats& move) {
    const KeyspaceSpec* const keyspace = giving_.Keyspace(move.keyspace);
    const int giver = giving_.ring.IndexOf(move.from);
    const auto info = known_->find(move.from);
    if (keyspace == nullptr || giver < 0 || info == known_->end()) return {};
    const auto rows = info->second.facts.rows.find(keyspace->id);
    if (rows == info->second.facts.rows.end()) return {};
    std::vector<Share>& shares = shares_[keyspace->id];
    if (shares.empty()) shares = giving_.ReplicationOf(*keyspace).Shares();
    const Positions has = shares[static_cast<size_t>(giver)].replicated;
    if (has == 0) return {};
    const auto held =
        RowSpread(keyspace->id, rows->second, has, info->second.facts.partitions).In(move.range);
    return {.rows = static_cast<uint64_t>(held.rows), .bytes = static_cast<uint64_t>(held.bytes)};
  }

  const bool stands_still_;  // for a node that is away
  const NodeNumbers stats_;
  const View& view_;
  const View& giving_;
  const std::shared_ptr<const ClusterState::Known> known_;
  std::map<uint32_t, std::vector<Share>> shares_;  // by keyspace
  double bytes_ahead_ = 0;
};

}  // namespace

grpc::ServerUnaryReactor* AdminService::Plan(grpc::CallbackServerContext* context,
                                             const v1::PlanRequest* request, v1::PlanReply* reply) {
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  if (layouts.moving()) {
    return Finished(context,
                    absl::FailedPreconditionError(
                        ProgressOf(layouts, backend_.state.steps()) +
                        ", and a plan is for the layout after that; plan when it is over (gyre cluster "
                        "moves). If a node that it waits for never returns: gyre cluster give-up"));
  }
  const absl::StatusOr<MemberChanges> changes =
      ToMemberChanges(*layouts.view, *backend_.state.known(), request->changes());
  if (!changes.ok()) return Finished(context, changes.status());
  return OnPlanner(context, [this, context, layouts, changes, reply](grpc::ServerUnaryReactor* reactor) {
    if (const absl::Status status = AwaitNewcomers(backend_.outlook(), *changes); !status.ok())
      return reactor->Finish(ToGrpc(status));
    const absl::StatusOr<gyre::Plan> plan =
        MakePlan(*layouts.view, *changes, SettledStatisticsOf(backend_.outlook()));
    if (plan.ok()) FromPlan(*plan, *reply);
    AddReasonTrailer(*context, plan.status());
    reactor->Finish(ToGrpc(plan.status()));
  });
}

// `job` ends the call, or sees to it that it ends.
grpc::ServerUnaryReactor* AdminService::OnPlanner(grpc::CallbackServerContext* context,
                                                  std::function<void(grpc::ServerUnaryReactor*)> job) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  if (!planner_.Start([reactor, job = std::move(job)] { job(reactor); })) {
    reactor->Finish(ToGrpc(
        absl::ResourceExhaustedError("this node is making " + std::to_string(Planner::kWaitingMax) +
                                     " plans already, and nothing was done; ask again when some are ready")));
  }
  return reactor;
}

// What is asked for once more after it was made is answered as it was then: an answer may have been lost.
grpc::ServerUnaryReactor* AdminService::Apply(grpc::CallbackServerContext* context,
                                              const v1::ApplyRequest* request, v1::ApplyReply* reply) {
  backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  const Layout& layout = layouts.view->layout;
  if (layout.base_digest == request->base_digest() && PlanHash(layout) == request->hash()) {
    reply->set_layout_epoch(layout.epoch);
    return Finished(context, absl::OkStatus());
  }
  if (layouts.moving()) {
    return Finished(context, absl::FailedPreconditionError(
                                 ProgressOf(layouts, backend_.state.steps()) +
                                 "; nothing was applied: wait until it has, or go back with gyre cluster "
                                 "moves abort, and plan again"));
  }
  if (layouts.view->digest != request->base_digest() || layout.epoch != request->base_epoch()) {
    return Finished(context,
                    absl::FailedPreconditionError("the layout changed since the plan was made (from " +
                                                  std::to_string(request->base_epoch()) + " to " +
                                                  std::to_string(layout.epoch) +
                                                  " on this node), and nothing was applied; plan again"));
  }
  return OnPlanner(context, [this, layouts, request, reply](grpc::ServerUnaryReactor* reactor) {
    absl::StatusOr<LayoutChange::Members> change = PlannedAnew(layouts, *request);
    if (!change.ok()) return reactor->Finish(ToGrpc(change.status()));
    ChangeMembers(reactor, *std::move(change), reply);
  });
}

absl::StatusOr<LayoutChange::Members> AdminService::PlannedAnew(const Layouts& layouts,
                                                                const v1::ApplyRequest& request) {
  absl::StatusOr<MemberChanges> changes =
      ToMemberChanges(*layouts.view, *backend_.state.known(), request.changes());
  if (!changes.ok()) return changes.status();
  if (absl::Status status = AwaitNewcomers(backend_.outlook(), *changes); !status.ok()) return status;
  const ClusterStatistics statistics = SettledStatisticsOf(backend_.outlook());
  absl::StatusOr<gyre::Plan> plan = MakePlan(*layouts.view, *changes, statistics);
  if (!plan.ok()) return plan.status();
  if (plan->hash != request.hash()) {
    return absl::FailedPreconditionError(
        "this node computes a different plan: either a new node has another zone or "
        "weight by now, or the plan was made by a node of another version, which may choose other tokens; "
        "nothing was applied; plan again and apply that at the same node (--endpoints)");
  }
  // Those that force does not remove come first, so that force is never advised in vain.
  const bool by_force = request.force() || !plan->obstacles_by_force.empty() || !plan->loss.empty();
  if (const std::vector<std::string>& obstacles = by_force ? plan->obstacles_by_force : plan->obstacles;
      !obstacles.empty()) {
    if (!plan->loss.empty() && !request.force())
      return absl::FailedPreconditionError("the plan may lose data, and nothing was applied: " +
                                           absl::StrJoin(obstacles, "; "));
    // A caller may try the same plan again when the voters are back, and UNAVAILABLE tells it so.
    const std::vector<Advice> advice = Diagnose(layouts, statistics, /*taking_over=*/false).advice;
    const bool no_majority = !advice.empty() && advice.front().kind == Advice::Kind::kTakeOver;
    return absl::Status(no_majority ? absl::StatusCode::kUnavailable : absl::StatusCode::kFailedPrecondition,
                        "nothing was applied: " + absl::StrJoin(obstacles, "; "));
  }
  if (!plan->loss.empty() && !request.force()) {
    return absl::FailedPreconditionError(
        "the plan may lose data, and nothing was applied: start the nodes that are down, or use --force. " +
        absl::StrJoin(plan->loss, "; "));
  }
  if (request.force()) plan->next.lost = changes->lost = plan->leaving_down;
  return LayoutChange::Members{.changes = *std::move(changes),
                               .base_digest = request.base_digest(),
                               .hash = request.hash(),
                               .base_epoch = request.base_epoch(),
                               .next = std::make_shared<const Layout>(std::move(plan->next))};
}

// Newcomers that are down are not waited for: the others hold all that was written.
grpc::ServerUnaryReactor* AdminService::AbortMove(grpc::CallbackServerContext* context,
                                                  const v1::AbortMoveRequest* request,
                                                  v1::ApplyReply* reply) {
  backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  return OnPlanner(context, [this, layouts, reply](grpc::ServerUnaryReactor* reactor) {
    const ClusterStatistics statistics = SettledStatisticsOf(backend_.outlook());
    LayoutChange::Abort abort;
    for (const Member& member : layouts.view->layout.members) {
      const bool came = layouts.moving() && layouts.other->ring.IndexOf(member.id) < 0;
      if (came && !IsAlive(statistics, member.id)) abort.lost.push_back(member.id);
    }
    ChangeMembers(reactor, std::move(abort), reply);
  });
}

// The answer comes from the control thread, when the new layout is chosen or cannot be.
void AdminService::ChangeMembers(grpc::ServerUnaryReactor* reactor, LayoutChange::What what,
                                 v1::ApplyReply* reply) {
  backend_.control.Change(std::move(what), kChangeTimeout,
                          [reactor, reply](absl::StatusOr<std::shared_ptr<const View>> view) {
                            if (view.ok()) reply->set_layout_epoch((*view)->layout.epoch);
                            reactor->Finish(ToGrpc(view.status()));
                          });
}

grpc::ServerUnaryReactor* AdminService::Moves(grpc::CallbackServerContext* context, const v1::MovesRequest*,
                                              v1::MovesReply* reply) {
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  reply->set_node(ToString(backend_.self));
  reply->set_layout_epoch(layouts.view->layout.epoch);
  reply->set_active_layouts(layouts.moving() ? 2 : 1);
  reply->set_going_back(layouts.view->layout.abort);
  reply->set_finished(!layouts.moving() && IsFinished(layouts.view->layout));
  const NodeNumbers numbers = backend_.lane_stats.Read();
  reply->set_paused(numbers.moves_paused);
  reply->set_bytes_per_second(numbers.move_bytes_per_second);
  const Diagnosis diagnosis = DiagnosisOf(backend_.outlook());
  reply->set_waits_for(RebalanceWaitsFor(backend_.outlook(), diagnosis));
  MoveTeller teller(backend_, layouts,
                    /*stands_still=*/layouts.moving() && !diagnosis.away.empty() && !numbers.moves_advance);
  for (const MoveStats& move : *numbers.moves) teller.Tell(move, *reply->add_moves());
  return Finished(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* AdminService::ControlMoves(grpc::CallbackServerContext* context,
                                                     const v1::ControlMovesRequest* request,
                                                     v1::ControlMovesReply* reply) {
  backend_.access.LogChange(*context, *request);
  if (request->has_bytes_per_second() && request->bytes_per_second() == 0) {
    return Finished(context, absl::InvalidArgumentError(
                                 "a rate of 0 bytes per second moves nothing: use gyre cluster moves pause"));
  }
  reply->set_node(ToString(backend_.self));
  gyre::ControlMoves control;
  if (request->has_paused()) control.paused = request->paused();
  if (request->has_bytes_per_second()) control.bytes_per_second = request->bytes_per_second();
  backend_.inbox.Push(control);
  return Finished(context, absl::OkStatus());
}

}  // namespace gyre
