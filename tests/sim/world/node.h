// One node of a simulated cluster: a real lane, core and store, on a simulated clock, network and disk.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/lane/lane.h"
#include "storage/format/meta_codec.h"
#include "storage/store/store.h"
#include "tests/sim/world/weather.h"
#include "tests/sim/world/world.h"
#include "tests/storage/memory_engine.h"

namespace gyre::sim {

class SimNode final : private Clock, private Network, private Disk, private SlowWatch {
 public:
  // What the rest of the cluster does for a node, and what it looks at.
  class Host {
   public:
    virtual ~Host() = default;
    virtual void Sent(SimNode& from, NodeId to, LayoutMark layout, std::vector<Message> batch) = 0;
    virtual void Replied(SimNode& from, std::vector<Outbox::Reply> replies) = 0;
    virtual void LayoutWanted(SimNode& node, NodeId from) = 0;
    // This node made or passed on this record.
    virtual void RecordSeen(SimNode& node, const std::string& row_key, const RecordBytes& record) = 0;
    // The row of an offer is only a guess. It counts as a record once a peer stores it.
    virtual void OfferSeen(const std::string& /*row_key*/, const peer::Offer&) {}
    // Of rows and hints. `change.before` is what the disk had.
    virtual void RowDurable(SimNode& node, const RowCommit& change) = 0;
    virtual void TurnEnded(SimNode& node) = 0;
  };

  SimNode(World& world, Host& host, const Weather& weather, NodeId id, int number);

  // Instead of what chance gave it; limits from the next start on.
  void SetLimits(const NodeLimits& limits) { limits_ = limits; }
  // Before its first start.
  void SetRegion(std::string region) { region_ = std::move(region); }
  // How long a batch takes to become durable, at most, once this node is healed.
  void SetCommitMax(Duration most) { commit_max_healed_ = most; }
  // Its wall clock is right, until it jumps.
  void SetExactClock() { wall_offset_ms_ = drift_ppm_ = 0; }
  // A new life, on what the last one left on disk.
  void Start(Layouts layouts);
  void Crash();
  // Stops as gyred does after SIGTERM. `ended` is called unless this life ends otherwise, and must end it.
  void StopInOrder(Duration notice, std::function<void()> ended);
  // Crashes, and what was on the disk is gone.
  void LoseDisk();
  // Some rows and hints cannot be read any more: what scans the disk fails in the middle.
  void Rot();
  // The same for some neighbouring rows. False: the keyspace has none here.
  bool RotBlock(uint32_t keyspace);
  bool CanRead(const std::string& row_key) {
    return !absl::IsDataLoss(engine_.Get(Table::kRows, row_key).status());
  }
  void MarkDamageAccepted();  // in the store that was just rebuilt
  bool rotten() const { return !rotten_.empty(); }
  bool IsRotten(const std::string& row_key);
  // Crashes, and starts with a store of all that can be read of the old one, which fills.
  void RebuildStore();
  // What a snapshot of its machine would hold now: the store and the identity.
  struct Copy {
    std::vector<EngineWrite> entries;
    uint64_t stores = 0;
    uint64_t cluster_id = 0;
    bool of_member = false;  // by the newest layout of that moment; set by whoever knows it
  };
  Copy CopyDisk();
  // REQUIRES: not alive.
  void PutBack(const Copy& copy);
  // Some rows of `copy` that were erased since will be in the rebuilt store.
  void Unearth(const Copy& copy);
  // Some rows below its stable cut vanish without an error. Unless `sums_know`, its Merkle sums still count
  // them until Scrub. REQUIRES for both: not alive.
  void LoseRows(bool sums_know);
  void Scrub();
  bool needs_scrub() const { return needs_scrub_; }
  // Keeps its rows and fills, as the real node does with an older copy. REQUIRES: not alive.
  void FillAnew();
  // What its disk says of the stable cut, and whether it fills.
  CutMarks DurableCuts();
  bool DurablyFills() { return engine_.Get(Table::kMeta, kMetaFilling).ok(); }
  // As the identity file has it.
  uint64_t cluster_id() const { return cluster_id_; }
  void SetClusterId(uint64_t id) { cluster_id_ = id; }
  void PauseUntil(Instant when);
  void JumpWallClock(int64_t ms) { wall_offset_ms_ += ms; }
  // A jump that the node believes at once, as it does when its machine wakes from a suspend.
  void WakeLater(int64_t ms) {
    JumpWallClock(ms);
    slept_ms_ += ms;
  }
  void SetDiskFull(bool full);
  // As SetDiskFull(true), with a given level.
  void FillDisk(StoreHealth::Takes takes);
  // No commit ends before `when`.
  void StallDiskUntil(Instant when) { stalled_until_ = when; }
  // From now on the disk works.
  void Heal();
  void Afflict() { healed_ = false; }
  void Push(Input input);

  NodeId id() const { return id_; }
  const std::string& name() const { return name_; }
  const std::string& region() const { return region_; }
  bool alive() const { return lane_ != nullptr; }
  bool paused() const { return world_.now() < paused_until_; }
  Instant paused_until() const { return paused_until_; }
  Now Time() { return Read(); }
  Instant Steady() const { return world_.now() + steady_offset_; }
  uint64_t life() const { return life_; }
  const Lane& lane() const { return *lane_; }
  const NodeLimits& limits() const { return limits_; }
  uint64_t stores_lost() const { return stores_; }
  const std::set<NodeId>& ever_hinted() const { return ever_hinted_; }  // it has stored a hint for these
  Store& store() { return *store_; }
  MemoryEngine& engine() { return engine_; }
  // What a loss of power at this moment would leave; nullptr: no row.
  RecordBytes Durable(const std::string& row_key);

 private:
  Now Read() override;
  void Send(NodeId to, LayoutMark layout, std::vector<Message> batch) override;
  void Reply(std::vector<Outbox::Reply> replies) override { host_.Replied(*this, std::move(replies)); }
  void WantLayout(NodeId from) override { host_.LayoutWanted(*this, from); }
  void Took(std::vector<SlowWork>) override {}  // nobody reads a log here
  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(const std::string& row_key) override;
  void ReadRows(std::vector<std::string> row_keys) override;
  void RowsTaken(size_t) override {}
  void ReadPage(PageRequest request) override;
  void ReadSums(SumRequest request) override;
  void Commit(Batch batch) override;

  absl::StatusOr<RecordBytes> ReadRow(const std::string& row_key);
  bool ReadFails();
  void ReadLate(std::function<Input()> read);
  void AwaitIdle(Instant deadline, std::function<void()> ended);
  void OpenStore();
  void ClaimToFill(bool set_back = false);
  void ForgetWhatRestsOnRows();
  void EraseAll();
  void EndCommit();
  absl::Status Write(const Batch& batch);
  void WakeAt(Instant when);
  void Turn();

  World& world_;
  Host& host_;
  const Weather& weather_;
  const NodeId id_;
  const std::string name_;
  std::string region_;
  NodeLimits limits_;
  MemoryEngine engine_;
  std::unique_ptr<Store> store_;
  LaneStats stats_;
  std::unique_ptr<Lane> lane_;
  uint64_t life_ = 0;
  uint64_t stores_ = 0;  // that were lost
  uint64_t cluster_id_ = 0;
  std::vector<std::pair<Table, std::string>> rotten_;
  std::vector<EngineWrite> unearthed_;
  std::set<NodeId> ever_hinted_;
  bool needs_scrub_ = false;
  bool healed_ = false;
  bool disk_full_ = false;
  Duration steady_offset_ = {};
  int64_t wall_offset_ms_ = 0;
  int64_t slept_ms_ = 0;
  int64_t drift_ppm_ = 0;
  double cache_misses_ = 0;  // the share of rows that are read beside the lane
  Duration commit_max_ = {};
  Duration commit_max_healed_ = Millis(2);
  Instant paused_until_;
  Instant stalled_until_;
  std::optional<Instant> wake_;
  int idle_turns_ = 0;
  std::vector<Input> inbox_;
  std::optional<Batch> committing_;
};

}  // namespace gyre::sim
