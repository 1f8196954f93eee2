// Asks a connection who it is, and the permissions what that means for a call.
#include "server/rpc/base/access.h"

#include <google/protobuf/text_format.h>
#include <grpc/grpc_security_constants.h>
#include <string_view>
#include <utility>
#include <vector>

namespace gyre {
namespace {

absl::StatusOr<Principal> HolderOf(const grpc::AuthContext& caller) {
  const std::vector<grpc::string_ref> found = caller.FindPropertyValues(GRPC_PEER_URI_PROPERTY_NAME);
  std::vector<std::string_view> uris;
  uris.reserve(found.size());
  for (const grpc::string_ref& uri : found) uris.emplace_back(uri.data(), uri.size());
  return PrincipalOf(uris);
}

std::string NameOfHolder(const grpc::AuthContext& caller) {
  const absl::StatusOr<Principal> holder = HolderOf(caller);
  return holder.ok() ? ToString(*holder) : "";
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

// A reload first revokes, and then closes the connections that it knows. So one that is noted too late for
// that finds the revocation here.
absl::StatusOr<Principal> Access::TrackedHolderOf(const grpc::ServerContextBase& context) const {
  absl::StatusOr<Principal> holder = HolderOf(*context.auth_context());
  if (!holder.ok()) return holder;
  connections_->NoteHolder(AddressOfPeer(context.peer()), *holder);
  absl::Status status = permissions_->CheckNotRevoked(*holder);
  if (status.ok()) return holder;
  connections_->CloseThoseOf([&](const Principal& each) { return each == *holder; });
  return status;
}

void Access::Track(const grpc::ServerContextBase& context) const {
  if (permissions_ != nullptr) TrackedHolderOf(context).IgnoreError();
}

Access::Client Access::ClientOf(const grpc::ServerContextBase& context) const {
  if (permissions_ == nullptr) return {};
  absl::StatusOr<Principal> holder = TrackedHolderOf(context);
  if (holder.ok() && holder->role == Role::kAdmin) return {.name = std::move(holder->name), .is_admin = true};
  if (!holder.ok() || holder->role != Role::kClient) return {.rights = std::make_shared<const Rights>()};
  return {.rights = permissions_->Of(holder->name), .name = std::move(holder->name)};
}

absl::Status Access::MayManage(const grpc::ServerContextBase& context, const std::string& keyspace) const {
  const std::shared_ptr<const Rights> rights = RightsOf(context);
  if (rights == nullptr || rights->May(Verb::kManage, keyspace)) return absl::OkStatus();
  AuditRecord record = Identify(context);
  record.call = "manage";
  record.keyspace = keyspace;
  counters_->NoteDenied(record);
  return absl::PermissionDeniedError(record.caller + " may not call for keyspace \"" + keyspace +
                                     "\" to be created or dropped: use an admin's certificate, or have an "
                                     "operator give it the verb manage by security.permissions of the nodes");
}

absl::Status Access::SpeaksFor(const grpc::AuthContext& caller, NodeId node) const {
  if (permissions_ == nullptr) return absl::OkStatus();
  const absl::StatusOr<Principal> principal = HolderOf(caller);
  if (!principal.ok()) return principal.status();
  if (principal->role == Role::kNode && principal->node == node)
    return permissions_->CheckNotRevoked(*principal);
  return absl::PermissionDeniedError("the certificate belongs to " + ToString(*principal) +
                                     ", which claims to be node " + ToString(node));
}

bool Access::Answers(const grpc::ClientContext& context, NodeId node) const {
  return permissions_ == nullptr || SpeaksFor(*context.auth_context(), node).ok();
}

AuditRecord Access::Identify(const grpc::ServerContextBase& context) const {
  const std::string address = AddressOfPeer(context.peer());
  return {.caller = permissions_ == nullptr ? "" : NameOfHolder(*context.auth_context()),
          .address = address.substr(0, address.rfind(':'))};
}

void Access::LogChange(const grpc::ServerContextBase& context,
                       const google::protobuf::Message& request) const {
  AuditRecord record = Identify(context);
  record.event = AuditEvent::kChange;
  record.call = request.GetDescriptor()->name();
  record.request = InOneLine(request);
  counters_->audit.Add(std::move(record));
}

void Access::LogImpostor(const grpc::AuthContext& caller) const {
  counters_->NoteDenied({.caller = NameOfHolder(caller), .call = "speak for another node"});
}

}  // namespace gyre
