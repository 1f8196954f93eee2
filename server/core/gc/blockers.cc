// The reasons for which the stable cut waits, from the gravest to the most ordinary.
#include "server/core/gc/blockers.h"

#include <algorithm>
#include <optional>
#include <span>

#include "server/core/layout/active_members.h"

namespace gyre {
namespace {

using Report = MemberReports::Entry;

constexpr uint64_t kSlowClockMs = 10'000;
constexpr uint64_t kSlowReadyMs = 2000;
constexpr char kHoldsWrites[] = "it has yet to confirm that its earlier writes and hints are delivered";

struct LaterStage {
  CutStage before;
  CutStage stage;
  const char* why;
};
constexpr LaterStage kLaterStages[] = {
    {&peer::CutReport::ready, &peer::CutReport::confirmed, kHoldsWrites},
    {&peer::CutReport::confirmed, &peer::CutReport::exchanged,
     "it has yet to finish anti-entropy with the other replicas"},
    {&peer::CutReport::exchanged, &peer::CutReport::cut,
     "it has yet to save the garbage-collection watermark"},
};

// Returns nullptr if the member can take part in the stages.
const char* WhyAbsent(const Turn& turn, NodeId node, const Report* report) {
  if (!turn.Up(node)) return "it is down";
  if (report == nullptr) return "it has not reported to this node yet";
  if (!report->cuts.incomplete) return nullptr;
  return turn.layouts.moving() ? "it is fetching its new ranges in a rebalance"
                               : "it is refilling a lost store";
}

void AddFormerMembers(const Turn& turn, std::vector<GcBlocker>& blockers) {
  for (const NodeId node : turn.layouts.leaving) {
    blockers.push_back(
        {node, turn.Up(node) ? "it has left, and is handing over writes that only it holds"
                             : "it was removed while it was down, and has an hour to return and hand over "
                               "writes that only it holds; gyre cluster give-up ends the wait"});
  }
  for (const NodeId node : turn.layouts.turned_back) {
    blockers.push_back(
        {node,
         "its join was aborted, and it is handing over writes that only it holds. It needs a link to each "
         "member. Stopping it ends the wait, and gives that data up",
         GcBlocker::Kind::kJoinAborted});
  }
}

// The others wait for such a node with their hints and their anti-entropy, so they are not to blame.
void AddRefusingDisks(const Turn& turn, std::span<const NodeId> members, std::vector<GcBlocker>& blockers) {
  for (const NodeId node : members) {
    const Conditions::Disk disk = turn.conditions.DiskOf(node);
    if (disk == Conditions::Disk::kWorking) continue;
    blockers.push_back(
        {node,
         disk == Conditions::Disk::kStalled
             ? "its disk does not respond"
             : "its disk is full, overloaded or failing, so it cannot store the writes that it has missed",
         GcBlocker::Kind::kDiskRefuses});
  }
}

// Returns nullopt if the member's `ready` keeps up with the time.
std::optional<GcBlocker> WhyNotReady(const Turn& turn, NodeId node, const Report& report, uint64_t drift_ms) {
  if (report.wall_ms + drift_ms + kSlowClockMs < turn.time_ms)
    return GcBlocker{node, "its clock is behind", GcBlocker::Kind::kClockBehind};
  if (report.cuts.confirmed.millis() > std::max(turn.time_ms, report.wall_ms) + drift_ms + kSlowClockMs)
    return GcBlocker{
        node,
        "it has confirmed a time in the future, because all clocks were ahead; see docs/operating/clocks.md",
        GcBlocker::Kind::kCutInFuture};
  if (report.cuts.ready.is_zero() && !report.cuts.confirmed.is_zero())
    return GcBlocker{node, "it has started after a long stop, and checks its clock"};
  const uint64_t expected_ms = std::min(report.wall_ms, turn.time_ms);
  if (report.cuts.ready.millis() + drift_ms + kSlowReadyMs < expected_ms)
    return GcBlocker{node, kHoldsWrites};
  return std::nullopt;
}

}  // namespace

bool IsCutSuspended(const Turn& turn, const MemberReports& reports, const Report& own) {
  return turn.layouts.cut_rests() || std::ranges::any_of(ActiveMembers(turn.layouts), [&](NodeId node) {
           return WhyAbsent(turn, node, node == turn.self ? &own : reports.Find(node)) != nullptr ||
                  turn.conditions.DiskOf(node) != Conditions::Disk::kWorking;
         });
}

std::vector<GcBlocker> FindBlockers(const Turn& turn, const MemberReports& reports, const Report& own,
                                    uint64_t drift_ms) {
  const std::vector<NodeId> members = ActiveMembers(turn.layouts);
  const auto report_of = [&](NodeId node) { return node == turn.self ? &own : reports.Find(node); };
  std::vector<GcBlocker> blockers;
  for (const NodeId node : members) {
    if (const char* const why = WhyAbsent(turn, node, report_of(node))) blockers.push_back({node, why});
  }
  AddFormerMembers(turn, blockers);
  if (!blockers.empty()) return blockers;
  AddRefusingDisks(turn, members, blockers);
  const bool disks_refuse = !blockers.empty();
  for (const NodeId node : members) {
    const std::optional<GcBlocker> blocker = WhyNotReady(turn, node, *report_of(node), drift_ms);
    if (blocker && !(disks_refuse && blocker->kind == GcBlocker::Kind::kRoutine))
      blockers.push_back(*blocker);
  }
  if (!blockers.empty()) return blockers;
  for (const auto& [before, stage, why] : kLaterStages) {
    const Timestamp lowest = reports.Lowest(turn, own.cuts, stage);
    if (lowest >= reports.Lowest(turn, own.cuts, before)) continue;
    for (const NodeId node : members) {
      if (report_of(node)->cuts.*stage == lowest) blockers.push_back({node, why});
    }
    break;
  }
  return blockers;
}

}  // namespace gyre
