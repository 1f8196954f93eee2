// Asks a connection who it is, and the permissions what that means for a call.
#include "server/rpc/base/access.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <chrono>
#include <google/protobuf/text_format.h>
#include <grpc/grpc_security_constants.h>
#include <spdlog/spdlog.h>
#include <string_view>
#include <vector>

#include "proto/support/line_budget.h"
#include "server/rpc/base/status.h"

namespace gyre {
namespace {

absl::StatusOr<Principal> Identify(const grpc::AuthContext& caller) {
  const std::vector<grpc::string_ref> found = caller.FindPropertyValues(GRPC_PEER_URI_PROPERTY_NAME);
  std::vector<std::string_view> uris;
  uris.reserve(found.size());
  for (const grpc::string_ref& uri : found) uris.emplace_back(uri.data(), uri.size());
  return PrincipalOf(uris);
}

// Newer versions of Protobuf put a marker and random spaces into ShortDebugString, which would spoil the log.
std::string InOneLine(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (printer.PrintToString(message, &text) && text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace

Access::Client Access::ClientOf(const grpc::ServerContextBase& context) const {
  if (permissions_ == nullptr) return {};
  absl::StatusOr<Principal> principal = Identify(*context.auth_context());
  if (!principal.ok()) return {.rights = std::make_shared<const Rights>()};
  return {principal->role == Role::kAdmin ? nullptr : permissions_->Of(principal->name),
          std::move(principal->name)};
}

absl::Status Access::MayManage(const grpc::ServerContextBase& context, const std::string& keyspace) const {
  const std::shared_ptr<const Rights> rights = RightsOf(context);
  if (rights == nullptr || rights->May(Verb::kManage, keyspace)) return absl::OkStatus();
  const absl::StatusOr<Principal> principal = Identify(*context.auth_context());
  if (!principal.ok()) return principal.status();
  return absl::PermissionDeniedError(ToString(*principal) + " may not call for keyspace \"" + keyspace +
                                     "\" to be created or dropped: use an admin's certificate, or have an "
                                     "operator give it the verb manage by security.permissions of the nodes");
}

absl::Status Access::SpeaksFor(const grpc::AuthContext& caller, NodeId node) const {
  if (permissions_ == nullptr) return absl::OkStatus();
  const absl::StatusOr<Principal> principal = Identify(caller);
  if (!principal.ok()) return principal.status();
  if (principal->role == Role::kNode && principal->node == node) return absl::OkStatus();
  return absl::PermissionDeniedError("the certificate belongs to " + ToString(*principal) +
                                     ", which claims to be node " + ToString(node));
}

bool Access::Answers(const grpc::ClientContext& context, NodeId node) const {
  return permissions_ == nullptr || SpeaksFor(*context.auth_context(), node).ok();
}

void Access::LogChange(const grpc::ServerContextBase& context,
                       const google::protobuf::Message& request) const {
  std::string who = context.peer();
  if (permissions_ != nullptr) {
    const absl::StatusOr<Principal> principal = Identify(*context.auth_context());
    if (principal.ok()) who = ToString(*principal) + " at " + who;
  }
  spdlog::info("{}: {} {}", who, request.GetDescriptor()->name(), BoundedMessage(InOneLine(request)));
}

void LogRefusedCall(const absl::Status& refusal) {
  struct SharedBudget {
    absl::Mutex mutex;
    LineBudget lines ABSL_GUARDED_BY(mutex){10};
  };
  static auto* const budget = new SharedBudget;  // gRPC's threads may still call while the process exits
  const absl::MutexLock lock(&budget->mutex);
  const absl::Duration uptime = absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
  if (!budget->lines.Take(absl::UnixEpoch() + uptime)) return;
  // The message quotes a method or a keyspace, with which the caller could forge a line.
  std::string text = BoundedMessage({refusal.message().data(), refusal.message().size()});
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
  spdlog::warn("a call was refused: {}", text);
}

}  // namespace gyre
