// Wrong clocks, and the states of the cluster's time in which locks do not expire.
#include <algorithm>
#include <cmath>

#include "client/console/checkup.h"

namespace gyre::health {
namespace {

constexpr char kClocksRunbook[] = "Clocks and layouts";

// Only linearizable keyspaces, and so locks and DynamoDB tables, depend on a verified time that advances.
Severity SeverityWithoutTime(const Checkup& checkup) {
  const auto needs_time = [](const v1::Keyspace& keyspace) { return keyspace.conflict() == "linearizable"; };
  return std::ranges::any_of(checkup.topology().keyspaces(), needs_time) ? Severity::kDegraded
                                                                         : Severity::kWarning;
}

// A node compares itself with the median. Without a majority that agrees, the median may be the wrong one.
void CheckOffsets(Checkup& checkup) {
  const Nodes nodes = checkup.With("clock_off");
  const Nodes up = checkup.Where([](const v1::Node& node) { return node.member() && IsUp(node); });
  Nodes agreeing = up;
  std::erase_if(agreeing, [&](const v1::Node* node) { return std::ranges::count(nodes, node) > 0; });
  const bool is_outvoted = 2 * agreeing.size() > up.size();
  const auto describe = [&](const v1::Node&) {
    const v1::Node& node = *nodes.front();
    const auto offset_ms = static_cast<int64_t>(checkup.Metric(node, "gyre_clock_offset_seconds") * 1000);
    Finding finding = {
        .cause = node.id() + " is " + HumanDuration(std::abs(offset_ms)) +
                 (offset_ms > 0 ? " ahead of" : " behind") + " the other nodes.",
        .impact =
            "Other nodes coordinate its writes. Values that are read through it can expire early or late.",
        .steps = {{"Synchronise the clock. If it is already correct, fix the other clocks:",
                   {OnHost(node, "sudo timedatectl set-ntp true")}}},
        .runbook = kClocksRunbook,
        .since_ms = checkup.SinceMs(nodes, "clock_off")};
    if (is_outvoted) return finding;
    finding.cause += " No majority of the clocks agrees, so it is unknown which are wrong.";
    finding.steps[0].text = "Synchronise the clocks of all nodes, as in:";
    return finding;
  };
  checkup.Add("clock", is_outvoted || nodes.empty() ? nodes : up,
              is_outvoted ? "has a wrong clock" : "disagrees with others on the time",
              is_outvoted ? "have wrong clocks" : "disagree on the time", describe);
}

void CheckUnverified(Checkup& checkup) {
  if (SeverityWithoutTime(checkup) != Severity::kDegraded) return;
  constexpr int64_t kUsualMs = 2000;  // after a start
  // The condition also holds until a new node is added, so the metric must still confirm it.
  const Nodes nodes = checkup.Where([&](const v1::Node& node) {
    return node.member() && checkup.LastingMs(node, "clock_unverified") > kUsualMs &&
           checkup.Metric(node, "gyre_clock_is_unverified") > 0;
  });
  checkup.Add(
      "clock-unverified", nodes, "cannot verify its clock", "cannot verify their clocks",
      [&](const v1::Node& node) -> Finding {
        return {
            .cause =
                "After a start, a node must reach a majority of the members, and their clocks must agree.",
            .impact =
                "Locks, linearizable keys with an expiry, DynamoDB writes, and reads of tables with an "
                "expiry can fail.",
            .steps =
                {{"Start the members that are down, repair cut links, and synchronise all clocks, as in:",
                  {OnHost(node, "sudo timedatectl set-ntp true")}}},
            .runbook = kClocksRunbook,
            .since_ms = checkup.SinceMs(nodes, "clock_unverified")};
      });
}

void CheckStalledTime(Checkup& checkup) {
  const Nodes nodes = checkup.With("cut_ahead");
  checkup.Add(
      "time-stalled", nodes, "has a stable cut in the future", "have a stable cut in the future",
      [&](const v1::Node& node) -> Finding {
        const auto ahead_ms =
            static_cast<int64_t>(checkup.Metric(node, "gyre_stable_cut_ahead_seconds") * 1000);
        return {
            .severity = SeverityWithoutTime(checkup),
            .cause = "All clocks have been ahead, or they are behind now. They reach the stable cut in " +
                     HumanDuration(std::max<int64_t>(ahead_ms, 0)) + ".",
            .impact = "Until then no lock or other linearizable key expires, and deleted keys stay on disk.",
            .steps = {{"Check the clocks. If they are correct, wait, or export the keys into a new cluster:",
                       {OnHost(node, "timedatectl")}},
                      {"Meanwhile you can release the lock of a holder that has died:",
                       {"gyre -k KEYSPACE delete KEY"}}},
            .runbook = kClocksRunbook,
            .since_ms = checkup.SinceMs(nodes, "cut_ahead")};
      });
}

}  // namespace

void CheckClocks(Checkup& checkup) {
  CheckOffsets(checkup);
  CheckUnverified(checkup);
  CheckStalledTime(checkup);
}

}  // namespace gyre::health
