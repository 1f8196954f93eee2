// The hints of one target that have been read from disk and wait for delivery, and when to read or send more.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "server/core/message/turn.h"
#include "server/core/repair/hint_window.h"

namespace gyre {

// A *pass* scans the target's hints once, page by page. Passes repeat while hints remain.
//
// Invariant: a pass begins only after all deliveries of the last one have ended, so no hint is in flight
// twice. Times are on the steady clock. Not thread-safe.
class HintQueue {
 public:
  // A queue reads no page until it is active, which normally means that its target is up.
  static HintQueue ActiveFrom(Instant now);
  void Activate() { active_ = true; }

  // When the next page may be read, or the next delivery begin. Unset if time alone does not bring that
  // about.
  std::optional<Instant> page_due() const;
  std::optional<Instant> delivery_due() const;
  // Delays both after a failure.
  void BackOff(Instant now);

  // The key of the last hint that this pass has read. Empty at the start of a pass.
  const std::string& cursor() const { return cursor_; }
  enum class Scan : uint8_t { kHintsMayRemain, kNoHintsLeft };
  // Queues the hints of a page. Returns kNoHintsLeft if it completes a pass that has found none, and in which
  // no page was stale or damaged.
  Scan AddPage(Instant now, const peer::FetchPageReply& page, bool may_be_stale);

  // Returns the row key of the next hint. REQUIRES: delivery_due() is set.
  std::string Pop(Instant now);
  void PutBack(std::string row_key) { row_keys_.push_front(std::move(row_key)); }

  // False if the window is full, or the link to a target in another region is. The latter also delays the
  // queue.
  bool AdmitSend(const Turn& turn, NodeId target);
  HintWindow& window() { return window_; }

 private:
  bool active_ = false;
  std::string cursor_;
  bool pass_may_have_hints_ = false;
  std::deque<std::string> row_keys_;
  HintWindow window_;
  Instant resume_at_;
  Instant next_pass_at_;
};

}  // namespace gyre
