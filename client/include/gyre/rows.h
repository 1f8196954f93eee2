// The rows of a scan or of a range, for a loop.
#pragma once

#include <absl/status/statusor.h>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "gyre/export.h"
#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// What Client::Rows returns. It can be iterated once, and holds one page at a time.
///
///     for (const absl::StatusOr<gyre::ScanRow>& row : client.Rows(gyre::RangeOptions{.prefix = "ada/"})) {
///       if (!row.ok()) return row.status();
///       Show(row->key);
///     }
///
/// An error is the last element. So a loop cannot take a failed scan for a complete one: using that element
/// as a row ends the program.
///
/// Threads: one at a time. Going on to the next page blocks. Ownership: it keeps its client's connection
/// alive; iterators point into it.
class GYRE_EXPORT RowStream {
 public:
  /// An input iterator.
  class Iterator {
   public:
    using value_type = absl::StatusOr<ScanRow>;  ///< a row, or the error that ends the rows
    using difference_type = std::ptrdiff_t;      ///< std::input_iterator asks for it

    /// The row may be moved from.
    value_type& operator*() const { return *stream_->current_; }
    /// Reads the next page if this one is used up.
    Iterator& operator++() {
      stream_->Next();
      return *this;
    }
    /// Advances like the prefix form.
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !stream_->current_; }

   private:
    friend class RowStream;
    explicit Iterator(RowStream* stream) : stream_(stream) {}
    RowStream* stream_;
  };

  /// Reads the first page. Called again, it returns the position that the loop has reached.
  Iterator begin();
  /// An iterator equals this after the last row, or after an error.
  static std::default_sentinel_t end() { return {}; }

 private:
  friend class Client;
  /// Reads the page at `cursor`, of which at most `rows` are wanted; 0: all.
  using Read = std::function<absl::StatusOr<ScanPage>(std::string cursor, uint64_t rows)>;
  RowStream(Read read, uint64_t limit, std::stop_token stop)
      : read_(std::move(read)), limit_(limit), stop_(std::move(stop)) {}
  void Next();

  Read read_;
  uint64_t limit_;
  std::stop_token stop_;
  bool begun_ = false;
  uint64_t given_ = 0;
  std::optional<ScanPage> page_;
  size_t next_row_ = 0;
  std::optional<absl::StatusOr<ScanRow>> current_;  ///< unset at the end
};

}  // namespace sdk_v1
}  // namespace gyre
