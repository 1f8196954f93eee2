// Threads that all run one loop, and of which more are started only when all are busy.
#pragma once

#include <cassert>
#include <cstddef>
#include <functional>
#include <pthread.h>
#include <utility>
#include <vector>

namespace gyre {

// Threads: one at a time. It does not use std::thread, which ends the process where the system allows no
// more.
class GrowingThreads {
 public:
  // Starts the first thread.
  explicit GrowingThreads(std::function<void()> loop) : loop_(std::move(loop)) {
    KeepOneFree(0, 1);
    assert(!threads_.empty());
  }
  ~GrowingThreads() { Join(); }
  GrowingThreads(const GrowingThreads&) = delete;
  GrowingThreads& operator=(const GrowingThreads&) = delete;

  // Starts one more if all are busy, as far as `threads_max` and the system allow.
  void KeepOneFree(size_t busy, size_t threads_max) {
    if (busy < threads_.size() || threads_.size() >= threads_max) return;
    pthread_t thread{};
    if (pthread_create(&thread, nullptr, &Run, this) == 0) threads_.push_back(thread);
  }

  // Waits until the loop has returned on all of them. Idempotent.
  void Join() {
    for (const pthread_t thread : std::exchange(threads_, {})) pthread_join(thread, nullptr);
  }

 private:
  static void* Run(void* self) {
    static_cast<GrowingThreads*>(self)->loop_();
    return nullptr;
  }

  const std::function<void()> loop_;
  std::vector<pthread_t> threads_;
};

}  // namespace gyre
