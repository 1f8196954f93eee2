// What the caller of one call may do beyond what its role says: which keyspaces, and in which node's name.
#pragma once

#include <absl/status/status.h>
#include <google/protobuf/message.h>
#include <grpcpp/grpcpp.h>
#include <string>

#include "server/security/permissions.h"
#include "server/security/principal.h"

namespace gyre {

class Access {
 public:
  // `permissions` is nullptr where nobody proves who it is, and everybody may do everything. It outlives
  // this.
  explicit Access(const CurrentPermissions* permissions) : permissions_(permissions) {}

  // What the caller may do now; nullptr: everything.
  std::shared_ptr<const Rights> RightsOf(const grpc::ServerContextBase& context) const {
    return ClientOf(context).rights;
  }
  struct Client {
    std::shared_ptr<const Rights> rights = {};
    std::string name = {};  // from its certificate, also an admin's; empty without TLS
  };
  Client ClientOf(const grpc::ServerContextBase& context) const;

  // Whether the caller may create and drop that keyspace: PERMISSION_DENIED, a sentence.
  absl::Status MayManage(const grpc::ServerContextBase& context, const std::string& keyspace) const;

  // Whether the caller may speak for that node: PERMISSION_DENIED, a sentence.
  absl::Status SpeaksFor(const grpc::AuthContext& caller, NodeId node) const;
  // The same of who answers a call of our own.
  bool Answers(const grpc::ClientContext& context, NodeId node) const;

  // Logs a call that changes the cluster: who ("admin alice", or the address where nobody proves who it is),
  // and what.
  void LogChange(const grpc::ServerContextBase& context, const google::protobuf::Message& request) const;

 private:
  const CurrentPermissions* permissions_;
};

// Logs a call that was refused for its caller's role, as a warning. The process writes at most ten such lines
// a second, so that a client cannot fill the disk. Thread-safe.
void LogRefusedCall(const absl::Status& refusal);

}  // namespace gyre
