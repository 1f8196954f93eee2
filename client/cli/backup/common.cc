// Options and texts of the commands for backups.
#include "client/cli/backup/common.h"

#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "client/cli/base/options.h"
#include "proto/support/numbers/number_text.h"

namespace gyre::cli {

backup::ClusterAccess AccessOf(const Session& session) {
  return {session.endpoints, session.timeout, session.tls, session.region};
}

backup::Progress ShowOn(ProgressLine& line) {
  return [&line](const char* doing, uint64_t done, uint64_t total) { line.Show(doing, done, total); };
}

std::unique_ptr<backup::ObjectStore> OpenOrFail(Session& session, const std::string& location,
                                                const PassphraseFlags& passphrase, bool create) {
  const absl::StatusOr<backup::Unlocking> unlocking = UnlockingOf(session, passphrase);
  absl::StatusOr<std::unique_ptr<backup::ObjectStore>> store =
      unlocking.ok() ? backup::OpenRepository(location, create, *unlocking) : unlocking.status();
  if (!store.ok()) {
    session.Fail(store.status(), Effect::kRead);
    return nullptr;
  }
  for (const std::string& warning : (*store)->warnings()) session.Note(warning);
  return *std::move(store);
}

void AddLocation(CLI::App& command, std::string& location, PassphraseFlags& passphrase) {
  command.add_option("DIR", location, "The backup repository: a directory, or s3://BUCKET/PREFIX")
      ->required()
      ->check(NotEmpty());
  AddPassphrase(command, passphrase);
}

void AddDuration(CLI::App& command, const std::string& flag, std::optional<uint64_t>& ms,
                 const std::string& help) {
  const auto take = [flag, &ms](const std::string& text) {
    const auto duration = ParseDuration(text);
    if (!duration) throw CLI::ValidationError(flag, "must be like 30s, 5m, 1h or 7d");
    ms = duration->count();
  };
  command.add_option_function<std::string>(flag, take, help)->type_name("DURATION");
}

std::optional<uint64_t> ParseMoment(std::string text) {
  constexpr size_t kDayLength = 10;
  if (text.size() > kDayLength && text[kDayLength] == ' ') text[kDayLength] = 'T';
  const std::pair<const char*, absl::Duration> forms[] = {{"", absl::Hours(24)},
                                                          {"T%H:%M", absl::Minutes(1)},
                                                          {"T%H:%M:%S", absl::Seconds(1)},
                                                          {"T%H:%M:%E*S", absl::Milliseconds(1)}};
  for (const auto& [form, length] : forms) {
    for (const char* const zone : {"", " %Ez"}) {
      absl::Time time;
      if (absl::ParseTime(absl::StrCat("%E4Y-%m-%d", form, zone), text, &time, nullptr) &&
          time >= absl::UnixEpoch() && time != absl::InfiniteFuture()) {
        return absl::ToUnixMillis(time + length) - 1;
      }
    }
  }
  return std::nullopt;
}

Json DamageJson(const std::vector<backup::DamagedRange>& ranges) {
  Json all = Json::array();
  for (const backup::DamagedRange& range : ranges) {
    all.push_back({{"keyspace", range.keyspace},
                   {"first", ToHex(range.first)},
                   {"last", ToHex(range.last)},
                   {"why", range.why}});
  }
  return all;
}

std::vector<std::string> DamageSentences(const std::vector<backup::DamagedRange>& ranges) {
  std::vector<std::string> sentences;
  for (const backup::DamagedRange& range : ranges) {
    const std::string rows =
        "keyspace " + range.keyspace + ", tokens " + ToHex(range.first) + " to " + ToHex(range.last);
    sentences.push_back((range.keyspace.empty() ? "no keys" : rows) + ": " + range.why);
  }
  return sentences;
}

Json PruneJson(const backup::PruneResult& result) {
  return {{"removed", result.removed},
          {"trimmed", result.trimmed},
          {"in_use", result.in_use},
          {"freed_bytes", result.freed_bytes},
          {"postponed", result.postponed}};
}

void PrintPruned(const Session& session, const backup::PruneResult& result, bool dry_run) {
  if (!result.removed.empty())
    session.Print((dry_run ? "would remove " : "removed ") + GenerationsText(result.removed));
  if (!result.trimmed.empty())
    session.PrintWrapped((dry_run ? "would trim " : "trimmed ") + GenerationsText(result.trimmed) +
                         ": only dropped keyspaces remain");
  if (result.freed_bytes > 0) session.Print("freed " + HumanBytes(result.freed_bytes));
  if (!result.blocked && !result.postponed.empty())
    session.PrintWrapped("unused files stay until a later prune: " + result.postponed);
}

void WarnOfPruned(const Session& session, const backup::PruneResult& result) {
  if (!result.in_use.empty())
    session.Warn("kept for a restore that is running or was interrupted: " + GenerationsText(result.in_use) +
                 ". Finish that restore to free the space");
  if (result.blocked) session.Warn("unused files stay until the damage is repaired: " + result.postponed);
}

std::string GenerationsText(const std::vector<uint64_t>& numbers) {
  return (numbers.size() == 1 ? "generation " : "generations ") + absl::StrJoin(numbers, ", ");
}

}  // namespace gyre::cli
