// The ranges that the same replicas hold, computed once per layout and placement.
#pragma once

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <vector>

#include "ring/replication.h"
#include "server/core/layout/layout.h"

namespace gyre {

class ReplicaRangesCache {
 public:
  // Valid until the next call with another view.
  const std::vector<ReplicaRange>& Of(const std::shared_ptr<const View>& view, const KeyspaceSpec& keyspace) {
    if (view_ != view) {
      view_ = view;
      ranges_.clear();
      own_.clear();
    }
    std::vector<ReplicaRange>& ranges = ranges_[keyspace.copies()];
    if (ranges.empty()) ranges = view->ReplicationOf(keyspace).Ranges();
    return ranges;
  }

  // Those that `self` holds, which must be the same node in each call.
  const std::vector<ReplicaRange>& OwnOf(const std::shared_ptr<const View>& view,
                                         const KeyspaceSpec& keyspace, NodeId self) {
    const std::vector<ReplicaRange>& all = Of(view, keyspace);
    const auto [own, is_new] = own_.try_emplace(keyspace.copies());
    const auto holds = [index = view->ring.IndexOf(self)](const ReplicaRange& range) {
      return std::ranges::count(range.members, index) > 0;
    };
    if (is_new) std::ranges::copy_if(all, std::back_inserter(own->second), holds);
    return own->second;
  }

 private:
  std::shared_ptr<const View> view_;
  std::map<Copies, std::vector<ReplicaRange>> ranges_;
  std::map<Copies, std::vector<ReplicaRange>> own_;
};

}  // namespace gyre
