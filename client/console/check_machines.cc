// What each node reports of its own machine: disk, certificate and load.
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <cmath>

#include "client/console/checkup.h"
#include "client/console/disk_causes.h"

namespace gyre::health {
namespace {

// A condition that says all by itself, and leaves the cluster healthy.
struct Symptom {
  const char* condition;
  const char* kind;
  const char* one;
  const char* several;
  const char* cause;
  const char* impact;
  const char* step;
  const char* command = nullptr;  // The default shows the node's log.
  const char* screen = "nodes";
  const char* runbook;
};

constexpr Symptom kSymptoms[] = {
    {.condition = "certificate_refused",
     .kind = "certificate-refused",
     .one = "refused a new certificate",
     .several = "refused new certificates",
     .cause = "Within the last ten minutes, the certificate, key and CA files did not match.",
     .impact = "The old certificate stays in use, but a restart with such files would fail.",
     .step = "See which file it was, and whether a later reload succeeded:",
     .runbook = "Certificates"},
    {.condition = "slow",
     .kind = "slow",
     .one = "answers slowly",
     .several = "answer slowly",
     .cause = "More than one request per second takes longer than log.slow_request_ms.",
     .impact = "Clients may time out.",
     .step = "The node's log lists those requests. To find hot keys:",
     .command = "gyre node hotkeys",
     .runbook = "Slow or failing calls"},
    {.condition = "writes_slowed",
     .kind = "write-stall",
     .one = "is throttling writes",
     .several = "are throttling writes",
     .cause = "Compactions cannot keep up, because the disk or the processors are too slow for the load.",
     .impact = "Writes take longer.",
     .step = "Reduce the write load, or add a node. To find hot keys:",
     .command = "gyre node hotkeys",
     .runbook = "Slow or failing calls"},
    {.condition = "hints_refused",
     .kind = "hints-refused",
     .one = "has no room for more hints",
     .several = "have no room for more hints",
     .cause = "Within the last ten minutes, the hints reached limits.hint_bytes or the disk was nearly full.",
     .impact = "No acknowledged write is lost. Anti-entropy repairs the replicas later.",
     .step = "Start or replace the nodes that the hints are for:",
     .command = "gyre cluster hints",
     .screen = "hints",
     .runbook = "Replace a dead node"},
};

void CheckSymptoms(Checkup& checkup) {
  for (const Symptom& symptom : kSymptoms) {
    const Nodes nodes = checkup.With(symptom.condition);
    checkup.Add(symptom.kind, nodes, symptom.one, symptom.several, [&](const v1::Node& node) -> Finding {
      return {.severity = Severity::kWarning,
              .cause = symptom.cause,
              .impact = symptom.impact,
              .steps = {{symptom.step,
                         {symptom.command == nullptr ? LogCommand(checkup.survey, node) : symptom.command}}},
              .screens = {symptom.screen},
              .runbook = symptom.runbook,
              .since_ms = checkup.SinceMs(nodes, symptom.condition)};
    });
  }
}

// In seconds since 1970, or 0. A node with an expired certificate cannot be asked, so its gossip counts then.
int64_t CertificateExpiryOf(const Checkup& checkup, const v1::Node& node) {
  const auto asked_s = static_cast<int64_t>(checkup.Metric(node, "gyre_certificate_expiry_seconds"));
  if (asked_s != 0 || node.given_up()) return asked_s;
  const int64_t told_s = std::clamp<int64_t>(node.facts().certificate_expires_s(), 0, INT64_MAX / 2000);
  return told_s * 1000 <= checkup.now_ms ? told_s : 0;
}

void CheckSilence(Checkup& checkup) {
  const Nodes nodes = checkup.Where([&](const v1::Node& node) {
    if (const int64_t expiry_s = CertificateExpiryOf(checkup, node);
        expiry_s != 0 && expiry_s * 1000 <= checkup.now_ms)
      return false;
    return node.member() && IsUp(node) && (node.address().empty() || !checkup.ReportOf(node).error.empty());
  });
  // A forwarded port leads to one node, under another address than its own. That is no fault of the cluster.
  const auto has_answered = [&](const v1::Node& node) { return checkup.ReportOf(node).answered_ms != 0; };
  const bool forwarded = checkup.survey.endpoint != checkup.asked().address() &&
                         checkup.ReportOf(checkup.asked()).error.empty() &&
                         checkup.Where(has_answered).size() == 1;
  checkup.Add(
      "silent", nodes, "does not answer from here", "do not answer from here",
      [&](const v1::Node& node) -> Finding {
        return {
            .severity = forwarded ? Severity::kWarning : Severity::kDegraded,
            .cause = "The cluster sees " + node.id() + " as up, but " +
                     (node.address().empty()
                          ? "its address is not known yet."
                          : "a call to " + node.address() + " failed: " + checkup.ReportOf(node).error + "."),
            .impact = "Its disk, clock and certificate were not checked. Clients may not reach it either.",
            .steps = {{"Check the network between here and that address, and try again:",
                       {"gyre node stats --node " + node.id()}}}};
      });
}

void CheckDisks(Checkup& checkup) {
  const auto writable_with = [&](const char* condition) {
    return checkup.Where([&](const v1::Node& node) {
      return checkup.LastingMs(node, condition) && node.facts().refuses_writes().empty();
    });
  };
  const Nodes low = writable_with("disk_low");
  checkup.Add("disk-low", low, "is running out of disk", "are running out of disk",
              [&](const v1::Node& node) -> Finding {
                const Finding finding = {
                    .cause = "On " + node.id() + ", " +
                             HumanBytes(static_cast<uint64_t>(checkup.Metric(node, "gyre_disk_free_bytes"))) +
                             " of " +
                             HumanBytes(static_cast<uint64_t>(checkup.Metric(node, "gyre_disk_size_bytes"))) +
                             " are free.",
                    .impact = "It refuses puts when only the reserve is left.",
                    .steps = {{"Free some space, or add a node:", {OnHost(node, "df -h")}}},
                    .runbook = "Disks",
                    .since_ms = checkup.SinceMs(low, "disk_low")};
                return WithDiskCauses(checkup, node, finding);
              });
  const Nodes failed = writable_with("commit_failures");
  checkup.Add(
      "write-failed", failed, "had a disk error", "had disk errors", [&](const v1::Node& node) -> Finding {
        return {.severity = Severity::kWarning,
                .cause = "The disk refused writes within the last five minutes, and accepts them again.",
                .impact = "Hints and anti-entropy deliver the missed writes.",
                .steps = {{"See the error:", {LogCommand(checkup.survey, node)}}},
                .runbook = "Disks",
                .since_ms = checkup.SinceMs(failed, "commit_failures")};
      });
}

void CheckPastDamage(Checkup& checkup) {
  const Nodes rebuilt = checkup.Where([&](const v1::Node& node) {
    return IsUp(node) && !IsDamaged(node) &&
           (node.facts().damage_met() > 0 || checkup.LastingMs(node, "damage"));
  });
  checkup.Add("past-damage", rebuilt, "found damage in its store earlier",
              "found damage in their stores earlier", [&](const v1::Node& node) -> Finding {
                return {.severity = Severity::kWarning,
                        .impact = "The disk may be failing. This warning stays until the node restarts.",
                        .steps = {{"See what was damaged and rebuilt. Replace the disk if damage recurs:",
                                   {LogCommand(checkup.survey, node)}}},
                        .runbook = "Disks",
                        .since_ms = checkup.SinceMs(rebuilt, "damage")};
              });
  const Nodes healed =
      checkup.Where([](const v1::Node& node) { return IsUp(node) && node.facts().rows_healed() > 0; });
  checkup.Add(
      "healed", healed, "had lost rows without an error", "had lost rows without an error",
      [&](const v1::Node& node) -> Finding {
        return {
            .severity = Severity::kWarning,
            .cause = node.id() + " got " + HumanCount(node.facts().rows_healed(), "row") +
                     " back from other replicas.",
            .impact = "Reads with R = 1 may have missed them. This warning stays until the node restarts.",
            .steps = {{"Check all stores. Replace the disk if this recurs:",
                       {"gyre node verify", LogCommand(checkup.survey, node)}}},
            .screens = {"repair"},
            .runbook = "Disks",
            .since_ms = checkup.SinceMs(healed, "healed")};
      });
}

Step RenewalOf(const v1::Node& node) {
  if (const std::string rollout = RolloutCommand(node); !rollout.empty())
    return {"The Helm chart issues a certificate to each new pod. Restart the nodes, and then any gateways:",
            {rollout}};
  return {"Issue a new one with all the node's host names, and install both files. No restart is needed:",
          {"/usr/share/gyre/certs certs node " + node.id() + " " + HostOf(node) + " OTHER_NAMES"}};
}

void CheckCertificates(Checkup& checkup) {
  constexpr int64_t kWarnedMs = 30 * kDayMs;
  const auto ms_until = [&](int64_t expiry_s) {
    return expiry_s > 0 ? expiry_s * 1000 - checkup.now_ms : INT64_MAX;
  };
  const auto left_ms = [&](const v1::Node* node) { return ms_until(CertificateExpiryOf(checkup, *node)); };
  const auto expires = [](int64_t ms) {
    return ms < 0 ? " has expired" : " expires in " + HumanDuration(ms);
  };
  Nodes nodes = checkup.Where([&](const v1::Node& node) { return left_ms(&node) < kWarnedMs; });
  std::ranges::stable_sort(nodes, {}, left_ms);
  checkup.Add("certificate", nodes, "has a certificate that", "have certificates of which the first",
              [&](const v1::Node& node) -> Finding {
                return {.severity = left_ms(&node) < 3 * kDayMs ? Severity::kDegraded : Severity::kWarning,
                        .title = expires(left_ms(&node)),
                        .impact = "After that, neither clients nor other nodes can connect.",
                        .steps = {RenewalOf(node),
                                  {"If the log says that it is the CA that expires, replace the CA first:",
                                   {LogCommand(checkup.survey, node)}}},
                        .runbook = "Certificates"};
              });
  if (ms_until(checkup.own_expiry_s) >= kWarnedMs) return;
  checkup.findings.push_back(
      {.kind = "own-certificate",
       .severity = Severity::kWarning,
       .title = "Your own certificate" + expires(ms_until(checkup.own_expiry_s)),
       .impact = "After that, you cannot connect.",
       .steps = {{"Issue a new one. If it is the CA that expires, replace the CA first:",
                  {"/usr/share/gyre/certs certs admin NAME"}}},
       .screens = {},
       .runbook = "Certificates"});
}

void CheckSharedMachines(Checkup& checkup) {
  if (!checkup.survey.status.has_shared_machine()) return;
  const v1::Advice& found = checkup.survey.status.shared_machine();
  const bool lacks_machines = found.kind() == "too-few-machines";
  std::vector<Step> steps;
  if (lacks_machines)
    steps = {{"Add nodes on further machines, until each replica can have one of its own."}};
  if (!found.command().empty()) {
    steps.push_back({lacks_machines
                         ? "Or keep one replica on each machine. Writes then need all of them to be up, "
                           "unless there are three or more. Set node.zone to match afterwards:"
                         : "Keep each machine within one zone. This moves data. Set node.zone to match "
                           "afterwards:",
                     {found.command(), "gyre cluster apply plan.json --wait"}});
  }
  if (steps.empty()) steps = {{"Run each region's nodes on machines of their own."}};
  checkup.findings.push_back(
      {.kind = "shared-machine",
       .severity = Severity::kWarning,
       .title = "Some replicas share a machine",
       .cause = Sentence(found.problem()),
       .impact = "The loss of one machine can make keys unavailable, and lose acknowledged writes.",
       .steps = steps,
       .screens = {"nodes", "ring"},
       .runbook = "Plans",
       .nodes = {found.nodes().begin(), found.nodes().end()}});
}

// A mistyped call is an error, too, but no fault of the cluster.
bool FailsByItsOwnFault(const History::Point& rates) {
  float calls = 0;
  float faults = 0;
  for (const auto& [series, rate] : rates) {
    if (series.starts_with("calls/")) calls += rate;
    for (const char* code : {"/UNAVAILABLE", "/UNKNOWN", "/DEADLINE_EXCEEDED", "/DATA_LOSS", "/INTERNAL"}) {
      if (series.ends_with(code)) faults += rate;
    }
  }
  return faults > calls / 20;
}

void CheckCalls(Checkup& checkup) {
  Nodes nodes = checkup.With("calls_fail");
  const auto at_fault = [&](const v1::Node* node) {
    return FailsByItsOwnFault(checkup.ReportOf(*node).last);
  };
  std::ranges::stable_partition(nodes, at_fault);
  checkup.Add("errors", nodes, "answers", "answer", [&](const v1::Node& node) -> Finding {
    std::string rates;
    for (const auto& [series, rate] : checkup.ReportOf(node).last) {
      if (!series.starts_with("errors/") || rate == 0) continue;
      absl::StrAppend(&rates, rates.empty() ? "" : ", ", series.substr(series.find('/') + 1), " ",
                      std::round(rate * 10) / 10, "/s");
    }
    return {.severity = at_fault(&node) ? Severity::kDegraded : Severity::kWarning,
            .title = " over 5% of calls with an error",
            .cause = rates.empty() ? "" : "On " + node.id() + ": " + rates + ".",
            .impact = "A write that ended with UNKNOWN or DEADLINE_EXCEEDED may have taken effect.",
            .steps = {{"This covers the last few seconds, so it may have passed. If not, read the clients' "
                       "errors, or the log:",
                       {LogCommand(checkup.survey, node)}}},
            .runbook = "Slow or failing calls",
            .since_ms = checkup.SinceMs(nodes, "calls_fail")};
  });
}

}  // namespace

void CheckMachines(Checkup& checkup) {
  CheckSilence(checkup);
  CheckDisks(checkup);
  CheckPastDamage(checkup);
  CheckCertificates(checkup);
  CheckCalls(checkup);
  CheckSymptoms(checkup);
  CheckSharedMachines(checkup);
}

}  // namespace gyre::health
