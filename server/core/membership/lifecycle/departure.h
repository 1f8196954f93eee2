// How this node leaves the cluster.
//
// A node that leaves in order serves until it is stopped. One that learns of its removal only afterwards has
// old data, and answers nobody. Both hand over what is left with them, and then the late one ends by itself.
// A node that was given up hands over nothing, and ends at once.
#pragma once

#include <absl/status/status.h>
#include <string>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class Departure {
 public:
  explicit Departure(Knowledge& known) : known_(known) {}
  // Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted);

  // Before `next` becomes active.
  void BeforeLayout(const Layout& next);
  void Heard(const control::Hello& hello);
  // After each step. True: it has handed over all just now, and the members must be told.
  [[nodiscard]] bool Notice(Now now, MembershipOutbox& out);

  // It has left, and nothing is with it that others lack. Durable.
  bool handed_over() const { return handed_over_; }
  bool may_be_stopped() const { return removal_said_ && left_in_order_; }
  // Not empty: it has no part in the cluster any more. A sentence for the operator.
  std::string removed() const;

 private:
  Knowledge& known_;
  bool left_in_order_ = false;  // in this life it was a member of the layout before one that it leaves with
  bool late_said_ = false;      // that it was not
  bool handed_over_ = false;
  uint64_t refused_records_ = 0;  // during that hand-over, as too old
  bool others_know_ = false;      // a member has said that this node has handed over all
  Micros ends_at_;                // whether one has or not
  bool removal_said_ = false;
};

}  // namespace gyre
