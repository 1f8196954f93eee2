// Which reads must see which writes, in a cluster with regions.
//
// A client in the west has put `cart`. With local quorums a get in the west must show it, and one in the east
// need not. That holds across every rebalance. Once a plan has made the quorums global, the east must show
// it, too. This judge works that out from the keyspaces' settings, and does not ask the product's
// Replication.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/core/base/time.h"
#include "server/core/layout/layouts.h"

namespace gyre::sim {

// The replicas among which a call counts its quorum.
struct CallGroup {
  std::string region;  // empty: they lie in several
  int copies = 0;
  bool operator==(const CallGroup&) const = default;
};
CallGroup GroupOfCaller(const KeyspaceSpec& keyspace, const std::string& region);

struct GroupCall {
  uint32_t keyspace = 0;
  std::string region;  // The client has asked a node of this region.
  ReplicaCount count;
  Instant start;
};

class Groups {
 public:
  // After each turn: the node works by these layouts.
  void Note(NodeId node, const Layouts& layouts, Instant now);

  // The smallest quorum of this call, by all settings that a node has used since it began.
  int Answers(const GroupCall& call) const;
  // Whether a read that ends now must meet the write. `worthless` of its answers count for no replica.
  bool Meet(const GroupCall& write, const GroupCall& read, int worthless = 0) const;

 private:
  struct Setting {
    KeyspaceSpec keyspace;
    Instant last_used;
  };
  struct OfNode {
    std::shared_ptr<const View> view;
    std::shared_ptr<const View> other;
    std::vector<Setting*> settings;
  };
  Setting& SettingOf(const KeyspaceSpec& keyspace);

  std::list<Setting> settings_;
  std::map<NodeId, OfNode> nodes_;
};

}  // namespace gyre::sim
