// What an operator may change in a layout, as functions of layouts.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/layout/layout.h"
#include "server/core/layout/plan.h"

namespace gyre {

// A change an operator asked for; answered once, by its ticket.
struct LayoutChange {
  struct Create {
    KeyspaceSpec keyspace;
  };
  struct Set {
    std::string name;
    std::optional<ReplicaCount> r;
    std::optional<ReplicaCount> w;
    std::optional<uint64_t> ttl_ms;
    std::optional<bool> strict;
  };
  struct Drop {
    std::string name;
  };
  // A plan, for the very layout that it was made of: it is never applied to another one.
  struct Members {
    MemberChanges changes;
    uint64_t base_digest = 0;
    uint64_t hash = 0;        // of the plan; the caller has checked it
    uint64_t base_epoch = 0;  // for the sentence when the base is another one
    // What WithMembers makes of them, from who has it: it may take a second, in which nobody would hear this
    // node.
    std::shared_ptr<const Layout> next = nullptr;
  };
  // Back to the layout before, while data moves to the newest.
  struct Abort {
    std::vector<NodeId> lost;  // newcomers of the newest layout that are not waited for; sorted
  };
  // The members become voters. Nobody has to ask for it: nodes do it by themselves after a movement.
  struct Finish {
    bool renew =
        false;  // also when they are already: with a new layout voters that lost their store vote again
  };
  // These nodes never return. Possible also while data moves. Without nodes it only renews the votes.
  struct GiveUp {
    std::vector<NodeId> nodes;  // sorted
  };
  // Needs no majority, but the promise of each kept node (take_over.h).
  struct TakeOver {
    std::vector<NodeId> kept;  // sorted
  };
  // All sloppy keyspaces become strict. Nodes propose this by themselves (strict_default.h), and only as the
  // successor of the layout for which it was due.
  struct MakeStrict {};
  using What = std::variant<Create, Set, Drop, Members, Abort, Finish, GiveUp, TakeOver, MakeStrict>;
  uint64_t ticket = 0;
  Instant deadline;
  What what;
  // OK and ALREADY_EXISTS are told when the members that are up have the layout. That is waited for until
  // the deadline, and for two seconds at most.
  bool until_known = false;
};

// It creates, changes or drops one.
bool IsAboutKeyspace(const LayoutChange::What& what);

// Whether an operator's request for this change must set LayoutChange::until_known.
bool MustWaitUntilKnown(const LayoutChange::What& what);

// What a change is made of.
struct ChangeBase {
  const View& newest;
  const View* other = nullptr;  // while data moves: the layout before
  std::string progress;         // while data moves: Moves::Progress
};

// The successor of the newest layout with that change, or why there is none. While data moves that is
// FAILED_PRECONDITION for a plan. REQUIRES: it is no take-over.
absl::StatusOr<Layout> Apply(const ChangeBase& base, const LayoutChange::What& what);

// Whether a layout shows what the change asked for, whoever made it so.
bool Shows(const View& view, const LayoutChange::What& what);

}  // namespace gyre
