// What people are told of a file beside its rows, and the dry run.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <cstdint>

#include "client/cli/base/session.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

// Checks each row against the earlier ones, and sums up what the file has besides its rows.
class ImportRemarks {
 public:
  // `last_wins`: a row may replace an earlier one of its key.
  explicit ImportRemarks(bool last_wins) : last_wins_(last_wins) {}

  // Fails `row` if it would replace other values. A resumed import must also pass the rows that it skips.
  void Check(Row& row);
  void Tell(const Session& session, const Rows& rows) const;
  // The same for programs, as members of the result.
  Json AsJson(const Rows& rows) const;

 private:
  static constexpr size_t kKeysRemembered = 900'000;  // they take 17 MiB

  struct LineTally {
    uint64_t rows = 0;
    uint64_t first_line = 0;

    void Add(uint64_t line) {
      if (rows++ == 0) first_line = line;
    }
  };

  const bool last_wins_;
  absl::flat_hash_map<uint64_t, uint64_t> values_;  // hashes of the first keys, and of their values
  bool keys_forgotten_ = false;
  LineTally repeated_;
  LineTally with_spaces_;
};

// Reads all rows, prints the first ones, and tells those that are wrong. It does not ask the cluster.
void CheckWholeFile(Session& session, const TextInput& input, Rows& rows, ImportRemarks remarks);

}  // namespace gyre::cli
