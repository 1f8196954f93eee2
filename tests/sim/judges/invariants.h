// The invariants: what must hold after every turn of every node, seen from inside the cluster.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "storage/format/register_codec.h"
#include "tests/sim/judges/history.h"
#include "tests/sim/world/node.h"

namespace gyre::sim {

class Invariants {
 public:
  explicit Invariants(World& world) : world_(world) {}

  void RecordSeen(const SimNode& node, const std::string& row_key, const RecordBytes& record);
  void OfferSeen(const std::string& row_key, const peer::Offer& offer);
  void RowDurable(const SimNode& node, const RowCommit& change);
  void TurnEnded(const SimNode& node);

  // A write was acknowledged as stored by `w` nodes at this moment: replicas, or others that hold a hint for
  // one.
  void Acknowledged(const Event& event, const WriteResult& result, uint32_t keyspace,
                    const std::string& row_key, int w, const std::vector<SimNode*>& replicas,
                    const std::vector<SimNode*>& nodes);
  // Nothing is under way any more: the replicas of a row must be the same bytes.
  void Converged(const std::string& row_key, const std::vector<SimNode*>& replicas);
  void SumsAreRight(SimNode& node);

  // The node starts from an older copy of its disk, and may use its actors again without knowing what they
  // wrote since. A key that it writes so is spoiled: the new write passes for one that has seen those.
  void SetBack(const SimNode& node);
  bool IsSpoiled(const std::string& row_key) const { return spoiled_.contains(row_key); }
  bool IsReused(const Dot& dot) const { return reused_.contains(dot.actor); }
  // Too many voters have forgotten what they accepted, so a ballot may be used again.
  void RegistersForgot() { registers_forgot_ = true; }
  // The dots that a put was written under.
  const std::vector<Dot>& DotsOf(const std::string& value) { return dots_of_[value]; }

  Timestamp highest_cut() const { return highest_cut_; }
  // When a node last took a turn in which it was refilling.
  Instant last_refill_at() const { return last_refill_at_; }

  // Every write that a register was proposed with, by key and version.
  const auto& proposed() const { return proposed_; }

 private:
  struct Watermarks {
    uint64_t life = 0;
    bool filling = false;
    Cuts cuts;
  };
  void RegisterSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes);
  struct Written {
    std::string row_key;
    std::string value;
    WriteId write_id;
  };
  void CheckWatermarks(const SimNode& node);
  void Fail(const SimNode& node, const std::string& sentence);

  World& world_;
  std::map<NodeId, Watermarks> watermarks_;  // after the last turn of each node
  std::map<std::pair<std::string, uint64_t>, RememberedWrite> proposed_;
  // The writes of offers, by key, version and id. Refused offers may share a version.
  std::set<std::tuple<std::pair<std::string, uint64_t>, uint64_t, uint64_t>> offered_;
  std::map<std::pair<std::string, Timestamp>, RecordBytes> ballots_;
  std::map<Dot, Written> written_;                              // whatever was ever given this dot
  absl::flat_hash_map<std::string, std::vector<Dot>> dots_of_;  // by value
  std::map<Actor, Timestamp> highest_;                          // counter minted, at the ends of turns
  std::vector<std::pair<std::string, RecordBytes>> seen_;       // in this turn
  std::set<Actor> reused_;                                      // by nodes that were set back
  std::set<std::string> spoiled_;                               // row keys
  Timestamp highest_cut_;                                       // that any node has held
  Instant last_refill_at_;
  bool registers_forgot_ = false;
};

}  // namespace gyre::sim
