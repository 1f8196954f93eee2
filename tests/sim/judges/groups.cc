// The groups of calls, by the settings that the nodes have used.
#include "tests/sim/judges/groups.h"

#include <algorithm>

#include "tests/sim/regions/region_layout.h"

namespace gyre::sim {
namespace {

// A cluster with one region may shrink below N, and add other regions later. That region then has one copy on
// each member.
KeyspaceSpec WithinMembers(KeyspaceSpec keyspace, const View& view) {
  keyspace.n = std::min(keyspace.n, static_cast<int>(view.layout.members.size()));
  for (RegionCopies& copies : keyspace.regions) {
    const auto is_there = [&](const Member& member) {
      return view.ring.RegionOf(member.id) == copies.region;
    };
    copies.n = std::min(copies.n, static_cast<int>(std::ranges::count_if(view.layout.members, is_there)));
  }
  return keyspace;
}

}  // namespace

CallGroup GroupOfCaller(const KeyspaceSpec& keyspace, const std::string& region) {
  if (keyspace.regions.empty()) return {kDefaultRegion, keyspace.n};
  if (!keyspace.local_quorums && keyspace.regions.size() > 1) return {"", CopiesInAll(keyspace)};
  const std::string& where = CopiesIn(keyspace, region) > 0 ? region : keyspace.regions.front().region;
  return {where, CopiesIn(keyspace, where)};
}

Groups::Setting& Groups::SettingOf(const KeyspaceSpec& keyspace) {
  const auto known = std::ranges::find(settings_, keyspace, &Setting::keyspace);
  return known != settings_.end() ? *known : settings_.emplace_back(Setting{keyspace, {}});
}

void Groups::Note(NodeId node, const Layouts& layouts, Instant now) {
  OfNode& of = nodes_[node];
  for (Setting* const setting : of.settings) setting->last_used = now;
  if (of.view == layouts.view && of.other == layouts.other) return;
  of = {layouts.view, layouts.other, {}};
  for (const View* const view : {of.view.get(), of.other.get()}) {
    if (view == nullptr) continue;
    for (const KeyspaceSpec& keyspace : view->layout.keyspaces)
      of.settings.emplace_back(&SettingOf(WithinMembers(keyspace, *view)))->last_used = now;
  }
}

int Groups::Answers(const GroupCall& call) const {
  int fewest = kCopiesInAllMax;
  for (const auto& [keyspace, last_used] : settings_) {
    if (keyspace.id == call.keyspace && last_used >= call.start)
      fewest = std::min(fewest, CountOf(call.count, GroupOfCaller(keyspace, call.region).copies));
  }
  return fewest;
}

// The two may have had different groups before the read, because all replicas compare when groups change.
bool Groups::Meet(const GroupCall& write, const GroupCall& read, int worthless) const {
  return std::ranges::all_of(settings_, [&](const Setting& setting) {
    if (setting.keyspace.id != write.keyspace || setting.last_used < write.start) return true;
    const CallGroup group = GroupOfCaller(setting.keyspace, write.region);
    if (setting.last_used >= read.start && group != GroupOfCaller(setting.keyspace, read.region))
      return false;
    return CountOf(write.count, group.copies) + CountOf(read.count, group.copies) - worthless > group.copies;
  });
}

}  // namespace gyre::sim
