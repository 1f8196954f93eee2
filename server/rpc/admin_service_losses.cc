// The operators' service: giving up nodes, and taking over a cluster that has lost its majority.
#include <algorithm>
#include <utility>

#include "server/core/layout/losses.h"
#include "server/rpc/admin_service.h"
#include "server/rpc/cluster_status.h"
#include "server/rpc/convert_plan.h"
#include "server/rpc/status.h"

namespace gyre {
namespace {

// Long enough for a node that has just lost its store to take part in a unanimous round.
constexpr Micros kPartingTimeout = Seconds(10);

void FromFarewell(const Farewell& from, v1::GiveUpReply& to) {
  for (const NodeId node : from.given_up) to.add_given_up(ToString(node));
  for (const Farewell::Loss& loss : from.loss) to.add_loss(loss.sentence);
  for (const std::string& warning : from.warnings) to.add_warnings(warning);
}

}  // namespace

grpc::ServerUnaryReactor* AdminService::GiveUp(grpc::CallbackServerContext* context,
                                               const v1::GiveUpRequest* request, v1::GiveUpReply* reply) {
  if (request->apply()) backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  absl::StatusOr<std::vector<NodeId>> nodes = ToNodes(layouts, *backend_.state.known(), request->nodes());
  if (!nodes.ok()) return Finished(context, nodes.status());
  const absl::StatusOr<Farewell> farewell = PlanGiveUp(layouts, *nodes, StatisticsOf(backend_.outlook()));
  if (farewell.ok()) FromFarewell(*farewell, *reply);
  if (!farewell.ok() || !request->apply()) return Finished(context, farewell.status());
  return PartWith(context, LayoutChange::GiveUp{*std::move(nodes)}, reply);
}

grpc::ServerUnaryReactor* AdminService::TakeOver(grpc::CallbackServerContext* context,
                                                 const v1::TakeOverRequest* request, v1::GiveUpReply* reply) {
  if (request->apply()) backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  absl::StatusOr<std::vector<NodeId>> kept = ToNodes(layouts, *backend_.state.known(), request->keep());
  if (!kept.ok()) return Finished(context, kept.status());
  const absl::StatusOr<Farewell> farewell = PlanTakeOver(layouts, *kept, StatisticsOf(backend_.outlook()));
  if (!farewell.ok()) return Finished(context, farewell.status());
  FromFarewell(*farewell, *reply);
  for (const NodeId node : *kept) reply->add_kept(ToString(node));
  if (!request->apply()) return Finished(context, absl::OkStatus());
  // An answer may have been lost: the same take-over is not made twice.
  const Layout& layout = layouts.view->layout;
  if (!layout.former_ids.empty() && farewell->given_up.empty() && layout.voters == *kept &&
      !backend_.state.standing().taking_over) {
    reply->set_layout_epoch(layout.epoch);
    reply->set_cluster_id(layout.cluster_id);
    return Finished(context, absl::OkStatus());
  }
  return PartWith(context, LayoutChange::TakeOver{*std::move(kept)}, reply);
}

// The answer comes from the control thread.
grpc::ServerUnaryReactor* AdminService::PartWith(grpc::CallbackServerContext* context,
                                                 LayoutChange::What what, v1::GiveUpReply* reply) {
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  backend_.control.Change(std::move(what), kPartingTimeout,
                          [reactor, reply](const absl::StatusOr<std::shared_ptr<const View>>& view) {
                            if (view.ok()) {
                              reply->set_layout_epoch((*view)->layout.epoch);
                              reply->set_cluster_id((*view)->layout.cluster_id);
                            }
                            reactor->Finish(ToGrpc(view.status()));
                          });
  return reactor;
}

}  // namespace gyre
