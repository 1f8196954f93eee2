// The passes over the hints of one target.
#include "server/core/repair/hint_queue.h"

#include <algorithm>
#include <cassert>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

constexpr Duration kHintRetryDelay = Millis(500);
constexpr Duration kDamagedHintsRetryDelay = Seconds(10);
// After this time most erasures are on disk, so a new pass finds few of the hints that were just delivered.
constexpr Duration kHintErasureDelay = Millis(20);

}  // namespace

HintQueue HintQueue::ActiveFrom(Instant now) {
  HintQueue queue;
  queue.active_ = true;
  queue.resume_at_ = now;
  return queue;
}

std::optional<Instant> HintQueue::page_due() const {
  if (!active_) return std::nullopt;
  if (!cursor_.empty())
    return row_keys_.size() < HintWindow::kDeliveriesMax / 4 ? std::optional(resume_at_) : std::nullopt;
  if (!window_.idle() || !row_keys_.empty()) return std::nullopt;
  return std::max(resume_at_, next_pass_at_);
}

std::optional<Instant> HintQueue::delivery_due() const {
  if (row_keys_.empty() || !window_.may_load()) return std::nullopt;
  return resume_at_;
}

void HintQueue::BackOff(Instant now) { resume_at_ = now + kHintRetryDelay; }

HintQueue::Scan HintQueue::AddPage(Instant now, const peer::FetchPageReply& page, bool may_be_stale) {
  assert(!cursor_.empty() || window_.idle());
  for (const Row& row : page.rows) {
    uint64_t target = 0;
    std::string_view row_key;
    if (ParseHintKey(row.row_key, target, row_key)) row_keys_.emplace_back(row_key);
  }
  pass_may_have_hints_ |= !page.rows.empty() || page.skipped || may_be_stale;
  if (!page.complete) {
    cursor_ = page.rows.back().row_key;
    return Scan::kHintsMayRemain;
  }
  cursor_.clear();
  if (page.rows.empty()) next_pass_at_ = now + (page.skipped ? kDamagedHintsRetryDelay : kHintRetryDelay);
  return std::exchange(pass_may_have_hints_, false) ? Scan::kHintsMayRemain : Scan::kNoHintsLeft;
}

std::string HintQueue::Pop(Instant now) {
  assert(!row_keys_.empty());
  std::string row_key = std::move(row_keys_.front());
  row_keys_.pop_front();
  next_pass_at_ = now + kHintErasureDelay;
  return row_key;
}

bool HintQueue::AdmitSend(const Turn& turn, NodeId target) {
  if (!window_.may_send()) return false;
  if (!turn.IsFar(target) || !turn.Up(target)) return true;
  LinkPace& pace = turn.PaceOf(target);
  if (pace.Admits()) return true;
  resume_at_ = std::max(resume_at_, pace.period_end());
  return false;
}

}  // namespace gyre
