// Counts the time for which each watched thread is silent, and how much of it the disk explains.
#include "server/observe/stall_detector.h"

#include <algorithm>
#include <map>
#include <utility>

namespace gyre {

PerWatchedThread<Stall> StallDetector::Look(const PerWatchedThread<std::optional<uint64_t>>& beats,
                                            absl::FunctionRef<std::vector<ThreadActivity>()> activity) {
  for (size_t i = 0; i < threads_.size(); ++i) {
    if (!beats[i] || beats[i] != threads_[i].beats) {
      threads_[i] = {.beats = beats[i]};
    } else {
      threads_[i].silent += kLookEvery;
      threads_[i].unexplained += kLookEvery;
    }
  }
  PerWatchedThread<Stall> stalls;
  if (std::ranges::none_of(threads_, &Thread::stalled)) return stalls;
  const bool explained = DiskIsAtWork(activity());
  for (size_t i = 0; i < threads_.size(); ++i) {
    Thread& thread = threads_[i];
    if (!thread.stalled()) continue;
    if (explained) thread.unexplained -= kLookEvery;
    // A verdict of kHangs stands until the thread beats, whatever the disk does later.
    if (thread.unexplained >= limit_ || thread.verdict == Stall::Verdict::kHangs) {
      thread.verdict = Stall::Verdict::kHangs;
    } else if (explained && thread.silent >= limit_) {
      thread.verdict = Stall::Verdict::kWaitsForDisk;
    }
    stalls[i] = {thread.verdict, thread.silent};
  }
  return stalls;
}

StallDetector::Thread* StallDetector::Find(std::string_view name) {
  const auto index = static_cast<size_t>(std::ranges::find(kWatchedThreads, name) - kWatchedThreads.begin());
  return index < threads_.size() ? &threads_[index] : nullptr;
}

// A thread that waits for the disk may hold a lock of the store, so it explains the stall of any other.
bool StallDetector::DiskIsAtWork(const std::vector<ThreadActivity>& activity) {
  bool at_work = activity.empty();
  std::map<Thread*, uint64_t> bytes_read;  // a sum, because a thread's helpers inherit its name
  for (const ThreadActivity& each : activity) {
    Thread* const watched = Find(each.name);
    // A thread that keeps beating holds nobody up for long. Otherwise the syncs of a busy commit thread
    // would hide a deadlock of the control thread.
    if (watched != nullptr && !watched->stalled()) continue;
    if (watched != nullptr) bytes_read[watched] += each.bytes_read;
    if (each.state == 'D') at_work = true;
    // In a write stall the commit thread sleeps until flushes and compactions have caught up.
    if (each.state == 'R' && each.name.starts_with("rocksdb") && Find("commit")->stalled()) at_work = true;
  }
  // One long read of the store, such as a scan behind millions of deletions, may come from the page cache.
  for (const auto& [thread, bytes] : bytes_read) {
    const std::optional<uint64_t> before = std::exchange(thread->bytes_read, bytes);
    if (before && bytes > *before) at_work = true;
  }
  return at_work;
}

}  // namespace gyre
