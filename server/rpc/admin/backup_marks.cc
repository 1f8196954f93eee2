// Compares what a backup before knew with what is there now.
#include "server/rpc/admin/backup_marks.h"

#include <tuple>

#include "storage/format/bytes.h"

namespace gyre {

std::string BytesOf(const RowHash& sum) {
  std::string bytes;
  for (const uint64_t half : {sum.high, sum.low}) {
    for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(half >> shift));
  }
  return bytes;
}

void BackupMarks::Add(const v1::BackupMark& mark) {
  if (marks_.size() >= kMarksMax) return;
  Mark& added = marks_.emplace_back();
  added.keyspace = mark.keyspace();
  added.first = mark.first();
  if (mark.has_next()) added.next = mark.next();
  ByteReader sum(mark.sum());
  const RowHash hash = {.high = sum.Fixed64(), .low = sum.Fixed64()};
  if (sum.AtEnd()) added.sum = hash;
}

bool BackupMarks::IsSame(const MomentSums& sums, const Mark& mark) {
  if (!mark.sum || (mark.next && *mark.next <= mark.first)) return false;
  return sums.Around(mark.keyspace, mark.first, mark.next.value_or(UINT64_MAX)) == mark.sum;
}

std::optional<BackupMarks::Same> BackupMarks::SameFrom(const MomentSums& sums, uint32_t keyspace,
                                                       uint64_t token) {
  const auto begins_before = [&](const Mark& mark) {
    return std::tie(mark.keyspace, mark.first) < std::tie(keyspace, token);
  };
  while (at_ < marks_.size() && begins_before(marks_[at_])) ++at_;
  Same same = {.first = at_, .next = token};
  while (at_ < marks_.size() && marks_[at_].keyspace == keyspace && marks_[at_].first == same.next &&
         IsSame(sums, marks_[at_])) {
    same.next = marks_[at_++].next;
  }
  same.count = at_ - same.first;
  if (same.count == 0) return std::nullopt;
  return same;
}

}  // namespace gyre
