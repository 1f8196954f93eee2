// The clients of a simulated cluster: they put, get, delete and scan, and log what they did and were told.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/judges/history.h"
#include "tests/sim/survivors.h"

namespace gyre::sim {

class Clients {
 public:
  Clients(World& world, Cluster& cluster, size_t clients);

  // Every client acts now and then until `end`.
  void Begin(Instant end);
  // Reads every key that was ever written, from all replicas of it. `read` counts the good answers.
  void ReadAll(size_t& read);
  // Deletes about half of the keys that were ever written, on all their replicas.
  void DeleteSome();
  void DiskLost();
  Survivors& survivors() { return survivors_; }
  void MemberLeaves(NodeId node, bool leaves);
  // From now on no value with a time to live may be shown.
  void AllExpired() { all_expired_ = true; }
  void AddKeyspace(const std::string& keyspace) { keyspaces_.push_back(keyspace); }
  const History& history() const { return history_; }

 private:
  struct Client {
    size_t number = 0;
    std::string region;  // It asks only the nodes there.
    int outstanding = 0;
    std::map<Key, Claims> contexts;
  };
  struct Scan {
    ScanCall call;
    std::string region;
    Instant start;
    std::map<std::string, std::vector<std::string>> rows;

    bool Covers(const std::string& key) const {
      return key.starts_with(call.prefix) &&
             (!call.range || (key >= call.range->from && (call.range->to.empty() || key < call.range->to)));
    }
  };

  void Act(Client& client, Instant end);
  void Write(Client& client, const Key& key, bool is_delete, const Claims* context);
  void Attempt(Client& client, EventId event, Call call, size_t node);
  void Get(Client* client, const Key& key, std::optional<ReplicaCount> r, size_t* good,
           const std::function<void()>& then = {});
  bool IsMember(const Key& key) const;
  void AddOrRemove(Client& client, const Key& key);
  bool RepeatsRemove(const Event& event, Outcome outcome) const;
  std::string AnyKey();
  void BeginScan(Client& client, const Key& key);
  void ScanOn(Client& client, const std::shared_ptr<Scan>& scan);
  void CheckScan(const Scan& scan);
  // Completes `read` with what the judge must know of the cluster. It refers to `call`.
  void Describe(History::Read& read, const GroupCall& call);
  void Explain(History::Read& read, const GroupCall& call);
  void NoteOrder(EventId write, const WriteResult& written);
  void CheckNoOlder(const History::Read& read, const GetResult& get);
  void Retry(Client& client, EventId id, Call call, size_t node, const CallResult* result);
  // Whether calls must ask for strict quorums, because the keyspace has none.
  bool AsksStrict(const std::string& keyspace) const;
  // Whether a read that ends now must meet that write, with regions.
  bool Meets(const GroupCall& read, EventId write) const;
  GroupCall CallAt(const std::string& keyspace, const std::string& region,
                   const std::optional<ReplicaCount>& asked, bool write, Instant start) const;
  std::optional<ReplicaCount> MaybeCount(const Key& key);
  int Needed(const std::string& keyspace, const GroupCall& call) const;
  // The W of that write, or the W that it would have had by its keyspace.
  int NeededFor(EventId write, bool usual = false) const;
  int Replicas(const std::string& keyspace) const;
  // How many replicas a read of `r` may be held to: without strict quorums none, until all is calm.
  int Promised(int r, bool after_all, Instant start) const;
  // How many copies stay of a write that was acknowledged.
  int Lasting(EventId write, const WriteResult& written) const;
  Outcome Judge(const CallResult* result);
  void DoubtOwnWrites();
  std::vector<Instant> LeaversOf(const Key& key, Instant since) const;

  World& world_;
  Cluster& cluster_;
  History history_;
  Survivors survivors_{world_, cluster_, history_};
  std::vector<std::string> keyspaces_ = {"", "lww", "other"};
  bool strict_;  // quorums of primaries only
  size_t keys_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::map<EventId, GroupCall> writes_;
  std::set<EventId> on_primaries_;  // These were acknowledged at their first attempt, and by no fallback.
  uint64_t written_ = 0;
  std::map<NodeId, std::optional<Instant>> left_at_;  // nullopt: that member has yet to hand over.
  bool all_expired_ = false;
};

}  // namespace gyre::sim
