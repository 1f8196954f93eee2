// Shares the page threads between clients and background work.
#include "server/lane/page_readers.h"

#include <utility>

#include "server/lane/thread_name.h"
#include "server/lane/thread_sleeps.h"

namespace gyre {

void PageReaders::ReadPage(PageRequest request) {
  const absl::MutexLock lock(&mutex_);
  (request.for_a_client() ? clients_ : background_).waiting.push_back(std::move(request));
}

void PageReaders::FinishSums(BegunSums begun) {
  const absl::MutexLock lock(&mutex_);
  sums_.waiting.push_back(std::move(begun));
}

void PageReaders::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  threads_.Join();
}

bool PageReaders::MaySum() const {
  return !sums_.waiting.empty() && sums_.reading < kSumThreads &&
         sums_.reading + background_.reading < kBackgroundThreads;
}

bool PageReaders::MayReadInBackground() const {
  return !background_.waiting.empty() && sums_.reading + background_.reading < kBackgroundThreads;
}

bool PageReaders::MayReadForClient() const {
  return !clients_.waiting.empty() &&
         clients_.reading < (pace_.reads_wait() ? kClientThreads : kClientThreadsWhileCached);
}

bool PageReaders::HasWork() const {
  return stopping_ || MaySum() || MayReadInBackground() || MayReadForClient();
}

template <typename Request, typename Read>
void PageReaders::ReadNext(Queue<Request>& queue, Read read) {
  Request request = std::move(queue.waiting.front());
  queue.waiting.pop_front();
  ++queue.reading;
  threads_.KeepOneFree(sums_.reading + background_.reading + clients_.reading,
                       kClientThreads + kBackgroundThreads);
  mutex_.Unlock();
  read(std::move(request));
  mutex_.Lock();
  --queue.reading;
}

bool PageReaders::Answer(PageRequest request) {
  const int64_t sleeps = SleepsOfThisThread();
  const Instant begun = clock_.Read().steady;
  peer::FetchPageReply page = PageOf(store_.engine(), request.page);
  // A thread also sleeps briefly for a lock, and a read is also slow when its thread loses the processor.
  const bool waited = clock_.Read().steady - begun > ReadPace::kQuickRead && SleepsOfThisThread() > sleeps;
  lane_.Push(PageRead{std::move(request), std::move(page)});
  return waited;
}

void PageReaders::Loop() {
  NameThisThread("pages");
  const absl::MutexLock lock(&mutex_);
  for (;;) {
    mutex_.Await(absl::Condition(this, &PageReaders::HasWork));
    if (stopping_) return;
    if (MaySum()) {
      ReadNext(sums_,
               [&](BegunSums sums) { lane_.Push(gyre::FinishSums(store_.blocks(), std::move(sums))); });
    } else if (MayReadInBackground()) {
      ReadNext(background_, [&](PageRequest request) { Answer(std::move(request)); });
    } else {
      bool waited = false;
      ReadNext(clients_, [&](PageRequest request) { waited = Answer(std::move(request)); });
      pace_.Count(1, waited ? 1 : 0);
    }
  }
}

}  // namespace gyre
