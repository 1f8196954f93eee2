// From links, heartbeats and facts to statistics.
#include "server/core/membership/cluster_statistics.h"

#include "server/core/membership/base/failure_detector.h"

namespace gyre {
namespace {

bool HeartbeatAdvances(const Layouts& layouts, NodeId node, const Sight& sight) {
  if (layouts.view != nullptr && layouts.HasMember(node)) return !sight.suspected;
  return sight.silent_for && *sight.silent_for < FailureDetector::kSuspectAfter;
}

}  // namespace

ClusterStatistics StatisticsFrom(const Layouts& layouts, const std::map<NodeId, NodeInfoValue>& known,
                                 const std::vector<control::MemberStep>& steps,
                                 const std::function<Sight(NodeId)>& sight_of) {
  ClusterStatistics statistics;
  for (const auto& [id, info] : known) {
    const NodeFactsValue& facts = info.facts;
    const Sight sight = layouts.GaveUp(id) ? Sight{} : sight_of(id);
    uint64_t hints = 0;
    for (const auto& [node, count] : facts.hints_for) hints += count;
    statistics[id] = {.up = sight.up,
                      .filling = facts.filling,
                      .dropping = facts.dropping,
                      .rows = facts.rows,
                      .hints = hints,
                      .partitions = facts.partitions,
                      .vote_lost = facts.layout_vote_lost,
                      .closed = facts.closed,
                      .version = facts.version,
                      .cut_off = !sight.up && HeartbeatAdvances(layouts, id, sight),
                      .cut_from = facts.cut_from,
                      .abstains = facts.abstains,
                      .rebuilds_next = facts.rebuilds_next,
                      .awaited_rebuilds = facts.awaited_rebuilds,
                      .asks_for_consent = facts.rebuild_awaits_consent};
    statistics[id].stop_claimed = sight.up && !facts.stop_claimed_by.empty();
    statistics[id].machine = info.machine;
    statistics[id].store_bytes = facts.bytes;
    statistics[id].free_bytes = facts.disk_free_bytes;
    statistics[id].reserve_bytes = facts.disk_reserve_bytes;
  }
  for (const control::MemberStep& step : steps) {
    if (const auto found = statistics.find(step.node); found != statistics.end())
      found->second.step = step.step;
  }
  return statistics;
}

}  // namespace gyre
