// A TLS handshake that only looks at the node's certificate.
#include "client/cli/base/expired_certificate.h"

#include <absl/cleanup/cleanup.h>
#include <absl/time/civil_time.h>
#include <absl/time/time.h>
#include <algorithm>
#include <csignal>
#include <memory>
#include <netdb.h>
#include <openssl/ssl.h>
#include <optional>
#include <span>
#include <sys/socket.h>
#include <unistd.h>

namespace gyre::cli {
namespace {

constexpr size_t kProbedEndpointsMax = 3;

// Returns a socket, or -1.
int ConnectBriefly(const std::string& endpoint) {
  const size_t colon = endpoint.rfind(':');
  if (colon == std::string::npos) return -1;
  const std::string host =
      endpoint.starts_with('[') ? endpoint.substr(1, colon - 2) : endpoint.substr(0, colon);
  const addrinfo hints = {.ai_socktype = SOCK_STREAM};
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), endpoint.c_str() + colon + 1, &hints, &found) != 0) return -1;
  const absl::Cleanup release = [found] { freeaddrinfo(found); };
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    const int connection = socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection < 0) continue;
    const timeval patience = {.tv_sec = 1};
    setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (connect(connection, each->ai_addr, each->ai_addrlen) == 0) return connection;
    close(connection);
  }
  return -1;
}

// When the certificate that `endpoint` shows has expired, or nullopt if it has not.
std::optional<absl::CivilSecond> PastExpiryAt(const std::string& endpoint) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  const std::unique_ptr<SSL, void (*)(SSL*)> tls(context ? SSL_new(context.get()) : nullptr, SSL_free);
  const int connection = tls ? ConnectBriefly(endpoint) : -1;
  if (connection < 0) return std::nullopt;
  const auto handler = std::signal(SIGPIPE, SIG_IGN);
  SSL_set_fd(tls.get(), connection);
  SSL_connect(tls.get());  // The node refuses a client without a certificate, but has shown its own by then.
  std::signal(SIGPIPE, handler);
  close(connection);

  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(tls.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const ASN1_TIME* const end = X509_get0_notAfter(sk_X509_value(chain, i));
    if (tm time = {}; X509_cmp_current_time(end) < 0 && ASN1_TIME_to_tm(end, &time) == 1)
      return absl::ToCivilSecond(absl::FromTM(time, absl::UTCTimeZone()), absl::UTCTimeZone());
  }
  return std::nullopt;
}

}  // namespace

std::string DescribeExpiredCertificate(const std::vector<std::string>& endpoints) {
  for (const std::string& endpoint :
       std::span(endpoints).first(std::min(endpoints.size(), kProbedEndpointsMax))) {
    if (const std::optional<absl::CivilSecond> expiry = PastExpiryAt(endpoint)) {
      return "the certificate of node " + endpoint + " expired at " + absl::FormatCivilTime(*expiry) +
             "Z: renew it, as in docs/operating/security.md";
    }
  }
  return "";
}

}  // namespace gyre::cli
