// SST files that pass from one store to another as they are: which are whole, and a store made of them.
#include "storage/rocks/salvage/rocks_sharing.h"

#include <filesystem>
#include <map>
#include <memory>
#include <rocksdb/table.h>
#include <utility>

#include "storage/rescue/sst_survey.h"
#include "storage/rocks/rocks_open.h"
#include "storage/rocks/rocks_scrub.h"
#include "storage/rocks/rocks_versions.h"

namespace gyre {
namespace {

namespace fs = std::filesystem;

// By name. What cannot be listed is left to the rebuild, which goes by the store's own list.
std::map<std::string, uint64_t> SizesOfFiles(const std::string& path, const std::string& extension) {
  std::map<std::string, uint64_t> sizes;
  std::error_code error;
  for (fs::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    if (entry->path().extension() != extension) continue;
    std::error_code gone;
    const uint64_t bytes = entry->file_size(gone);
    if (!gone) sizes[entry->path().filename()] = bytes;
  }
  return sizes;
}

}  // namespace

rocksdb::Options Lazily(rocksdb::Options options) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

bool IsWholeSst(const std::string& path) {
  const fs::path file(path);
  return ScrubFile(file.parent_path(), {.name = file.filename()}, [](uint64_t) { return absl::OkStatus(); })
      .status.ok();
}

// An import knows nothing of blob files.
bool CanShareFiles(const std::string& path) {
  const std::string probe = path + ".link";
  std::error_code ignored;
  std::error_code error;
  fs::remove(probe, ignored);
  fs::create_hard_link(path + "/CURRENT", probe, error);
  fs::remove(probe, ignored);
  return !error && SizesOfFiles(path, ".blob").empty();
}

// A rebuild reads what is left while its node is out of service. So passes go on until one was short.
absl::StatusOr<SstSurvey> SurveySstFiles(const std::string& path, absl::FunctionRef<bool()> go_on) {
  constexpr int kPassesMax = 8;
  constexpr uint64_t kShortPassBytes = 256 << 20;
  if (!CanShareFiles(path)) return SstSurvey{.must_copy = true};
  SstSurvey survey;
  for (int pass = 0; pass < kPassesMax; ++pass) {
    uint64_t whole_bytes = 0;
    for (const auto& [name, bytes] : SizesOfFiles(path, ".sst")) {
      if (survey.whole.contains(name)) continue;
      if (!go_on()) return absl::CancelledError("the search for damaged SST files was cancelled");
      if (!IsWholeSst(fs::path(path) / name)) continue;
      survey.whole.insert(name);
      whole_bytes += bytes;
    }
    if (whole_bytes < kShortPassBytes) break;
  }
  return survey;
}

absl::Status MakeStoreOf(const std::vector<rocksdb::LiveFileMetaData>& files, const std::string& path,
                         const rocksdb::Options& options) {
  std::unique_ptr<rocksdb::DB> db;
  if (const rocksdb::Status status = OpenDatabase(options, path, db); !status.ok())
    return StatusOf(status, path);
  // An import unlinks its sources, so it gets links of its own.
  const std::string links = path + "/links";
  std::error_code error;
  fs::create_directory(links, error);
  std::map<std::string, rocksdb::ExportImportFilesMetaData> families;
  for (rocksdb::LiveFileMetaData file : files) {
    const std::string name = "/" + file.relative_filename;
    if (!error) fs::create_hard_link(file.directory + name, links + name, error);
    file.db_path = file.directory = links;
    families[file.column_family_name].files.push_back(file);
  }
  if (error)
    return absl::UnavailableError("SST files cannot be linked into " + links + ": " + error.message());
  rocksdb::ImportColumnFamilyOptions import;
  import.move_files = true;
  for (auto& [name, family] : families) {
    family.db_comparator_name = options.comparator->Name();
    rocksdb::ColumnFamilyHandle* handle = nullptr;
    rocksdb::Status status = db->CreateColumnFamilyWithImport(options, name, import, family, &handle);
    if (status.ok()) status = db->DestroyColumnFamilyHandle(handle);
    if (!status.ok()) return StatusOf(status, path);
  }
  fs::remove_all(links, error);  // it is empty, so it does no harm if it stays
  return StatusOf(db->Close(), path);
}

}  // namespace gyre
