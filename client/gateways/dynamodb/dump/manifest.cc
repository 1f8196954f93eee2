// Reads and writes the JSON of manifests.
#include "client/gateways/dynamodb/dump/manifest.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/time/time.h>
#include <boost/json/serialize.hpp>

#include "client/gateways/dynamodb/dump/record.h"
#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/item/fields.h"
#include "client/gateways/dynamodb/item/value_json.h"
#include "storage/format/sha256.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kMd5Bytes = 16;
constexpr size_t kManifestNameMax = 1024;
constexpr int64_t kListedItemsMax = int64_t{1} << 44;  // so that the sum over a million files fits
constexpr int64_t kYear10000Ms = 253'402'300'800'000;

uint64_t ItemCountIn(Fields& manifest) {
  manifest.Need("itemCount");
  return static_cast<uint64_t>(*manifest.Integer("itemCount", 0, kListedItemsMax));
}

uint64_t TimeIn(Fields& manifest, std::string_view name) {
  const std::string text(manifest.NeedText(name));
  absl::Time time;
  if (!absl::ParseTime("%E4Y-%m-%dT%H:%M:%E*S%Ez", text, &time, nullptr) || time < absl::UnixEpoch() ||
      time >= absl::FromUnixMillis(kYear10000Ms))
    throw Invalid(name, " is ", Quoted(text), "; it must be a time such as 2026-03-01T12:00:00.000Z");
  return static_cast<uint64_t>(absl::ToUnixMillis(time));
}

json::value TextOrNull(std::string_view text) {
  return text.empty() ? json::value() : json::value(json::string(text));
}

}  // namespace

ExportSummary ParseExportSummary(std::string_view text) {
  const json::value parsed = ParseJson(text);
  Fields manifest(parsed, "the manifest");
  if (manifest.NeedText("outputFormat") == "ION")
    throw Invalid(
        "this export is in Amazon Ion, which Gyre does not read; export the table again with --export-format "
        "DYNAMODB_JSON and another --s3-prefix");
  manifest.Choice("outputFormat", {"DYNAMODB_JSON"});
  ExportSummary summary = {.table_arn = std::string(manifest.NeedText("tableArn"))};
  summary.table_id = manifest.Text("tableId").value_or(summary.table_arn);
  if (summary.table_id.empty() || summary.table_id.size() > kManifestNameMax)
    throw Invalid("tableId must have 1 to ", kManifestNameMax, " bytes");
  summary.incremental =
      manifest.Choice("exportType", {"FULL_EXPORT", "INCREMENTAL_EXPORT"}) == "INCREMENTAL_EXPORT" ||
      manifest.Has("exportFromTime");
  summary.has_old_images = manifest.Text("outputView") == "NEW_AND_OLD_IMAGES";
  summary.from_ms = TimeIn(manifest, summary.incremental ? "exportFromTime" : "exportTime");
  summary.to_ms = summary.incremental ? TimeIn(manifest, "exportToTime") : summary.from_ms;
  if (summary.incremental && summary.to_ms <= summary.from_ms)
    throw Invalid("exportToTime must be after exportFromTime");
  summary.items = ItemCountIn(manifest);
  return summary;
}

ListedFile ParseListedFile(std::string_view line) {
  const json::value parsed = ParseJson(line);
  Fields listed(parsed, "each line");
  const std::string_view key = listed.NeedText("dataFileS3Key");
  const std::string_view name = key.substr(key.rfind('/') + 1);
  if (name.empty() || name.size() > 255 || name.starts_with('.') || name.contains('\0'))
    throw Invalid("dataFileS3Key is ", Quoted(key), ", which names no data file");
  std::string md5 = ParseMd5(listed.NeedText("md5Checksum"));
  const uint64_t items = ItemCountIn(listed);
  return {std::string(name), std::move(md5), items};
}

std::string ParseMd5(std::string_view text) {
  const std::string word(absl::StripAsciiWhitespace(Piece(text)));
  std::string bytes;
  const bool is_read = word.size() == 2 * kMd5Bytes ? FromHexDigits(absl::AsciiStrToLower(word), bytes)
                                                    : absl::Base64Unescape(word, &bytes);
  if (!is_read || bytes.size() != kMd5Bytes) throw Invalid(Quoted(word), " is not an MD5 checksum");
  return bytes;
}

std::string EncodeExportSummary(const ExportSummary& summary, const ExportPlace& place, uint64_t ended_ms) {
  return json::serialize(
      json::object{{"version", "2020-06-30"},
                   {"exportArn", Join(summary.table_arn, "/export/", place.id)},
                   {"startTime", ExportTimeText(summary.from_ms)},
                   {"endTime", ExportTimeText(ended_ms)},
                   {"tableArn", summary.table_arn},
                   {"tableId", summary.table_id},
                   {"exportTime", ExportTimeText(summary.from_ms)},
                   {"s3Bucket", TextOrNull(place.bucket)},
                   {"s3Prefix", TextOrNull(place.prefix.substr(0, place.prefix.rfind('/')))},
                   {"s3SseAlgorithm", nullptr},
                   {"s3SseKmsKeyId", nullptr},
                   {"manifestFilesS3Key", Join(place.prefix, place.folder(), kFilesManifest, ".json")},
                   {"billedSizeBytes", 0},
                   {"itemCount", summary.items},
                   {"outputFormat", "DYNAMODB_JSON"},
                   {"exportType", "FULL_EXPORT"}});
}

std::string EncodeListedFile(const ListedFile& file, const ExportPlace& place) {
  const json::object line = {{"itemCount", file.items},
                             {"md5Checksum", ToBase64(file.md5)},
                             {"etag", ToHexDigits(file.md5)},
                             {"dataFileS3Key", Join(place.prefix, place.folder(), "data/", file.name)}};
  return json::serialize(line) + "\n";
}

std::string ExportTimeText(uint64_t ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(static_cast<int64_t>(ms)),
                          absl::UTCTimeZone());
}

}  // namespace gyre::dynamodb
