// scan, range, export.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <climits>
#include <cstdio>
#include <memory>
#include <unistd.h>
#include <utility>

#include "client/cli/base/options.h"
#include "client/cli/base/output_file.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/data/gzip.h"
#include "client/cli/data/many_keys.h"
#include "ring/partition.h"

namespace gyre::cli {
namespace {

constexpr int kProgressShift = 32;  // of tokens: how far a scan is, in 2^32 parts

// nullopt when it cannot be learnt; the cause is told by the call that follows.
std::optional<KeyspaceInfo> KeyspaceOf(const Session& session) {
  const absl::StatusOr<std::vector<KeyspaceInfo>> all = session.Admin().Keyspaces();
  if (!all.ok()) return std::nullopt;
  const auto found = std::ranges::find(*all, session.keyspace, &KeyspaceInfo::name);
  return found == all->end() ? KeyspaceInfo{} : *found;
}

PartitionRule RuleOf(const std::optional<KeyspaceInfo>& keyspace) {
  return keyspace ? PartitionRule{keyspace->partition_until, keyspace->partition_bytes} : PartitionRule{};
}

bool MayHaveTtl(const std::optional<KeyspaceInfo>& keyspace) { return !keyspace || keyspace->ttl_ms != 0; }

// `says_never`: of a value that never expires. An import would else give it the ttl of its keyspace.
Json JsonOf(const ScanRow& row, bool says_never) {
  std::vector<RowValue> values;
  for (const Value& value : row.values) {
    const bool says = value.expires_at_ms != 0 || says_never;
    values.push_back({value.bytes, says ? std::optional(value.expires_at_ms) : std::nullopt});
  }
  return RowJson(row.key, values);
}

// Prints the rows of a scan or a range.
class RowPrinter {
 public:
  RowPrinter(const Session& session, bool keys_only) : session_(session), keys_only_(keys_only) {}

  void Print(const ScanRow& row) {
    if (session_.json) {
      if (keys_only_) return session_.Print(RowJson(row.key, {}));
      if (std::exchange(first_, false)) says_never_ = MayHaveTtl(KeyspaceOf(session_));
      return session_.Print(JsonOf(row, says_never_));
    }
    if (keys_only_) return PrintKey(row.key);
    // The first line must have its tab, by which `delete --from` refuses these lines.
    const bool first = std::exchange(first_, false);
    const std::string key = on_terminal_ ? ShownKey(row.key) : first ? LineOfKey(row.key) : row.key;
    for (const Value& value : row.values) session_.Print(key + "\t" + value.bytes);
  }

 private:
  // Only whole lines leave. If this program is killed, half a key would be another key.
  void PrintKey(const std::string& key) {
    const std::string line = on_terminal_ ? ShownKey(key) : LineOfKey(key);
    unflushed_ += line.size() + 1;
    if (unflushed_ > PIPE_BUF) {
      std::fflush(stdout);
      unflushed_ = line.size() + 1;
    }
    session_.Print(line);
  }

  const Session& session_;
  const bool keys_only_;
  const bool on_terminal_ = isatty(STDOUT_FILENO) == 1;
  bool first_ = true;
  bool says_never_ = false;
  size_t unflushed_ = 0;
};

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
  RowPrinter printer(session, flags.keys_only);
  const absl::Status status = client->Scan(options, [&](const ScanRow& row) {
    printer.Print(row);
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

// Leaves what comes after the key `after`, in the order of the range.
void BeginAfter(const Session& session, const std::string& after, RangeOptions& options) {
  if (!options.reverse) {
    options.from = std::max(options.from, after + '\0');
    return;
  }
  options.to = options.to.empty() ? after : std::min(options.to, after);
  if (!options.prefix.empty() || !options.from.empty()) return;
  const std::string_view partition = RuleOf(KeyspaceOf(session)).PartitionOf(after);
  options.from = partition.empty() ? after : partition;  // the node says why it names none
}

RangeOptions RangeOptionsOf(const Session& session, const RangeFlags& flags) {
  RangeOptions options = flags.options;
  std::string after = flags.after;
  if (flags.base64) {
    options.prefix = BytesOfBase64("PREFIX", options.prefix);
    options.from = BytesOfBase64("--from", options.from);
    options.to = BytesOfBase64("--to", options.to);
    after = BytesOfBase64("--after", after);
  }
  if (options.prefix.empty() && options.from.empty() && after.empty())
    throw CLI::RequiredError("PREFIX or --from");
  // Who means the rest of a key would get all of the partition, or nothing; and with --delete lose it.
  for (const auto& [flag, bound] :
       {std::pair("--from", options.from), {"--after", after}, {"--to", options.to}}) {
    if (bound.empty() || bound.starts_with(options.prefix)) continue;
    throw CLI::ValidationError(flag,
                               "must be a whole key that begins with PREFIX, " + ShownKey(options.prefix));
  }
  if (!options.to.empty() && options.to < options.from) {
    throw CLI::ValidationError("--to", "is below --from, which is the lowest key also with --reverse");
  }
  if (!after.empty() && options.reverse && flags.erase)
    throw CLI::ValidationError(
        "--after", "with --reverse and --delete meant the keys above it in 0.2; say --from or --to");
  if (!after.empty()) BeginAfter(session, after, options);
  options.r = ReplicasOf("-r", flags.r);
  options.keys_only = options.keys_only || flags.count || flags.erase;
  return options;
}

void ReadRange(Session& session, const RangeFlags& flags) {
  const RangeOptions options = RangeOptionsOf(session, flags);
  if (flags.erase) return DeleteRange(session, options, flags.sure, {.w = ReplicasOf("-w", flags.w)});
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  uint64_t rows = 0;
  RowPrinter printer(session, options.keys_only);
  const absl::Status status = client->Range(options, [&](const ScanRow& row) {
    ++rows;
    if (!flags.count) printer.Print(row);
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
  range
      ->add_option("--after", flags->after,
                   "the last key of the page before; with --reverse the keys below it follow")
      ->check(NotEmpty());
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
  const std::optional<KeyspaceInfo> keyspace = KeyspaceOf(session);
  const PartitionRule rule = RuleOf(keyspace);
  std::optional<Gzip> gzip;
  if (path.ends_with(".gz")) gzip.emplace();
  const bool apart = path != "-" || isatty(STDOUT_FILENO) != 1;
  absl::Status status;
  if (written.ok()) {
    status = client->Scan({}, [&](const ScanRow& row) {
      const Json json = JsonOf(row, MayHaveTtl(keyspace));
      if (file == nullptr) {
        session.Print(json);
      } else {
        const std::string line = json.dump() + "\n";
        written = file->Write(gzip ? gzip->Pack(line) : line);
      }
      if (apart)
        progress.Show("exporting", rule.TokenOf(row.key).value >> kProgressShift,
                      uint64_t{1} << kProgressShift);
      return written.ok() && std::ferror(stdout) == 0;
    });
  }
  progress.Clear();
  if (!status.ok()) return session.Fail(status, Effect::kRead);
  if (written.ok() && gzip) written = file->Write(gzip->Finish());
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
    CLI::App* all = app.add_subcommand(
        "export", "write all keys as JSON lines, with their expiry; siblings as \"values\"");
    all->add_option("FILE", *path, "where to; default stdout; compressed if it ends in .gz");
    all->callback([&session, path] { Export(session, *path); });
  }
}

}  // namespace gyre::cli
