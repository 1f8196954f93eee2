// What the console knows of a cluster, as a value: one node's view of all, and what each node told of itself.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/console/history.h"
#include "proto/admin.pb.h"
#include "ring/regions.h"
#include "ring/ring.h"

namespace gyre {

// Times are milliseconds since 1970 by the console's clock, but for those of a History.
struct NodeReport {
  int64_t asked_ms = 0;
  int64_t answered_ms = 0;   // 0: never
  std::string error;         // of the last question
  v1::NodeStatsReply stats;  // without history, most labelled counters and all but the hottest keys
  std::optional<v1::MovesReply> moves;  // It stays while the node does not answer.
  History::Point last;                  // the newest point of its history
  uint64_t last_ms = 0;
  struct Calls {
    double total = 0;
    double per_second = 0;
  };
  std::map<std::string, Calls> calls;  // by keyspace
};

struct Survey {
  // A round asks so many nodes, so that it costs the same in a cluster of any size.
  static constexpr size_t kNodesPerRound = 16;
  static constexpr int kKeysKept = 16;

  // A node that refills has only some of its rows, which would look like a loss.
  static bool CountsRowsOf(const v1::Node& node) { return node.member() && !node.facts().filling(); }

  // Whether the next status may be a brief one.
  bool BriefWillDo(int64_t now_ms) const;
  // False, and nothing changes, when it is brief and of another layout than the last whole one.
  bool TakeStatus(v1::ClusterStatusReply reply, bool brief, int64_t now_ms);
  // Of the nodes that are up, those that waited longest; for one in trouble time counts tenfold.
  std::vector<v1::Node> NextToAsk(int64_t now_ms, size_t most = kNodesPerRound) const;
  void TakeStats(const std::string& node, v1::NodeStatsReply reply, int64_t now_ms);

  // By member index. REQUIRES: ring.
  std::vector<bool> MembersThatAre(bool (*able)(const v1::Node&)) const;
  // At [k], the fraction of the ring of whose replicas k are among `able`. Empty without a ring.
  std::vector<double> CopiesLeft(const Copies& copies, bool (*able)(const v1::Node&)) const;
  // Of all nodes together, as far as all that answer have told theirs.
  v1::History HistoryOfAll() const;

  std::string endpoint;           // that told `status`
  std::string error;              // why none has told a newer one; empty: this is the newest
  v1::ClusterStatusReply status;  // without tokens and rows
  int64_t status_ms = 0;
  int64_t whole_ms = 0;                       // when it last came with them
  std::optional<Ring> ring;                   // its members are the first nodes of `status`
  std::optional<Ring> other_ring;             // the second placement during a rebalance, if it is known
  std::map<uint32_t, v1::KeyspaceRows> rows;  // by keyspace, of all nodes that count
  std::map<std::string, NodeReport> reports;  // by node
  History history;
};

}  // namespace gyre
