// The nodes whose lists a watcher has not read whole, for as long as that may matter.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

namespace gyre {
inline namespace sdk_v1 {

// Calls are named by rising numbers. Not thread-safe.
class OpenGaps {
 public:
  // `counter`: above every write that the node may have listed. True if another node's gap is open.
  bool Open(uint64_t node, uint64_t counter) {
    nodes_.insert(node);
    counter_ = std::max(counter_, counter);
    passed_before_.reset();
    return nodes_.size() > 1;
  }
  // Once the cut has passed, every other replica has the writes that a gap may hide, and has listed them.
  void HeardCut(uint64_t cut_of_all, uint64_t next_call) {
    if (!nodes_.empty() && !passed_before_ && cut_of_all >= counter_) passed_before_ = next_call;
  }
  // Set: the gaps may be closed when each list was read to its end by this call or a later one.
  std::optional<uint64_t> passed_before() const { return passed_before_; }
  void Close() { *this = {}; }

 private:
  std::set<uint64_t> nodes_;
  uint64_t counter_ = 0;
  std::optional<uint64_t> passed_before_;
};

}  // namespace sdk_v1
}  // namespace gyre
