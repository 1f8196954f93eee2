// The line of layouts as this node has it: the first one, each that follows, and the steps between two.
//
// Nothing is chosen here. Succession checks a layout that others have chosen, makes it active, and persists
// it. Everything is persisted before anything is sent (MembershipOutbox).
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/core/membership/base/codec.h"
#include "server/core/membership/base/formation.h"
#include "server/core/membership/base/post.h"
#include "server/core/membership/lifecycle/seed_wait.h"

namespace gyre {

class Succession {
 public:
  // `cluster_id`: that this node belonged to, also if its store is lost; 0: none.
  Succession(Knowledge& known, ControlPost& post, SeedWait& seed_wait, int bootstrap_expect,
             uint64_t cluster_id)
      : known_(known),
        post_(post),
        seed_wait_(seed_wait),
        formation_(known.self(), bootstrap_expect),
        earlier_cluster_(cluster_id) {}
  // `filling`: the store may lack what this node had fetched. Errors: as LoadOne.
  absl::Status Load(const Persisted& persisted, bool filling);

  // That this node belongs to, or has promised to form; 0: none.
  uint64_t cluster_id() const;

  // Until the cluster has formed.
  void Heard(NodeId from, const control::Hello& hello);
  void Heard(NodeId from, const control::FormationPromise& promise);
  // Promises if it can. The first layout, once all have promised.
  std::optional<Layout> Form(Now now, MembershipOutbox& out);
  bool has_promised() const { return formation_.cluster_id() != 0; }
  void TellPromise(MembershipOutbox& out);
  std::string obstacle() const;
  bool formation_needs_zones() const { return !known_.view() && formation_.needs_zones(); }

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
  absl::Status LoadLayouts(const Persisted& persisted, bool filling);
  absl::StatusOr<std::shared_ptr<const View>> CheckOther(const control::LayoutPush& push) const;
  void PersistOther(MembershipOutbox& out) const;

  Knowledge& known_;
  ControlPost& post_;
  SeedWait& seed_wait_;
  Formation formation_;
  uint64_t earlier_cluster_;
  std::string obstacle_said_;
};

}  // namespace gyre
