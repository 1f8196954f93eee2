// Finds manifests, and compares the files with them.
#include "client/gateways/dynamodb/transfer/source.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "client/common/store/side_by_side.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "client/gateways/dynamodb/transfer/report.h"
#include "proto/support/text/utf8.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kExportsMax = 10'000;
constexpr size_t kDataFilesMax = 1'000'000;

void CheckMd5(const StoredFile& file, const std::string& found, const std::string& listed) {
  if (found != listed)
    throw Invalid(file.location(), " has a wrong checksum: its MD5 is ", ToBase64(found),
                  ", and the export says ", ToBase64(listed),
                  ". Copy the file again, without unpacking or editing it");
}

void CheckPresent(const StoredFile& file) {
  if (!file.Exists())
    throw Invalid(
        file.location(),
        " is missing from the export. Copy the whole folder AWSDynamoDB again, and leave its files packed");
}

// AWS writes NAME.md5, and its documentation says NAME.checksum.
void CheckManifest(const ImportSource& source, const std::string& name, const FileSums& found) {
  const StoredFile manifest = source.File(name + ".json");
  for (const char* const ending : {".md5", ".checksum"}) {
    const StoredFile file = source.File(name + ending);
    if (!file.Exists()) continue;
    FileSums unused;
    const std::string text = SmallText(file, unused);
    return CheckMd5(manifest, found.md5, Naming(file.location(), [&] { return ParseMd5(text); }));
  }
  Say(stderr, Join("warning: ", manifest.location(), " has no file ", name, ".md5 to check it by"));
}

ImportSource OpenExport(const StoredFile& folder) {
  ImportSource source = {.location = folder.location(), .folder = folder};
  source.location.pop_back();
  const StoredFile file = source.File(Join(kSummaryManifest, ".json"));
  FileSums sums;
  const std::string text = SmallText(file, sums);
  source.summary = Naming(file.location(), [&] { return ParseExportSummary(text); });
  CheckManifest(source, kSummaryManifest, sums);
  source.hash = sums.md5;
  return source;
}

void AddExportsIn(const StoreRef& store, std::vector<ImportSource>& sources) {
  const std::string summary = Join(kSummaryManifest, ".json");
  if (StoredFile{store, summary}.Exists()) return sources.push_back(OpenExport({store, ""}));
  std::map<std::string, bool> is_complete;  // by folder; the ids of exports sort by time
  CheckStorage(store->List("", [&](const backup::ObjectInfo& object) {
    const std::string folder = object.name.substr(0, object.name.rfind('/') + 1);
    const std::string name = object.name.substr(folder.size());
    if (name == summary || name == kStartedFile || name.starts_with(kFilesManifest))
      is_complete[folder] |= name == summary;
    return is_complete.size() <= kExportsMax;
  }));
  if (is_complete.size() > kExportsMax)
    throw Invalid(store->location(), " has over ", kExportsMax, " exports; name those to import");
  if (is_complete.empty())
    throw Invalid(store->location(), " is no readable file, and has no ", summary,
                  " below it. Name the folder of an export, or the files of a scan");
  for (const auto& [folder, complete] : is_complete) {
    const std::string missing =
        Join(store->location(), "/", folder, summary, " is missing, so that export is incomplete");
    if (complete) {
      sources.push_back(OpenExport({store, folder}));
    } else if (folder == is_complete.rbegin()->first) {  // An older export must not pass for this one.
      throw Invalid(missing, ". Wait for it to finish, export again, or name another export's folder");
    } else {
      Say(stderr, Join("warning: ", missing, "; it is left out"));
    }
  }
}

// Incremental exports share one folder of data, which lies beside their own.
StoredFile DataFolderOf(const ImportSource& source, const std::string& first_file) {
  if (!source.incremental() || source.File("data/" + first_file).Exists()) return source.File("data/");
  if (const std::string& name = source.folder.name; !name.empty())
    return {source.folder.store, name.substr(0, name.rfind('/', name.size() - 2) + 1) + "data/"};
  return {InParent(source.location).value_or(source.folder).store, "data/"};
}

void ReadFileList(ImportSource& source) {
  const StoredFile manifest = source.File(Join(kFilesManifest, ".json"));
  CheckPresent(manifest);
  FileSums sums;
  FileText text(manifest, sums);
  Splitter lines(manifest.location(), [&] { return text.NextPiece(); }, Splitter::Form::kLines);
  StoredFile data;
  std::set<std::string> names;
  while (const std::optional<RecordText> line = lines.Next()) {
    const std::string where = Join(manifest.location(), ":", line->line);
    ListedFile listed = Naming(where, [&] { return ParseListedFile(line->json); });
    if (!names.insert(listed.name).second) throw Invalid(where, ": ", listed.name, " is listed twice");
    if (names.size() > kDataFilesMax) throw Invalid(where, ": an export may have ", kDataFilesMax, " files");
    if (data.store == nullptr) data = DataFolderOf(source, listed.name);
    source.files.push_back({{data.store, data.name + listed.name}, std::move(listed.md5), listed.items});
    source.items += listed.items;
  }
  CheckManifest(source, kFilesManifest, sums);
  if (source.items != source.summary->items)
    throw Invalid(manifest.location(), " counts ", source.items, " items, but the summary counts ",
                  source.summary->items, ". Copy both manifests again");
  source.hash += sums.md5;
}

void SplitFile(SourceFile& file, const TransferOptions& options, absl::FunctionRef<void(RecordText)> visit) {
  const bool is_listed = !file.listed_md5.empty();
  FileText text(file.stored, file.sums, is_listed ? "" : options.encoding);
  Splitter splitter(
      file.stored.location(), [&] { return text.NextPiece(); },
      is_listed ? Splitter::Form::kLines : Splitter::Form::kAny);
  while (std::optional<RecordText> record = splitter.Next()) visit(*std::move(record));
  if (const std::string why = splitter.WhyPartial(); !why.empty() && !options.partial)
    throw Invalid(file.stored.location(), " is not a whole scan: ", why,
                  ". Put all pages into one file, or import what it has with --partial");
}

uint64_t CountRecords(SourceFile& file, const TransferOptions& options, Progress& progress) {
  uint64_t count = 0;
  SplitFile(file, options, [&](const RecordText& record) {
    // In another encoding, only the items that are pure ASCII would be written.
    if (file.listed_md5.empty() && !IsUtf8(record.json))
      throw Invalid(file.stored.location(), ":", record.line,
                    ": this is not UTF-8, so nothing was written. Name the file's encoding, such as "
                    "--encoding CP1252 for a scan that was saved on Windows");
    if (++count % 100 == 0) progress.Add(100);
  });
  progress.Add(count % 100);
  return count;
}

void VerifyFile(SourceFile& file, const TransferOptions& options, Progress& progress) {
  uint64_t count = 0;
  try {
    count = CountRecords(file, options, progress);
  } catch (const Error&) {
    // Damage shows first in the unpacking, but the checksum tells whether another copy would help.
    CheckMd5(file.stored, Md5OfFile(file.stored), file.listed_md5);
    throw;
  }
  CheckMd5(file.stored, file.sums.md5, file.listed_md5);
  if (count != file.items)
    throw Invalid(file.stored.location(), " has ", count, " items, but the manifest counts ", file.items,
                  ". Export the table again");
}

void ForEachFile(std::span<SourceFile> files, absl::FunctionRef<void(SourceFile&)> work) {
  CheckStorage(backup::SideBySide(files.size(), [&](size_t i) {
    try {
      work(files[i]);
      return absl::OkStatus();
    } catch (const Error& error) {
      return absl::InvalidArgumentError(error.message());
    }
  }));
}

// Lowers `done` by the records of the files that it leaves out.
std::span<SourceFile> FilesAfter(std::span<SourceFile> files, uint64_t& done) {
  for (; !files.empty() && done > 0 && files.front().items <= done; files = files.subspan(1))
    done -= files.front().items;
  return files;
}

}  // namespace

std::vector<ImportSource> FindSources(const std::vector<std::string>& locations) {
  std::vector<ImportSource> exports;
  ImportSource loose = {.location = locations.front() + (locations.size() > 1 ? " and others" : "")};
  for (const std::string& location : locations) {
    std::optional<StoredFile> file = FileAt(location);
    if (!file || file->name.starts_with(kSummaryManifest) || file->name.starts_with(kFilesManifest)) {
      AddExportsIn(file ? file->store : OpenStore(location), exports);
      continue;
    }
    // Each store holds a file descriptor, and a shell's * may name thousands of files.
    if (!loose.files.empty() && loose.files.back().stored.store->location() == file->store->location())
      file->store = loose.files.back().stored.store;
    loose.files.push_back({*std::move(file)});
  }
  if (exports.empty()) return {std::move(loose)};
  if (!loose.files.empty()) throw Invalid("import exports and other files by separate commands");
  std::ranges::sort(exports, {}, [](const ImportSource& each) {
    return std::tie(each.summary->incremental, each.summary->to_ms, each.location);
  });
  for (const ImportSource& later : std::span(exports).subspan(1)) {
    const bool same_table = later.summary->table_id == exports.front().summary->table_id;
    if (!same_table || !later.incremental())
      throw Invalid(exports.front().location, " and ", later.location,
                    same_table ? " are both full exports" : " are exports of different tables",
                    "; name the folder of one");
  }
  return exports;
}

void Identify(ImportSource& source, const TransferOptions& options) {
  if (source.summary) {
    ReadFileList(source);
  } else {
    if (source.files.front().stored.location().contains("/AWSDynamoDB/"))
      Say(stderr,
          "warning: single files are not compared with a manifest; name the export's folder for that");
    Progress progress("checking", 0, 0);
    ForEachFile(source.files, [&](SourceFile& file) { file.items = CountRecords(file, options, progress); });
    for (const SourceFile& file : source.files) {
      source.items += file.items;
      source.hash += file.sums.md5;
    }
    source.hash += options.encoding;
  }
  source.hash = Sha256Hex(source.hash);
}

void Verify(ImportSource& source, uint64_t done, const TransferOptions& options) {
  if (!source.summary) return;
  uint64_t within_file = done;
  const std::span<SourceFile> files = FilesAfter(source.files, within_file);
  Progress progress("checking", done - within_file, source.items);
  ForEachFile(files, [](const SourceFile& file) { CheckPresent(file.stored); });  // before hours of reading
  ForEachFile(files, [&](SourceFile& file) { VerifyFile(file, options, progress); });
}

void ReadRecords(ImportSource& source, uint64_t done, const TransferOptions& options,
                 absl::FunctionRef<void(const StoredFile&, RecordText)> visit) {
  for (SourceFile& file : FilesAfter(source.files, done)) {
    SplitFile(file, options, [&](RecordText record) {
      if (done == 0) return visit(file.stored, std::move(record));
      --done;
    });
  }
}

}  // namespace gyre::dynamodb
