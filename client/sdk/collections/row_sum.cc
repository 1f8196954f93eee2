// Reads numbers as a node reads a counter.
#include "client/sdk/collections/row_sum.h"

#include <absl/strings/escaping.h>
#include <charconv>
#include <string>

namespace gyre {
inline namespace sdk_v1 {

bool RowSum::Add(const ScanRow& row) {
  const std::string& text = row.values.back().bytes;
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) {
    status_ = absl::FailedPreconditionError("the value of key \"" + absl::CHexEscape(row.key) +
                                            "\" is not a 64-bit decimal number; correct it, or delete it");
    return false;
  }
  total_ += number;
  return true;
}

absl::StatusOr<int64_t> RowSum::Total() const {
  if (!status_.ok()) return status_;
  if (total_ < INT64_MIN || total_ > INT64_MAX)
    return absl::OutOfRangeError("the sum does not fit into a signed 64-bit number");
  return static_cast<int64_t>(total_);
}

}  // namespace sdk_v1
}  // namespace gyre
