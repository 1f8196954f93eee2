// Gathers new keys into pages, and falls back on single puts.
#include <algorithm>
#include <chrono>
#include <utility>

#include "client/backup/restore/restore_writer.h"

namespace gyre::backup {

// nullopt: the key goes as single puts.
std::optional<size_t> RestoreWriter::RangeForPage(const Key& key) {
  if (sender_ == nullptr || !key.absent || key.begun || key.linearizable_version != 0) return std::nullopt;
  if (key.versions.size() != 1 || key.versions.front().bytes.size() > kPageBytes) return std::nullopt;
  if (pause_keys_left_ > 0) {
    --pause_keys_left_;
    return std::nullopt;
  }
  if (std::exchange(must_refresh_, false)) sender_->Refresh();
  const std::optional<size_t> range = sender_->RangeOf(key.keyspace, key.key);
  if (!range) PausePages();
  return range;
}

void RestoreWriter::AddToPage(Key key, size_t range) {
  if (!open_.keys.empty() && (open_.range != range || open_.keys.front().keyspace != key.keyspace))
    ClosePage();
  open_.range = range;
  open_.bytes += key.key.size() + key.versions.front().bytes.size();
  open_.keys.reserve(PageSender::kPutsMax);
  open_.keys.push_back(std::move(key));
  if (open_.keys.size() == PageSender::kPutsMax || open_.bytes >= kPageBytes) ClosePage();
}

void RestoreWriter::ClosePage() {
  EndPages(kPagesMax - 1);
  Page page = std::exchange(open_, {});
  if (page.keys.size() < kPageKeysMin) {
    for (Key& key : page.keys) WriteSingly(std::move(key));
    return;
  }
  std::vector<PageSender::Put> puts;
  puts.reserve(page.keys.size());
  for (const Key& key : page.keys) {
    const Version& version = key.versions.front();
    puts.push_back({key.key, version.bytes, version.expires_at_ms, version.write_id});
  }
  page.outcome = sender_->Send(page.keys.front().keyspace, std::move(puts));
  sent_.push_back(std::move(page));
}

// Ends the oldest pages that have their answers, and waits until at most `left_max` are left.
void RestoreWriter::EndPages(size_t left_max) {
  for (; !sent_.empty(); sent_.pop_front()) {
    const bool answered =
        sent_.front().outcome.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    if (!answered && sent_.size() <= left_max) return;
    EndPage(std::move(sent_.front()));
  }
}

void RestoreWriter::EndPage(Page page) {
  const absl::Status status = page.outcome.get();
  if (status.ok()) {
    next_pause_keys_ = kPauseKeysMin;
    const absl::MutexLock lock(&mutex_);
    counts_[page.keys.front().keyspace].written += page.keys.size();
    return;
  }
  PausePages();
  for (Key& key : page.keys) {
    if (absl::IsFailedPrecondition(status)) {
      key.absent.reset();  // a client may have written it, and then it is kept
    } else {
      key.begun = true;  // a get could find it on a single replica, but a retry waits for W
    }
    WriteSingly(std::move(key), /*may_be_stored=*/!absl::IsFailedPrecondition(status));
  }
}

// Pages that were under way together fail together, and make one pause.
void RestoreWriter::PausePages() {
  if (std::exchange(must_refresh_, true)) return;
  pause_keys_left_ = next_pause_keys_;
  next_pause_keys_ = std::min(2 * next_pause_keys_, kPauseKeysMax);
}

}  // namespace gyre::backup
