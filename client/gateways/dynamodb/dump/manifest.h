// The two manifests of an export, as the page "DynamoDB table export output format" of AWS describes them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace gyre::dynamodb {

// Each is the file NAME.json, and has its checksum in NAME.md5.
inline constexpr char kSummaryManifest[] = "manifest-summary";
inline constexpr char kFilesManifest[] = "manifest-files";
inline constexpr char kStartedFile[] = "_started";
inline constexpr char kDefinitionFile[] = "describe-table.json";  // Only Gyre's exports have it.

struct ExportSummary {
  std::string table_arn;
  std::string table_id;  // The ARN stands in if the manifest has none.
  bool incremental = false;
  bool has_old_images = false;
  // Milliseconds since 1970. In a full export, both are the time of its snapshot.
  uint64_t from_ms = 0;
  uint64_t to_ms = 0;
  uint64_t items = 0;

  std::string table_name() const { return table_arn.substr(table_arn.rfind('/') + 1); }
};

struct ListedFile {
  std::string name;  // without its folders, because a copy of an export may lie anywhere
  std::string md5;   // 16 bytes, of the compressed file
  uint64_t items = 0;
  bool operator==(const ListedFile&) const = default;
};

// These three throw Error. Members that they do not know are ignored.
ExportSummary ParseExportSummary(std::string_view text);
ListedFile ParseListedFile(std::string_view line);
// From base64 or hexadecimal digits to 16 bytes.
std::string ParseMd5(std::string_view text);

// Where an export is written.
struct ExportPlace {
  std::string bucket;  // empty for a directory
  std::string prefix;  // empty, or ends with '/'
  std::string id;

  std::string folder() const { return "AWSDynamoDB/" + id + "/"; }
};

// REQUIRES: `summary` is of a full export.
std::string EncodeExportSummary(const ExportSummary& summary, const ExportPlace& place, uint64_t ended_ms);
// One line, with its line feed.
std::string EncodeListedFile(const ListedFile& file, const ExportPlace& place);

// Such as 2026-03-01T12:00:00.000Z.
std::string ExportTimeText(uint64_t ms);

}  // namespace gyre::dynamodb
