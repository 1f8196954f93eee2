// Whose messages membership takes in. It drops those of other clusters, and of nodes that are given up.
#pragma once

#include <optional>

#include "server/core/membership/agreement/take_over.h"
#include "server/core/membership/agreement/votes.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/bootstrap.h"
#include "server/core/membership/lifecycle/lost_side.h"

namespace gyre {

class MessageFilter {
 public:
  MessageFilter(const Knowledge& known, ControlPost& post, const Bootstrap& bootstrap,
                const TakeOver& take_over, const Votes& votes, LostSide& lost_side)
      : known_(known),
        post_(post),
        bootstrap_(bootstrap),
        take_over_(take_over),
        votes_(votes),
        lost_side_(lost_side) {}

  // A message that is dropped may cause a warning, and its sender may be sent the newest layout.
  bool Admit(Now now, const control::Message& message, MembershipOutbox& out);
  // Whether this node seems to have taken the place of another cluster's node, by the greetings of the last
  // minute. That happens if a reinstalled seed forms a cluster before its members have reached it.
  bool IsWantedElsewhere(Instant now) const { return wanted_until_ && now < *wanted_until_; }

 private:
  bool AdmitOtherCluster(Now now, const control::Message& message, MembershipOutbox& out);
  bool Shuns(const control::Message& message) const;
  bool MistakesThisNode(const control::Message& message) const;

  const Knowledge& known_;
  ControlPost& post_;
  const Bootstrap& bootstrap_;
  const TakeOver& take_over_;
  const Votes& votes_;
  LostSide& lost_side_;
  std::optional<Instant> wanted_until_;
};

}  // namespace gyre
