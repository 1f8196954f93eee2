// The table of flags, and the rules between them.
#include "client/dynamodb/flags.h"

#include <CLI/CLI.hpp>
#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <arpa/inet.h>
#include <array>

#include "client/dynamodb/description/stream.h"
#include "client/dynamodb/http/cors.h"
#include "client/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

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

// Parsing with `app` fills in `flags`.
void Describe(CLI::App& app, Flags& flags) {
  app.name("gyre-dynamodb")
      ->description(
          "Serves DynamoDB's HTTP API, and stores the tables in a Gyre cluster. It is stateless, so you can "
          "run several.\n"
          "The access keys and the HTTPS certificate are reloaded when their files change.\n"
          "To move tables in or out, see gyre-dynamodb import --help and gyre-dynamodb export --help.");
  app.set_help_flag();
  app.option_defaults()->take_last()->disable_flag_override();
  const auto text = [&](const char* name, const char* value, const char* help, auto set) {
    const auto take = [=](const std::string& given) {
      if (!set(given))
        throw CLI::ValidationError(Join(name, " takes ", value, ", and not ", Quoted(given), ". ", help));
    };
    app.add_option_function<std::string>(name, take, help)->type_name(value);
  };
  const auto file = [&](const char* name, std::string& path, const char* help) {
    text(name, "FILE", help, [&path](const std::string& given) { return !(path = given).empty(); });
  };
  const auto number = [&](const char* name, uint32_t& value, uint32_t least, uint32_t most,
                          const char* help) {
    text(name, "N", help, [=, &value](const std::string& given) {
      return absl::SimpleAtoi(given, &value) && least <= value && value <= most;
    });
  };
  text("--endpoints", "HOST:PORT,...", "Nodes to connect to. Default: 127.0.0.1:7400.",
       [&flags](const std::string& given) {
         flags.endpoints = absl::StrSplit(given, ',', absl::SkipEmpty());
         return !flags.endpoints.empty();
       });
  text("--region", "NAME", "The Gyre region to send requests to. Default: the first to respond.",
       [&flags](const std::string& given) { return !(flags.region = given).empty(); });
  file("--ca", flags.cluster_tls.ca, "The CA certificate of a cluster that uses TLS.");
  file("--cert", flags.cluster_tls.certificate, "The gateway's client certificate for that cluster.");
  file("--key", flags.cluster_tls.key, "The private key for --cert.");
  text("--listen", "IP:PORT", "The address that applications connect to. Default: 127.0.0.1:8000.",
       [&flags](const std::string& given) { return SetListen(given, flags); });
  file("--access-keys", flags.access_keys,
       "Lines of ACCESS_KEY SECRET TABLES VERBS. Without it, all requests are allowed.");
  file("--https-cert", flags.https_certificate, "Serve HTTPS with this certificate and its intermediates.");
  file("--https-key", flags.https_key, "The private key for --https-cert.");
  app.add_flag("--allow-insecure", flags.allow_insecure,
               "Allow a non-loopback address even if access keys or HTTPS are missing.");
  number("--replicas", flags.replicas, 1, 8,
         "Replication factor of new tables, 1 to 8. Default: 3. With regions, tables are replicated like the "
         "catalog.");
  number("--stream-shards", flags.stream_shards, 1, 64,
         "Number of shards in new streams, 1 to 64. Default: 4.");
  number("--stream-shard-seconds", flags.stream_shard_seconds, 0, kShardSecondsMax,
         "In new streams, close each shard and start a child shard after this time, 0 to 14400. DynamoDB "
         "uses about 14400. 0.4 gateways reject such tables. Default: 0, never.");
  number("--threads", flags.threads, 1, 64,
         "Event loops, 1 to 64. Default: half of the cores, and at most 4.");
  number("--connections", flags.connections, 1, 1'000'000,
         "Maximum open connections, 1 to 1000000. Default: 10000.");
  number("--memory-mib", flags.memory_mib, 128, 1'000'000,
         "Memory for requests and replies, 128 to 1000000. Default: 512.");
  text("--cors-origins", "ORIGIN,...",
       "Web origins allowed to call the gateway, such as https://shop.example, or * for all. Default: none.",
       [&flags](const std::string& given) {
         flags.cors_origins = absl::StrSplit(absl::AsciiStrToLower(given), ',');
         return std::ranges::all_of(flags.cors_origins, IsOrigin);
       });
  app.add_flag("--store-settings-without-effect", flags.store_settings_without_effect,
               "Accept and report settings for encryption and point-in-time recovery. They have no effect.");
  app.add_flag("--mend-indexes", flags.mend_indexes,
               "Instead of serving, resolve all pending transactions, repair every index from its table, and "
               "exit. Run it after a restore.");
  app.add_flag("--new-streams", flags.new_streams,
               "With --mend-indexes, after data loss: replace each stream with a new one.");
  app.add_flag("--version", flags.version, "Print the version.");
  app.add_flag("-h,--help", flags.help, "Show this help.");
}

absl::Status CheckTogether(const Flags& flags) {
  const TlsFiles& tls = flags.cluster_tls;
  if (tls.ca.empty() != tls.certificate.empty() || tls.ca.empty() != tls.key.empty())
    return absl::InvalidArgumentError("--ca, --cert and --key must be given together");
  if (flags.https_certificate.empty() != flags.https_key.empty())
    return absl::InvalidArgumentError("--https-cert and --https-key must be given together");
  if (flags.new_streams && !flags.mend_indexes)
    return absl::InvalidArgumentError("--new-streams needs --mend-indexes");
  const bool is_loopback = flags.host.starts_with("127.") || flags.host == "::1";
  if (is_loopback || flags.allow_insecure || (!flags.access_keys.empty() && !flags.https_key.empty()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      Join("other machines can reach ", flags.host,
           ", so the gateway needs --access-keys, --https-cert and --https-key. ",
           "If the network or a proxy protects it, say so with --allow-insecure"));
}

}  // namespace

absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments) {
  // The parser would take the next word as the value, or switch on --allow-insecure. No value may be empty.
  for (const std::string& argument : arguments) {
    if (argument.starts_with("--") && argument.find('=') == argument.size() - 1)
      return absl::InvalidArgumentError(
          Join(argument, " has an empty value (gyre-dynamodb --help lists the flags)"));
  }
  Flags flags;
  CLI::App app;
  Describe(app, flags);
  try {
    app.parse(std::vector(arguments.rbegin(), arguments.rend()));  // it takes them from the back
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(Join(error.what(), " (gyre-dynamodb --help lists the flags)"));
  }
  if (absl::Status status = CheckTogether(flags); !status.ok() && !flags.help) return status;
  return flags;
}

std::string Usage() {
  Flags unused;
  CLI::App app;
  Describe(app, unused);
  return app.help();
}

}  // namespace gyre::dynamodb
