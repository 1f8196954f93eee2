// The small file: FILE.gyre-import, one JSON object.
#include "client/cli/import/import_place.h"

#include <absl/strings/str_cat.h>
#include <nlohmann/json.hpp>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/base/input.h"
#include "client/cli/base/output_file.h"

namespace gyre::cli {
namespace {

constexpr char kEnding[] = ".gyre-import";
constexpr size_t kPlaceBytesMax = 64 << 10;

}  // namespace

std::optional<ImportPlace> ImportPlace::Of(const std::string& path, const std::string& how) {
  struct stat facts{};
  if (path == "-" || stat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) return std::nullopt;
  ImportPlace place;
  place.path_ = path + kEnding;
  place.file_ = path;
  place.state_ = absl::StrCat(facts.st_size, " ", facts.st_mtim.tv_sec, ".", facts.st_mtim.tv_nsec, " ", how);
  return place;
}

absl::StatusOr<std::optional<ImportPlace::Rows>> ImportPlace::Load() const {
  if (access(path_.c_str(), F_OK) != 0) return std::nullopt;
  const absl::StatusOr<std::string> text = ReadInput(path_, kPlaceBytesMax);
  if (!text.ok()) return text.status();
  const nlohmann::json json = nlohmann::json::parse(*text, nullptr, /*allow_exceptions=*/false);
  const std::string wrong = "; import the whole file, without --resume";
  try {
    if (json.at("of") != state_) {
      return absl::FailedPreconditionError(
          file_ + " was changed since the interrupted import, or the options, keyspace or endpoints differ" +
          wrong);
    }
    return Rows{.done = json.at("done"),
                .begun = json.at("begun"),
                .rejects_bytes = json.at("rejects_bytes"),
                .region = json.value("region", ""),
                .unsaved_failures = json.value("unsaved_failures", uint64_t{0}),
                .keyspace_id = json.value("keyspace_id", uint32_t{0})};
  } catch (const nlohmann::json::exception&) {
    return absl::FailedPreconditionError(path_ + " is not a valid checkpoint" + wrong);
  }
}

bool ImportPlace::Save(const Rows& rows) const {
  nlohmann::json json = {
      {"of", state_}, {"done", rows.done}, {"begun", rows.begun}, {"rejects_bytes", rows.rejects_bytes}};
  if (!rows.region.empty()) json["region"] = rows.region;
  if (rows.unsaved_failures > 0) json["unsaved_failures"] = rows.unsaved_failures;
  if (rows.keyspace_id != 0) json["keyspace_id"] = rows.keyspace_id;
  return WriteWhole(path_, json.dump() + "\n").ok();
}

void ImportPlace::Remove() const { unlink(path_.c_str()); }

}  // namespace gyre::cli
