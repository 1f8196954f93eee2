// What people are told of a file beside its rows, and the dry run.
#pragma once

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
  uint64_t rows_ = 0;
  // Of the first rows: whether values look like base64, as those of `consul kv export`.
  bool all_base64_ = true;
  bool any_padded_ = false;
  bool expiry_left_out_ = false;
};

// Reads all rows, prints the first ones, and tells those that are wrong. It does not ask the cluster.
void CheckWholeFile(Session& session, const TextInput& input, Rows& rows, const RowForm& form);

}  // namespace gyre::cli
