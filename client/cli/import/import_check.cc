// Remarks on a file, and reading it without writing.
#include "client/cli/import/import_check.h"

#include <absl/hash/hash.h>
#include <absl/strings/str_cat.h>

#include "client/cli/base/progress.h"
#include "client/cli/base/text.h"
#include "client/cli/data/failures.h"
#include "client/cli/data/key_list.h"
#include "client/cli/import/import.h"
#include "proto/support/numbers/number_text.h"
#include "ring/token.h"

namespace gyre::cli {
namespace {

constexpr uint64_t kShownRows = 5;

// By the limits that every cluster has.
absl::Status CheckSizes(const Row& row) {
  constexpr size_t kLongestKey = 4096;
  constexpr size_t kLongestValue = 8 << 20;
  if (row.key.size() > kLongestKey)
    return absl::InvalidArgumentError(
        absl::StrCat("has a key of ", row.key.size(), " bytes; the limit is ", kLongestKey));
  for (const RowValue& value : row.values) {
    if (value.bytes.size() <= kLongestValue) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("has a value of ", value.bytes.size(), " bytes; no cluster accepts more than 8 MiB"));
  }
  return absl::OkStatus();
}

uint64_t HashOf(const std::vector<RowValue>& values) {
  uint64_t hash = 0;
  for (const RowValue& value : values)
    hash = absl::HashOf(hash, TokenOf(value.bytes).value, value.expires_at_ms);
  return hash;
}

}  // namespace

void ImportRemarks::Check(Row& row) {
  if (!row.status.ok()) return;
  if (row.key_has_spaces) with_spaces_.Add(row.line);
  const uint64_t key = TokenOf(row.key).value;
  const auto earlier = values_.find(key);
  if (earlier == values_.end()) {
    keys_forgotten_ = values_.size() == kKeysRemembered;
    if (!keys_forgotten_) values_.emplace(key, HashOf(row.values));
  } else if (last_wins_ || earlier->second == HashOf(row.values)) {
    repeated_.Add(row.line);
    row.replaces_row = last_wins_;
  } else {
    row.status = absl::InvalidArgumentError(
        "repeats the key of an earlier row, with another value; choose a unique key with --key-template, or "
        "accept the last row with --duplicates last");
  }
}

void ImportRemarks::Tell(const Session& session, const Rows& rows) const {
  const Rows::Skipped skipped = rows.skipped();
  if (skipped.title_lines > 0)
    session.Note(absl::StrCat("lines above the header that were skipped as a title: ", skipped.title_lines));
  if (skipped.headers > 0)
    session.Note(absl::StrCat("lines that were skipped because they repeat the header: ", skipped.headers));
  if (skipped.empty_columns)
    session.Note(
        "the first rows end with a separator, which was ignored; if a column follows it, name all columns "
        "with --columns");
  if (with_spaces_.rows > 0) session.Note(SpacesWarning(with_spaces_.rows, with_spaces_.first_line));
  if (repeated_.rows > 0)
    session.Note(absl::StrCat("rows that repeat a key, and replace the earlier row: ", repeated_.rows,
                              ", first in line ", repeated_.first_line));
  if (keys_forgotten_)
    session.Note("only the first " + HumanCount(kKeysRemembered, "key") + " were checked for duplicates");
}

Json ImportRemarks::AsJson(const Rows& rows) const {
  Json json = Json::object();
  if (const uint64_t lines = rows.skipped().title_lines + rows.skipped().headers; lines > 0)
    json["skipped_lines"] = lines;
  if (with_spaces_.rows > 0) json["keys_with_spaces"] = with_spaces_.rows;
  if (repeated_.rows > 0) json["repeated_keys"] = repeated_.rows;
  if (keys_forgotten_) json["keys_checked"] = kKeysRemembered;
  return json;
}

void CheckWholeFile(Session& session, const TextInput& input, Rows& rows, ImportRemarks remarks) {
  constexpr size_t kUsualValueLimit = 1 << 20;
  session.Narrate(input.name() + " is read as " + rows.what() +
                  "; these are its first rows (nothing is written):");
  Failures failures(session);
  ProgressLine progress;
  uint64_t right = 0;
  uint64_t expired = 0;
  uint64_t large = 0;
  Row row;
  absl::StatusOr<bool> more = true;
  while ((more = rows.Next(row)).value_or(false)) {
    if (row.status.ok()) row.status = CheckSizes(row);
    remarks.Check(row);
    if (!row.status.ok()) {
      progress.Clear();
      failures.Add(kUsage, "INVALID_ARGUMENT", absl::StrCat("line ", row.line, " ", row.status.message()));
      continue;
    }
    if (++right <= kShownRows) session.Print(RowJson(row.key, row.values));
    if (right > kShownRows)
      progress.Show("checking", input.bytes() > 0 ? input.bytes_read() : right, input.bytes());
    expired += DropExpired(row, ClusterClock::OfThisMachine().NowMs());  // a dry run needs no cluster
    for (const RowValue& value : row.values) large += value.bytes.size() > kUsualValueLimit ? 1 : 0;
  }
  progress.Clear();
  if (!more.ok()) failures.End(kUsage, absl::InvalidArgumentError(more.status().message()));
  session.Note(absl::StrCat(
      "valid rows: ", right, ", invalid: ", failures.count(),
      expired > 0 ? absl::StrCat("; expired values: ", expired) : "",
      large > 0 ? absl::StrCat("; values above the default of limits.value_bytes, 1 MiB: ", large) : ""));
  remarks.Tell(session, rows);
}

}  // namespace gyre::cli
