// What goes wrong slowly: anti-entropy, the collection of tombstones, backups and partitions.
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>

#include "client/console/checkup.h"
#include "client/console/disk_causes.h"

namespace gyre::health {
namespace {

void CheckAntiEntropy(Checkup& checkup) {
  // A replica that is down, refilling or full must differ, and has a finding of its own.
  const Nodes nodes = checkup.Where([&](const v1::Node& node) {
    return checkup.LastingMs(node, "unequal") > kHourMs && checkup.UndisturbedMs(node) > kHourMs;
  });
  checkup.Add(
      "unequal", nodes, "differs from other replicas", "differ from other replicas",
      [&](const v1::Node&) -> Finding {
        return {
            .severity = Severity::kWarning,
            .cause = "For an hour, no round of anti-entropy has found all ranges equal.",
            .impact = "Reads with R + W > N are correct, but some keys may have fewer than N current copies.",
            .steps = {{"Look for damage, and then compare again:",
                       {"gyre node verify", "gyre cluster repair --wait"}}},
            .screens = {"repair"},
            .runbook = "Replicas that differ",
            .since_ms = checkup.SinceMs(nodes, "unequal")};
      });
}

// Some member is always the slowest, so a blocker alone means nothing.
void CheckTombstones(Checkup& checkup) {
  const v1::StableCut& cut = checkup.survey.status.stable_cut();
  // After a long stop the cut is old, but not stuck. So only the time since the asked node started counts.
  const auto stuck_ms = static_cast<int64_t>(
      std::min(cut.has_lag_ms() ? cut.lag_ms() : UINT64_MAX, checkup.asked().state_ms()));
  std::map<std::string, std::vector<std::string>> by_reason;
  for (const v1::CutBlocker& blocker : cut.blocked_by()) by_reason[blocker.why()].push_back(blocker.node());
  std::string cause;
  for (const auto& [why, ids] : by_reason)
    absl::StrAppend(&cause, cause.empty() ? "" : " ", "Held back by ", Some(ids), ": ", why, ".");
  const bool unusual = std::ranges::any_of(cut.blocked_by(), [](const v1::CutBlocker& blocker) {
    const v1::CutBlocker::Kind kind = blocker.kind();
    return kind == v1::CutBlocker::CLOCK_BEHIND || kind == v1::CutBlocker::CUT_IN_FUTURE ||
           kind == v1::CutBlocker::JOIN_ABORTED;
  });
  // A rebalance, a refill or a node that is down holds the cut back by design, and has its own finding.
  const bool explained =
      checkup.rebalancing() ||
      !std::ranges::all_of(checkup.survey.status.leavers(), &v1::Leaver::handed_over) ||
      !checkup
           .Where([](const v1::Node& node) { return node.member() && !node.given_up() && !IsReadable(node); })
           .empty();
  // Once such a cause has ended, the cut needs time to catch up.
  const int64_t unexplained_ms = explained ? 0 : std::min(stuck_ms, checkup.UndisturbedMs(checkup.asked()));
  const Nodes refusing = DisksThatBlockCollection(checkup);
  if (!unusual && (refusing.empty() ? unexplained_ms : stuck_ms) < 5 * kMinuteMs) return;
  std::vector<Step> steps;
  if (!refusing.empty()) steps.push_back(GiveSpaceTo(*refusing.front()));
  steps.push_back({"All members must be up, agree on the time, deliver their hints and finish a repair:",
                   {"gyre cluster hints --wait", "gyre cluster repair --wait"}});
  checkup.findings.push_back(
      {.kind = "tombstones",
       .severity = unexplained_ms >= kHourMs ? Severity::kDegraded : Severity::kWarning,
       .title = "Tombstones are not being collected",
       .cause = cause,
       .impact = "Deleted keys stay deleted, but their disk space is not freed.",
       .steps = std::move(steps),
       .screens = {"deletes"},
       .since_ms = checkup.survey.status_ms - stuck_ms});
}

void CheckBackup(Checkup& checkup) {
  const auto last_ms = static_cast<int64_t>(checkup.survey.status.last_backup_ms());
  const int64_t due_ms = last_ms + 36 * kHourMs;
  if (last_ms == 0 || checkup.now_ms <= due_ms) return;
  checkup.findings.push_back(
      {.kind = "backup",
       .severity = Severity::kWarning,
       .title = "The backup is overdue",
       .cause = "The last complete one was taken " +
                HumanDuration(std::max<int64_t>(checkup.now_ms - last_ms, 0)) + " ago.",
       .impact = "Later writes cannot be restored.",
       .steps = {{"Take one now, or see why the scheduled ones fail:",
                  {"gyre cluster backup DIRECTORY", "sudo journalctl -u gyre-backup -n 50"}}},
       .screens = {},
       .runbook = "Back up and restore",
       .since_ms = due_ms});
}

void CheckPartitions(Checkup& checkup) {
  const auto fullness = [&](const v1::Node* node) {
    return checkup.Metric(*node, "gyre_partition_fullness_max");
  };
  Nodes large = checkup.With("partition_large");
  std::ranges::stable_sort(large, std::greater(), fullness);
  checkup.Add(
      "partition-large", large, "holds a partition that is", "hold a partition that is",
      [&](const v1::Node& node) -> Finding {
        return {
            .severity = Severity::kWarning,
            .title = fullness(&node) >= 1 ? " full" : " nearly full",
            .cause = "It has reached " + Percent(fullness(&node)) +
                     " of limits.partition_rows or limits.partition_bytes.",
            .impact =
                "A full partition refuses new keys. Deleted and expired keys count only from ten times the "
                "limit.",
            .steps =
                {{"Delete some of its keys, or have the application start a new partition. To identify it:",
                  {"gyre node stats --node " + node.id()}}},
            .screens = {"keyspaces"},
            .runbook = "Large or hot partitions",
            .since_ms = checkup.SinceMs(large, "partition_large")};
      });
  const Nodes hot = checkup.With("partition_hot");
  checkup.Add("partition-hot", hot, "serves a hot partition", "serve a hot partition",
              [&](const v1::Node& node) -> Finding {
                const auto calls =
                    static_cast<uint64_t>(checkup.Metric(node, "gyre_partition_calls_per_second_max"));
                return {.severity = Severity::kNote,
                        .cause = "It gets " + HumanCount(calls, "call") + " a second on " + node.id() + ".",
                        .impact = "More nodes do not make one partition faster.",
                        .steps = {{"Spread its keys over more partitions. To identify it:",
                                   {"gyre node stats --node " + node.id()}}},
                        .screens = {"keyspaces"},
                        .runbook = "Large or hot partitions",
                        .since_ms = checkup.SinceMs(hot, "partition_hot")};
              });
}

}  // namespace

void CheckUpkeep(Checkup& checkup) {
  CheckAntiEntropy(checkup);
  CheckTombstones(checkup);
  CheckBackup(checkup);
  CheckPartitions(checkup);
}

}  // namespace gyre::health
