// scan, range, export.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <unistd.h>

#include "client/cli/many_keys.h"
#include "client/cli/options.h"
#include "client/cli/output_file.h"
#include "client/cli/progress.h"
#include "client/cli/session.h"
#include "client/cli/text.h"
#include "ring/partition.h"

namespace gyre::cli {
namespace {

constexpr int kProgressShift = 32;  // of tokens: how far a scan is, in 2^32 parts

Json JsonOf(const ScanRow& row, bool keys_only) {
  std::vector<std::string> values;
  if (!keys_only) {
    for (const Value& value : row.values) values.push_back(value.bytes);
  }
  return RowJson(row.key, values);
}

void PrintRow(const Session& session, const ScanRow& row, bool keys_only) {
  if (session.json) return session.Print(JsonOf(row, keys_only));
  if (keys_only) return session.Print(row.key);
  for (const Value& value : row.values) session.Print(row.key + "\t" + value.bytes);
}

struct ScanFlags {
  std::string prefix;
  uint64_t limit = 0;
  bool keys_only = false;
};

void Scan(Session& session, const ScanFlags& flags) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  ScanOptions options;
  options.prefix = flags.prefix;
  options.keys_only = flags.keys_only;
  uint64_t rows = 0;
  const absl::Status status = client->Scan(options, [&](const ScanRow& row) {
    PrintRow(session, row, flags.keys_only);
    return ++rows != flags.limit && std::ferror(stdout) == 0;
  });
  if (!status.ok()) session.Fail(status, Effect::kRead);
}

struct RangeFlags {
  RangeOptions options;
  std::string after;
  std::string r;
  std::string w;
  bool base64 = false;
  bool count = false;
  bool erase = false;
  bool sure = false;
};

RangeOptions RangeOptionsOf(const RangeFlags& flags) {
  RangeOptions options = flags.options;
  if (flags.base64) {
    options.prefix = BytesOfBase64("PREFIX", options.prefix);
    options.from = BytesOfBase64("--from", options.from);
    options.to = BytesOfBase64("--to", options.to);
  }
  if (!flags.after.empty()) options.from = flags.base64 ? BytesOfBase64("--after", flags.after) : flags.after;
  if (options.prefix.empty() && options.from.empty()) throw CLI::RequiredError("PREFIX or --from");
  // Who means the rest of a key would get all of the partition, or nothing; and with --delete lose it.
  for (const auto& [flag, bound] :
       {std::pair(flags.after.empty() ? "--from" : "--after", options.from), {"--to", options.to}}) {
    if (bound.empty() || bound.starts_with(options.prefix)) continue;
    throw CLI::ValidationError(flag,
                               "must be a whole key that begins with PREFIX, " + ShownKey(options.prefix));
  }
  if (!options.to.empty() && options.to < options.from) {
    throw CLI::ValidationError("--to", "is below --from, which is the lowest key also with --reverse");
  }
  if (!flags.after.empty()) options.from += '\0';
  options.r = ReplicasOf("-r", flags.r);
  options.keys_only = options.keys_only || flags.count || flags.erase;
  return options;
}

void ReadRange(Session& session, const RangeFlags& flags) {
  const RangeOptions options = RangeOptionsOf(flags);
  if (flags.erase) return DeleteRange(session, options, flags.sure, {.w = ReplicasOf("-w", flags.w)});
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  uint64_t rows = 0;
  const absl::Status status = client->Range(options, [&](const ScanRow& row) {
    ++rows;
    if (!flags.count) PrintRow(session, row, options.keys_only);
    return std::ferror(stdout) == 0;
  });
  if (!status.ok()) return session.Fail(status, Effect::kRead);
  if (flags.count) session.Print(session.json ? Json{{"count", rows}} : Json(rows));
}

void AddRangeCommand(CLI::App& app, Session& session) {
  auto flags = std::make_shared<RangeFlags>();
  RangeOptions& options = flags->options;
  CLI::App* range = app.add_subcommand(
      "range", "list keys of one partition, in the order of their bytes: range customer42/");
  range->add_option("PREFIX", options.prefix, "the partition, or more of the keys' beginning")
      ->check(NotEmpty());
  range->add_option("--from", options.from, "the lowest key; without PREFIX it names the partition")
      ->check(NotEmpty());
  range->add_option("--after", flags->after, "the same, but without that key: for the next page")
      ->check(NotEmpty())
      ->excludes("--from");
  range->add_option("--to", options.to, "only keys below this one")->check(NotEmpty());
  range->add_flag("--base64", flags->base64, "these four are in base64, for bytes that no argument can hold");
  range->add_option("--limit", options.limit, "at most so many keys")->transform(WholeNumber(1, INT64_MAX));
  range->add_flag("--reverse", options.reverse, "the highest key first");
  range->add_option("-r", flags->r, "N, one, quorum or all")->check(NotEmpty());
  CLI::Option* keys = range->add_flag("--keys-only", options.keys_only, "without values");
  CLI::Option* count = range->add_flag("--count", flags->count, "say only how many there are");
  CLI::Option* erase = range->add_flag("--delete", flags->erase, "delete them; says how many, and asks")
                           ->excludes(keys, count);
  range->add_flag("--yes", flags->sure, "do not ask")->needs(erase);
  range->add_option("-w", flags->w, "of the deletes: N, one, quorum or all")->check(NotEmpty())->needs(erase);
  range->callback([&session, flags] { ReadRange(session, *flags); });
}

// For showing progress alone: where it cannot be learnt, none.
PartitionRule RuleOfKeyspace(const Session& session) {
  if (isatty(STDERR_FILENO) != 1) return {};
  for (const KeyspaceInfo& each : session.Admin().Keyspaces().value_or(std::vector<KeyspaceInfo>())) {
    if (each.name == session.keyspace) return {each.partition_until, each.partition_bytes};
  }
  return {};
}

void Export(Session& session, const std::string& path) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  std::unique_ptr<OutputFile> file;
  absl::Status written;
  if (path != "-") {
    auto created = OutputFile::Create(path);
    written = created.status();
    if (created.ok()) file = *std::move(created);
  }
  // Rows come in the order of their tokens, which are spread evenly. A line between them would be in the way.
  ProgressLine progress;
  const PartitionRule rule = RuleOfKeyspace(session);
  const bool apart = path != "-" || isatty(STDOUT_FILENO) != 1;
  absl::Status status;
  if (written.ok()) {
    status = client->Scan({}, [&](const ScanRow& row) {
      const Json json = JsonOf(row, /*keys_only=*/false);
      if (file == nullptr) {
        session.Print(json);
      } else {
        written = file->Write(json.dump() + "\n");
      }
      if (apart)
        progress.Show("exporting", rule.TokenOf(row.key).value >> kProgressShift,
                      uint64_t{1} << kProgressShift);
      return written.ok() && std::ferror(stdout) == 0;
    });
  }
  progress.Clear();
  if (!status.ok()) return session.Fail(status, Effect::kRead);
  if (written.ok() && file != nullptr) written = file->Finish();
  if (!written.ok()) session.FailHere(written);
}

}  // namespace

void AddBulkCommands(CLI::App& app, Session& session) {
  {
    auto flags = std::make_shared<ScanFlags>();
    CLI::App* scan = app.add_subcommand("scan", "list keys and values, in the order of their tokens");
    scan->add_option("--prefix", flags->prefix, "only keys that begin with this");
    scan->add_option("--limit", flags->limit, "at most so many keys; 0: all")
        ->transform(WholeNumber(0, INT64_MAX));
    scan->add_flag("--keys-only", flags->keys_only, "without values");
    scan->callback([&session, flags] { Scan(session, *flags); });
  }
  AddRangeCommand(app, session);
  {
    auto path = std::make_shared<std::string>("-");
    CLI::App* all = app.add_subcommand("export", "write all keys as JSON lines; siblings as \"values\"");
    all->add_option("FILE", *path, "where to; default stdout");
    all->callback([&session, path] { Export(session, *path); });
  }
}

}  // namespace gyre::cli
