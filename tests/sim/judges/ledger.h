// The ledger judges each key by two rules, from the calls of clients and from what is on the disks:
//
// 1. Take an acknowledged value that was not replaced, deleted, expired or dropped. While a living node that
//    is not given up holds it, no step of Gyre erases its last copy. After the calm a get returns it.
// 2. A value whose delete was acknowledged, and survives on such a node, never returns.
//
// An excuse names one value of one key, and one cause of docs/design/deletes.md. It ends when the harm is
// repaired. Linearizable keys are judged here only if they rest.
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
  void Answered(const SimNode& node, const Call& call, const CallResult& result);
  void RecordSeen(const SimNode& node, const std::string& row_key, const RecordBytes& bytes);
  void RowDurable(SimNode& node, const RowCommit& change);
  // Gyre has said that the node's disk is needed no more. REQUIRES: it no longer counts as living.
  void Dismissed(SimNode& node);
  // A fault has taken copies. `silently`: no node can know.
  void Look(bool silently = false);
  // A store is full again.
  void LookForRepairs();
  void TurnEnded(const SimNode& node);

  // When the node last stored or sent a record of that row.
  std::optional<Instant> LastHandled(NodeId node, const std::string& row_key) const;
  std::vector<std::string> RowKeys() const;
  // Whether the value was deleted, and no living disk has a trace of that delete any more.
  bool HasLostEveryDelete(const std::string& row_key, const std::string& text) const;

  // What gets of all replicas are held to from now on.
  enum class Reads : uint8_t {
    kNothing,
    kOldValues,  // they show the values that a get in an earlier calm has shown
    kBothRules,
  };
  void Expect(Reads reads) { reads_ = reads; }

 private:
  struct LostCopy {
    Instant at;
    bool silently = false;
  };
  // What faults have done to a value since all its replicas last held it.
  struct Harm {
    std::map<NodeId, LostCopy> lost;          // A node's entry ends when it holds the value again.
    bool off_replicas = false;                // Too few full replicas have kept it for a get to meet one.
    std::optional<uint64_t> silent_at_fence;  // A later rebalance may copy a silent loss to the new replicas.
    // The same as `off_replicas`, for the gets of these regions. It takes a silent loss, because a group
    // whose stores all refill must not answer.
    std::set<std::string> off_groups;
  };
  struct Value {
    std::vector<Dot> dots;  // of its attempts
    WriteId write_id;
    bool acknowledged = false;
    bool replaced = false;   // or it may be; or it expires
    bool deleted = false;    // by an acknowledged delete
    bool collected = false;  // some node has erased the last trace of that delete
    bool settled = false;    // a get in a calm has shown it
    std::set<NodeId> holders;
    std::vector<Dot> deleted_dots;  // The attempts that the delete has covered.
    std::optional<Harm> harm;
    std::set<NodeId> forgetful_writers;  // They wrote it, and have lost it silently.
    Instant hidden_until;                // A get that began before the repair may be answered until then.
    std::optional<Excuse> may_vanish;
    std::optional<Excuse> may_return;
    bool seen_by_remove = false;
    // With sets: it was stamped again, and no write has replaced that dot. So it is followed even if
    // `replaced`.
    bool is_restamped = false;
    std::set<std::string> replaced_by;  // The puts that were minted when a coordinator dropped it.
    bool must_stay() const { return acknowledged && !replaced; }
  };
  struct Entry {
    std::string row_key;
    ConflictRule rule = ConflictRule::kSiblings;
    std::map<std::string, Value> values;
    VersionVector writes;      // all that were minted for it
    bool may_replace = false;  // a client has asked for more than a sibling
    std::optional<Excuse> excused;
    std::map<NodeId, Instant> handled_at;
    std::map<NodeId, RecordBytes> last_written = {};  // by each coordinator
  };

  struct Erasure {
    RowCause cause = RowCause::kHandedOver;
    Timestamp oldest;  // The lowest counter of the record's values. An old sibling has it refused as a whole.
  };

  Entry* EntryOf(const Call& call);
  void Written(NodeId writer, Entry& entry, const Record& record, const std::set<std::string>& puts);
  void JudgeGet(const SimNode& node, Entry& entry, const GetResult& got);
  std::vector<RecordBytes> RecordsOn(SimNode& node, const Entry& entry);
  bool Holds(SimNode& node, const Entry& entry, const std::string& text);
  bool FindHolders(const Entry& entry, const std::string& text, Value& value, bool silently = false);
  void LookForDelete(const Entry& entry, const std::string& text, Value& value);
  bool HasTombstone(SimNode& node, const Entry& entry, const std::string& text, const Value& value);
  void Erased(SimNode& node, const Entry& entry, const std::string& text, Value& value,
              const Erasure& erasure);

  // Members of sets: ledger_sets.cc.
  static void RemoveAsked(Entry& entry, const CausalContext& context);
  static void NoteLaterAdds(const Entry& entry, const Dot& dot, Value& add);
  bool MayBeAbsent(Entry& entry, const std::string& add);
  void JudgeMember(Entry& entry, bool present);

  // Where excuses begin and end: ledger_excuses.cc.
  std::vector<SimNode*> ReplicasIn(const View& view, const Entry& entry);
  void NoteLost(NodeId node, Value& value, bool silently);
  static void NoteHeld(NodeId node, const Entry& entry, Value& value);
  void LookAtReplicas(const Entry& entry, Value& value);
  void LookAtGroups(const View& view, const Entry& entry, Value& value);
  void LookForRepair(const Entry& entry, const std::string& text, Value& value);
  void ForgetLostDelete(const Entry& entry, Value& value);
  bool MayBeHidden(const Value& value) const;
  bool HandsOverLate(SimNode& node);
  bool ReceiverLostIt(const SimNode& sender, const Entry& entry, const Harm& harm);
  std::optional<Excuse> ExcuseFor(SimNode& node, const Entry& entry, const Value& value,
                                  const Erasure& erasure);
  std::string Whereabouts(const Entry& entry, const Value& value);
  void CountExcuse(Entry& entry, Excuse excuse);

  World& world_;
  Cluster& cluster_;
  std::map<std::string, Entry, std::less<>> entries_;  // by row key
  Timestamp highest_cut_;                              // No node has ever held a higher stable cut.
  std::map<NodeId, uint64_t> synced_fence_;  // The last rebalance for which each node has had all its rows.
  Reads reads_ = Reads::kNothing;
};

}  // namespace gyre::sim
