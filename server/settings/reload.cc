// Which settings a reload may change.
#include "server/settings/reload.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "server/settings/settings.h"

namespace gyre {
namespace {

// Gyred::Reload and ChangeLog put these into effect.
constexpr std::string_view kLiveSettings[] = {
    "limits.value_bytes",     "limits.siblings",  "limits.record_bytes", "limits.partition_rows",
    "limits.partition_bytes", "limits.shares",    "limits.hint_bytes",   "limits.watch_bytes",
    "security.permissions",   "security.revoked", "log.level",           "log.format",
    "log.slow_request_ms"};

}  // namespace

absl::StatusOr<Reloaded> Reload(Invocation& running, std::span<const std::string> arguments,
                                std::span<const std::string> environment) {
  // A pipe would block or be empty by now, and an editor empties a file for a moment.
  for (const std::string& file : running.files) {
    std::error_code error;
    if (std::filesystem::file_size(file, error) == 0 || error)
      return absl::InvalidArgumentError(
          file + " is empty, missing, or not a regular file; write at least a comment there");
  }
  absl::StatusOr<Invocation> read = ReadConfig(arguments, environment);
  if (!read.ok()) return read.status();
  Reloaded reloaded;
  for (const auto& [name, text] : read->texts) {
    const Setting& setting = *FindSetting(name);
    if (text == running.texts[name]) continue;
    if (std::ranges::count(kLiveSettings, name) == 0) {
      reloaded.need_restart.push_back(name);
      continue;
    }
    setting.store(running.config, *ParseSetting(setting, text));
    running.texts[name] = text;
    reloaded.applied.push_back(name);
  }
  running.warnings = std::move(read->warnings);
  return reloaded;
}

}  // namespace gyre
