// The sequence of layouts as this node has it, and the steps of a rebalance between two of them.
//
// Nothing is chosen here. Succession checks a layout that others have chosen, makes it active, and persists
// it. Everything is persisted before anything is sent (MembershipOutbox).
#pragma once

#include <absl/status/statusor.h>
#include <memory>
#include <optional>
#include <vector>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/bootstrap.h"

namespace gyre {

class Succession {
 public:
  Succession(Knowledge& known, ControlPost& post, const Bootstrap& bootstrap)
      : known_(known), post_(post), bootstrap_(bootstrap) {}
  // `filling`: the store may lack what this node had fetched. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted, bool filling);

  // A chosen layout, and the one that is active beside it.
  struct Checked {
    std::shared_ptr<const View> view;
    std::shared_ptr<const View> other;
  };
  // nullopt, and a warning, unless the layout is of this node's cluster and follows what this node has.
  std::optional<Checked> Check(Now now, control::Peer from, const control::LayoutPush& push,
                               MembershipOutbox& out);
  void Activate(Checked checked, const std::vector<control::MemberStep>& steps, MembershipOutbox& out);
  // After Activate, and after all else that must be durable with the layout.
  void PersistLayout(MembershipOutbox& out) const;

  void LearnSteps(const std::vector<control::MemberStep>& steps);
  void PersistSteps(MembershipOutbox& out) const;
  // The layout before the newest is active no more.
  void Retired(MembershipOutbox& out) const;

 private:
  absl::StatusOr<std::shared_ptr<const View>> CheckOther(const control::LayoutPush& push) const;
  void PersistOther(MembershipOutbox& out) const;

  Knowledge& known_;
  ControlPost& post_;
  const Bootstrap& bootstrap_;
};

}  // namespace gyre
