// Credentials of channels to nodes, and what it means when one cannot be reached. Internal to the SDK:
// includes gRPC.
#pragma once

#include <absl/status/statusor.h>
#include <atomic>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <optional>
#include <string>

#include "gyre/types.h"
#include "proto/support/tls/kept_certificate.h"

namespace gyre {
inline namespace sdk_v1 {

class UnansweredHandshakes;

// How channels are secured; by default not at all.
struct Credentials {
  std::shared_ptr<grpc::ChannelCredentials> channel = grpc::InsecureChannelCredentials();
  std::optional<TlsFiles> tls;
  std::shared_ptr<const KeptCertificate::Current> certificate;  // with TLS; another one once it was replaced
  // With TLS: some node has accepted these credentials, or a copy of them.
  std::shared_ptr<std::atomic<bool>> accepted = {};
  std::shared_ptr<UnansweredHandshakes> handshakes = {};  // Set by ForOneNode.
};

// By what the files hold now. Where that does not fit together, as one of them is replaced before the other,
// it is what this process used of them before; and UNAUTHENTICATED, a sentence that names the file, where
// there was nothing before. FAILED_PRECONDITION in a forked process that has lost gRPC's threads (forks.h).
// Reads three files. Threads: any.
absl::StatusOr<Credentials> MakeCredentials(const std::optional<TlsFiles>& tls);

// The same credentials for the channel to one node, whose handshakes they note.
Credentials ForOneNode(Credentials credentials);
// The node has answered, so it has accepted the last handshake.
void NoteAccepted(const Credentials& credentials);

// Why the first call to a node failed, as a sentence: DEADLINE_EXCEEDED when it was silent, UNAUTHENTICATED
// or PERMISSION_DENIED when one of both ends refused the other's certificate, else UNAVAILABLE. A refusal
// within the handshake is recognised only with credentials from ForOneNode.
absl::Status NotReached(const std::string& address, const Credentials& credentials,
                        const grpc::Status& status);

}  // namespace sdk_v1
}  // namespace gyre
