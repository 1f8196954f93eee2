// Mutual TLS by files that may be replaced.
#include "client/sdk/base/credentials.h"

#include <absl/synchronization/mutex.h>
#include <array>
#include <chrono>
#include <ctime>
#include <grpcpp/security/tls_credentials_options.h>
#include <map>
#include <mutex>
#include <string_view>
#include <vector>

#include "client/sdk/base/forks.h"
#include "proto/support/tls/openssl_exit.h"

namespace gyre {
inline namespace sdk_v1 {

// Counts the handshakes in which one node has shown a valid certificate, since it last answered. Thread-safe.
class UnansweredHandshakes {
 public:
  void Add() { Set(InARow() + 1); }
  void Clear() { Set(0); }
  // gRPC reconnects about once a second, so a longer pause ends the row.
  int InARow() {
    const absl::MutexLock lock(&mutex_);
    return std::chrono::steady_clock::now() - last_ < std::chrono::seconds(3) ? count_ : 0;
  }

 private:
  void Set(int count) {
    const absl::MutexLock lock(&mutex_);
    count_ = count;
    last_ = std::chrono::steady_clock::now();
  }

  absl::Mutex mutex_;
  int count_ ABSL_GUARDED_BY(mutex_) = 0;
  std::chrono::steady_clock::time_point last_ ABSL_GUARDED_BY(mutex_);
};

namespace {

// What this process uses of each set of files. Of the process and not of a client, as operators' calls each
// make a connection of their own. Never destroyed, for threads may ask while the process ends.
absl::StatusOr<std::shared_ptr<const KeptCertificate::Current>> InUse(const CertificateFiles& files) {
  constexpr size_t kSetsMax = 64;
  static std::mutex& mutex = *new std::mutex;
  static auto& sets = *new std::map<std::array<std::string, 3>, KeptCertificate>;
  const std::lock_guard lock(mutex);
  const std::array paths = {files.ca, files.certificate, files.key};
  if (sets.size() == kSetsMax && !sets.contains(paths)) sets.erase(sets.begin());
  const auto check = [files](const CertificatePem& pem) {
    return CheckCertificate(files, pem, CertificateUse::kClient);
  };
  KeptCertificate& kept = sets.try_emplace(paths, files, check).first->second;
  kept.Look();
  if (kept.current() == nullptr) return kept.refusal();
  return kept.current();
}

void SetCertificates(const CertificatePem& pem, grpc::experimental::TlsChannelCredentialsOptions& options) {
  options.set_certificate_provider(std::make_shared<grpc::experimental::StaticDataCertificateProvider>(
      pem.ca, std::vector<grpc::experimental::IdentityKeyCertPair>{{pem.key, pem.certificate}}));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
}

// gRPC calls it once the node's chain is verified. It replaces gRPC's check of the host name, so it must make
// that check itself.
class NotingVerifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  using Check = grpc::experimental::TlsCustomVerificationCheckRequest;
  explicit NotingVerifier(std::shared_ptr<UnansweredHandshakes> handshakes)
      : handshakes_(std::move(handshakes)) {}

  bool Verify(Check* check, std::function<void(grpc::Status)> done, grpc::Status* verdict) override {
    handshakes_->Add();
    return host_name_.Verify(check, std::move(done), verdict);
  }
  void Cancel(Check* check) override { host_name_.Cancel(check); }

 private:
  const std::shared_ptr<UnansweredHandshakes> handshakes_;
  grpc::experimental::HostNameCertificateVerifier host_name_;
};

bool Says(const std::string& message, std::string_view words) { return message.contains(words); }

// A forwarder whose node is down closes the socket, too, and gRPC has the same words for both. But it shows
// no certificate first. A node that dies or starts at that moment does, so once the credentials have worked,
// one handshake proves nothing.
bool FollowsHandshake(const Credentials& credentials) {
  return credentials.handshakes != nullptr &&
         credentials.handshakes->InARow() >= (*credentials.accepted ? 4 : 1);
}

}  // namespace

absl::StatusOr<Credentials> MakeCredentials(const std::optional<TlsFiles>& tls) {
  if (absl::Status may = GrpcMayBeUsed(); !may.ok()) return may;
  if (!tls) return Credentials{};
  SkipOpenSslCleanupAtExit();
  const auto current = InUse({.ca = tls->ca, .certificate = tls->certificate, .key = tls->key});
  if (!current.ok()) return current.status();
  grpc::experimental::TlsChannelCredentialsOptions options;
  SetCertificates((*current)->pem, options);
  return Credentials{.channel = grpc::experimental::TlsCredentials(options),
                     .tls = tls,
                     .certificate = *current,
                     .accepted = std::make_shared<std::atomic<bool>>(false)};
}

Credentials ForOneNode(Credentials credentials) {
  if (credentials.certificate == nullptr) return credentials;
  credentials.handshakes = std::make_shared<UnansweredHandshakes>();
  grpc::experimental::TlsChannelCredentialsOptions options;
  SetCertificates(credentials.certificate->pem, options);
  options.set_certificate_verifier(NotingVerifier::Create<NotingVerifier>(credentials.handshakes));
  credentials.channel = grpc::experimental::TlsCredentials(options);
  return credentials;
}

void NoteAccepted(const Credentials& credentials) {
  if (credentials.handshakes == nullptr) return;
  credentials.handshakes->Clear();
  *credentials.accepted = true;
}

absl::Status NotReached(const std::string& address, const Credentials& credentials,
                        const grpc::Status& status) {
  const std::string& why = status.error_message();
  switch (status.error_code()) {
    case grpc::StatusCode::DEADLINE_EXCEEDED:
      return absl::DeadlineExceededError("node " + address + " did not answer in time");
    case grpc::StatusCode::UNAUTHENTICATED:
      return absl::UnauthenticatedError("node " + address + " refused this client: " + why);
    case grpc::StatusCode::PERMISSION_DENIED:
      return absl::PermissionDeniedError("node " + address + " refused this client: " + why);
    case grpc::StatusCode::UNIMPLEMENTED:
      return absl::UnavailableError("node " + address +
                                    " cannot be reached: that port does not serve clients, and is probably "
                                    "the peer port. Use the port of listen.client, 7400 by default" +
                                    (why.empty() ? "" : " (" + why + ")"));
    default:
      break;
  }
  // UNAVAILABLE, because it may pass: a cached DNS answer can lead to an address that another node has taken.
  if (Says(why, "Hostname Verification Check failed")) {
    return absl::UnavailableError("node " + address +
                                  " cannot be reached: its certificate does not list that host name. Connect "
                                  "by a name in the certificate, or issue one that includes this name");
  }
  // gRPC says in words only what failed. With TLS 1.3 the node judges after this side is done with the
  // handshake, and closes the connection before its first byte.
  if (Says(why, "handshake failed")) {
    return absl::UnauthenticatedError(
        "node " + address + " is not trusted, or its certificate has expired or names another host: " + why);
  }
  const bool closed_at_once = Says(why, "failed to connect") && Says(why, "Socket closed");
  if (closed_at_once && FollowsHandshake(credentials)) {
    if (credentials.certificate->facts.expires_s <= std::time(nullptr)) {
      return absl::UnauthenticatedError("node " + address + " refused this client, because the certificate " +
                                        credentials.tls->certificate + " or its CA has expired; renew it");
    }
    return absl::UnauthenticatedError("node " + address +
                                      " closed the connection after the handshake: it does not trust this "
                                      "client's certificate (" +
                                      why + ")");
  }
  return absl::UnavailableError("node " + address + " cannot be reached: " + why +
                                (closed_at_once && !credentials.tls
                                     ? "; if it serves with TLS, the client needs certificates, too"
                                     : ""));
}

}  // namespace sdk_v1
}  // namespace gyre
