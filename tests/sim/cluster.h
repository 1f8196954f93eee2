// A simulated cluster: nodes, the network between them, what goes wrong, and the clients' way in.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/core/layout/plan.h"
#include "server/core/layout/replica_set.h"
#include "tests/sim/judges/expiry_bound.h"
#include "tests/sim/judges/groups.h"
#include "tests/sim/judges/invariants.h"
#include "tests/sim/judges/ledger.h"
#include "tests/sim/world/control.h"
#include "tests/sim/world/node.h"
#include "tests/sim/world/sites.h"

namespace gyre::sim {

inline constexpr char kRegisters[] = "registers";  // the linearizable keyspace
inline constexpr char kWatched[] = "watched";      // in a storm with watchers, which alone write it

class Cluster final : private SimNode::Host, private SimControl::Host {
 public:
  // `nodes` 0: chance decides. `without`: names of kFaultKinds.
  // `losses`: there are lasting ones, whatever chance says.
  Cluster(World& world, int nodes, const std::vector<std::string>& without, bool losses = false);

  struct Question {
    size_t node = 0;
    Call call;
    Duration timeout = {};
    std::function<void(const CallResult&)>
        answered;  // at the moment the node answers: what is durable now counts
    std::function<void(const CallResult*)> done;  // once, later: nullptr when the client will never know
    bool as_page = false;  // the node gets this put as a page of one row; the judges see the put
    bool judged = true;    // false: the ledger does not see it, and its answer is no cue for a crash
  };
  Ticket Ask(Question question);

  // Lets things go wrong until `end`, then ends every fault.
  // Told before a node loses its disk, or some of what is on it.
  void OnDiskLost(std::function<void()> told) { disk_lost_ = std::move(told); }
  // Told when a member leaves, and when it has handed over what only it had, or stays after all.
  void OnAway(std::function<void(NodeId, bool away)> told) { away_ = std::move(told); }
  void OnRowDurable(std::function<void(const SimNode&, const RowCommit&)> told) {
    row_durable_ = std::move(told);
  }
  void BeginFaults(Instant end);
  void Heal();
  // A violation unless a majority of stores may be lost.
  void AcceptLoss(NodeId closed);
  // Until it is there; then `done`.
  void AddKeyspace(KeyspaceSpec keyspace, std::function<void()> done);
  // Every node knows the newest layout, no data moves, and nothing is left where it does not belong. Else a
  // sentence.
  std::string Unsettled();
  // If a majority has lost its stores since the newest layout was chosen, no disk may have it any more. If
  // the nodes have then agreed on another one, view() becomes that. Returns whether it has.
  bool ForgetLostLayout();
  std::string Progress();

  // Lasting losses: cluster_losses.cc.
  bool loses() const { return weather_.lasting(); }
  // Told after a node or some of its disk is lost, and when linearizable keys may have lost decided values.
  void OnLoss(std::function<void()> told) { lost_ = std::move(told); }
  void OnRegistersLost(std::function<void()> told) { registers_lost_ = std::move(told); }
  // An operator applies a plan, if one can be applied now.
  void ChangeMembers();
  // Some members die, lose their stores or are set back, up to all but one.
  void Strike();
  enum class Loss { kDeath, kOlderCopy, kStore };
  // That loss, of so many members, and at most of all but one. A member is set back to its newest copy.
  void Strike(Loss loss, size_t members);
  // Now and then, while faults go on: a strike within that time.
  void MaybeStrike(Duration within);
  void CopyDisks();
  bool IsGone(NodeId node) const { return gone_[IndexOf(node)]; }
  bool IsDead(NodeId node) const { return dead_.contains(IndexOf(node)); }
  bool struck() const { return struck_; }
  bool only_deaths() const { return !store_damaged_; }  // no store was lost, rebuilt or set back
  // How many nodes have run on an older copy since then without knowing it.
  int UnnoticedCopiesSince(Instant start) const;
  // The cut that a node's rows are good for.
  Timestamp CutOnDisk(SimNode& node) { return node.DurablyFills() ? Timestamp() : node.DurableCuts().cut; }
  // A violation unless each copy that a member can tell from its stable cut was noticed.
  void CheckCopiesNoticed();
  // Starts a node with an empty disk.
  NodeId AddNode(const std::string& region);
  // A node that was given up runs again, though no client gets to it.
  void Haunt(NodeId node);
  // What `gyre cluster status` at that node rests on. REQUIRES: it runs, and has a layout.
  ClusterStatistics StatisticsAt(SimNode& node) override;
  SimControl& Control(const SimNode& node) { return *controls_[IndexOf(node.id())]; }
  // Keyspaces of which an operator was told that they may lose writes.
  std::set<uint32_t>& told() { return told_; }
  // The newest layout by which all replicas have their rows.
  const View& CompleteView();
  // The results of the last view() and CompleteView(). Those calls may notice a give-up, and this changes
  // nothing.
  std::array<const View*, 2> KnownViews() const { return {view_.get(), complete_.get()}; }

  bool ever_lost() const { return last_loss_at_ != Instant(); }
  // It neither refills, nor runs on an older copy.
  bool IsFull(NodeId node);
  // Its store was lost, rebuilt or set back. That ends when it is full, and has erased all rows that have
  // moved.
  bool IsSuspect(NodeId node) { return recently_damaged_.contains(IndexOf(node)) || !IsFull(node); }
  // It was stopped or cut off. That ends when it is a member with all links, and has nothing to hand over.
  bool WasAway(NodeId node) const { return was_away_.contains(IndexOf(node)); }

  // Recoveries: cluster_recoveries.cc. Troubles last until Heal, and count until EndTroubles.
  void BeginTroubles();
  void EndTroubles();
  std::string DrawZone();
  SimNode* AnyRunningMember();      // nullptr: there is none
  std::vector<SimNode*> Victims();  // the members in a random order, but for one that is intact
  void NoteRegisterReplicas(const Layout& layout);  // that layout may become active
  void Halt(SimNode& node);
  void Resume(SimNode& node);
  void Inflict(Loss loss, SimNode& node);
  void LoseRowsSilently(SimNode& node);
  void RotBlock(SimNode& node);
  void AcceptDamage(NodeId damaged);
  void CutOneWay(const SimNode& from, const SimNode& to);  // in place of an earlier cut
  void RunOldVersion(SimNode& node);

  // Regions: regions/cluster_regions.cc. Without them, every region's name is empty.
  const std::string& RegionOf(NodeId node) const { return nodes_[IndexOf(node)]->region(); }
  std::string DrawRegion();  // for a new node
  // The node that a client of that region asks; "" is any region. The first may be no member, or gone. The
  // second is so only if the region has no living member.
  size_t AnyNodeIn(const std::string& region);
  size_t AnyLivingIn(const std::string& region);
  // Cuts some region off, in one direction or both. Returns what mends that.
  std::function<void()> CutOffRegion();
  // All members of some region die. False if no intact member would be left.
  bool KillRegion();
  const Sites& sites() const { return sites_; }
  const Groups& groups() const { return groups_; }

  Ledger& ledger() { return ledger_; }
  size_t size() const { return nodes_.size(); }
  SimNode& node(size_t index) { return *nodes_[index]; }
  // The newest layout that any node knows.
  const View& view();
  size_t first_members() const { return first_members_; }
  std::vector<SimNode*> Nodes() const {
    std::vector<SimNode*> nodes;
    for (const auto& node : nodes_) nodes.push_back(node.get());
    return nodes;
  }
  // Without those that were removed for good.
  std::vector<SimNode*> Living() const;
  std::vector<SimNode*> Members();
  size_t AnyLiving() {
    const std::vector<SimNode*> living = Living();
    return IndexOf(living[world_.random().Below(living.size())]->id());
  }
  std::vector<SimNode*> ReplicasOf(const std::string& keyspace, const std::string& key);
  // Who may hold a key now: its replicas, but while data moves, or may, anybody.
  std::vector<SimNode*> HoldersOf(const std::string& keyspace, const std::string& key);
  bool healed() const { return healed_; }
  Invariants& invariants() { return invariants_; }
  ExpiryBound& expiry_bound() { return expiry_bound_; }

 private:
  static constexpr size_t kNodesMax = 64;
  // With so many first members, each has one or two tokens, so that some are no neighbours.
  static constexpr size_t kSparseFrom = 7;

  struct Waiting {
    SimNode* node = nullptr;
    uint64_t life = 0;
    Question question;
    bool answered = false;
    bool done = false;
  };
  // One direction between two nodes.
  struct Link {
    bool cut = false;
    bool believed = false;  // the first node was told that the second is up
    Wire wire;              // It counts while the faults last.
  };

  void Sent(SimNode& from, NodeId to, LayoutMark layout, std::vector<Message> batch) override;
  void Replied(SimNode& from, std::vector<Outbox::Reply> replies) override;
  void LayoutWanted(SimNode& node, NodeId from) override { Control(node).WantLayout(from); }
  void Told(SimNode& from, const std::string& to_address, control::Message message) override;
  void Removed(SimNode& node) override;
  void MayBeStopped(SimNode& node) override;
  void OlderCopy(SimNode& node) override;
  void OfferSeen(const std::string& row_key, const peer::Offer& offer) override {
    world_.Add(Count::kOffers);
    invariants_.OfferSeen(row_key, offer);
  }
  void RecordSeen(SimNode& node, const std::string& row_key, const RecordBytes& record) override {
    invariants_.RecordSeen(node, row_key, record);
    ledger_.RecordSeen(node, row_key, record);
  }
  void Rebuilds(SimNode& node, bool awaited) override;
  void RowDurable(SimNode& node, const RowCommit& change) override {
    invariants_.RowDurable(node, change);
    ledger_.RowDurable(node, change);
    if (row_durable_) row_durable_(node, change);
  }
  void TurnEnded(SimNode& node) override {
    invariants_.TurnEnded(node);
    expiry_bound_.TurnEnded(node);
    ledger_.TurnEnded(node);
    if (world_.regions()) groups_.Note(node.id(), node.lane().node().layouts(), world_.now());
    NoticeRecovered(node);
  }

  Layout DrawForStorm(int& nodes, bool losses);
  Layout DrawForRecoveries(int nodes);
  bool MayLink(size_t a, size_t b);
  void Deliver(SimNode& from, size_t to, LayoutMark layout, const std::vector<Message>& batch);
  void CheckAnswered(uint64_t ticket);
  void Finish(uint64_t ticket, const CallResult* result);
  void MaybeKeepOneAway();
  void Start(size_t node);
  enum class Store : uint8_t { kStays, kIsLost, kIsRebuilt };
  void Crash(size_t index, Store store = Store::kStays);
  void CrashFor(size_t index, Store store, Duration time);
  void StartLater(size_t index, Duration time);
  void Stop(size_t index, Store store);
  bool AllKnowTheirVotes();
  void LoseStore(size_t index);
  void Rot(size_t index);
  // Members: cluster_members.cc.
  void MaybeAbortSoon();
  void AbortMove(int attempts);
  std::optional<MemberChanges> DrawChanges(const Layout& layout);
  bool LosesNothing(const View& base, const MemberChanges& changes);
  bool MayChange(const View& base, MemberChanges& changes);
  void Leaves(NodeId node);
  void LeavesNoMore(size_t index);
  void End(size_t index);
  // Regions: regions/cluster_regions.cc.
  Layout DrawRegions(const Layout& plain, int& nodes);
  size_t AnyOfRegion(const std::string& region, bool members_first);
  void BeginRegionFaults(Instant end);
  bool Overflows(const SimNode& from, const SimNode& to);
  std::optional<MemberChanges> DrawChangesWithRegions(const Layout& layout, const std::vector<NodeId>& spare);
  void CountRebalance(const View& before, const View& after);  // It has ended.
  void CountAnswer(const SimNode& node, const Call& call, const CallResult& result);
  // Lasting losses: cluster_losses.cc.
  void DrawLosses(bool surely);
  void BeginLosses(Instant end);
  std::vector<size_t> DrawVictims();
  void Inflict(Loss loss, size_t index);
  void Kill(size_t index);
  void SetBack(size_t index);
  void NoticeGivenUp();
  void Bury(size_t index);
  void EndCopies(size_t index);
  void Lost(bool silently = false);
  void NoticeRecovered(SimNode& node);
  bool IsIntact(size_t index);
  void Partition();
  void Mend(const std::vector<std::pair<size_t, size_t>>& cut);
  void NoticeLinks();
  void NoticeLink(size_t a, size_t b);
  bool Reachable(size_t a, size_t b);
  void Repeat(Duration mean, Instant end, const std::function<void()>& what);
  size_t AnyNode() { return world_.random().Below(nodes_.size()); }
  size_t IndexOf(NodeId id) const { return by_id_.at(id); }
  Link& link(size_t a, size_t b) { return links_[a * kNodesMax + b]; }

  World& world_;
  Weather weather_;
  bool healed_ = false;
  Invariants invariants_;
  Ledger ledger_{world_, *this};
  ExpiryBound expiry_bound_{world_};
  Groups groups_;
  Sites sites_;
  std::shared_ptr<const View> view_;
  size_t first_members_ = 0;
  size_t replicas_max_ = 0;  // of any keyspace: so many members there are always
  bool ever_moved_ = false;
  std::vector<std::unique_ptr<SimNode>> nodes_;
  std::vector<std::unique_ptr<SimControl>> controls_;
  std::vector<bool> gone_;  // removed, for good
  std::set<size_t> leaving_;
  std::set<size_t> stop_asked_;   // whether it is stopped when it may be is decided
  std::optional<size_t> absent_;  // this member is down for as long as the faults last
  bool store_to_lose_ = false;
  int stores_lost_ = 0;  // or rebuilt, or given up
  int registers_n_min_ = 0;
  std::set<size_t> forgetful_;  // lost a store, and may not have their votes back
  std::map<NodeId, size_t> by_id_;
  std::vector<Link> links_;
  uint64_t last_ticket_ = 0;
  std::map<uint64_t, Waiting> waiting_;
  std::function<void()> disk_lost_ = [] {};
  std::function<void(NodeId, bool away)> away_;
  std::function<void(const SimNode&, const RowCommit&)> row_durable_;

  // A node that runs on an older copy.
  struct OnCopy {
    std::set<size_t> witnesses;       // whose cut of all shows it
    std::optional<Instant> ended_at;  // it has noticed, or that store is gone
  };
  int strikes_left_ = 0;
  bool struck_ = false;
  bool store_damaged_ = false;
  std::set<size_t> dead_;  // or given up; they are also gone
  std::map<size_t, std::vector<SimNode::Copy>> copies_;
  std::multimap<size_t, OnCopy> on_copies_;
  std::set<size_t> ever_damaged_;  // their stores were lost, rebuilt or set back
  std::set<size_t> recently_damaged_;
  std::set<size_t> was_away_;
  Instant last_loss_at_;
  uint64_t zones_ = 0;
  std::set<uint32_t> told_;
  std::shared_ptr<const View> complete_;
  std::function<void()> lost_ = [] {};
  std::function<void()> registers_lost_ = [] {};
  int stores_lost_before_view_ = 0;
};

// Of a keyspace: half of them have none.
inline PartitionRule DrawPartitionRule(World& world) {
  if (world.random().Chance(0.5)) return {};
  return world.random().Chance(0.5) ? PartitionRule{.until = "/"} : PartitionRule{.bytes = 2};
}

}  // namespace gyre::sim
