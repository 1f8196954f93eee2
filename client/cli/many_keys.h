// get and delete of more than one key.
#pragma once

#include <absl/status/statusor.h>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/cli/session.h"
#include "client/cli/text_input.h"

namespace gyre::cli {

// Keys of the command line, or of a file: one a line, or {"key"} as `gyre scan` and `export` write it.
class KeyList {
 public:
  explicit KeyList(std::vector<std::string> keys) : keys_(std::move(keys)) {}
  // `path`: - is stdin. INVALID_ARGUMENT when it cannot be read.
  static absl::StatusOr<KeyList> Of(const std::string& path);

  // False at the end. A line is a key; or all of them are JSON objects with a "key", as `scan -o json`
  // prints. INVALID_ARGUMENT names a line that is not.
  absl::StatusOr<bool> Next(std::string& key);

 private:
  enum class Form : uint8_t { kUnknown, kText, kJson, kArray };
  static Form FormOf(const std::string& line);

  std::vector<std::string> keys_;
  size_t next_ = 0;
  std::unique_ptr<TextInput> input_;
  Form form_ = Form::kUnknown;
  uint64_t line_ = 0;
};

// Prints each as `print` does, in the order of the list.
void GetMany(Session& session, KeyList keys, const GetOptions& options,
             const std::function<void(const std::string& key, const GetResult& get)>& print);

// Says how many were deleted.
void DeleteMany(Session& session, KeyList keys, const DeleteOptions& options);

// All keys that begin with `prefix`. Unless `sure`, it says how many there are and asks; where nobody can be
// asked it refuses.
void DeletePrefix(Session& session, const std::string& prefix, bool sure, const DeleteOptions& options);
// The same for a range.
void DeleteRange(Session& session, const RangeOptions& which, bool sure, const DeleteOptions& options);

}  // namespace gyre::cli
