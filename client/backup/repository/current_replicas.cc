// Looks at all nodes once for each range, and not for each row.
#include "client/backup/repository/current_replicas.h"

#include <algorithm>

namespace gyre::backup {

CurrentReplicas::CurrentReplicas(std::span<const NodeManifest> nodes)
    : nodes_(nodes), doubted_until_(nodes.size()), full_(nodes.size()) {
  for (const NodeManifest& node : nodes) {
    std::vector<Stretch>& complete = complete_.emplace_back();
    for (const BackupRange& range : node.complete)
      std::ranges::copy(StretchesOf(range), std::back_inserter(complete));
    std::ranges::sort(complete, std::greater(), &Stretch::first);
  }
}

void CurrentReplicas::Doubt(size_t node, Position last) {
  doubted_until_[node] = last;
  good_until_.reset();
}

void CurrentReplicas::MoveTo(Position position) {
  if (good_until_ && position <= *good_until_) return;
  Position until = {position.keyspace, UINT64_MAX};
  std::vector<Timestamp> cuts;
  Timestamp forgotten;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    std::vector<Stretch>& complete = complete_[i];
    while (!complete.empty() && complete.back().last < position) complete.pop_back();
    full_[i] = false;
    if (complete.empty()) continue;
    const Stretch& next = complete.back();
    if (doubted_until_[i] && position <= *doubted_until_[i]) {
      until = std::min(until, *doubted_until_[i]);
    } else if (position < next.first) {
      until = std::min(until, {next.first.keyspace, next.first.token - 1});
    } else {
      until = std::min(until, next.last);
      full_[i] = true;
      cuts.push_back(nodes_[i].stable_cut);
      forgotten = std::max(forgotten, std::min(nodes_[i].stable_cut, nodes_[i].cut_of_all));
    }
  }
  std::ranges::sort(cuts);
  cut_ = cuts.empty() ? Timestamp() : *std::ranges::lower_bound(cuts, forgotten);
  good_until_ = until;
}

}  // namespace gyre::backup
