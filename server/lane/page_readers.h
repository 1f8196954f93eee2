// Threads that read pages of rows: for clients' scans and ranges, and for background work.
//
// A short range costs about one disk read, like a get, so on a slow disk it needs as many threads. Background
// work reads much, and would crowd out the clients, so it never gets more than a few.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <cstddef>
#include <deque>

#include "server/lane/answers.h"
#include "server/lane/growing_threads.h"
#include "server/lane/lane_inbox.h"
#include "server/lane/read_pace.h"

namespace gyre {

// Threads: any. The lane bounds how many requests are under way.
class PageReaders {
 public:
  static constexpr size_t kClientThreads = 32;
  // While pages seldom wait for the disk, more threads would only take the processors from the lane.
  static constexpr size_t kClientThreadsWhileCached = 4;
  static constexpr size_t kBackgroundThreads = 4;
  static constexpr size_t kSumThreads = 2;  // Of those. A sum may read for a second.

  // All three must outlive this. Answers go to `lane`.
  PageReaders(Store& store, Clock& clock, LaneInbox& lane) : store_(store), clock_(clock), lane_(lane) {}
  ~PageReaders() { Stop(); }

  // Answers with a PageRead.
  void ReadPage(PageRequest request);
  // Reads the rows that these sums still lack, and answers with a SumsRead.
  void FinishSums(BegunSums begun);
  // Waits for the reads under way; the others are never answered. Idempotent.
  void Stop();

 private:
  template <typename Request>
  struct Queue {
    std::deque<Request> waiting;
    size_t reading = 0;
  };

  void Loop();
  bool MaySum() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool MayReadInBackground() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool MayReadForClient() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  // Takes the first request, and calls `read` with it while the mutex is released.
  template <typename Request, typename Read>
  void ReadNext(Queue<Request>& queue, Read read) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns whether it had to wait for the disk.
  bool Answer(PageRequest request);

  Store& store_;
  Clock& clock_;
  LaneInbox& lane_;

  absl::Mutex mutex_;
  Queue<BegunSums> sums_ ABSL_GUARDED_BY(mutex_);
  Queue<PageRequest> background_ ABSL_GUARDED_BY(mutex_);
  Queue<PageRequest> clients_ ABSL_GUARDED_BY(mutex_);
  ReadPace pace_ ABSL_GUARDED_BY(mutex_);  // Of the clients' pages.
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;

  // It grows under the mutex, and only until it is told to stop.
  GrowingThreads threads_{[this] { Loop(); }};
};

}  // namespace gyre
