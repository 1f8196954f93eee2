// The table of flags, and the rules between them.
#include "client/dynamodb/flags.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <functional>

#include "client/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

struct Flag {
  std::string_view name;
  std::string_view value;  // empty: it takes none
  std::string_view help;
  std::function<bool(const std::string&, Flags&)> set;
};

auto TextIn(std::string Flags::*member) {
  return [member](const std::string& text, Flags& flags) { return !(flags.*member = text).empty(); };
}
auto FileOfCluster(std::string TlsFiles::*member) {
  return
      [member](const std::string& text, Flags& flags) { return !(flags.cluster_tls.*member = text).empty(); };
}
auto NumberIn(uint32_t Flags::*member, uint32_t least, uint32_t most) {
  return [=](const std::string& text, Flags& flags) {
    return absl::SimpleAtoi(text, &(flags.*member)) && flags.*member >= least && flags.*member <= most;
  };
}
auto Switch(bool Flags::*member) {
  return [member](const std::string&, Flags& flags) { return flags.*member = true; };
}

bool SetEndpoints(const std::string& text, Flags& flags) {
  flags.endpoints = absl::StrSplit(text, ',', absl::SkipEmpty());
  return !flags.endpoints.empty();
}

bool SetListen(const std::string& text, Flags& flags) {
  const size_t colon = text.rfind(':');
  uint32_t port = 0;
  if (colon == std::string::npos || !absl::SimpleAtoi(text.substr(colon + 1), &port) || port == 0 ||
      port > UINT16_MAX)
    return false;
  flags.port = static_cast<uint16_t>(port);
  const bool is_v6 = text.starts_with('[') && text[colon - 1] == ']';
  flags.host = is_v6 ? text.substr(1, colon - 2) : text.substr(0, colon);
  if (flags.host == "localhost") flags.host = "127.0.0.1";
  std::array<char, sizeof(in6_addr)> address;
  return inet_pton(is_v6 ? AF_INET6 : AF_INET, flags.host.c_str(), address.data()) == 1;
}

const std::vector<Flag>& AllFlags() {
  static const std::vector<Flag> kFlags = {
      {"--endpoints", "HOST:PORT,...", "Any nodes of the cluster. Default: 127.0.0.1:7400.", SetEndpoints},
      {"--ca", "FILE", "The authority of a cluster with TLS.", FileOfCluster(&TlsFiles::ca)},
      {"--cert", "FILE", "The front's certificate as a client of that cluster.",
       FileOfCluster(&TlsFiles::certificate)},
      {"--key", "FILE", "The key of that certificate.", FileOfCluster(&TlsFiles::key)},
      {"--listen", "IP:PORT", "Where applications reach the front. Default: 127.0.0.1:8000.", SetListen},
      {"--access-keys", "FILE",
       "Lines of ACCESS_KEY SECRET TABLES VERBS. Without it, anybody may do anything.",
       TextIn(&Flags::access_keys)},
      {"--https-cert", "FILE", "Serve HTTPS with this certificate and its intermediates.",
       TextIn(&Flags::https_certificate)},
      {"--https-key", "FILE", "The key of that certificate.", TextIn(&Flags::https_key)},
      {"--allow-insecure", "", "Listen beyond loopback although access keys or HTTPS are missing.",
       Switch(&Flags::allow_insecure)},
      {"--replicas", "N", "Copies of the tables that this front creates, 1 to 8. Default: 3.",
       NumberIn(&Flags::replicas, 1, 8)},
      {"--threads", "N", "Event loops, 1 to 64. Default: half of the cores, and at most 4.",
       NumberIn(&Flags::threads, 1, 64)},
      {"--connections", "N", "The most that may be open, 1 to 1000000. Default: 10000.",
       NumberIn(&Flags::connections, 1, 1'000'000)},
      {"--memory-mib", "N", "For requests and replies, 128 to 1000000. Default: 512.",
       NumberIn(&Flags::memory_mib, 128, 1'000'000)},
      {"--mend-indexes", "",
       "Do not serve: make every index agree with its table, and exit. Run it after a restore.",
       Switch(&Flags::mend_indexes)},
      {"--version", "", "Print the version.", Switch(&Flags::version)},
      {"--help", "", "Print this.", Switch(&Flags::help)}};
  return kFlags;
}

absl::Status CheckTogether(const Flags& flags) {
  const TlsFiles& tls = flags.cluster_tls;
  if (tls.ca.empty() != tls.certificate.empty() || tls.ca.empty() != tls.key.empty())
    return absl::InvalidArgumentError("--ca, --cert and --key must be given together");
  if (flags.https_certificate.empty() != flags.https_key.empty())
    return absl::InvalidArgumentError("--https-cert and --https-key must be given together");
  const bool is_loopback = flags.host.starts_with("127.") || flags.host == "::1";
  if (is_loopback || flags.allow_insecure || (!flags.access_keys.empty() && !flags.https_key.empty()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      Join("other machines can reach ", flags.host,
           ", so the front needs --access-keys, --https-cert and --https-key. ",
           "If the network or a proxy protects it, say so with --allow-insecure"));
}

}  // namespace

absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments) {
  Flags flags;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const size_t equals = arguments[i].find('=');
    const std::string name = arguments[i] == "-h" ? "--help" : arguments[i].substr(0, equals);
    const auto flag = std::ranges::find(AllFlags(), name, &Flag::name);
    if (flag == AllFlags().end())
      return absl::InvalidArgumentError(Join("there is no flag ", name, "; gyre-dynamodb --help lists them"));
    if (flag->value.empty() && equals != std::string::npos)
      return absl::InvalidArgumentError(Join(name, " takes no value"));
    std::string value = equals == std::string::npos ? "" : arguments[i].substr(equals + 1);
    if (!flag->value.empty() && equals == std::string::npos && i + 1 < arguments.size())
      value = arguments[++i];
    if (!flag->set(value, flags))
      return absl::InvalidArgumentError(
          Join(name, " takes ", flag->value, ", and not ", Quoted(value), ". ", flag->help));
  }
  if (absl::Status status = CheckTogether(flags); !status.ok() && !flags.help) return status;
  return flags;
}

std::string Usage() {
  std::string text =
      "usage: gyre-dynamodb [FLAG...]\n\nServes DynamoDB's HTTP API, and keeps the tables in a Gyre cluster. "
      "It keeps no data itself, so several may run.\n"
      "The access keys and the HTTPS certificate are read again when their files change.\n\n";
  for (const Flag& flag : AllFlags())
    text += Join("  ", flag.name, flag.value.empty() ? "" : " ", flag.value, "\n      ", flag.help, "\n");
  return text;
}

}  // namespace gyre::dynamodb
