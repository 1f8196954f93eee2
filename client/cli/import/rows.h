// Keys and values out of people's own files: JSON lines, a JSON array or objects one after another, or a
// table (CSV, TSV).
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/base/text.h"
#include "client/cli/data/text_file.h"
#include "client/cli/import/key_template.h"

namespace gyre::cli {

inline constexpr std::string_view kSeparators = ",;\t|";

// Which fields of a row make its key and its value. A field is a member of an object, or a column by its
// name.
struct RowForm {
  // Empty: "key". In JSON that then has to be a line of `gyre export`: "key" and "value" as text, or with
  // _base64 behind their names, or "values" for siblings.
  std::string key = {};
  // *: all fields but those of the key, as one JSON object. Empty: "value", or * where the key is named.
  std::string value = {};
  std::vector<std::string> base64 = {};  // fields that hold base64
  std::string key_template = {};         // instead of `key`: "{customer}/{date}"
  uint64_t skip_lines = 0;
  // Either says that the file is a table without a header. Without names, the columns go by their numbers.
  bool no_header = false;
  std::vector<std::string> columns = {};
  char separator = '\0';  // of a table; zero: found by trying
  // What the file itself cannot always tell about its cells. Unset: a doubtful row ends the import.
  std::optional<bool> quotes = {};
  std::optional<bool> escapes = {};
  bool no_expiry = false;  // "expires_at" is an ordinary field

  // Nothing is named: an object is a line of `gyre export`.
  bool IsExport() const { return key.empty() && key_template.empty() && value.empty() && base64.empty(); }
  bool HasHeader() const { return !no_header && columns.empty(); }
  // REQUIRES: Check passed.
  KeyTemplate Key() const;
  std::string ValueName() const {
    return !value.empty() ? value : key.empty() && key_template.empty() ? "value" : "*";
  }
  bool TakesAll() const { return ValueName() == "*"; }
  // OK unless the template is wrong, or a field is to be decoded that is neither key nor value.
  absl::Status Check() const;
};

struct Row {
  uint64_t line = 0;      // where it begins, from 1
  std::string text = {};  // as it is written; blanks and line ends may be missing
  std::string key = {};
  std::vector<RowValue> values = {};  // several: siblings
  bool key_has_spaces = false;        // at an end of one of its fields
  bool replaces_row = false;          // It is written even if it has expired.
  absl::Status status = {};           // not OK: this row is wrong, and has neither key nor values
  // How `text` was read, of a wrong row.
  RowForm form = {};
  std::string header = {};  // the line that names the columns; empty: it is JSON
};

class Rows {
 public:
  virtual ~Rows() = default;

  // False at the end. An error: nothing more can be read, as what follows cannot be told from what is wrong.
  virtual absl::StatusOr<bool> Next(Row& row) = 0;
  // What the file was taken for, in a few words.
  virtual std::string what() const = 0;
  // What was skipped so far, because it is no data.
  struct Skipped {
    uint64_t title_lines = 0;
    uint64_t headers = 0;        // that came again
    bool empty_columns = false;  // at the end of a table without a header
  };
  virtual Skipped skipped() const { return {}; }

  // `input` holds JSON if it begins as JSON, and otherwise a table. INVALID_ARGUMENT when a column is
  // missing, and says which there are.
  // REQUIRES: `input` is at its beginning, and outlives the result.
  static absl::StatusOr<std::unique_ptr<Rows>> Of(TextInput& input, const RowForm& form);
};

// A member of an object, as its JSON, or a cell of a table, as text.
struct Field {
  std::string_view name;
  std::string_view value;
  bool is_json = false;
};
// Gives `row` its key and its value. `key` is form.Key().
absl::Status TakeFields(std::span<const Field> fields, const RowForm& form, const KeyTemplate& key, Row& row);
// The field "expires_at", in any case, and its time. It may be empty or null.
bool IsExpiry(std::string_view name);
absl::StatusOr<std::optional<uint64_t>> ExpiryOf(const Field& field);

// 1 if `line` begins with a whole JSON object, 2 if another object follows that, and otherwise 0.
int ObjectsIn(std::string_view line);

// The readers that Of chooses from. `line` is the number of the input's next line.
enum class JsonLayout : uint8_t { kLines, kObjects };
std::unique_ptr<Rows> JsonRows(TextInput& input, RowForm form, JsonLayout layout, uint64_t line);
struct TableHeader;
std::unique_ptr<Rows> TableRows(TextInput& input, RowForm form, TableHeader header);

// Reads the one row in `text`, as the rejects file holds it.
Row ReadTableRow(const std::string& header_text, const std::string& text, RowForm form);

}  // namespace gyre::cli
