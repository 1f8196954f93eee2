// What the caller of one call may do beyond what its role says: which keyspaces, and in which node's name.
#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message.h>
#include <grpcpp/grpcpp.h>
#include <string>

#include "server/entry/rpc_counters.h"
#include "server/rpc/base/connections.h"
#include "server/security/permissions.h"
#include "server/security/principal.h"

namespace gyre {

class Access {
 public:
  // `permissions` is nullptr where nobody proves who it is, and everybody may do everything. The arguments
  // must outlive this.
  Access(const CurrentPermissions* permissions, Connections& connections, RpcCounters& counters)
      : permissions_(permissions), connections_(&connections), counters_(&counters) {}

  // Notes who holds the call's connection, so that a revocation closes it. ClientOf does that, too.
  void Track(const grpc::ServerContextBase& context) const;

  // What the caller may do now; nullptr: everything.
  std::shared_ptr<const Rights> RightsOf(const grpc::ServerContextBase& context) const {
    return ClientOf(context).rights;
  }
  struct Client {
    std::shared_ptr<const Rights> rights = {};
    std::string name = {};  // from its certificate, also an admin's; empty without TLS
    bool is_admin = false;
  };
  Client ClientOf(const grpc::ServerContextBase& context) const;

  // Whether the caller may create and drop that keyspace: PERMISSION_DENIED, which is audited.
  absl::Status MayManage(const grpc::ServerContextBase& context, const std::string& keyspace) const;

  // Whether the caller may speak for that node: PERMISSION_DENIED, a sentence.
  absl::Status SpeaksFor(const grpc::AuthContext& caller, NodeId node) const;
  // The same of who answers a call of our own.
  bool Answers(const grpc::ClientContext& context, NodeId node) const;

  // An audit record with only the caller and its address.
  AuditRecord Identify(const grpc::ServerContextBase& context) const;
  // Audits a call that changes the cluster.
  void LogChange(const grpc::ServerContextBase& context, const google::protobuf::Message& request) const;
  // Audits a call that SpeaksFor has denied.
  void LogImpostor(const grpc::AuthContext& caller) const;

 private:
  // UNAUTHENTICATED if its certificate names nobody, or is revoked. REQUIRES: permissions_ != nullptr.
  absl::StatusOr<Principal> TrackedHolderOf(const grpc::ServerContextBase& context) const;

  const CurrentPermissions* permissions_;
  Connections* connections_;
  RpcCounters* counters_;
};

}  // namespace gyre
