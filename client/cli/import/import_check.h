// What people are told of a file beside its rows, and the dry run.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <cstdint>

#include "client/cli/base/session.h"
#include "client/cli/import/rows.h"

namespace gyre::cli {

// Things that an import does which may not be what was meant.
class ImportRemarks {
 public:
  void Saw(const Row& row);
  void Tell(const Session& session, const Rows& rows, const RowForm& form) const;

  // The same for programs, as members of the result.
  Json AsJson(const Rows& rows) const;

 private:
  static constexpr size_t kKeysRemembered = 900'000;  // they take 9 MiB

  void SawKey(const Row& row);

  absl::flat_hash_set<uint64_t> keys_;  // hashes of the first ones
  bool keys_forgotten_ = false;
  LineTally repeated_;
  LineTally with_spaces_;
  uint64_t rows_ = 0;
  // Of the first rows: whether values look like base64, as those of `consul kv export`.
  bool all_base64_ = true;
  bool any_padded_ = false;
  bool expiry_left_out_ = false;
};

// Reads all rows, prints the first ones, and tells those that are wrong. It does not ask the cluster.
void CheckWholeFile(Session& session, const TextInput& input, Rows& rows, const RowForm& form);

}  // namespace gyre::cli
