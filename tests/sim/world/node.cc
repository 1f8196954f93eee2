// One node of a simulated cluster.
#include "tests/sim/world/node.h"

#include <cassert>
#include <utility>

#include "server/core/membership/membership.h"
#include "server/lane/answers.h"
#include "storage/format/meta_codec.h"
#include "storage/format/row_key.h"
#include "tests/server/core/describe.h"
#include "tests/storage/at_once.h"

namespace gyre::sim {
namespace {

constexpr Duration kForever(INT64_MAX / 2);
constexpr int kIdleTurnsMax = 10'000;  // one after the other, each without an input
constexpr Table kTables[] = {Table::kRows, Table::kHints, Table::kMeta, Table::kCollect};

}  // namespace

SimNode::SimNode(World& world, Host& host, const Weather& weather, NodeId id, int number)
    : world_(world),
      host_(host),
      weather_(weather),
      id_(id),
      name_(std::string("n").append(std::to_string(number))) {
  Random& random = world_.random();
  wall_offset_ms_ = static_cast<int64_t>(random.Below(100)) - 50;
  drift_ppm_ = static_cast<int64_t>(random.Below(400)) - 200;
  constexpr size_t kRowCacheBytes[] = {0, 2000, 16 << 20};
  commit_max_ = random.Chance(0.3) ? weather_.slow_commit_max : weather_.commit_max;
  limits_.row_cache_bytes = kRowCacheBytes[random.Below(3)];
  constexpr double kCacheMisses[] = {0, 0.3, 1};
  if (!world_.scripted()) cache_misses_ = kCacheMisses[random.Below(3)];
  if (random.Chance(0.2)) limits_.hint_bytes = random.Below(400);
  if (world_.watchers() && number == 1 && random.Chance(0.3)) limits_.watch_bytes = 2000;
}

void SimNode::Start(Layouts layouts) {
  assert(!alive());
  ++life_;
  steady_offset_ = Duration(static_cast<int64_t>(world_.random().Below(1'000'000'000)));
  OpenStore();
  Node::Config config = {.self = id_, .limits = limits_, .first_op = life_ << 40, .filling = DurablyFills()};
  std::optional<ActorState> actor;
  if (const absl::Status status = LoadFacts(engine_, config, actor); !status.ok())
    world_.Violated(status.ToString());
  lane_ = std::make_unique<Lane>(config, ActorClock(id_.value, actor),
                                 Runtime{*this, *this, *this, stats_, *this});
  world_.Trace(name_, [&] { return "starts life " + std::to_string(life_); });
  if (layouts.view != nullptr) Push(NewLayouts{std::move(layouts)});
}

void SimNode::OpenStore() {
  store_ = std::make_unique<Store>(engine_);
  while (store_->RecountSome(1'000'000)) {
  }
}

void SimNode::Crash() {
  assert(alive());
  world_.Add(Count::kCrashes);
  // What was on its way to the disk may have arrived, or not.
  if (committing_ && world_.random().Chance(0.5)) (void)Write(*committing_);
  committing_.reset();
  inbox_.clear();
  wake_.reset();
  paused_until_ = {};
  lane_.reset();
  store_.reset();
  engine_.SetDiskFull(false);
  disk_full_ = false;
  engine_.Crash(MemoryEngine::CrashKind::kPower);
  world_.Trace(name_, [] { return "crashes"; });
}

void SimNode::LoseDisk() {
  if (alive()) Crash();
  world_.Add(Count::kDisksLost);
  world_.Trace(name_, [] { return "has lost its disk"; });
  EraseAll();
  ClaimToFill(/*set_back=*/true);
  const EngineWrite empty[] = {FactOfEmptyStore()};
  const absl::Status written = engine_.Apply(empty, Durability::kDisk, "");
  assert(written.ok());
  (void)written;
}

void SimNode::EraseAll() {
  rotten_.clear();
  for (const Table table : kTables) {
    const absl::Status erased = EraseRange(engine_, table, {});
    assert(erased.ok());
    (void)erased;
  }
}

// Without the saved sums, which go with the log.
SimNode::Copy SimNode::CopyDisk() {
  Copy copy = {.stores = stores_, .cluster_id = cluster_id_};
  for (const Table table : kTables) {
    (void)engine_.Scan(table, {}, [&](std::string_view key, std::string_view value) {
      if (table != Table::kMeta || !key.starts_with(kMetaSums))
        copy.entries.push_back({table, std::string(key), std::make_shared<const std::string>(value)});
      return true;
    });
  }
  return copy;
}

void SimNode::PutBack(const Copy& copy) {
  assert(!alive());
  world_.Trace(name_, [] { return "is set back to an older copy of its disk"; });
  EraseAll();
  const absl::Status written =
      copy.entries.empty() ? absl::OkStatus() : engine_.Apply(copy.entries, Durability::kDisk, "");
  assert(written.ok());
  (void)written;
  engine_.LoseLog();
  stores_ = copy.stores;
  cluster_id_ = copy.cluster_id;
}

void SimNode::FillAnew() {
  ForgetWhatRestsOnRows();
  ClaimToFill(/*set_back=*/true);
}

CutMarks SimNode::DurableCuts() {
  Node::Config config;
  std::optional<ActorState> actor;
  (void)LoadFacts(engine_, config, actor);
  return config.cuts;
}

void SimNode::ForgetWhatRestsOnRows() {
  const absl::Status written = engine_.Apply(FactsToFillAnew(engine_).value(), Durability::kDisk, "");
  assert(written.ok());
  (void)written;
}

void SimNode::Rot() {
  world_.Add(Count::kRot);
  for (const Table table : {Table::kRows, Table::kHints}) {
    (void)engine_.Scan(table, {}, [&](std::string_view key, std::string_view) {
      if (world_.random().Chance(0.3)) rotten_.emplace_back(table, key);
      return true;
    });
  }
  for (const auto& [table, key] : rotten_) engine_.Corrupt(table, key);
  world_.Trace(name_, [&] { return "cannot read " + std::to_string(rotten_.size()) + " rows any more"; });
}

bool SimNode::IsRotten(const std::string& row_key) {
  return rotten() && absl::IsDataLoss(engine_.Get(Table::kRows, row_key).status());
}

void SimNode::RebuildStore() {
  if (alive()) Crash();
  world_.Trace(name_, [] { return std::string("rebuilds its store"); });
  ForgetWhatRestsOnRows();
  std::vector<EngineWrite> left_behind = std::exchange(unearthed_, {});
  for (auto& [table, key] : std::exchange(rotten_, {})) {
    // What was written again since can be read.
    if (absl::IsDataLoss(engine_.Get(table, key).status()))
      left_behind.push_back({table, std::move(key), nullptr});
  }
  const absl::Status erased =
      left_behind.empty() ? absl::OkStatus() : engine_.Apply(left_behind, Durability::kDisk, "");
  assert(erased.ok());
  (void)erased;
  engine_.LoseLog();  // the sums are made anew
  ClaimToFill();
}

// As the real node's store says it (server/datadir/node_store.cc).
void SimNode::ClaimToFill(bool set_back) {
  stores_ = NextStoreNumber(stores_, set_back, Read().wall_ms);
  const ActorState actor = {.incarnation = FirstIncarnationOf(stores_), .clean = true};
  const auto [votes, forgotten] = Membership::VotesForgotten();
  const EngineWrite claim[] = {
      {Table::kMeta, std::string(kMetaActor), std::make_shared<const std::string>(EncodeActorState(actor))},
      {Table::kMeta, std::string(kMetaFilling), std::make_shared<const std::string>()},
      {Table::kMeta, votes, std::make_shared<const std::string>(forgotten)}};
  const absl::Status claimed = engine_.Apply(claim, Durability::kDisk, "");
  assert(claimed.ok());
  (void)claimed;
}

void SimNode::PauseUntil(Instant when) {
  world_.Add(Count::kPauses);
  world_.Trace(name_,
               [&] { return "pauses for " + std::to_string((when - world_.now()).count() / 1000) + " ms"; });
  paused_until_ = std::max(paused_until_, when);
}

void SimNode::SetDiskFull(bool full) {
  // Within its reserve a disk still takes some writes.
  if (full)
    return FillDisk(static_cast<StoreHealth::Takes>(world_.scripted() ? 0 : world_.random().Below(5)));
  world_.Trace(name_, [] { return "disk has room again"; });
  disk_full_ = false;
  engine_.SetDiskFull(false);
  Push(StoreHealth{});
}

void SimNode::FillDisk(StoreHealth::Takes takes) {
  world_.Add(Count::kDiskFull);
  world_.Trace(name_, [] { return "disk is full"; });
  disk_full_ = true;
  engine_.SetDiskFull(takes == StoreHealth::Takes::kNothing);
  Push(StoreHealth{absl::ResourceExhaustedError("the disk is full"), takes});
}

void SimNode::Heal() {
  healed_ = true;
  paused_until_ = {};
  if (alive() && disk_full_) SetDiskFull(false);
  if (alive()) WakeAt(world_.now());
}

void SimNode::Push(Input input) {
  if (!alive()) return;
  if (auto* const call = std::get_if<ClientCall>(&input)) call->arrived = Steady();
  inbox_.push_back(std::move(input));
  WakeAt(world_.now() + world_.random().Between(Duration(20), Duration(200)));
}

void SimNode::WakeAt(Instant when) {
  if (wake_ && *wake_ <= when) return;
  wake_ = when;
  world_.At(when, [this, when, life = life_] {
    if (life == life_ && wake_ == when) Turn();
  });
}

void SimNode::Turn() {
  wake_.reset();
  if (paused()) return WakeAt(paused_until_);
  world_.Add(Count::kTurns);
  for (const Input& input : inbox_) {
    world_.Trace(name_, [&] { return "<- " + Describe(input); });
  }
  std::vector<Input> inputs = std::exchange(inbox_, {});
  const bool idle = inputs.empty();
  lane_->Turn(inputs);
  host_.TurnEnded(*this);
  const std::optional<Instant> next = lane_->next_deadline();
  // What is due and is not done would keep a core of a real node busy, for nothing.
  idle_turns_ = idle && next && *next <= Steady() ? idle_turns_ + 1 : 0;
  if (idle_turns_ > kIdleTurnsMax)
    world_.Violated(name_ + " takes one turn after the other, and does nothing");
  if (next && *next < Instant(kForever)) WakeAt(std::max(*next - steady_offset_, world_.now() + Duration(1)));
}

Now SimNode::Read() {
  const int64_t steady_ms = world_.now().time_since_epoch().count() / 1000;
  const int64_t wall = world_.wall_ms() + steady_ms * drift_ppm_ / 1'000'000 + wall_offset_ms_;
  return {.steady = Steady(), .wall_ms = static_cast<uint64_t>(wall), .slept_ms = slept_ms_};
}

void SimNode::Send(NodeId to, LayoutMark layout, std::vector<Message> batch) {
  for (const Message& message : batch) {
    world_.Trace(name_, [&] { return "-> " + ToString(to).substr(12) + " " + Describe(message); });
    if (const auto* asked = std::get_if<peer::Propose>(&message.body)) {
      if (const auto* accept = std::get_if<peer::Accept>(&asked->request))
        host_.RecordSeen(*this, asked->row_key, accept->record);
      if (const auto* offer = std::get_if<peer::Offer>(&asked->request))
        host_.OfferSeen(asked->row_key, *offer);
    }
    if (const auto* page = std::get_if<peer::StorePage>(&message.body)) {
      for (const Row& row : page->rows) host_.RecordSeen(*this, row.row_key, row.record);
    }
    if (const auto* store = std::get_if<peer::StoreRow>(&message.body)) {
      host_.RecordSeen(*this, store->row_key, store->record);
    }
  }
  host_.Sent(*this, to, layout, std::move(batch));
}

bool SimNode::ReadFails() {
  if (healed_ || !world_.random().Chance(weather_.read_fails)) return false;
  world_.Add(Count::kReadsFailed);
  return true;
}

absl::StatusOr<RecordBytes> SimNode::ReadRow(const std::string& row_key) {
  if (ReadFails()) return absl::DataLossError("a block of the file fails its checksum");
  return store_->ReadRow(row_key);
}

std::optional<absl::StatusOr<RecordBytes>> SimNode::ReadCachedRow(const std::string& row_key) {
  if (cache_misses_ > 0 && world_.random().Chance(cache_misses_)) return std::nullopt;
  return ReadRow(row_key);
}

void SimNode::ReadRows(std::vector<std::string> row_keys) {
  for (const std::string& row_key : row_keys)
    ReadLate([this, row_key] { return RowRead{row_key, ReadRow(row_key)}; });
}

void SimNode::ReadPage(PageRequest request) {
  ReadLate([this, request = std::move(request)] {
    return PageRead{request, ReadFails() ? peer::FetchPageReply{.code = absl::StatusCode::kDataLoss}
                                         : PageOf(engine_, request.page)};
  });
}

// The disk is read after a while, and the lane hears of it after another. Now and then that takes seconds.
void SimNode::ReadLate(std::function<Input()> read) {
  const auto a_while = [this] {
    if (world_.scripted()) return Duration(20);
    if (!healed_ && world_.random().Chance(0.005))
      return world_.random().Between(Duration(20), weather_.slow_read_max);
    return world_.random().Skewed(Duration(20), Millis(healed_ ? 1 : 5));
  };
  const Duration second = a_while();  // not as an argument: compilers evaluate those in different orders
  world_.In(a_while(), [this, life = life_, read = std::move(read), second] {
    if (life != life_ || !alive()) return;
    world_.In(second, [this, life, input = read()] {
      if (life == life_) Push(input);
    });
  });
}

// Between two batches, as the real commit thread does.
void SimNode::ReadSums(SumRequest request) {
  world_.In(Duration(100), [this, life = life_, request = std::move(request)] {
    if (life != life_ || !alive()) return;
    if (healed_) store_->RecountSome(1'000'000);
    BegunSums begun = BeginSums(*store_, request);
    if (begun.complete()) return Push(std::move(begun.read));
    // More batches may come before the edges are read.
    world_.In(Duration(100), [this, life, begun = std::move(begun)] {
      if (life == life_ && alive()) Push(FinishSums(store_->blocks(), begun));
    });
  });
}

void SimNode::Commit(Batch batch) {
  assert(!committing_);
  for (const RowCommit& row : batch.rows) {
    // Of a hint, what a fallback holds: it may be erased, and a replica's is empty.
    // A row may be collected.
    if (row.after == nullptr || IsEmptyRecord(row.after)) continue;
    host_.RecordSeen(*this, std::string(HintedRowKey(row.row_key)), row.after);
  }
  committing_ = std::move(batch);
  const Duration delay = world_.random().Skewed(Duration(100), healed_ ? commit_max_healed_ : commit_max_);
  world_.At(std::max(world_.now() + delay, stalled_until_), [this, life = life_] {
    if (life == life_ && committing_) EndCommit();
  });
}

void SimNode::EndCommit() {
  Batch batch = *std::exchange(committing_, std::nullopt);
  if (!healed_ && world_.random().Chance(weather_.commit_fails)) {
    world_.Add(Count::kCommitsFailed);
    const bool lurks = world_.random().Chance(0.5);
    engine_.FailNextWrite(absl::UnavailableError("input/output error"),
                          lurks ? MemoryEngine::FailedBatch::kInLog : MemoryEngine::FailedBatch::kGone);
  }
  absl::Status status = Write(batch);
  if (world_.random().Chance(0.1)) store_->RecountSome(1'000'000);
  Push(Committed{std::move(status), std::move(batch.rows), batch.actor, batch.cuts, batch.moves.has_value(),
                 std::move(batch.voter)});
}

absl::Status SimNode::Write(const Batch& batch) {
  std::vector<RowWrite> rows;
  rows.reserve(batch.rows.size());
  for (const RowCommit& row : batch.rows) rows.push_back({row.row_key, row.before, row.after});
  std::vector<RecordBytes> before;
  std::map<std::string_view, RecordBytes> changed;  // a batch may change a row twice
  for (const RowWrite& row : rows) {
    const auto [last, first] = changed.try_emplace(row.row_key, row.after);
    before.push_back(first ? Durable(row.row_key) : std::exchange(last->second, row.after));
  }
  for (const RowWrite& row : rows) {
    uint64_t target = 0;
    std::string_view hinted;
    if (ParseHintKey(row.row_key, target, hinted)) ever_hinted_.insert(NodeId{target});
  }
  absl::Status status = store_->Commit(rows, FactsOf(batch), Durability::kDisk);
  if (status.ok()) {
    for (size_t i = 0; i < rows.size(); ++i)
      host_.RowDurable(*this, {.row_key = rows[i].row_key,
                               .before = before[i],
                               .after = rows[i].after,
                               .cause = batch.rows[i].cause});
  }
  return status;
}

RecordBytes SimNode::Durable(const std::string& row_key) {
  absl::StatusOr<std::string> bytes = engine_.Get(IsHintKey(row_key) ? Table::kHints : Table::kRows, row_key);
  return bytes.ok() ? std::make_shared<const std::string>(*std::move(bytes)) : nullptr;
}

}  // namespace gyre::sim
