// Tables that grow with a backup, and so may not fit in memory: a temporary SQLite database.
//
// It keeps 64 MiB in memory. The rest lies in a nameless file in TMPDIR or /var/tmp, which goes with the
// process.
//
// Threads: one at a time.
// Errors:  RESOURCE_EXHAUSTED: that file cannot be written.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

struct sqlite3;
struct sqlite3_stmt;

namespace gyre::backup {

class Scratch {
 public:
  using Arguments = std::initializer_list<std::variant<int64_t, std::string_view>>;
  // Its bytes are good during the visit.
  struct Row {
    int64_t Number(int column) const;
    std::string_view Bytes(int column) const;
    sqlite3_stmt* statement;
  };

  explicit Scratch(const char* schema);
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;
  ~Scratch();

  // `sql` is a literal with one statement.
  absl::Status Run(const char* sql, Arguments arguments, absl::FunctionRef<void(Row)> visit = [](Row) {});

 private:
  absl::Status Failure() const;

  sqlite3* database_ = nullptr;
  absl::Status opened_;
  std::map<const char*, sqlite3_stmt*> statements_;
};

// From bytes to bytes.
class ScratchMap {
 public:
  absl::Status Put(std::string_view key, std::string_view value);
  absl::StatusOr<std::optional<std::string>> Get(std::string_view key);

 private:
  Scratch scratch_{"CREATE TABLE map(key BLOB PRIMARY KEY, value BLOB)"};
};

}  // namespace gyre::backup
