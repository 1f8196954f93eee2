// Answers that are held back until the members that are up have the new layout.
//
// A program creates a keyspace through node A, and at once writes to it through node B. A majority has chosen
// the layout by then, but B may not have heard of it.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>

#include "server/core/membership/agreement/change.h"
#include "server/core/membership/base/knowledge.h"
#include "server/core/membership/base/outbox.h"

namespace gyre {

class Spreading {
 public:
  explicit Spreading(const Knowledge& known) : known_(known) {}

  // The newest layout holds the change, which was asked for at `since`.
  void Hold(const LayoutChange& asked, Instant since, absl::Status status);
  void HeardOfEpoch(NodeId from, uint64_t epoch);
  // Answers what has waited enough. Returns the members that are to be asked for their epoch now.
  [[nodiscard]] std::set<NodeId> Tick(Now now, MembershipOutbox& out);
  Instant next_deadline(Instant at_most) const;

 private:
  struct Held {
    uint64_t ticket = 0;
    absl::Status status;
    std::shared_ptr<const View> view;
    Instant deadline;  // the caller's
    std::set<NodeId> unaware = {};
    std::optional<Instant> until = {};
  };

  const Knowledge& known_;
  std::deque<Held> held_;
  Instant ask_at_;
  Duration pause_ = {};  // after the next question
};

}  // namespace gyre
