// Each thread scans a share of the ring into files of its own. The summary is written last.
#include "client/gateways/dynamodb/transfer/export.h"

#include <algorithm>
#include <atomic>
#include <boost/json/serialize.hpp>
#include <future>
#include <utility>

#include "client/common/s3/address.h"
#include "client/common/text/gzip.h"
#include "client/gateways/dynamodb/api/spans.h"
#include "client/gateways/dynamodb/api/tables/schema.h"
#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "client/gateways/dynamodb/transfer/live_table.h"
#include "client/gateways/dynamodb/transfer/report.h"
#include "client/gateways/dynamodb/transfer/storage.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kExportFileBytes = 16 << 20;  // compressed; each thread holds one in memory
constexpr size_t kExportPageBytes = 2 << 20;   // room for the page that ends a file
constexpr uint64_t kExportPageItems = 1000;

class Exporter {
 public:
  Exporter(const LiveTable& live, const Table& table, StoreRef store, ExportPlace place)
      : live_(live), table_(table), store_(std::move(store)), place_(std::move(place)) {}

  // Returns the number of items.
  uint64_t Run(uint32_t threads) {
    Write(kStartedFile, "");
    json::object described;
    described["Table"] = Described(table_, {});
    Write(kDefinitionFile, json::serialize(described));
    std::vector<std::future<std::vector<ListedFile>>> segments(threads);
    for (uint32_t i = 0; i < threads; ++i)
      segments[i] = std::async(std::launch::async, &Exporter::WriteSegment, this, i, threads);
    ExportSummary summary = {
        .table_arn = ArnOfTable(table_.name), .table_id = table_.id, .from_ms = table_.read_at_ms};
    std::string list;
    for (auto& segment : segments) {
      for (const ListedFile& file : segment.get()) {
        list += EncodeListedFile(file, place_);
        summary.items += file.items;
      }
    }
    uint64_t ended_ms = 0;
    live_.Retry([&](const TableRef&) { ended_ms = live_.tables().catalog.NowMs(); });
    WriteManifest(kFilesManifest, list);
    WriteManifest(kSummaryManifest, EncodeExportSummary(summary, place_, ended_ms));
    return summary.items;
  }

 private:
  // It ends early once another segment has thrown. Run then throws that error, and writes no manifest.
  std::vector<ListedFile> WriteSegment(uint32_t segment, uint32_t segments) {
    RingSpan span = SpanOfScan(table_, nullptr, std::nullopt, segment, segments);
    std::vector<ListedFile> files;
    try {
      for (bool more = true; more && !has_failed_;) {
        files.push_back({.name = Join(segment, "-", files.size(), ".json.gz")});
        more = WriteDataFile(span, files.back());
      }
    } catch (const Error&) {
      has_failed_ = true;
      throw;
    }
    return files;
  }

  // False if the span has no more items.
  bool WriteDataFile(RingSpan& span, ListedFile& file) {
    Gzip gzip;
    std::string packed;
    packed.reserve(kExportFileBytes + kExportPageBytes);
    bool more = true;
    while (more && packed.size() < kExportFileBytes) {
      if (has_failed_) return false;
      std::string lines;
      const uint64_t items_before = file.items;
      more = live_.VisitPage(span, kExportPageItems, [&](const Item& item) {
        AppendDumpLine(item, lines);
        ++file.items;
        return SizeOfItem(item);
      });
      packed += gzip.Pack(lines);
      progress_.Add(file.items - items_before);
    }
    packed += gzip.Finish();
    file.md5 = Md5Of(packed);
    Write("data/" + file.name, packed);
    return more;
  }

  void WriteManifest(const std::string& name, std::string_view text) {
    Write(name + ".md5", ToBase64(Md5Of(text)));
    Write(name + ".json", text);
  }

  void Write(const std::string& name, std::string_view content) {
    CheckStorage(store_->Create(place_.folder() + name, content));
  }

  const LiveTable& live_;
  const Table& table_;
  const StoreRef store_;
  const ExportPlace place_;
  Progress progress_{"exporting", 0, 0};
  std::atomic<bool> has_failed_ = false;
};

}  // namespace

void ExportTable(Tables tables, const TransferOptions& options) {
  const std::optional<Table> table = FindTable(tables.catalog, CheckedName(options.table, "--table"));
  if (!table) throw Invalid("there is no table ", Quoted(options.table), "; check --table and --endpoints");
  const LiveTable live(tables, *table, std::chrono::seconds(options.retry_seconds));
  const std::string& destination = options.locations.front();
  if (destination == "-")
    throw Invalid("an export has several files, so it cannot go to stdout; name a directory");
  const StoreRef store = OpenStore(destination, /*create=*/true);
  for (const std::string& warning : store->warnings()) Say(stderr, "warning: " + warning);
  const backup::s3::Location bucket =
      IsBucketUrl(destination) ? *backup::s3::ParseLocation(destination) : backup::s3::Location();
  const ExportPlace place = {
      bucket.bucket, bucket.prefix,
      absl::StrCat(absl::Dec(table->read_at_ms, absl::kZeroPad14), "-", NewId().substr(0, 8))};
  const std::string folder = Join(store->location(), "/", place.folder());
  Say(stderr, "writing " + folder);
  Say(stderr, "note: an export is not a snapshot; it may hold only some of the writes that happen meanwhile");
  if (!ImportStateOf(*table).run.empty()) Say(stderr, "warning: an import into this table is unfinished");
  try {
    const uint64_t items = Exporter(live, *table, store, place).Run(options.threads);
    Say(stdout, Join(table->name, ": exported ", items));
    Say(stdout, folder);
    if (items == 0)
      Say(stderr,
          Join("warning: the table ", Quoted(table->name), " has no items; check --table and --endpoints"));
  } catch (const Error& error) {
    throw Invalid(error.message(), ". The export is incomplete; remove ", folder, " and export again");
  }
}

}  // namespace gyre::dynamodb
