// Remarks on a file, and reading it without writing.
#include "client/cli/import/import_check.h"

#include <absl/strings/str_cat.h>

#include "client/cli/base/progress.h"
#include "client/cli/base/text.h"
#include "client/cli/data/failures.h"
#include "client/cli/data/key_list.h"
#include "client/cli/import/import.h"
#include "ring/token.h"

namespace gyre::cli {
namespace {

constexpr uint64_t kShownRows = 5;
constexpr uint64_t kJudgedRows = 20;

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

std::string ToText(const LineTally& tally) {
  return absl::StrCat(tally.rows, ", first in line ", tally.first_line);
}

}  // namespace

void ImportRemarks::SawKey(const Row& row) {
  if (row.key_has_spaces) with_spaces_.Add(row.line);
  const uint64_t hash = TokenOf(row.key).value;
  if (keys_.contains(hash)) return repeated_.Add(row.line);
  keys_forgotten_ = keys_.size() == kKeysRemembered;
  if (!keys_forgotten_) keys_.insert(hash);
}

void ImportRemarks::Saw(const Row& row) {
  if (row.status.ok()) SawKey(row);
  expiry_left_out_ = expiry_left_out_ || row.leaves_out_expiry;
  if (!row.status.ok() || ++rows_ > kJudgedRows) return;
  for (const RowValue& value : row.values) {
    all_base64_ = all_base64_ && !value.bytes.empty() && FromBase64(value.bytes).has_value();
    any_padded_ = any_padded_ || value.bytes.ends_with('=');
  }
}

void ImportRemarks::Tell(const Session& session, const Rows& rows, const RowForm& form) const {
  const Rows::Oddities odd = rows.oddities();
  if (odd.title_lines > 0)
    session.Note(absl::StrCat("lines above the header that were skipped as a title: ", odd.title_lines));
  if (odd.headers > 0)
    session.Note(absl::StrCat("lines that were skipped because they repeat the header: ", odd.headers));
  if (odd.maybe_rows > 0)
    session.Note(absl::StrCat("lines that look like rows, but were taken for the rest of a quoted cell: ",
                              odd.maybe_rows, "; use --no-quotes to treat them as rows"));
  if (odd.has_rival_separator)
    session.Warn("the file was read as " + rows.what() +
                 ", but another separator fits almost as well; give --separator to be sure");
  if (odd.ordinary_quotes.rows > 0)
    session.Warn(absl::StrCat("rows with a quote that is not properly closed, and was kept as a character: ",
                              ToText(odd.ordinary_quotes),
                              "; if the file does not quote its cells, use --no-quotes"));
  if (odd.backslashes.rows > 0)
    session.Warn(
        absl::StrCat("rows with a backslash that looks like an escape, and was kept as a character: ",
                     ToText(odd.backslashes), "; export the table as standard CSV, or as JSON"));
  if (odd.wider_rows.rows > 0)
    session.Warn(
        absl::StrCat("rows that fill an unnamed last column, so that their values have more fields: ",
                     ToText(odd.wider_rows), "; name all columns to give every value the same fields"));
  if (odd.has_spare_columns && odd.wider_rows.rows == 0)
    session.Note(
        "the first rows end with a separator, which was ignored; if a column follows it, name all columns "
        "with --columns");
  if (odd.header_of_numbers)
    session.Note("a line of numbers was treated as the header; use --no-header to treat it as a row");
  if (with_spaces_.rows > 0) session.Note(SpacesWarning(with_spaces_.rows, with_spaces_.first_line));
  if (repeated_.rows > 0)
    session.Note(absl::StrCat("rows that repeat a key, and replace the earlier row: ",
                              keys_forgotten_ ? "at least " : "", ToText(repeated_)));
  if (expiry_left_out_)
    session.Note("expires_at sets no expiry in a table, or when you select fields with an option");
  if (form.base64.empty() && all_base64_ && any_padded_) {
    session.Note("the values look like base64, and are stored as they are; --base64 " +
                 AsShellWord(form.value.empty() ? "value" : form.value) + " decodes them");
  }
}

Json ImportRemarks::AsJson(const Rows& rows) const {
  const Rows::Oddities odd = rows.oddities();
  Json json = Json::object();
  if (const uint64_t lines = odd.title_lines + odd.headers + odd.maybe_rows; lines > 0)
    json["skipped_lines"] = lines;
  if (odd.header_of_numbers) json["header_of_numbers"] = true;
  if (with_spaces_.rows > 0) json["keys_with_spaces"] = with_spaces_.rows;
  if (repeated_.rows > 0) json["repeated_keys"] = repeated_.rows;
  if (expiry_left_out_) json["expiry_left_out"] = true;
  return json;
}

void CheckWholeFile(Session& session, const TextInput& input, Rows& rows, const RowForm& form) {
  constexpr size_t kUsualValueLimit = 1 << 20;
  session.Narrate(input.name() + " is read as " + rows.what() +
                  "; these are its first rows (nothing is written):");
  ImportRemarks remarks;
  Failures failures(session);
  ProgressLine progress;
  uint64_t right = 0;
  uint64_t expired = 0;
  uint64_t large = 0;
  Row row;
  absl::StatusOr<bool> more = true;
  while ((more = rows.Next(row)).value_or(false)) {
    if (row.status.ok()) row.status = CheckSizes(row);
    remarks.Saw(row);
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
  remarks.Tell(session, rows, form);
}

}  // namespace gyre::cli
