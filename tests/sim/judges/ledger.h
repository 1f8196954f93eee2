// The ledger judges each key by two rules, from the calls of clients and from what is on the disks:
//
// 1. Take an acknowledged value that was not replaced, deleted, expired or dropped. While a living node that
// is
//    not given up holds it, no step of Gyre erases its last copy. After the calm a get returns it.
// 2. A value whose delete was acknowledged, and survives on such a node, never returns.
//
// An excuse names one value of one key, and one cause. Linearizable keys are judged here only if they rest.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/world/excuses.h"
#include "tests/sim/world/node.h"

namespace gyre::sim {

class Cluster;

class Ledger {
 public:
  Ledger(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

  void Asked(const Call& call);
  void Answered(const Call& call, const CallResult& result);
  void RecordSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes);
  void RowDurable(SimNode& node, const RowCommit& change);
  // Gyre has said that the node's disk is needed no more. REQUIRES: it no longer counts as living.
  void Dismissed(SimNode& node);
  // A fault has taken copies. `silently`: no node can know.
  void Look(bool silently = false);

  std::vector<std::string> RowKeys() const;

  // What gets of all replicas are held to from now on.
  enum class Reads : uint8_t {
    kNothing,
    kOldValues,  // they show the values that a get in an earlier calm has shown
    kBothRules,
  };
  void Expect(Reads reads) { reads_ = reads; }

 private:
  struct Value {
    std::vector<Dot> dots;  // of its attempts
    WriteId write_id;
    bool acknowledged = false;
    bool replaced = false;   // or it may be; or it expires
    bool deleted = false;    // by an acknowledged delete
    bool collected = false;  // some node has erased the last trace of that delete
    bool settled = false;    // a get in a calm has shown it
    std::set<NodeId> holders;
    std::optional<Micros> harmed_at;  // when a fault last took a copy
    bool harmed_silently = false;
    std::optional<Excuse> may_vanish;
    std::optional<Excuse> may_return;
    bool must_stay() const { return acknowledged && !replaced; }
  };
  struct Entry {
    std::string row_key;
    ConflictRule rule = ConflictRule::kSiblings;
    std::map<std::string, Value> values;
    VersionVector writes;      // all that were minted for it
    bool may_replace = false;  // a client has asked for more than a sibling
    bool excused = false;
  };

  Entry* EntryOf(const Call& call);
  void Written(Entry& entry, const Record& record);
  void JudgeGet(Entry& entry, const GetResult& got);
  std::vector<RecordBytes> RecordsOn(SimNode& node, const Entry& entry);
  bool Holds(SimNode& node, const Entry& entry, const std::string& text);
  bool FindHolders(const Entry& entry, const std::string& text, Value& value, bool silently = false);
  void LookForDelete(const Entry& entry, const std::string& text, Value& value);
  void Erased(SimNode& node, const Entry& entry, const std::string& text, Value& value, RowCause cause);
  std::optional<Excuse> ExcuseFor(SimNode& node, const Entry& entry, const Value& value, RowCause cause);

  World& world_;
  Cluster& cluster_;
  std::map<std::string, Entry, std::less<>> entries_;  // by row key
  Reads reads_ = Reads::kNothing;
};

}  // namespace gyre::sim
