// Takes names of certificates apart, and holds the table of roles and services.
#include "server/security/principal.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

namespace gyre {
namespace {

constexpr std::string_view kScheme = "gyre:";

struct RoleName {
  std::string_view name;
  Role role;
};
constexpr RoleName kRoles[] = {
    {"client", Role::kClient}, {"admin", Role::kAdmin}, {"node", Role::kNode}, {"backup", Role::kBackup}};

struct Service {
  std::string_view prefix;
  std::initializer_list<Role> roles;
};
const Service kServices[] = {
    // A backup needs the topology. It has no permissions, so each of its calls for data is denied by itself.
    {"/gyre.v1.Kv/", {Role::kClient, Role::kAdmin, Role::kBackup}},
    {"/gyre.v1.Admin/", {Role::kAdmin}},
    // These two ask for the verb "manage" themselves.
    {"/gyre.v1.Admin/CreateKeyspace", {Role::kClient}},
    {"/gyre.v1.Admin/DropKeyspace", {Role::kClient}},
    {"/gyre.v1.Admin/ClusterStatus", {Role::kBackup}},
    // Without this one, the status would call all nodes unreachable.
    {"/gyre.v1.Admin/NodeStats", {Role::kBackup}},
    {"/gyre.v1.Admin/Backup", {Role::kBackup}},
    {"/gyre.v1.Admin/NoteBackup", {Role::kBackup}},
    {"/gyre.v1.Peer/", {Role::kNode}},
    {"/grpc.health.v1.Health/", {Role::kClient, Role::kAdmin, Role::kNode, Role::kBackup}},
    // The newer one, too: only UNIMPLEMENTED makes a tool try the older, which gRPC 1.51 has.
    {"/grpc.reflection.v1.ServerReflection/", {Role::kClient, Role::kAdmin}},
    {"/grpc.reflection.v1alpha.ServerReflection/", {Role::kClient, Role::kAdmin}},
};

// ROLE and NAME, with `separator` between them.
std::optional<Principal> SplitPrincipal(std::string_view text, char separator) {
  const size_t end = std::min(text.find(separator), text.size());
  const std::string_view name = text.substr(std::min(end + 1, text.size()));
  for (const RoleName& role : kRoles) {
    if (role.name != text.substr(0, end) || !IsPrincipalName(name)) continue;
    Principal principal{.role = role.role, .name = std::string(name)};
    if (role.role != Role::kNode || (ParseNodeId(name, principal.node) && principal.node)) return principal;
  }
  return std::nullopt;
}

}  // namespace

bool IsPrincipalName(std::string_view text) {
  return !text.empty() && text.size() <= Principal::kNameBytesMax &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z') || ('0' <= c && c <= '9') || c == '.' ||
                  c == '_' || c == '-' || c == '@';
         });
}

std::string ToString(const Principal& principal) {
  for (const RoleName& role : kRoles) {
    if (role.role == principal.role) return std::string(role.name) + " " + principal.name;
  }
  return principal.name;
}

std::optional<Principal> ParsePrincipal(std::string_view text) { return SplitPrincipal(text, ' '); }

absl::StatusOr<Principal> PrincipalOf(std::span<const std::string_view> uris) {
  std::string_view own;
  for (const std::string_view uri : uris) {
    if (!uri.starts_with(kScheme)) continue;
    if (!own.empty()) {
      return absl::UnauthenticatedError(
          "the certificate carries two URIs gyre:ROLE:NAME, but may have only one");
    }
    own = uri;
  }
  if (own.empty()) {
    return absl::UnauthenticatedError(
        "the certificate carries no URI gyre:ROLE:NAME among its subject alternative names");
  }
  if (std::optional<Principal> principal = SplitPrincipal(own.substr(kScheme.size()), ':'))
    return *std::move(principal);
  return absl::UnauthenticatedError(
      "the certificate's URI that begins with gyre: must be gyre:client:NAME, gyre:admin:NAME, "
      "gyre:backup:NAME or gyre:node:ID, the ID sixteen hexadecimal digits");
}

absl::Status Authorize(const Principal& principal, std::string_view path) {
  for (const Service& service : kServices) {
    if (service.prefix.ends_with('/') ? !path.starts_with(service.prefix) : path != service.prefix) continue;
    if (std::find(service.roles.begin(), service.roles.end(), principal.role) != service.roles.end()) {
      return absl::OkStatus();
    }
  }
  return absl::PermissionDeniedError(ToString(principal) + " may not call " + std::string(path) +
                                     ": its certificate has another role");
}

}  // namespace gyre
