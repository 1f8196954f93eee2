// One table names the calendar counts, for their flags and their texts.
#include "client/cli/backup/retention_flags.h"

#include <CLI/CLI.hpp>
#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>

#include "client/cli/base/options.h"

namespace gyre::cli {
namespace {

struct CalendarCount {
  const char* flag;
  const char* period;
  std::optional<uint64_t> backup::RetentionChange::* given;
  uint64_t backup::Retention::* count;
};
constexpr CalendarCount kCalendarCounts[] = {
    {"--keep-daily", "day", &backup::RetentionChange::daily, &backup::Retention::daily},
    {"--keep-weekly", "week", &backup::RetentionChange::weekly, &backup::Retention::weekly},
    {"--keep-monthly", "month", &backup::RetentionChange::monthly, &backup::Retention::monthly}};

}  // namespace

void AddRetention(CLI::App& command, backup::RetentionChange& change) {
  constexpr int kCountMax = 1'000'000;
  command
      .add_option(
          "--keep", change.count,
          "Keep this many recent backups, called generations (default: the repository's setting, or else 7)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, kCountMax));
  const auto take_age = [&change](const std::string& text) {
    if (const size_t m = text.find('m'); m != text.npos && !absl::ascii_isalpha(text[m + 1]))
      throw CLI::ValidationError("--keep-for",
                                 "m could mean minutes or months; write mo for months, or use h or s");
    change.age_ms = ParseKeepFor(text);
    if (!change.age_ms) throw CLI::ValidationError("--keep-for", "must be like 12h, 7d, 2w, 6mo or 1y");
  };
  command
      .add_option_function<std::string>("--keep-for", take_age,
                                        "Also keep generations younger than this, such as 2w, 6mo or 1y "
                                        "(default: the repository's setting, or else 7d)")
      ->type_name("DURATION");
  for (const CalendarCount& each : kCalendarCounts) {
    command
        .add_option(each.flag, change.*each.given,
                    absl::StrCat("Also keep one generation for each of this many ", each.period,
                                 "s (default: the repository's setting, or else 0)"))
        ->type_name("COUNT")
        ->transform(WholeNumber(0, kCountMax));
  }
}

std::optional<uint64_t> ParseKeepFor(std::string_view text) {
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string_view unit = text.substr(digits);
  const int64_t days = unit == "mo" ? 31 : unit == "y" ? 366 : 1;
  const auto duration =
      days == 1 ? ParseDuration(text) : ParseDuration(std::string(text.substr(0, digits)) + "d");
  if (!duration || duration->count() > INT64_MAX / days) return std::nullopt;
  return duration->count() * days;
}

std::string RetentionText(const backup::Retention& retention) {
  const std::string age = HumanDuration(retention.age_ms);
  std::string text = absl::StrCat("a prune keeps the newest ", retention.count, " (--keep), ");
  for (const CalendarCount& each : kCalendarCounts) {
    if (const uint64_t count = retention.*each.count; count > 0)
      absl::StrAppend(&text, "one a ", each.period, " for ", HumanCount(count, each.period), " (", each.flag,
                      "), ");
  }
  return text + "and all of the last " + age + " before the newest (--keep-for)";
}

}  // namespace gyre::cli
