// scan, range, export.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <climits>
#include <cstdio>
#include <memory>
#include <unistd.h>
#include <utility>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output_file.h"
#include "client/cli/base/progress.h"
#include "client/cli/base/question.h"
#include "client/cli/base/session.h"
#include "client/cli/base/text.h"
#include "client/cli/data/many_keys.h"
#include "client/common/text/gzip.h"
#include "client/sdk/collections/row_sum.h"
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
  bool latest = false;
  bool sum = false;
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
    throw CLI::ValidationError("--after",
                               "cannot be combined with both --reverse and --delete; use --from or --to");
  if (!after.empty()) BeginAfter(session, after, options);
  options.r = ReplicasOf("-r", flags.r);
  options.keys_only = options.keys_only || flags.count || flags.erase;
  return options;
}

void PrintSum(Session& session, Client& client, const RangeOptions& options) {
  RowSum sum;
  const absl::Status status = client.Range(options, [&](const ScanRow& row) { return sum.Add(row); });
  if (!status.ok()) return session.Fail(status, Effect::kRead);
  const absl::StatusOr<int64_t> total = sum.Total();
  if (!total.ok()) return session.Fail(total.status(), Effect::kRead);
  session.Print(session.json ? Json{{"sum", *total}} : Json(*total));
}

void ReadRange(Session& session, const RangeFlags& flags) {
  const RangeOptions options = RangeOptionsOf(session, flags);
  if (flags.erase) return DeleteRange(session, options, flags.sure, {.w = ReplicasOf("-w", flags.w)});
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  if (flags.sum) return PrintSum(session, *client, options);
  uint64_t rows = 0;
  RowPrinter printer(session, options.keys_only);
  const absl::Status status = client->Range(options, [&](const ScanRow& row) {
    ++rows;
    if (flags.count) return true;
    flags.latest ? printer.Print({row.key, {row.values.back()}}) : printer.Print(row);
    return std::ferror(stdout) == 0;
  });
  if (!status.ok()) return session.Fail(status, Effect::kRead);
  if (flags.count) session.Print(session.json ? Json{{"count", rows}} : Json(rows));
}

void AddRangeCommand(CLI::App& app, Session& session) {
  auto flags = std::make_shared<RangeFlags>();
  RangeOptions& options = flags->options;
  CLI::App* range = app.add_subcommand("range", "List the keys of one partition in order");
  range->add_option("PREFIX", options.prefix, "The partition, or a longer prefix")->check(NotEmpty());
  range
      ->add_option("--from", options.from,
                   "The lowest key to list. It also selects the partition, if you omit PREFIX")
      ->type_name("KEY")
      ->check(NotEmpty());
  range->add_option("--after", flags->after, "Continue after this key, the last of the previous page")
      ->type_name("KEY")
      ->check(NotEmpty());
  range->add_option("--to", options.to, "List only keys below this one")->type_name("KEY")->check(NotEmpty());
  range->add_flag("--base64", flags->base64, "Interpret the prefix and keys as base64");
  range->add_option("--limit", options.limit, "List at most this many keys (default: all)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, INT64_MAX));
  range->add_flag("--reverse", options.reverse, "List the highest key first");
  range->add_option("-r", flags->r, kReadQuorumHelp)->type_name("COUNT")->check(NotEmpty());
  CLI::Option* keys = range->add_flag("--keys-only", options.keys_only, "Omit the values");
  CLI::Option* count = range->add_flag("--count", flags->count, "Print only the number of keys");
  CLI::Option* latest =
      range->add_flag("--latest", flags->latest, "Print only the latest of a key's siblings");
  CLI::Option* sum =
      range
          ->add_flag("--sum", flags->sum, "Print only the sum of the values, using each key's latest sibling")
          ->excludes(keys, count);
  CLI::Option* erase = range->add_flag("--delete", flags->erase, "Delete the keys, after confirmation")
                           ->excludes(keys, count, latest, sum);
  AddYes(*range, flags->sure)->needs(erase);
  range->add_option("-w", flags->w, kWriteQuorumHelp)->type_name("COUNT")->check(NotEmpty())->needs(erase);
  Explain(*range,
          "The keyspace must have partitions: create it with gyre keyspace create orders --partition-until "
          "/. All keys that begin with customer42/ are then stored together, sorted by their bytes. -w "
          "applies to --delete.",
          {{"List a customer's orders", "gyre -k orders range customer42/"},
           {"List the last ten", "gyre -k orders range customer42/ --reverse --limit 10"},
           {"Count the orders from January",
            "gyre -k orders range --from customer42/2026-01 --to customer42/2026-02 --count"},
           {"Record two sales, and add them up",
            "gyre -k orders put sold-may/order-812 3\n"
            "gyre -k orders put sold-may/order-813 4\n"
            "gyre -k orders range sold-may/ --sum"}});
  range->callback([&session, flags] { ReadRange(session, *flags); });
}

void Export(Session& session, const std::string& path, const std::optional<Replicas>& r) {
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
  uint64_t keys = 0;
  if (written.ok()) {
    status = client->Scan({.r = r}, [&](const ScanRow& row) {
      ++keys;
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
  if (!written.ok()) return session.FailHere(written);
  if (keys == 0)
    return session.Warn("keyspace " + session.keyspace + " has no keys; use -k to select another");
  if (isatty(STDERR_FILENO) == 1 && std::fflush(stdout) == 0 && std::ferror(stdout) == 0)
    session.Narrate("exported " + HumanCount(keys, "key") + " of keyspace " + session.keyspace);
}

}  // namespace

void AddBulkCommands(CLI::App& app, Session& session) {
  {
    auto flags = std::make_shared<ScanFlags>();
    CLI::App* scan = app.add_subcommand("scan", "List the keys and values of a keyspace");
    scan->add_option("--prefix", flags->prefix, "Only keys with this prefix")->type_name("PREFIX");
    scan->add_option("--limit", flags->limit, "List at most this many keys (default: all)")
        ->type_name("COUNT")
        ->transform(WholeNumber(0, INT64_MAX));
    scan->add_flag("--keys-only", flags->keys_only, "Omit the values");
    Explain(*scan,
            "Keys are listed in hash order. A scan reads the whole keyspace even with --prefix, unless the "
            "prefix names a partition. For sorted keys, use gyre range.",
            {{"Look at a few keys", "gyre scan --limit 10"},
             {"Count the keys with a prefix", "gyre scan --prefix user: --keys-only | wc -l"}});
    scan->callback([&session, flags] { Scan(session, *flags); });
  }
  AddRangeCommand(app, session);
  {
    auto path = std::make_shared<std::string>("-");
    CLI::App* all = app.add_subcommand("export", "Write a keyspace to a file of JSON lines");
    all->add_option("FILE", *path, "The file, compressed if it ends in .gz (default: stdout)");
    auto r = std::make_shared<std::string>();
    all->add_option("-r", *r, kReadQuorumHelp)->type_name("COUNT")->check(NotEmpty());
    Explain(*all,
            "The lines include siblings and expiry times, and gyre import reads them. To back up a whole "
            "cluster, use gyre cluster backup.",
            {{"Export to a compressed file", "gyre export keys.jsonl.gz"},
             {"Copy the default keyspace into a new one",
              "gyre keyspace create staging\n"
              "gyre export | gyre -k staging import -"}});
    all->callback([&session, path, r] { Export(session, *path, ReplicasOf("-r", *r)); });
  }
}

}  // namespace gyre::cli
