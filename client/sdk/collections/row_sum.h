// Adds up the latest values of rows.
#pragma once

#include <absl/numeric/int128.h>
#include <absl/status/statusor.h>
#include <cstdint>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

class RowSum {
 public:
  // Returns false if the row holds no number. REQUIRES: it has a value.
  bool Add(const ScanRow& row);
  // Fails as Maps::Sum does.
  absl::StatusOr<int64_t> Total() const;

 private:
  absl::int128 total_ = 0;  // It is wide, so that an overflow does not depend on the order of the rows.
  absl::Status status_;
};

}  // namespace sdk_v1
}  // namespace gyre
