// Nodes that left the cluster: whether they may be stopped.
#include "client/cli/cluster/leavers.h"

#include <algorithm>
#include <map>

#include "client/cli/base/pause.h"
#include "client/cli/base/progress.h"
#include "storage/time/steady_now.h"

namespace gyre::cli {
namespace {

constexpr absl::Duration kLookAgainEvery = absl::Milliseconds(300);
constexpr absl::Duration kSilenceMax = absl::Minutes(1);
constexpr absl::Duration kGoneAfter = absl::Seconds(10);  // a link that breaks is back sooner

// The node that answers may not know for how long a leaver has been down.
bool IsGone(const Leaver& leaver, absl::Time seen_up_at) {
  return leaver.node.state != "up" &&
         std::max(absl::Milliseconds(leaver.node.state_ms), SteadyNow() - seen_up_at) >= kGoneAfter;
}

}  // namespace

Json LeaverJson(const Leaver& leaver) {
  return {{"id", leaver.node.id},
          {"address", leaver.node.address},
          {"state", leaver.node.state},
          {"hints_held", leaver.node.hints_held},
          {"handed_over", leaver.handed_over},
          {"refused_records", leaver.refused_records},
          {"given_up", leaver.node.given_up},
          {"name", leaver.node.name}};
}

std::string LeaverText(const Leaver& leaver) {
  const std::string name = "node " + leaver.node.id;
  if (leaver.node.given_up) return name + " has left and was given up: nothing waits for it";
  if (leaver.handed_over && leaver.refused_records > 0) {
    return name + " has left and may be stopped, but the members have refused " +
           std::to_string(leaver.refused_records) +
           " of its records as too old: they were replaced or deleted meanwhile, or never reached another "
           "node";
  }
  if (leaver.handed_over) return name + " has left and handed over all that it had: it may be stopped";
  if (leaver.node.state == "up") {
    const std::string hints = leaver.node.hints_held == 0
                                  ? ""
                                  : ", " + std::to_string(leaver.node.hints_held) + " hints among them";
    return name + " has left, and is handing over writes that only it holds" + hints + ": do not stop it yet";
  }
  return name +
         " has left and is down. Start it within an hour to recover writes that only it holds; it "
         "then exits by itself. If it is permanently lost, gyre cluster give-up " +
         leaver.node.id + " ends the wait";
}

absl::StatusOr<std::vector<Leaver>> AwaitLeavers(const Session& session,
                                                 const std::vector<std::string>& nodes) {
  const absl::Time begun = SteadyNow();
  std::map<std::string, absl::Time> seen_up_at;
  absl::Time answered_at = begun;
  ProgressLine progress;
  while (!nodes.empty()) {
    const auto info = session.ClusterStatus();
    if (!info.ok()) {
      if (SteadyNow() - answered_at > kSilenceMax) return info.status();
      Pause(kLookAgainEvery);
      continue;
    }
    answered_at = SteadyNow();
    std::vector<Leaver> leavers;
    const Leaver* awaited = nullptr;
    for (const Leaver& leaver : info->leavers) {
      if (!std::ranges::contains(nodes, leaver.node.id)) continue;
      leavers.push_back(leaver);
      if (leaver.node.state == "up") seen_up_at[leaver.node.id] = answered_at;
      if (leaver.handed_over || leaver.node.given_up) continue;
      const bool was_up = seen_up_at.contains(leaver.node.id);
      if (!IsGone(leaver, was_up ? seen_up_at[leaver.node.id] : begun)) {
        awaited = &leaver;
      } else if (was_up) {
        return absl::AbortedError(LeaverText(leaver));
      }
    }
    if (awaited == nullptr) return leavers;
    progress.Show(session.labels.Label(awaited->node.id) + " is handing its data over",
                  awaited->node.hints_held, 0);
    Pause(kLookAgainEvery);
  }
  return std::vector<Leaver>();
}

}  // namespace gyre::cli
