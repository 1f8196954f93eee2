// Counts the hints that this node holds for other nodes, and enforces limits.hint_bytes.
//
// A hint is either a *marker*, which only names a row of this node, or a *data hint*, which holds the record
// that this node accepted as a fallback (repair/handoff.h). The difference matters to the stable cut, which
// cannot advance while a data hint may still deliver an old value.
//
// The counts are kept in memory. After a start they are too low, until HintInventory has read all hints.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "server/core/message/turn.h"

namespace gyre {

// The durable hints for one node.
struct HintCount {
  uint64_t hints = 0;
  uint64_t data = 0;  // How many of them are data hints.
  uint64_t bytes = 0;
  bool operator==(const HintCount&) const = default;
};

// Invariants: by_node() has no entry without hints, and each OnCommitBegun is followed by one OnCommitEnded.
// Not thread-safe.
class HintAccounting {
 public:
  explicit HintAccounting(uint64_t bytes_max) : bytes_max_(bytes_max) {}
  void OnLimitChanged(uint64_t bytes_max) { bytes_max_ = bytes_max; }

  // Whether the hint may change from `before` to `after`; a refusal is counted. A hint that does not grow
  // always fits. Hints for other regions stop at half the limit, so that a broken link between regions leaves
  // room for local fallbacks.
  bool Admit(const Turn& turn, const std::string& hint_key, const RecordBytes& before,
             const RecordBytes& after, bool disk_refuses_hints);

  void OnCommitBegun(const RowCommit& change);
  void OnCommitEnded(const RowCommit& change, bool ok);
  // An earlier run has left this hint on disk.
  void OnFoundOnDisk(const std::string& hint_key, const RecordBytes& record) {
    Count(hint_key, nullptr, record);
  }
  // A scan has found no hint for `node`, although some were counted.
  void OnNoneOnDisk(NodeId node);

  const std::map<NodeId, HintCount>& by_node() const { return by_node_; }
  bool has_data_hints() const { return data_hints_ > 0; }
  bool is_committing() const { return commits_ > 0; }

  // These only rise.
  const std::map<NodeId, uint64_t>& delivered() const { return delivered_; }  // Includes obsolete hints.
  uint64_t changes() const { return changes_; }                               // That became durable.
  uint64_t refused() const { return refused_; }

 private:
  void Count(const std::string& hint_key, const RecordBytes& before, const RecordBytes& after);

  uint64_t bytes_max_;
  std::map<NodeId, HintCount> by_node_;
  uint64_t bytes_ = 0;       // Durable, for all nodes.
  uint64_t data_hints_ = 0;  // The same.
  uint64_t commits_ = 0;     // Under way.
  uint64_t committing_bytes_ = 0;
  std::map<NodeId, uint64_t> delivered_;
  uint64_t changes_ = 0;
  uint64_t refused_ = 0;
};

}  // namespace gyre
