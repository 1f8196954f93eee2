// The table of flags.
#include "client/gateways/http/flags.h"

#include "client/common/notation/notation.h"
#include "client/gateways/base/strings.h"
#include "client/gateways/http/request.h"
#include "proto/support/numbers/number_input.h"

namespace gyre::http {
namespace {

constexpr char kDescription[] =
    "Serves a Gyre cluster's keys over HTTP, with the failover and retries of the C++ SDK. Run one beside "
    "each "
    "application. Every local process that can connect gets the gateway's permissions.";

constexpr uint16_t kDefaultPort = 7480;
// The packaged unit opens this directory only to the group gyre-http.
constexpr char kDefaultSocket[] = "/run/gyre-http/socket";

void Describe(gateway::FlagTable& table, Flags& flags) {
  table.AddClusterFlags();
  table.AddText("--listen", "IP:PORT|unix:PATH",
                "A loopback address, which every local user can reach, or a Unix socket. Default: "
                "unix:/run/gyre-http/socket with --cert, and otherwise 127.0.0.1:7480.",
                [&flags](const std::string& given) {
                  const bool is_path = given.starts_with("unix:");
                  flags.unix_socket = is_path ? given.substr(5) : "";
                  return is_path ? !flags.unix_socket.empty() : flags.SetListen(given);
                });
  table.AddText("--metrics-listen", "IP:PORT",
                "A further address, which serves only the metrics and the health check. Other machines may "
                "reach it. Default: none.",
                [&flags](const std::string& given) { return flags.metrics_address.SetListen(given); });
  table.AddText("--timeout", "DURATION",
                "The timeout of requests that set none, from 1ms to 1m. Default: 5s.",
                [&flags](const std::string& given) {
                  flags.timeout = ParseDuration(given).value_or(std::chrono::milliseconds(0));
                  return flags.timeout.count() > 0 && flags.timeout <= kTimeoutMax;
                });
  table.AddResourceFlags();
  table.AddHelpFlags();
}

}  // namespace

absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments) {
  Flags flags;
  gateway::FlagTable table("gyre-http", kDescription, flags);
  Describe(table, flags);
  if (absl::Status status = table.Parse(arguments); !status.ok()) return status;
  if (flags.port == 0 && flags.unix_socket.empty()) {
    flags.port = kDefaultPort;
    if (!flags.cluster_tls.certificate.empty()) flags.unix_socket = kDefaultSocket;
  }
  if (flags.help || !flags.unix_socket.empty() || flags.listens_on_loopback()) return flags;
  return absl::InvalidArgumentError(
      gateway::Join("other machines can reach ", flags.host,
                    ", but the gateway authenticates nobody, and orders only its own "
                    "writes. Run one on each application's machine, with --listen 127.0.0.1:",
                    flags.port));
}

std::string Usage() {
  Flags unused;
  gateway::FlagTable table("gyre-http", kDescription, unused);
  Describe(table, unused);
  return table.Usage();
}

}  // namespace gyre::http
