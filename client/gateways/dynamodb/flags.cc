// The table of flags, and the rules between them.
#include "client/gateways/dynamodb/flags.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <algorithm>

#include "client/common/dynamodb/description/stream.h"
#include "client/gateways/dynamodb/http/cors.h"
#include "client/gateways/dynamodb/item/error.h"

namespace gyre::dynamodb {
namespace {

constexpr char kDescription[] =
    "Serves DynamoDB's HTTP API, and stores the tables in a Gyre cluster. It is stateless, so you can "
    "run several.\n"
    "The access keys and the HTTPS certificate are reloaded when their files change.\n"
    "To move tables in or out, see gyre-dynamodb import --help and gyre-dynamodb export --help.";

void Describe(gateway::FlagTable& table, Flags& flags) {
  table.AddClusterFlags();
  table.AddText("--listen", "IP:PORT", "The address that applications connect to. Default: 127.0.0.1:8000.",
                [&flags](const std::string& given) { return flags.SetListen(given); });
  table.AddFile(
      "--access-keys", flags.access_keys,
      "Lines of ACCESS_KEY SECRET TABLES VERBS. Required with --cert. Without it, all requests are allowed.");
  table.AddFile("--https-cert", flags.https_certificate,
                "Serve HTTPS with this certificate and its intermediates.");
  table.AddFile("--https-key", flags.https_key, "The private key for --https-cert.");
  table.AddSwitch("--allow-insecure", flags.allow_insecure,
                  "Serve without access keys in spite of --cert, and at a non-loopback address even if "
                  "access keys or HTTPS are missing.");
  table.AddNumber(
      "--replicas", flags.replicas, 1, 8,
      "Replication factor of new tables, 1 to 8. Default: 3. With regions, tables are replicated like the "
      "catalog.");
  table.AddNumber("--stream-shards", flags.stream_shards, 1, 64,
                  "Number of shards in new streams, 1 to 64. Default: 4.");
  table.AddNumber(
      "--stream-shard-seconds", flags.stream_shard_seconds, 0, kShardSecondsMax,
      "In new streams, close each shard and start a child shard after this time, 0 to 14400; 0 means "
      "never. Default: 14400, as in DynamoDB.");
  table.AddResourceFlags();
  table.AddText(
      "--cors-origins", "ORIGIN,...",
      "Web origins allowed to call the gateway, such as https://shop.example, or * for all. Default: none.",
      [&flags](const std::string& given) {
        flags.cors_origins = absl::StrSplit(absl::AsciiStrToLower(given), ',');
        return std::ranges::all_of(flags.cors_origins, IsOrigin);
      });
  table.AddSwitch(
      "--store-settings-without-effect", flags.store_settings_without_effect,
      "Accept and report settings for encryption and point-in-time recovery. They have no effect.");
  table.AddSwitch(
      "--mend-indexes", flags.mend_indexes,
      "Instead of serving, resolve all pending transactions, repair every index from its table, and "
      "exit. Run it after a restore.");
  table.AddSwitch("--new-streams", flags.new_streams,
                  "With --mend-indexes, after data loss: replace each stream with a new one.");
  table.AddHelpFlags();
}

absl::Status CheckTogether(const Flags& flags) {
  if (flags.https_certificate.empty() != flags.https_key.empty())
    return absl::InvalidArgumentError("--https-cert and --https-key must be given together");
  if (flags.new_streams && !flags.mend_indexes)
    return absl::InvalidArgumentError("--new-streams needs --mend-indexes");
  if (flags.allow_insecure) return absl::OkStatus();
  if (!flags.cluster_tls.certificate.empty() && flags.access_keys.empty() && !flags.mend_indexes) {
    return absl::InvalidArgumentError(
        "every user of this machine would get the permissions of --cert, so the gateway needs --access-keys. "
        "If you trust them all, say so with --allow-insecure");
  }
  if (flags.listens_on_loopback() || (!flags.access_keys.empty() && !flags.https_key.empty()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      Join("other machines can reach ", flags.host,
           ", so the gateway needs --access-keys, --https-cert and --https-key. ",
           "If the network or a proxy protects it, say so with --allow-insecure"));
}

}  // namespace

absl::StatusOr<Flags> ParseFlags(std::span<const std::string> arguments) {
  Flags flags;
  gateway::FlagTable table("gyre-dynamodb", kDescription, flags);
  Describe(table, flags);
  if (absl::Status status = table.Parse(arguments); !status.ok()) return status;
  if (absl::Status status = CheckTogether(flags); !status.ok() && !flags.help) return status;
  return flags;
}

std::string Usage() {
  Flags unused;
  gateway::FlagTable table("gyre-dynamodb", kDescription, unused);
  Describe(table, unused);
  return table.Usage();
}

}  // namespace gyre::dynamodb
