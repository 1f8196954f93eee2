// The operators' service: giving up nodes, and taking over a cluster that has lost its majority.
#include <algorithm>
#include <utility>

#include "server/core/layout/losses.h"
#include "server/rpc/admin/admin_service.h"
#include "server/rpc/admin/cluster_status.h"
#include "server/rpc/admin/convert_plan.h"
#include "server/rpc/base/status.h"

namespace gyre {
namespace {

// Long enough for a node that has just lost its store to take part in a unanimous round.
constexpr Duration kPartingTimeout = Seconds(10);

void FromFarewell(const Farewell& from, v1::GiveUpReply& to) {
  for (const NodeId node : from.given_up) to.add_given_up(ToString(node));
  for (const Farewell::Loss& loss : from.loss) to.add_loss(loss.sentence);
  for (const std::string& warning : from.warnings) to.add_warnings(warning);
}

void FromRecorded(const Layout& from, v1::GiveUpReply& to) {
  to.set_layout_epoch(from.epoch);
  to.set_cluster_id(from.cluster_id);
}

}  // namespace

// The loss is computed over all ranges of the ring, which is no work for a thread of gRPC.
grpc::ServerUnaryReactor* AdminService::GiveUp(grpc::CallbackServerContext* context,
                                               const v1::GiveUpRequest* request, v1::GiveUpReply* reply) {
  if (request->apply()) backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  const absl::StatusOr<std::vector<NodeId>> nodes =
      ToNodes(layouts, *backend_.state.known(), request->nodes());
  if (!nodes.ok()) return Finished(context, nodes.status());
  return OnPlanner(context,
                   [this, layouts, nodes = *nodes, request, reply](grpc::ServerUnaryReactor* reactor) {
                     const absl::StatusOr<Farewell> farewell =
                         PlanGiveUp(layouts, nodes, SettledStatisticsOf(backend_.outlook()));
                     if (farewell.ok()) FromFarewell(*farewell, *reply);
                     if (!farewell.ok() || !request->apply())
                       return reactor->Finish(ToGrpc(farewell.status()));
                     PartWith(reactor, LayoutChange::GiveUp{nodes}, reply);
                   });
}

grpc::ServerUnaryReactor* AdminService::TakeOver(grpc::CallbackServerContext* context,
                                                 const v1::TakeOverRequest* request, v1::GiveUpReply* reply) {
  if (request->apply()) backend_.access.LogChange(*context, *request);
  const Layouts layouts = backend_.state.layouts();
  if (layouts.view == nullptr) return Finished(context, NotFormed());
  const absl::StatusOr<std::vector<NodeId>> kept = ToNodes(layouts, *backend_.state.known(), request->keep());
  if (!kept.ok()) return Finished(context, kept.status());
  return OnPlanner(context, [this, layouts, kept = *kept, request, reply](grpc::ServerUnaryReactor* reactor) {
    const absl::StatusOr<Farewell> farewell =
        PlanTakeOver(layouts, kept, SettledStatisticsOf(backend_.outlook()));
    if (!farewell.ok()) return reactor->Finish(ToGrpc(farewell.status()));
    FromFarewell(*farewell, *reply);
    for (const NodeId node : kept) reply->add_kept(ToString(node));
    if (!request->apply()) return reactor->Finish(grpc::Status::OK);
    // An answer may have been lost: the same take-over is not made twice.
    const Layout& layout = layouts.view->layout;
    const bool made = !layout.former_ids.empty() && farewell->given_up.empty() && layout.voters == kept;
    if (!made || backend_.state.standing().taking_over)
      return PartWith(reactor, LayoutChange::TakeOver{kept}, reply);
    FromRecorded(layout, *reply);
    reactor->Finish(grpc::Status::OK);
  });
}

// The answer comes from the control thread.
void AdminService::PartWith(grpc::ServerUnaryReactor* reactor, LayoutChange::What what,
                            v1::GiveUpReply* reply) {
  backend_.control.Change(std::move(what), kPartingTimeout,
                          [reactor, reply](const absl::StatusOr<std::shared_ptr<const View>>& view) {
                            if (view.ok()) FromRecorded((*view)->layout, *reply);
                            reactor->Finish(ToGrpc(view.status()));
                          });
}

}  // namespace gyre
