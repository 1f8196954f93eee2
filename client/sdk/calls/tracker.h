// What a client's calls have in common: who is told of them, and who waits for them. Internal to the SDK.
#pragma once

#include <absl/status/status.h>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "client/sdk/base/callbacks.h"
#include "gyre/connection.h"
#include "gyre/observer.h"

namespace gyre {
inline namespace sdk_v1 {

// A Flush must not wait for calls that other threads start after it, or a busy client would never be flushed.
// So calls are counted by generation, and each Flush begins a new one. A call that a callback starts belongs
// to the generation of the call that was answered.
//
// Threads: any.
class Tracker {
 public:
  // Counts as one call under way, until End or its destruction. Threads: one at a time.
  class Ticket {
   public:
    explicit Ticket(std::shared_ptr<Tracker> tracker);
    ~Ticket() { Leave(); }
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;

    // Runs `answer`, which gives the program its result. What the program's callback owns is destroyed in
    // there, too, and its destructors must not block either.
    template <typename Answer>
    void End(const Answer& answer) {
      const InCallback in_callback;
      const Ticket* const outer = Answering(this);
      answer();
      Answering(outer);
      Leave();
    }

   private:
    static const Ticket* Answering(const Ticket* ticket);  // returns the one before
    void Leave();

    std::shared_ptr<Tracker> tracker_;
    uint64_t generation_ = 0;
  };

  explicit Tracker(std::shared_ptr<Observer> observer) : observer_(std::move(observer)) {}

  Observer* observer() const { return observer_.get(); }  // may be null
  // As Client::Flush.
  absl::Status Flush(TimePoint deadline);

 private:
  const std::shared_ptr<Observer> observer_;
  std::mutex mutex_;  // guards what follows
  std::condition_variable generation_ended_;
  uint64_t generation_ = 0;
  std::map<uint64_t, size_t> under_way_;  // by generation; only the newest may have none
};

}  // namespace sdk_v1
}  // namespace gyre
