// The operators' service: claiming this node's stop, and releasing the claim.
#include <utility>

#include "ring/node_names.h"
#include "server/rpc/admin/admin_service.h"
#include "server/rpc/base/status.h"

namespace gyre {
namespace {

// A node that came back with an empty disk has the address of a member, but another id.
grpc::ServerUnaryReactor* PassStopRequest(Backend& backend, grpc::CallbackServerContext* context,
                                          const std::string& node, StopRequest request) {
  if (node != ToString(backend.self)) {
    return Finished(context, absl::NotFoundError("this address belongs to " + NodeName(backend.self) +
                                                 ", and the request names another. Ask that node itself"));
  }
  grpc::ServerUnaryReactor* const reactor = context->DefaultReactor();
  backend.control.AskAboutStop(std::move(request),
                               [reactor](const absl::StatusOr<std::shared_ptr<const View>>& view) {
                                 reactor->Finish(ToGrpc(view.status()));
                               });
  return reactor;
}

}  // namespace

grpc::ServerUnaryReactor* AdminService::ClaimStop(grpc::CallbackServerContext* context,
                                                  const v1::ClaimStopRequest* request, v1::ClaimStopReply*) {
  constexpr uint64_t kLastsMsMax = WholeMillis(StopRequest::kLastsMax);
  if (!IsNodeName(request->holder())) {
    return Finished(context, absl::InvalidArgumentError("holder must be 1 to 64 letters, digits, '-', '_' or "
                                                        "'.', and begin with a letter or digit"));
  }
  if (request->lasts_ms() == 0 || request->lasts_ms() > kLastsMsMax) {
    return Finished(context,
                    absl::InvalidArgumentError("lasts_ms must be from 1 to " + std::to_string(kLastsMsMax)));
  }
  backend_.access.LogChange(*context, *request);
  return PassStopRequest(backend_, context, request->node(),
                         {.holder = request->holder(),
                          .lasts = Millis(static_cast<int64_t>(request->lasts_ms())),
                          .except = {request->except_keyspaces().begin(), request->except_keyspaces().end()},
                          .replaces = request->replaces()});
}

grpc::ServerUnaryReactor* AdminService::ReleaseStop(grpc::CallbackServerContext* context,
                                                    const v1::ReleaseStopRequest* request,
                                                    v1::ReleaseStopReply*) {
  backend_.access.LogChange(*context, *request);
  return PassStopRequest(backend_, context, request->node(), {.holder = request->holder(), .releases = true});
}

}  // namespace gyre
