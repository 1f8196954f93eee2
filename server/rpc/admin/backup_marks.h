// What chunks of a backup were marked with at an earlier one, in the order of their rows: finds those that a
// node need not read again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/admin.pb.h"
#include "storage/store/moment_sums.h"

namespace gyre {

// As bytes on the wire.
std::string BytesOf(const RowHash& sum);

class BackupMarks {
 public:
  static constexpr size_t kMarksMax = size_t{1} << 21;

  // Beyond the limit chunks are read again, which costs time and nothing else.
  void Add(const v1::BackupMark& mark);

  // Chunks that follow one another.
  struct Same {
    size_t first = 0;  // of those added
    size_t count = 0;
    std::optional<uint64_t> next;  // token of the first row behind them; nullopt: the keyspace has no more
  };
  // Those from the one that begins with the first row of `token`, as far as all rows are as they were then.
  // nullopt: that row begins none, or it must be read. REQUIRES: called in the order of rows.
  std::optional<Same> SameFrom(const MomentSums& sums, uint32_t keyspace, uint64_t token);

 private:
  struct Mark {
    uint32_t keyspace = 0;
    uint64_t first = 0;
    std::optional<uint64_t> next;
    std::optional<RowHash> sum;
  };
  static bool IsSame(const MomentSums& sums, const Mark& mark);

  std::vector<Mark> marks_;
  size_t at_ = 0;
};

}  // namespace gyre
