// Decides when a store is scrubbed, and runs the scrubs on a thread of its own, at the pace of bulk work.
//
// Nothing else reads a row that rests. Without scrubs, rot would be found when the other copies are needed.
#pragma once

#include <absl/synchronization/mutex.h>
#include <atomic>
#include <functional>
#include <list>
#include <thread>

#include "server/datadir/scrub.h"

namespace gyre {

// Threads: Start and Stop from one; the rest from any.
class Scrubber {
 public:
  struct Options {
    uint64_t interval_ms = 0;  // from the end of one scrub to the next; 0: only for a reason
    uint64_t spread = 0;       // as ScrubState::DueMs takes it
    // Is told the cost of bulk work that is done, and returns the rate that clients leave, as in Headroom.
    std::function<uint64_t(uint64_t cost)> spend;
    absl::Duration looks_every = absl::Seconds(1);  // whether there is a reason to scrub
  };
  using Done = std::function<void(absl::StatusOr<Verifier::Findings>)>;
  static constexpr size_t kWaitingMax = 64;

  // `clock` must outlive this.
  Scrubber(ScrubbedStore store, Clock& clock, Options options);
  ~Scrubber() { Stop(); }

  void Start();
  // Waits for one step, and saves the place. Idempotent. REQUIRES: the commit thread still runs.
  void Stop();

  // A whole scrub now, for which one in the background pauses. These run one at a time. `done` is called
  // once, on any thread: with an error of Scrub::Run, with UNAVAILABLE after Stop, or with RESOURCE_EXHAUSTED
  // when kWaitingMax wait. Until then `go_on` is asked at each step, also while it waits. An error from it
  // ends the work and goes to `done`, unless damage was found. `go_on` must not call this object.
  void Verify(Done done, std::function<absl::Status()> go_on);

  // As in ScrubState.
  uint64_t completed_ms() const { return completed_ms_; }
  // For how long a scrub has been due and has not ended.
  uint64_t overdue_ms() const;
  // Of all steps since the start.
  uint64_t cost() const { return cost_; }

 private:
  struct Request {
    Done done;
    std::function<absl::Status()> go_on;
  };

  void Loop();
  void Answer(Request& request);
  bool BeginIfDue();
  void GoOn();
  void RecountLastCompared();
  void Ended(const absl::Status& status);
  absl::Status Pace(uint64_t cost);
  absl::Status PaceOrYield(uint64_t cost);
  void EndUnwanted();
  void Save();
  void Publish();

  const ScrubbedStore store_;
  Clock& clock_;
  const Options options_;

  absl::Mutex mutex_;
  std::list<Request> waiting_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  std::atomic<uint64_t> completed_ms_ = 0;
  std::atomic<uint64_t> due_ms_ = 0;
  std::atomic<uint64_t> cost_ = 0;

  // For its own thread.
  std::optional<ScrubState> saved_;
  ScrubState state_;
  uint64_t healed_seen_;     // StoreDamage::healed when that last began a scrub
  bool for_healed_ = false;  // the scrub under way is that one
  Instant healed_at_;        // each of these: not again before
  Instant leaf_at_;
  Instant retry_at_;
  Instant save_at_;
  std::thread thread_;
};

}  // namespace gyre
