// Finds the keyspaces that lack a quorum, and logs when their number changes.
#include "server/observe/quorum_log.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <string>
#include <utility>

#include "server/core/layout/plan.h"

namespace gyre {
namespace {

// Judges the group in which the calls of `self` count, so a lost region does not affect local quorums.
std::vector<std::string> KeyspacesWithoutQuorum(const View& view, NodeId self,
                                                const std::vector<NodeId>& unreachable) {
  using Need = Replication::Need;
  if (unreachable.empty()) return {};
  std::vector<bool> reachable(view.ring.members().size(), true);
  for (const NodeId node : unreachable) reachable[static_cast<size_t>(view.ring.IndexOf(node))] = false;

  // Many keyspaces share a few policies, and each verdict costs a walk of the ring.
  struct Verdict {
    std::pair<Replication, Need> policy;
    bool lacks_quorum;
  };
  std::vector<Verdict> verdicts;
  std::vector<std::string> names;
  for (const KeyspaceSpec& keyspace : view.layout.keyspaces) {
    const Replication group = view.ReplicationOf(keyspace).GroupOf(view.ring.RegionOf(self));
    const Need larger =
        group.QuorumSize(Need::kRead) > group.QuorumSize(Need::kWrite) ? Need::kRead : Need::kWrite;
    const std::pair policy(group, keyspace.linearizable() ? Need::kMajority : larger);
    auto verdict = std::ranges::find(verdicts, policy, &Verdict::policy);
    if (verdict == verdicts.end())
      verdict = verdicts.insert(verdict, {policy, group.WithoutQuorum(policy.second, reachable) > 0});
    if (verdict->lacks_quorum) names.push_back(keyspace.name);
  }
  return names;
}

}  // namespace

void QuorumLog::Look(const Layouts& layouts) {
  const std::shared_ptr<const View>& view = layouts.reads();
  if (view == nullptr || view->ring.IndexOf(self_) < 0) return;
  if (links_.LivenessOf(self_).lasting < Liveness::kCutAfter) return;  // it has had no time to connect
  if (std::exchange(seen_, view) != view) return;  // the links may not know its members yet
  std::vector<NodeId> unreachable;
  for (const Member& member : view->ring.members()) {
    // A member also counts as down if it was given up, or its address is not known. One that was down is
    // suspect for a moment while it reconnects.
    const Liveness liveness = links_.LivenessOf(member.id);
    if (liveness.state == Liveness::State::kUp) continue;
    if (liveness.state == Liveness::State::kDown || liveness.lasting >= Liveness::kCutAfter ||
        std::ranges::count(unreachable_, member.id) > 0)
      unreachable.push_back(member.id);
  }
  if (view == view_ && unreachable == unreachable_) return;
  view_ = view;
  unreachable_ = std::move(unreachable);

  const std::vector<std::string> names = KeyspacesWithoutQuorum(*view, self_, unreachable_);
  if (std::exchange(keyspaces_without_quorum_, names.size()) == names.size()) return;
  if (names.empty()) return spdlog::info("The quorum is restored in all keyspaces.");
  spdlog::warn(
      "The quorum is lost for keys of keyspace '{}'{}, because this node cannot reach {}. Calls for these "
      "keys may fail. See gyre cluster status",
      names.front(), names.size() > 1 ? fmt::format(" and {} more", names.size() - 1) : "",
      NodeNames(unreachable_));
}

}  // namespace gyre
