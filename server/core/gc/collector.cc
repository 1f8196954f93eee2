// Collection of what a stable cut lets go.
#include "server/core/gc/collector.h"

#include <utility>

#include "storage/format/row_key.h"

namespace gyre {

void Collector::Tick(const Turn& turn) {
  const std::optional<Instant> due_at = next_deadline();
  if (!due_at || turn.view() == nullptr || turn.now.steady < *due_at) return;
  if (replica_.disk_is_behind() || !replica_.disk().health().ok()) {
    next_at_ = turn.now.steady + kDiskPause;
    return;
  }
  if (target_.is_zero()) {
    if (std::exchange(missed_, false)) {
      done_to_ = done_before_;
      swept_once_to_ = swept_to_ = Timestamp();
      next_at_ = turn.now.steady + kMissedAgainAfter;
      return;
    }
    target_ = limit();
    const bool sweeps = needs_sweep() && turn.now.steady >= next_sweep_at_;
    sweep_began_ = sweeps ? std::optional(turn.now.steady) : std::nullopt;
    done_before_ = std::max(sweeps ? Timestamp() : done_before_, left_to_other());
    partly_ = !is_early_ && replica_.row_cuts().lacks_gc_watermark();
    keyspaces_.clear();
    for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces) keyspaces_.push_back(keyspace.id);
    NextKeyspace(turn);
  }
  if (keyspaces_.empty()) {
    if (sweep_began_) {
      swept_to_ = std::exchange(swept_once_to_, target_);
      const Duration rest = 9 * (turn.now.steady - *sweep_began_);
      next_sweep_at_ = turn.now.steady + std::max(rest, kSweepsApartMin);
    }
    done_before_ = std::exchange(done_to_, std::exchange(target_, Timestamp()));
    if (!partly_) return;
    StartOver();
    missed_ = false;
    next_at_ = turn.now.steady + kPartlyAgainAfter;
    return;
  }
  page_op_ = ids_.Next();
  replica_.ReadPage(turn, {.asked_by = turn.self,
                           .op = page_op_,
                           .use = PageRequest::Use::kCollect,
                           .page = {after_, CollectKeyFloor(keyspaces_.back(), target_.Next()), kPageRows,
                                    peer::FetchPage::kBytesMax}});
}

void Collector::NextKeyspace(const Turn& turn) {
  next_at_ = turn.now.steady;
  if (!keyspaces_.empty()) after_ = CollectKeyFloor(keyspaces_.back(), done_before_);
}

void Collector::OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) {
  if (op != page_op_) return;
  page_op_ = 0;
  if (page.code != absl::StatusCode::kOk) {
    next_at_ = turn.now.steady + kRetryAfter;
    return;
  }
  for (const Row& row : page.rows) {
    std::string_view row_key;
    if (!ParseCollectKey(row.row_key, row_key)) continue;
    const OpId collected = ids_.Next();
    rows_[collected] = {std::string(row_key), row.row_key};
    replica_.Erase(turn, {RowCause::kCollected, collected, std::string(row_key), replica_.state().version()});
  }
  if (target_.is_zero()) return;  // it starts over
  // Erasing takes space until a compaction has run, so it must not outrun those on a full disk.
  next_at_ = turn.now.steady + (replica_.disk().room_for_deletes().ok() ? kPagesApart : kRetryAfter);
  if (!page.complete) {
    after_ = page.rows.back().row_key;
    return;
  }
  keyspaces_.pop_back();
  NextKeyspace(turn);
}

std::optional<Instant> Collector::next_deadline() const {
  if (is_idle() || reads()) return std::nullopt;
  return only_sweeps() ? std::max(next_at_, next_sweep_at_) : next_at_;
}

void Collector::OnErased(const Turn& turn, const RowErased& answer) {
  const auto found = rows_.find(answer.op);
  if (found == rows_.end()) return;
  const Due& due = found->second;
  const bool kept = answer.outcome == RowErased::kNothingToErase && !is_early_;
  if (answer.outcome == RowErased::kFailed ||
      (kept && replica_.row_cuts().ForCollection(turn, due.row_key) < replica_.cuts().gc_watermark)) {
    missed_ = true;
  } else if (kept) {
    // Left by a batch that failed and turned up all the same, before the one that made the row what it is.
    turn.out.stale.push_back(due.collect_key);
  }
  rows_.erase(found);
}

}  // namespace gyre
