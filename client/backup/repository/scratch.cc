// The few calls of SQLite that scratch tables need.
#include "client/backup/repository/scratch.h"

#include <sqlite3.h>

namespace gyre::backup {

int64_t Scratch::Row::Number(int column) const { return sqlite3_column_int64(statement, column); }

std::string_view Scratch::Row::Bytes(int column) const {
  const auto* const bytes = static_cast<const char*>(sqlite3_column_blob(statement, column));
  return {bytes, static_cast<size_t>(sqlite3_column_bytes(statement, column))};
}

// Nothing has to survive, so all is one transaction without a journal.
Scratch::Scratch(const char* schema) {
  const std::string begin =
      std::string("PRAGMA journal_mode = OFF; PRAGMA cache_size = -65536; BEGIN; ") + schema;
  if (sqlite3_open("", &database_) != SQLITE_OK ||
      sqlite3_exec(database_, begin.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK) {
    opened_ = Failure();
  }
}

Scratch::~Scratch() {
  for (const auto& [sql, statement] : statements_) sqlite3_finalize(statement);
  sqlite3_close(database_);
}

absl::Status Scratch::Run(const char* sql, Arguments arguments, absl::FunctionRef<void(Row)> visit) {
  if (!opened_.ok()) return opened_;
  sqlite3_stmt*& statement = statements_[sql];
  if (statement == nullptr && sqlite3_prepare_v2(database_, sql, -1, &statement, nullptr) != SQLITE_OK)
    return Failure();
  int place = 0;
  for (const auto& argument : arguments) {
    if (const auto* const bytes = std::get_if<std::string_view>(&argument)) {
      sqlite3_bind_blob64(statement, ++place, bytes->empty() ? "" : bytes->data(), bytes->size(), nullptr);
    } else {
      sqlite3_bind_int64(statement, ++place, std::get<int64_t>(argument));
    }
  }
  while (sqlite3_step(statement) == SQLITE_ROW) visit({statement});
  return sqlite3_reset(statement) == SQLITE_OK ? absl::OkStatus() : Failure();
}

absl::Status Scratch::Failure() const {
  return absl::ResourceExhaustedError(std::string("cannot keep a temporary list of chunks: ") +
                                      sqlite3_errmsg(database_) +
                                      "; set TMPDIR to a directory with room for a thousandth of the backup");
}

absl::Status ScratchMap::Put(std::string_view key, std::string_view value) {
  return scratch_.Run("REPLACE INTO map VALUES(?, ?)", {key, value});
}

absl::StatusOr<std::optional<std::string>> ScratchMap::Get(std::string_view key) {
  std::optional<std::string> value;
  absl::Status status = scratch_.Run("SELECT value FROM map WHERE key = ?", {key},
                                     [&](Scratch::Row row) { value = row.Bytes(0); });
  if (!status.ok()) return status;
  return value;
}

}  // namespace gyre::backup
