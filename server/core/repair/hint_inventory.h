// Counts the hints that are on disk when a node starts. Replica counts all later changes.
#pragma once

#include <cassert>
#include <string>

#include "server/core/replica/replica.h"

namespace gyre {

// No hint is delivered before the inventory is complete, and it then stays complete. Not thread-safe.
class HintInventory {
 public:
  bool complete() const { return complete_; }
  bool met_damage() const { return met_damage_; }  // Some hints were unreadable, and are not counted.

  // When to read the next page, and after which hint key. An empty cursor means from the start.
  Instant page_due() const { return page_due_; }
  const std::string& cursor() const { return cursor_; }

  void AddPage(Instant now, const peer::FetchPageReply& page, Replica& replica) {
    constexpr Duration kRetryDelay = Millis(500);
    assert(!complete_);
    if (page.code != absl::StatusCode::kOk) {
      page_due_ = now + kRetryDelay;
      return;
    }
    for (const Row& row : page.rows) replica.hints().OnFoundOnDisk(row.row_key, row.record);
    met_damage_ |= page.skipped;
    complete_ = page.complete;
    if (!complete_) cursor_ = page.rows.back().row_key;
  }

 private:
  bool complete_ = false;
  bool met_damage_ = false;
  Instant page_due_;
  std::string cursor_;
};

}  // namespace gyre
