// Why a node cannot go on with the store that it has: damage that was met in it, its loss, or that it is
// behind. It outlives the node, which is started anew because of it.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "server/core/layout/rebuild.h"
#include "storage/rescue/sst_survey.h"

namespace gyre {

// Threads: any.
class StoreDamage {
 public:
  // REQUIRES: `what` is DATA_LOSS.
  void Met(const absl::Status& what) {
    met_.fetch_add(1, std::memory_order_relaxed);
    const absl::MutexLock lock(&mutex_);
    if (first_.ok()) first_ = what;
  }
  // How often, since the process started.
  uint64_t met() const { return met_.load(std::memory_order_relaxed); }
  // Rows that were lost without an error, and came back from other replicas; since then, too.
  void Healed(uint64_t rows) { healed_ += rows; }
  uint64_t healed() const { return healed_; }
  // A rebuild would fail at the damage, and the node would not start again. So it had better keep serving.
  void BarRebuild() { rebuild_barred_ = true; }
  bool rebuild_barred() const { return rebuild_barred_; }
  // A scrub has left wrong sums to the rebuild. TakeWrongSums is then true once.
  void LeftWrongSums() { wrong_sums_ = true; }
  bool TakeWrongSums() { return wrong_sums_.exchange(false); }

  // What was met first in the store that is in use; OK: nothing.
  absl::Status first() const {
    const absl::MutexLock lock(&mutex_);
    return first_;
  }
  // Why the store is not rebuilt now; empty: nothing is in the way.
  void SetObstacle(RebuildObstacle obstacle) {
    const absl::MutexLock lock(&mutex_);
    if (obstacle.ends_consent()) accepted_ = false;
    obstacle_ = std::move(obstacle);
  }
  RebuildObstacle obstacle() const {
    const absl::MutexLock lock(&mutex_);
    return obstacle_;
  }
  // An operator agrees to a rebuild that loses rows (server/core/layout/rebuild.h). FAILED_PRECONDITION
  // unless the rebuild waits for just that.
  absl::Status Accept() {
    const absl::MutexLock lock(&mutex_);
    accepted_ = accepted_ || obstacle_.awaits_consent;
    if (accepted_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "nothing was changed, because " +
        (obstacle_.empty() ? "no rebuild of this node waits for an operator" : obstacle_.why) +
        ". Repeat this when gyre cluster status advises it");
  }
  // The same for a node that does not start, and so cannot ask.
  void AcceptUnasked() {
    const absl::MutexLock lock(&mutex_);
    accepted_ = true;
  }
  bool accepted() const {
    const absl::MutexLock lock(&mutex_);
    return accepted_;
  }
  // What is known of the SST files of the store that is in use; at first nothing.
  void Surveyed(SstSurvey survey) {
    const absl::MutexLock lock(&mutex_);
    survey_ = std::move(survey);
  }
  SstSurvey survey() const {
    const absl::MutexLock lock(&mutex_);
    return survey_;
  }
  // The store that was in use is not in its place any more (Engine::CheckPlace).
  void Lost() {
    const absl::MutexLock lock(&mutex_);
    lost_ = true;
  }
  bool lost() const {
    const absl::MutexLock lock(&mutex_);
    return lost_;
  }
  // Another process of this node had this generation, and has ended: the store that is in use lacks what that
  // one confirmed.
  void Outlived(uint64_t generation) {
    const absl::MutexLock lock(&mutex_);
    outlived_ = std::max(outlived_, generation);
    behind_ = true;
  }
  // The latest such generation since the process started; 0: none.
  uint64_t outlived() const {
    const absl::MutexLock lock(&mutex_);
    return outlived_;
  }
  // The store that is in use is an older copy. True the first time.
  bool OlderCopy() {
    const absl::MutexLock lock(&mutex_);
    return !std::exchange(behind_, true);
  }
  bool behind() const {
    const absl::MutexLock lock(&mutex_);
    return behind_;
  }
  // It fills now.
  void Fills() {
    const absl::MutexLock lock(&mutex_);
    behind_ = false;
  }
  // The store that is in use is another one now, which fills.
  void Forget() {
    const absl::MutexLock lock(&mutex_);
    first_ = absl::OkStatus();
    survey_ = {};
    obstacle_ = {};
    accepted_ = false;
    rebuild_barred_ = false;
    wrong_sums_ = false;
    lost_ = false;
    behind_ = false;
  }

 private:
  std::atomic<uint64_t> met_ = 0;
  std::atomic<uint64_t> healed_ = 0;
  std::atomic<bool> rebuild_barred_ = false;
  std::atomic<bool> wrong_sums_ = false;
  mutable absl::Mutex mutex_;
  absl::Status first_ ABSL_GUARDED_BY(mutex_);
  SstSurvey survey_ ABSL_GUARDED_BY(mutex_);
  RebuildObstacle obstacle_ ABSL_GUARDED_BY(mutex_);
  bool accepted_ ABSL_GUARDED_BY(mutex_) = false;
  bool lost_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t outlived_ ABSL_GUARDED_BY(mutex_) = 0;
  bool behind_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace gyre
