// The flags that say how long generations stay, and a retention in words.
#pragma once

#include "client/backup/repository/retention.h"
#include "client/cli/base/session.h"

namespace gyre::cli {

// `change` outlives `command`.
void AddRetention(CLI::App& command, backup::RetentionChange& change);

// In milliseconds. It takes the units of other durations, and w, mo and y. A month has 31 days and a year
// 366, so that neither is ever shorter than the calendar's.
std::optional<uint64_t> ParseKeepFor(std::string_view text);

// "a prune keeps the newest 7 ...".
std::string RetentionText(const backup::Retention& retention);

}  // namespace gyre::cli
