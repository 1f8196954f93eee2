// How far an import is, in a small file beside what it reads: an import whose program was killed can go on
// there.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>

namespace gyre::cli {

class ImportPlace {
 public:
  struct Rows {
    uint64_t done = 0;              // the first so many rows were answered
    uint64_t begun = 0;             // of these the cluster may have got some; none behind them
    uint64_t rejects_bytes = 0;     // of the file of rejected rows, when `done` were
    std::string region = {};        // Client::Region of the import
    uint64_t unsaved_failures = 0;  // rows among `done` that failed, and are in no file of rejected rows
    uint32_t keyspace_id = 0;       // 0: unknown, as in a checkpoint of 0.5
  };

  // `path` is read; `how` says with which options and where to, which must be the same when it goes on.
  // Nothing for what is no file: a pipe cannot be read again.
  static std::optional<ImportPlace> Of(const std::string& path, const std::string& how);

  // Nothing: no import of the file ended early. FAILED_PRECONDITION: the file was changed since, or is read
  // otherwise.
  absl::StatusOr<std::optional<Rows>> Load() const;
  // False when nothing can be written there: the import goes on without.
  bool Save(const Rows& rows) const;
  void Remove() const;

 private:
  std::string path_;   // of the small file
  std::string file_;   // whose place it is
  std::string state_;  // size and time of `file_`, and how it is read
};

}  // namespace gyre::cli
