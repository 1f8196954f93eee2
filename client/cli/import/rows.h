// Keys and values out of people's own files: JSON lines, a JSON array or objects one after another, or a
// table (CSV, TSV).
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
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
  char separator = '\0';   // of a table; zero: found by trying
  bool no_quotes = false;  // no cell of it is quoted
  // Nobody chose `value`: it is the second of two columns. A row that fills a third column stores both.
  bool value_is_implied = false;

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
  bool leaves_out_expiry = false;     // it has a field "expires_at" that was not read
  bool key_has_spaces = false;        // at an end of one of its fields
  absl::Status status = {};           // not OK: this row is wrong, and has neither key nor values
  // How `text` was read, of a wrong row.
  RowForm form = {};
  std::string header = {};  // the line that names the columns; empty: it is JSON
};

// Counts the rows that have some property, for a warning.
struct LineTally {
  uint64_t rows = 0;
  uint64_t first_line = 0;

  void Add(uint64_t line) {
    if (rows++ == 0) first_line = line;
  }
};

class Rows {
 public:
  virtual ~Rows() = default;

  // False at the end. An error: nothing more can be read, as what follows cannot be told from what is wrong.
  virtual absl::StatusOr<bool> Next(Row& row) = 0;
  // What the file was taken for, in a few words.
  virtual std::string what() const = 0;
  virtual bool is_json() const { return false; }
  // What was noticed so far that may have been read wrongly. People are told.
  struct Oddities {
    uint64_t title_lines = 0;
    uint64_t headers = 0;     // that came again
    uint64_t maybe_rows = 0;  // within a quoted cell of TSV; without quoting they would be rows
    bool header_of_numbers = false;
    bool has_rival_separator = false;
    bool has_spare_columns = false;  // at the end of a table without a header
    LineTally wider_rows = {};       // They fill a spare column, so their values have more fields.
    LineTally ordinary_quotes = {};  // in TSV, at the start of a cell
    LineTally backslashes = {};      // that look like escapes
  };
  virtual Oddities oddities() const { return {}; }

  // Finds out what `input` holds. It is JSON if a line of JSON comes before the header of a table, or if
  // there is such a line and no header. INVALID_ARGUMENT when a column is missing, and says which there are.
  // REQUIRES: `input` is at its beginning, and outlives the result.
  static absl::StatusOr<std::unique_ptr<Rows>> Of(TextInput& input, const RowForm& form);
};

// A member of an object, as its JSON, or a cell of a table, as text.
struct Field {
  std::string_view name;
  std::string_view value;
  bool is_json = false;
};
// Gives `row` its key and its value.
absl::Status TakeFields(std::span<const Field> fields, const RowForm& form, Row& row);

// The readers that Of chooses from. `line` is the number of the input's next line.
enum class JsonLayout : uint8_t { kLines, kObjects };
std::unique_ptr<Rows> JsonRows(TextInput& input, RowForm form, JsonLayout layout, uint64_t line);
struct TableHeader;
std::unique_ptr<Rows> TableRows(TextInput& input, RowForm form, TableHeader header);

// Reads the one row in `text`, as the rejects file holds it.
Row ReadTableRow(const std::string& header_text, const std::string& text, RowForm form);

}  // namespace gyre::cli
