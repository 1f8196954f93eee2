// What the threads of a node share about the cluster: the active layouts, how far the members are with the
// newest, and the nodes that were heard of. Snapshots.
#pragma once

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"
#include "server/core/membership/base/messages.h"

namespace gyre {

// Thread-safe. Written by the control loop alone.
class ClusterState {
 public:
  using Known = std::map<NodeId, NodeInfoValue>;
  using Heard = std::map<NodeId, Instant>;  // when a node was last heard of in this life, by the steady clock

  // nullptr before the cluster has formed.
  std::shared_ptr<const View> view() const {
    absl::MutexLock lock(&mutex_);
    return layouts_.view;
  }
  Layouts layouts() const {
    absl::MutexLock lock(&mutex_);
    return layouts_;
  }
  // While the newest layout moves data, and until the next one: what is known of the members' steps. Sorted.
  std::vector<control::MemberStep> steps() const {
    absl::MutexLock lock(&mutex_);
    return steps_;
  }
  std::shared_ptr<const Known> known() const {
    absl::MutexLock lock(&mutex_);
    return known_;
  }
  // Blocks until the control loop has published what it knows once more, or for `timeout`.
  void AwaitNews(Duration timeout) const {
    const absl::MutexLock lock(&mutex_);
    news_.WaitWithTimeout(&mutex_, absl::FromChrono(timeout));
  }
  // nullopt: not in this life.
  std::optional<Instant> heard(NodeId node) const {
    absl::MutexLock lock(&mutex_);
    const auto found = heard_.find(node);
    if (found == heard_.end()) return std::nullopt;
    return found->second;
  }
  // As Membership says.
  struct Standing {
    std::string progress;
    std::vector<NodeId> awaited;
    bool taking_over = false;
    std::string formation_obstacle = {};  // empty once the cluster has formed
    bool formation_needs_zones = false;
    bool stop_claimed = false;
    uint64_t stop_claims_expired = 0;
    bool superseded = false;
    bool ignores_take_over = false;
    bool wanted_elsewhere = false;
  };
  Standing standing() const {
    absl::MutexLock lock(&mutex_);
    return standing_;
  }
  void SetStanding(Standing standing) {
    absl::MutexLock lock(&mutex_);
    standing_ = std::move(standing);
  }
  void SetHeard(Heard heard) {
    absl::MutexLock lock(&mutex_);
    heard_ = std::move(heard);
  }
  void SetLayouts(Layouts layouts) {
    absl::MutexLock lock(&mutex_);
    layouts_ = std::move(layouts);
  }
  void SetSteps(std::vector<control::MemberStep> steps) {
    absl::MutexLock lock(&mutex_);
    steps_ = std::move(steps);
  }
  void SetKnown(Known known) {
    auto next = std::make_shared<const Known>(std::move(known));
    absl::MutexLock lock(&mutex_);
    known_ = std::move(next);
    news_.SignalAll();
  }

 private:
  mutable absl::Mutex mutex_;
  mutable absl::CondVar news_;
  Layouts layouts_ ABSL_GUARDED_BY(mutex_);
  std::vector<control::MemberStep> steps_ ABSL_GUARDED_BY(mutex_);
  Standing standing_ ABSL_GUARDED_BY(mutex_);
  Heard heard_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const Known> known_ ABSL_GUARDED_BY(mutex_) = std::make_shared<const Known>();
};

}  // namespace gyre
