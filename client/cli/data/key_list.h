// Lists of keys: what `scan --keys-only` writes, and `get --from` and `delete --from` read.
#pragma once

#include <absl/status/statusor.h>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/data/text_file.h"

namespace gyre::cli {

// The line, without its end, that KeyList reads as `key`. That is the key itself, unless it would be taken
// for something else, such as two keys, or be refused. Then it is "gyre-base64:" and the key in base64.
// A key such as ["user",1] stands as it is, so KeyList refuses a list with no other line.
std::string LineOfKey(const std::string& key);
// About keys for which HasStraySpace holds.
std::string SpacesWarning(uint64_t keys, uint64_t first_line);

// Keys of the command line, or of a file: one a line, or {"key"} as `gyre scan` and `export` write it.
class KeyList {
 public:
  explicit KeyList(std::vector<std::string> keys) : keys_(std::move(keys)) {}
  // `path`: - is stdin. INVALID_ARGUMENT when it cannot be opened. A file that has a name is read to its end
  // once, so that damage shows before any key is used: DATA_LOSS.
  static absl::StatusOr<KeyList> Of(const std::string& path);

  // False at the end. The first line says which form all have. INVALID_ARGUMENT names a line of another.
  absl::StatusOr<bool> Next(std::string& key);
  // From now on a first line with a tab is refused. It is what `scan` writes without --keys-only, and the
  // further lines of a value would be taken for keys.
  void RefuseValues() { refuses_values_ = true; }
  // What people should be told of the keys so far; empty: nothing.
  std::string Warning() const;

 private:
  enum class Form : uint8_t { kUnknown, kText, kJson, kArray, kOpenObject, kArrayOrKey };
  friend std::string LineOfKey(const std::string& key);
  static Form FormOf(const std::string& line);
  static bool MayBeKey(Form form) { return form == Form::kText || form == Form::kArrayOrKey; }
  // The next line that is not blank, without its end. It is empty at the end of the input.
  absl::StatusOr<std::string> NextLine();
  // Sets `form_` by the first line. INVALID_ARGUMENT if the input is no list of keys.
  absl::Status ChooseForm(const std::string& first);
  absl::StatusOr<std::string> KeyOf(std::string line) const;

  std::vector<std::string> keys_;
  size_t next_ = 0;
  std::unique_ptr<TextInput> input_;
  Form form_ = Form::kUnknown;
  std::string ahead_;  // A line that ChooseForm has read.
  bool begins_with_array_ = false;
  bool refuses_values_ = false;
  uint64_t line_ = 0;
  uint64_t with_spaces_ = 0;        // keys
  uint64_t first_with_spaces_ = 0;  // its line
};

}  // namespace gyre::cli
