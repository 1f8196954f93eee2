// The verdict on a cluster and the findings behind it, for both `gyre cluster status` and the console.
//
// Sentences and commands refer to nodes by their whole ids. Whoever shows them puts names in their place.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/console/survey.h"

namespace gyre::health {

// From harmless to worst. The first two leave a cluster healthy.
enum class Severity : uint8_t {
  kNote,
  kWarning,      // Worth a look, but all replicas serve.
  kRecovering,   // It ends by itself.
  kDegraded,     // It needs an operator.
  kUnavailable,  // Some keys cannot be read or written.
};
const char* NameOf(Severity severity);

struct Step {
  std::string text;
  std::vector<std::string> commands = {};  // Words in capitals are for the operator to fill in.
};

struct Finding {
  std::string kind = {};  // Unique within a Health. Scripts rely on it: docs/using/json.md.
  Severity severity = Severity::kDegraded;
  std::string title = {};
  std::string cause = {};
  std::string impact = {};
  std::vector<Step> steps = {};
  std::vector<std::string> screens = {"nodes"};  // The console's screens that show it.
  std::string runbook = {};                      // A heading of docs/operations.md, or empty.
  std::vector<std::string> nodes = {};
  std::optional<int64_t> since_ms = {};  // On the survey's clock.

  bool is_problem() const { return severity >= Severity::kRecovering; }
};

struct RegionHealth {
  std::string name;
  std::string state;  // A verdict, or "unreachable", or "lost" if all its members are given up.
  int64_t members = 0;
  int64_t up = 0;
  std::optional<int64_t> lag_ms;  // How far it may be behind the other regions. Unset if that is not known.
  bool lag_is_unknown = false;    // A node that writes to it is down, so `lag_ms` is at best a bound.
  uint64_t hints_owed = 0;        // Other regions hold these for it.
  std::string loss;               // A sentence: what its loss would stop.
};

// The most serious thing that there is to say of a node: docs/operating/status.md, "Node states".
struct NodeState {
  std::string word = "up";
  std::optional<Severity> severity = {};  // kNote, kWarning or kUnavailable. Unset if the node is simply up.
};

struct Health {
  // "healthy", "recovering", "degraded" or "unavailable". It is "checking" in place of "healthy" while the
  // survey has yet to ask some member.
  std::string verdict;
  std::string summary;                           // "Healthy: 3 of 3 nodes are up. Any one may fail."
  std::vector<Finding> findings;                 // The worst comes first.
  std::vector<RegionHealth> regions = {};        // Empty unless there are several.
  std::map<std::string, NodeState> states = {};  // By id, of the nodes that are not simply up.

  NodeState StateOf(const std::string& id) const { return states.contains(id) ? states.at(id) : NodeState{}; }
};

// `now_ms` is on the survey's clock. `own_expiry_s` is the Unix time at which the caller's certificate
// expires, or 0. A pure function, which walks the ring once for each distinct set of keyspace rules.
Health HealthOf(const Survey& survey, int64_t now_ms, int64_t own_expiry_s = 0);

}  // namespace gyre::health
