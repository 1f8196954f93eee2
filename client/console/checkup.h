// What the checks behind HealthOf share: look-ups in the survey, and the findings so far.
#pragma once

#include <absl/functional/function_ref.h>
#include <set>
#include <string>
#include <vector>

#include "client/console/health.h"
#include "client/console/quorums.h"
#include "client/console/words.h"

namespace gyre::health {

inline constexpr int64_t kMinuteMs = 60'000;
inline constexpr int64_t kHourMs = 60 * kMinuteMs;
inline constexpr int64_t kDayMs = 24 * kHourMs;

using Nodes = std::vector<const v1::Node*>;  // They point into the survey.

struct Checkup {
  const Survey& survey;
  const int64_t now_ms;
  const int64_t own_expiry_s;
  const std::vector<Quorums> quorums = QuorumsOf(survey);
  std::vector<Finding> findings = {};
  std::set<std::string> advice_shown = {};  // by kind

  const v1::Topology& topology() const { return survey.status.topology(); }
  bool rebalancing() const { return topology().active_layouts() > 1; }
  // With a single region, named or not, the status says nothing about regions.
  bool has_regions() const { return topology().regions_size() > 1; }
  // The node whose view of the cluster this is.
  const v1::Node& asked() const;
  // False for a member that the current rebalance takes out.
  bool Stays(const v1::Node& node) const;

  // Ordered by name.
  Nodes Where(absl::FunctionRef<bool(const v1::Node&)> holds) const;
  // Conditions are those of server/observe/recorder.cc.
  Nodes With(const std::string& condition) const;
  // What the node has said of itself. Empty if it is not up, or was not asked.
  const NodeReport& ReportOf(const v1::Node& node) const;
  double Metric(const v1::Node& node, const std::string& name) const;  // 0 if it is unknown
  std::optional<int64_t> LastingMs(const v1::Node& node, const std::string& condition) const;
  std::optional<int64_t> SinceMs(const Nodes& nodes, const std::string& condition) const;  // the earliest

  // Whether a rebalance that can still be aborted has yet to bring rows to the node.
  bool AwaitsMovedRows(const v1::Node& node) const;
  // For how long all members have been up, complete and writable, with no rebalance, as `node` has seen it.
  int64_t UndisturbedMs(const v1::Node& node) const;

  // "25% of the keys in keyspace default", or empty if `part` is 0 in all keyspaces.
  std::string KeysThatAre(double Quorums::* part) const;
  // "keyspaces a and b", or empty.
  std::string KeyspacesWhere(absl::FunctionRef<bool(const Quorums&)> holds) const;

  // Whether an earlier finding of that kind is about the node.
  bool Names(const std::string& kind, const v1::Node& node) const;
  // Whether the cluster's advice (Advice in admin.proto) of that kind names the node.
  bool Advises(const std::string& kind, const v1::Node& node) const;
  // Appends that advice to `steps`, unless another finding shows it already. Returns whether it did.
  bool TakeAdvice(const std::string& kind, std::vector<Step>& steps);
  // The id of the waiting node that is meant to replace `lost`: one at its address, or the only one. Else
  // "NEW".
  std::string SpareFor(const v1::Node& lost) const;

  // Adds a finding about `nodes`, if there are any. `describe` gets the first. The title becomes "ID `one`"
  // or "3 nodes `several`", followed by the title that `describe` has set.
  void Add(const std::string& kind, const Nodes& nodes, const std::string& one, const std::string& several,
           absl::FunctionRef<Finding(const v1::Node&)> describe);
};

std::vector<std::string> IdsOf(const Nodes& nodes);
// The commands that start the first few of them.
std::vector<std::string> StartCommands(const Survey& survey, const Nodes& nodes);
// The two commands that plan a change and apply it. `options` begins with a space.
std::vector<std::string> PlanAndApply(const std::string& options);

// Each is in the file of its name.
void CheckRegions(Checkup& checkup);
void CheckReplicas(Checkup& checkup);
void CheckMembership(Checkup& checkup);
void CheckClocks(Checkup& checkup);
void CheckMachines(Checkup& checkup);
void CheckUpkeep(Checkup& checkup);

// The rest is in check_regions.cc.
// The regions of which no member answers, unless all are given up.
std::vector<std::string> UnreachableRegions(const Checkup& checkup);
// Appends the next step that removes the regions whose members are all given up, if there are any.
// REQUIRES: `steps` has the advice to replace them.
void AddStepsForLostRegions(const Checkup& checkup, std::vector<Step>& steps);
// REQUIRES: the findings are complete, and the worst comes first.
std::vector<RegionHealth> HealthOfRegions(const Checkup& checkup);

}  // namespace gyre::health
