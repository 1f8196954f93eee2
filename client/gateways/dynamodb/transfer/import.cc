// For each source: decide, verify, claim the table, and write batches with a checkpoint each second.
#include "client/gateways/dynamodb/transfer/import.h"

#include <absl/strings/escaping.h>
#include <algorithm>
#include <deque>
#include <future>
#include <set>
#include <span>
#include <utility>

#include "client/gateways/dynamodb/api/tables/schema.h"
#include "client/gateways/dynamodb/transfer/batch.h"
#include "client/gateways/dynamodb/transfer/report.h"
#include "client/gateways/dynamodb/transfer/source.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kImportBatchLines = 256;
// With --existing, a short line may make its round read an item of 400 KB.
constexpr size_t kMergingBatchLines = 64;
constexpr size_t kImportBatchBytes = 256 << 10;  // of JSON, which can take fifty times that as values
constexpr std::chrono::seconds kBetweenCheckpoints{1};
constexpr size_t kStoredLocationMax = 1000;

// Batches run side by side, but are counted in order. So `counts` always covers a prefix of the source.
void RunBatches(ImportSource& source, const TransferOptions& options, const BatchRules& rules,
                ImportCounts& counts, const std::function<void()>& after_each) {
  Progress progress(options.dry_run ? "parsing" : "importing", counts.records(), source.items);
  std::deque<std::pair<std::future<BatchResult>, size_t>> running;  // each with its bytes
  size_t running_bytes = 0;
  const auto finish_oldest = [&] {
    const BatchResult result = running.front().first.get();
    running_bytes -= running.front().second;
    running.pop_front();
    for (const std::string& rejection : result.rejections) Say(stderr, rejection);
    counts += result.counts;
    after_each();
    progress.Add(result.counts.records());
  };
  const size_t lines_max = options.existing ? kMergingBatchLines : kImportBatchLines;
  std::vector<ImportLine> lines;
  size_t bytes = 0;
  const auto start = [&] {
    running_bytes += bytes;
    while (running.size() >= options.threads ||
           (!running.empty() && running_bytes > 2 * kImportBatchBytes * options.threads))
      finish_oldest();
    running.emplace_back(
        std::async(std::launch::async, ImportBatch, std::cref(rules), std::exchange(lines, {})),
        std::exchange(bytes, 0));
  };
  ReadRecords(source, counts.records(), options, [&](const StoredFile& file, RecordText text) {
    bytes += text.json.size();
    lines.push_back({&file, std::move(text)});
    if (lines.size() == lines_max || bytes >= kImportBatchBytes) start();
  });
  start();
  while (!running.empty()) finish_oldest();
}

struct DefinedTable {
  TableDefinition definition;
  KeySchema keys;
};

DefinedTable ReadDefinedTable(const StoredFile& file) {
  FileSums unused;
  const std::string text = SmallText(file, unused);
  return Naming(file.location(), [&] {
    DefinedTable defined = {ParseTableDefinition(text)};
    const json::value request = defined.definition.request;
    Fields fields(request, "the table");
    defined.keys = ReadKeySchema(fields, ReadDefinitions(fields));
    return defined;
  });
}

std::optional<DefinedTable> FindDefinedTable(const ImportSource& first, const TransferOptions& options) {
  if (!options.create_table.empty()) {
    const std::optional<StoredFile> file = FileAt(options.create_table);
    if (!file)
      throw Invalid("--create-table takes the output of describe-table, and ", options.create_table,
                    " is no file");
    return ReadDefinedTable(*file);
  }
  if (first.summary && first.File(kDefinitionFile).Exists())
    return ReadDefinedTable(first.File(kDefinitionFile));
  return std::nullopt;
}

std::string NameOfTarget(const ImportSource& first, const TransferOptions& options,
                         const std::optional<DefinedTable>& defined) {
  if (!options.table.empty()) return options.table;
  const std::string described = defined ? defined->definition.name : "";
  const std::string exported = first.summary ? first.summary->table_name() : "";
  if (described.empty() && exported.empty())
    throw Invalid("the output of a scan does not name its table; add --table or --create-table");
  if (!described.empty() && !exported.empty() && described != exported)
    throw Invalid("the export is of the table ", Quoted(exported), ", but the description is of ",
                  Quoted(described), ". Correct --create-table, or choose the table with --table");
  return described.empty() ? exported : described;
}

void WarnOfStores(const std::vector<ImportSource>& sources) {
  std::set<std::string> warnings;
  for (const ImportSource& source : sources) {
    const StoredFile& file = source.summary ? source.folder : source.files.front().stored;
    for (const std::string& warning : file.store->warnings()) warnings.insert(warning);
  }
  for (const std::string& warning : warnings) Say(stderr, "warning: " + warning);
}

void AnnounceSource(const ImportSource& source) {
  if (source.summary)
    Say(stderr, Join(source.incremental() ? "incremental" : "full", " export ", source.location));
}

// Reorders the incremental exports that end after `as_of_ms`.
void PutChainFirst(uint64_t as_of_ms, std::span<ImportSource> sources) {
  while (!sources.empty() && sources.front().summary->to_ms <= as_of_ms) sources = sources.subspan(1);
  std::vector<ExportSummary> changes;
  changes.reserve(sources.size());
  for (const ImportSource& source : sources) changes.push_back(*source.summary);
  std::vector<ImportSource> ordered;
  ordered.reserve(sources.size());
  for (const size_t i : OrderOfChanges(as_of_ms, changes)) ordered.push_back(std::move(sources[i]));
  std::ranges::move(ordered, sources.begin());
}

bool DryRun(ImportSource source, const TransferOptions& options, const std::optional<DefinedTable>& defined) {
  AnnounceSource(source);
  Identify(source, options);
  Verify(source, 0, options);
  BatchRules rules = {.incremental = source.incremental()};
  if (defined) rules.keys = defined->keys;
  ImportCounts counts;
  RunBatches(source, options, rules, counts, [] {});
  Say(stdout, Join("checked ", counts.records(), ", rejected ", counts.rejected));
  return counts.rejected == 0;
}

class Importer {
 public:
  Importer(Tables tables, const TransferOptions& options, std::string name,
           std::optional<DefinedTable> defined)
      : tables_(tables), options_(options), name_(std::move(name)), defined_(std::move(defined)) {
    if (const std::optional<Table> found = FindTable(tables_.catalog, name_)) {
      if (!options_.create_table.empty()) CompareWithDefinition(*found);
      Adopt(*found);
    } else if (!defined_) {
      throw Invalid(
          "there is no table ", Quoted(name_),
          ". Save the output of aws dynamodb describe-table, and name that file with --create-table");
    }
  }

  // False if records were rejected, now or by the last import before. Empties each of `sources`.
  bool ImportAll(std::span<ImportSource> sources) {
    const bool are_several = sources.size() > 1;
    const bool are_exports = sources.front().summary.has_value();
    bool is_whole = true;
    // This one sets the table's time, from which the others follow.
    if (options_.again || !sources.front().incremental()) {
      is_whole = Import(std::move(sources.front()), options_.again, are_several);
      sources = sources.subspan(1);
    }
    PutChainFirst(saved_.as_of_ms, sources);
    for (ImportSource& source : sources) is_whole &= Import(std::move(source), /*again=*/false, are_several);
    if (!has_loaded_) {
      if (!saved_.run.empty())
        throw Invalid("the table has an unfinished import from ", saved_.location,
                      ". Run that again to finish it");
      if (are_exports) ReportTime();
      Say(stderr, "note: nothing was written; --again would import it once more");
    }
    if (!is_whole)
      Say(stderr,
          "some lines were rejected. Put those items, as they should be now, into a file, and import it with "
          "--existing replace");
    return is_whole;
  }

 private:
  bool Import(ImportSource source, bool again, bool is_one_of_several) {
    AnnounceSource(source);
    Identify(source, options_);
    const ImportRequest request = {source.hash,
                                   source.summary,
                                   again,
                                   options_.ignore_order,
                                   is_one_of_several,
                                   options_.existing.value_or(IfExisting::kReject) != IfExisting::kReject,
                                   options_.existing == IfExisting::kReplace};
    const ImportStep step = Naming(source.location, [&] { return NextImportStep(saved_, request); });
    if (step == ImportStep::kSkipOld) {
      Say(stdout,
          Join(name_, ": skipped ", source.location, ", because --ignore-order has applied a later export"));
      return true;
    }
    if (step == ImportStep::kSkip) {
      const uint64_t rejected = saved_.source == source.hash ? saved_.counts.rejected : 0;
      Say(stdout, Join(name_, ": already has ", source.location,
                       rejected == 0 ? "" : Join(", except for ", rejected, " rejected")));
      return rejected == 0;
    }
    CheckConsent(source, step);
    Verify(source, step == ImportStep::kResume ? saved_.counts.records() : 0, options_);
    if (!table_) Create();
    ImportState state = Claim(source, request, step);
    try {
      Load(source, state);
      NoteImportFinished(state, request);
      Save(state);
    } catch (const Error& error) {
      if (error.kind() == Error::Kind::kNotFound || error.kind() == Error::Kind::kInUse) throw;
      throw Invalid(error.message(), ". The import is unfinished; the same command",
                    options_.again ? " without --again" : "", " resumes it");
    }
    has_loaded_ = true;
    Report(source);
    if (source.summary) CheckNoConflicts(saved_);
    return state.counts.rejected == 0;
  }

  void Adopt(const Table& table) {
    table_.emplace(tables_, table, std::chrono::seconds(options_.retry_seconds));
    keys_ = table.keys;
    saved_ = ImportStateOf(table);
  }

  void CompareWithDefinition(const Table& table) const {
    if (table.keys != defined_->keys)
      throw Invalid("the table ", Quoted(name_), " exists, with other keys than ", options_.create_table,
                    " has; choose another name with --table");
    const json::value request = defined_->definition.request;
    for (const char* const kind : {"GlobalSecondaryIndexes", "LocalSecondaryIndexes"}) {
      Fields fields(request, "the table");
      for (const json::value& index : fields.List(kind)) {
        if (const std::string_view name = AsText(index.at("IndexName"), "IndexName");
            table.IndexNamed(name) == nullptr)
          Say(stderr,
              Join("warning: the table ", Quoted(name_), " exists, and lacks the index ", Quoted(name)));
      }
    }
  }

  void Create() {
    try {
      Adopt(CreateDefinedTable(tables_, name_, defined_->definition, options_.replicas));
    } catch (const Error& error) {
      throw Invalid("cannot create the table ", Quoted(name_), " with --replicas ", tables_.cluster.replicas,
                    ": ", error.message());
    }
    Say(stdout, name_ + ": created");
    if (tables_.cluster.replicas < 3)
      Say(stderr, Join("note on ", name_, ": it has only ", tables_.cluster.replicas, " replica(s)"));
    for (const std::string& note : defined_->definition.notes)
      Say(stderr, Join("note on ", name_, ": ", note));
  }

  void CheckConsent(const ImportSource& source, ImportStep step) const {
    if (source.incremental()) {
      if (source.summary->has_old_images || options_.existing == IfExisting::kReplace) return;
      throw Invalid(source.location,
                    " has no old images, so it would also overwrite items that were changed in Gyre. "
                    "Allow that with --existing replace, or export with the view NEW_AND_OLD_IMAGES");
    }
    if (!table_ || step == ImportStep::kResume || IsEmpty()) return;
    const bool has_other_snapshot =
        source.summary && source.summary->table_id == saved_.origin && source.hash != saved_.full_source;
    if (has_other_snapshot && !options_.ignore_order)
      throw Invalid("the table ", Quoted(name_), " holds another export of the same table, as of ",
                    ExportTimeText(saved_.as_of_ms),
                    ". A full export deletes nothing, so deleted items could remain. Choose a new table with "
                    "--table, or add --ignore-order and --existing");
    if (!options_.existing)
      throw Invalid("the table ", Quoted(name_),
                    " is not empty. Choose another with --table, or say which item wins where both have a "
                    "key: --existing keep, replace or reject");
    Say(stderr, "note: items that only the table has will stay");
  }

  bool IsEmpty() const {
    RingSpan all;
    table_->VisitPage(all, 1, [](const Item&) { return 0; });
    return all.after_key.empty();
  }

  // Suppose that process A hangs, and B resumes its import. A's writes are those of B, so they do no harm.
  // But one could bring back an item that the next export deletes. So that export waits until they are too
  // late.
  ImportState Claim(const ImportSource& source, const ImportRequest& request, ImportStep step) {
    const bool takes_over = !saved_.run.empty();
    const bool is_other_source = saved_.source != source.hash;
    ImportState state = saved_;
    state.run = NewId();
    if (takes_over) {
      Save(state);
      table_->Retry([&](const TableRef&) {
        state.quiet_ms = tables_.catalog.NowMs() + tables_.cluster.change_window_ms();
      });
    }
    if (is_other_source) table_->AwaitTime(state.quiet_ms);
    if (step == ImportStep::kBegin) NoteImportBegun(state, request);
    if (step == ImportStep::kResume) Say(stderr, Join("resuming after ", state.counts.records(), " items"));
    state.location =
        absl::CHexEscape(source.location.substr(0, kStoredLocationMax));  // A path need not be UTF-8.
    Save(state);
    return state;
  }

  void Load(ImportSource& source, ImportState& state) {
    const BatchRules rules = {&*table_, keys_, source.incremental(),
                              options_.existing.value_or(IfExisting::kReject), state.run};
    Instant due = tables_.cluster.now();
    RunBatches(source, options_, rules, state.counts, [&] {
      if (tables_.cluster.now() < due) return;
      Save(state);
      due = tables_.cluster.now() + kBetweenCheckpoints;
    });
  }

  void Save(const ImportState& state) {
    table_->SaveState(saved_, state);
    saved_ = state;
  }

  void ReportTime() const { Say(stdout, Join(name_, ": as of ", ExportTimeText(saved_.as_of_ms))); }

  void Report(const ImportSource& source) const {
    const ImportCounts& counts = saved_.counts;
    Say(stdout,
        Join(name_, ": added ", counts.added, ", replaced ", counts.replaced, ", deleted ", counts.deleted,
             ", unchanged ", counts.unchanged, ", kept ", counts.kept, ", rejected ", counts.rejected));
    if (source.summary) ReportTime();
    if (counts.records() == 0 && !source.incremental())
      Say(stderr, Join("warning: ", source.location, " has no items; check that it is the right source"));
    if (counts.revived > 0)
      Say(stderr, Join("warning: the export updates ", counts.revived,
                       " item(s) that the table lacked, as after a delete or an expiry; they were added"));
    if (counts.expired > 0)
      Say(stderr, Join("warning: the time to live of ", counts.expired,
                       " item(s) is over, so the table removes them"));
    if (counts.unindexed > 0)
      Say(stderr, Join("warning: an index leaves out ", counts.unindexed,
                       " item(s), whose key for it has a wrong type or size"));
  }

  const Tables tables_;
  const TransferOptions& options_;
  const std::string name_;
  const std::optional<DefinedTable> defined_;
  std::optional<LiveTable> table_;  // nothing until it exists
  KeySchema keys_;
  ImportState saved_;
  bool has_loaded_ = false;  // Some source was not skipped.
};

}  // namespace

bool ImportTable(Tables tables, const TransferOptions& options) {
  std::vector<ImportSource> sources = FindSources(options.locations);
  WarnOfStores(sources);
  const std::optional<DefinedTable> defined = FindDefinedTable(sources.front(), options);
  if (!options.dry_run) {
    const std::string name = NameOfTarget(sources.front(), options, defined);
    return Importer(tables, options, CheckedName(name, "the table's name"), defined).ImportAll(sources);
  }
  if (!defined) Say(stderr, "note: keys are checked only with --create-table");
  bool is_whole = true;
  for (ImportSource& source : sources) is_whole &= DryRun(std::move(source), options, defined);
  return is_whole;
}

}  // namespace gyre::dynamodb
