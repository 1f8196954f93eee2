// Clients, consumers and jobs at work on the items x, y and z of one table, and the verdict on what they have
// seen.
//
// Right: all answers fit one serial order, an active index never lacks an item, the records are exactly the
// changes, all consumers agree, and every lock can be resolved.
#pragma once

#include <list>

#include "client/gateways/dynamodb/jobs/mending.h"
#include "client/gateways/dynamodb/jobs/sweeper.h"
#include "client/gateways/dynamodb/protocol/shard_reader.h"
#include "client/gateways/dynamodb/protocol/transaction.h"
#include "client/gateways/dynamodb/rows/item_reader.h"
#include "tests/client/gateways/dynamodb/helpers.h"
#include "tests/client/gateways/dynamodb/serial_order.h"
#include "tests/client/gateways/dynamodb/world.h"

namespace gyre::dynamodb {

class Play {
 public:
  using Front = World::Front;
  static constexpr char kNoToken = '?';  // as the name of a request; Verdict cannot judge those
  struct Setting {
    std::string present;  // the items at the start
    bool has_index = false;
    bool has_stream = false;
    bool expires = false;     // after five seconds
    bool rolls_over = false;  // its stream's shards may close each second
  };

  Play(World& world, const Setting& setting) : world_(world), has_stream_(setting.has_stream) {
    for (const char* const shared : {kCatalogKeyspace, kStreamsKeyspace}) world.AddKeyspace(shared, "/");
    for (const std::string& own : {table_.keyspace(), table_.KeyspaceOf(index_)}) world.AddKeyspace(own, "");
    if (setting.has_index) table_.indexes = {index_};
    stream_.shard_seconds = setting.rolls_over ? 1 : 0;
    stream_.Begin(world.now_ms() - 1000);
    if (setting.has_stream) table_.stream = {stream_, StreamState::kEnabled};
    if (setting.expires) table_.expiry_attribute = "until";
    Publish();
    world.after_write = [this] { Watch(); };
    for (const char key : setting.present) {
      Spawn(Ask(calm_, {kFirst[0], {{key, Deed::kPut}}}));
      if (setting.expires) history_.push_back({'e', {{key, Deed::kExpire}}});
    }
    world.Run();
  }

  // Each of these is to be spawned.

  Task<> Ask(Front& front, Asked request) {
    using enum Asked::Answer;
    Asked& asked = history_.emplace_back(std::move(request));
    asked.begun = ++ticks_;
    const Failure failure = co_await Try(Into(asked.answer, Answer(front, asked)));
    if (failure)
      asked.answer = failure->kind() == Error::Kind::kConditionFailed ? kFalseCondition : kNoEffect;
    if (front.is_dead || (failure && failure->kind() == Error::Kind::kInternal)) asked.answer = kUnknown;
    if (asked.answer != kUnknown) asked.ended = ++ticks_;
  }

  // Takes a read lock on an absent item and releases it, which removes any stub.
  Task<> LockIfAbsent(Front& front, char key) {
    ItemPlace place = {.row_key = RowKeyOf(key)};
    place.table = co_await Describe(front);
    const FoundRow found = co_await ReadUnlocked(front.cluster, place);
    if (found.lock || !found.item.empty()) co_return;
    const LockOwner owner = {RandomOwnerId(front.cluster.random), RandomOwnerId(front.cluster.random)};
    co_await Replace(front.cluster, place, found, PlanReadLock(found, owner));
    co_await ReadUnlocked(front.cluster, place);
  }

  Task<> Sweep(Front& front) {
    Sweeper sweeper(front.tables, 0);
    co_await sweeper.SweepPage(UINT64_MAX);
  }

  Task<> AddIndex(Front& front) {
    table_.indexes.emplace_back(index_).state = State::kFilling;
    co_await PublishAndWalk(front);
    if (!front.is_dead) table_.indexes.front().state = State::kActive;
    Publish();
  }

  Task<> WalkEntries(Front& front) {
    co_await Pause(front.cluster, 11min);
    const TableRef table = co_await Describe(front);
    co_await MendEntries(front.cluster, table, index_, "");
  }

  Task<> SwitchStreamOff(Front& front) {
    table_.stream->state = StreamState::kDisabling;
    stream_.closes_at_ms = world_.now_ms() + front.cluster.change_window_ms();
    Publish();
    co_await Pause(front.cluster, std::chrono::milliseconds(front.cluster.change_window_ms()));
    co_await calm_.catalog.streams().AddNote(stream_.id);
    stream_ = *co_await calm_.catalog.streams().Read(stream_.id);
    table_.stream->state = StreamState::kLeaving;
    co_await PublishAndWalk(front);
    table_.stream.reset();
    Publish();
  }

  Task<> RollOver(Front& front) { return front.catalog.streams().RollOver(stream_.id); }

  // It goes on with the child when a shard has ended.
  Task<> Consume(Front& front, std::chrono::microseconds pause, bool only_closed = false) {
    std::vector<Change>& told = consumed_.emplace_back();
    Cursor cursor = {.shard = {.generation = stream_.notes.front().opens}, .only_closed = only_closed};
    for (uint64_t page = 0; page < 6 + 2 * cursor.shard.generation; ++page) {
      co_await Try(ReadPage(front, cursor, told));
      co_await Pause(front.cluster, pause);
    }
  }

  // Takes LATEST of the open shard, and then reads the table.
  Task<> Copy(Front& front) {
    StreamRef stream = std::make_shared<Stream>(stream_);
    if (stream->rolls_over()) stream = co_await front.catalog.streams().Read(stream_.id);
    ShardReader reader(front.tables, stream, {.generation = stream->Generations().back().number});
    co_await reader.Open();
    const ShardPosition latest = co_await reader.Latest();
    Asked get;
    for (const char key : kKeys) {
      get.deeds = {{key, Deed::kGet}};
      co_await Answer(front, get);
    }
    copies_.emplace_back(latest, get.seen);
  }

  // Plays to the end. Returns the first fault; empty if there is none.
  std::string Verdict() {
    if (!world_.Run()) return "it never ends";
    Spawn(Calm(), [&](const Failure& failure) { Expect(!failure, "a call fails in the calm"); });
    world_.Run();
    Expect(SerialOrder::Exists({history_.begin(), history_.end()}, {}), "no serial order");
    if (has_stream_) JudgeStream();
    return fault_;
  }

  const std::list<Asked>& history() const { return history_; }

  size_t filler_bytes = 0;  // Each item that is written gets so many more.

 private:
  static constexpr std::string_view kKeys = "xyz";
  struct Cursor {
    ShardName shard;
    std::optional<ShardPosition> position = {};  // nothing: the shard's horizon
    bool only_closed = false;
  };
  struct Change {
    char key;
    std::string before;
    std::string after;
    uint64_t slot;
    bool operator==(const Change&) const = default;
  };

  static std::string RowKeyOf(char key) { return {key, kEndOfPartition}; }
  static std::string ContentOf(const Item* item) { return item == nullptr ? "" : item->Find("v")->bytes; }
  static std::string ContentIn(std::string_view bytes) { return ContentOf(ItemOrNull(ItemIn(bytes))); }

  void Expect(bool holds, const char* fault) {
    if (!holds && fault_.empty()) fault_ = fault;
  }

  void Publish() {
    world_.Poke(kCatalogKeyspace, kTablesPartition + table_.name, EncodeTable(table_));
    if (has_stream_) world_.Poke(kCatalogKeyspace, kStreamsPartition + stream_.id, EncodeStream(stream_));
    Watch();
  }

  Task<TableRef> Describe(Front& front) { return front.catalog.FindById(table_.name, table_.id); }

  Task<> PublishAndWalk(Front& front) {
    Publish();
    co_await Pause(front.cluster, std::chrono::milliseconds(front.cluster.change_window_ms()));
    const TableRef table = co_await Describe(front);
    co_await MendItems(front.tables, table, "");
  }

  // About half of all changes leave the key of the index as it is.
  std::optional<Item> Apply(Asked* asked, char key, const Item* before) const {
    const Deed deed = asked->deeds.at(key);
    if (deed < Deed::kPut) asked->seen[key] = ContentOf(before);
    if (!Allows(deed, ContentOf(before))) throw Error(Error::Kind::kConditionFailed, "false");
    const std::string content = ResultOf(deed, ContentOf(before), asked->name);
    if (content.empty()) return std::nullopt;
    Item item;
    item.Set("id", {Type::kString, {key}});
    item.Set("v", {Type::kString, content});
    item.Set("color", {Type::kString, Join((content.back() + key) % 2)});
    if (filler_bytes > 0 && content != kFirst)
      item.Set("filler", {Type::kString, std::string(filler_bytes, 'f')});
    if (content == kFirst) item.Set("until", until_);
    return item;
  }

  static Task<TransactionEnd> TransactOnSeat(Front& front, const TransactionRequest& request) {
    const Seat seat(front.admission, request.actions.size(), 0);
    Awaited<bool> seated;
    front.admission.seats().Enter(seat.bytes(), std::bind_front(seated.Callback(), true));
    co_await seated;
    TransactionEnd end;
    const Failure failure = co_await Try(Into(end, Transact(front.tables, seat, request)));
    front.admission.seats().Leave(seat.bytes());
    if (failure) throw Error(*failure);
    co_return end;
  }

  Task<Asked::Answer> Answer(Front& front, Asked& asked) {
    using enum Asked::Answer;
    const TableRef table = co_await Describe(front);
    TransactionRequest request = {.is_get = asked.deeds.begin()->second == Deed::kGet};
    if (!request.is_get && asked.name != kNoToken) request.token = asked.name;
    for (const auto& [key, deed] : asked.deeds)
      request.actions.push_back(
          {{table, RowKeyOf(key)}, std::bind_front(&Play::Apply, this, &asked, key), deed < Deed::kAppend});
    if (asked.is_transaction) {
      const TransactionEnd end = co_await TransactOnSeat(front, request);
      for (const Failure& reason : end.reasons) {
        if (reason && reason->kind() == Error::Kind::kConditionFailed) co_return kFalseCondition;
      }
      co_return !end.reasons.empty() ? kNoEffect : end.is_repeated ? kRepeated : kDone;
    }
    Awaited<Failure> ended;
    const ItemAction& action = request.actions.front();
    if (request.is_get) {
      ReadItem(front.tables, action.place, [&](Failure failure, const std::optional<StoredItem>& stored) {
        action.apply(ItemOrNull(stored));
        ended.Callback()(std::move(failure));
      });
    } else {
      front.writer.Submit({table, action.place.row_key, action.apply, ended.Callback(),
                           /*is_blind=*/asked.deeds.begin()->second >= Deed::kPut});
    }
    const Failure failure = co_await ended;
    if (failure) throw Error(*failure);
    co_return kDone;
  }

  // The records of one slot are joined into one change.
  Task<> ReadPage(Front& front, Cursor& cursor, std::vector<Change>& told) {
    const StreamRef stream = co_await front.catalog.streams().Cached(stream_.id);
    if (cursor.only_closed && stream->Generations().back().number <= cursor.shard.generation) co_return;
    ShardReader reader(front.tables, stream, cursor.shard);
    const uint64_t first_slot = cursor.position ? cursor.position->slot : 0;
    co_await reader.Open(first_slot);
    const ShardReader::Visit visit = [&](const StreamRecord& record) {
      const std::string before = ContentIn(record.old_image);
      if (told.empty() || told.back().slot != record.position.slot)
        told.push_back(
            {DecodeItem(record.keys).item.Find("id")->bytes[0], before, before, record.position.slot});
      Expect(std::exchange(told.back().after, ContentIn(record.new_image)) == before,
             "the records of a slot are no chain");
      return true;
    };
    cursor.position =
        co_await reader.Read(cursor.position.value_or(reader.Horizon()), Slot::kRecordsMax, visit);
    if (!stream->rolls_over() || !reader.EndsBefore(*cursor.position)) co_return;
    ++cursor.shard.generation;
    cursor.position.reset();
  }

  FoundRow RowOf(char key) { return RowIn(world_.Peek(table_.keyspace(), RowKeyOf(key)).values); }

  // After each write.
  void Watch() {
    const bool has_index = !table_.indexes.empty() && table_.indexes.front().state == State::kActive;
    if (!has_index && !has_stream_) return;
    for (const char key : kKeys) {
      const FoundRow row = RowOf(key);
      if (has_index) Expect(IsIndexed(key, row), "the index lacks an item");
      if (row.lock || std::exchange(versions_[key], row.version) == row.version) continue;
      const std::string after = ContentIn(row.item);
      const std::string before = std::exchange(stored_[key], after);
      if (row.slot || (before != after && table_.makes_records()))
        changes_.push_back({key, before, after, row.slot ? row.slot->number : 0});
    }
  }

  bool IsIndexed(char key, const FoundRow& row) {
    ItemLock::Side side = {row.item};
    if (row.lock) {
      const std::string record_key = RecordKeyOf(row.lock->owner);
      const GetResult got = world_.Peek(kCatalogKeyspace, record_key);
      const auto record = DecodeTransactionRecord(record_key, got.found() ? got.values.front().bytes : "");
      side = record && record->owner == row.lock->owner && record->state != TransactionRecord::State::kPending
                 ? row.lock->new_side
                 : row.lock->old_side;
    }
    const std::optional<StoredItem> stored = ItemIn(side.item);
    if (!stored || (side.expires_at_ms != 0 && side.expires_at_ms <= world_.now_ms())) return true;
    const std::string* const tag = stored->TagOf(index_.id);
    return tag != nullptr &&
           world_
               .Peek(table_.KeyspaceOf(index_), *EntryPrefix(index_.keys, stored->item, RowKeyOf(key)) + *tag)
               .found();
  }

  // All that can expire does so first.
  Task<> Calm() {
    co_await Pause(calm_.cluster, 11min);
    co_await Sweep(calm_);
    co_await Pause(calm_.cluster, 11min);
    Expect(
        std::get<ScanPage>(world_.CarryOut(ScanRequest{kCatalogKeyspace, kRecordsPrefix}).reply).rows.empty(),
        "a record is left");
    for (const char key : kKeys) {
      const Asked get = {'g', {{key, Deed::kGet}}};
      co_await Ask(calm_, get);
      Expect(history_.back().answer == Asked::Answer::kDone && !RowOf(key).lock, "a lock is left");
      Expect(table_.stream || !HasTraceOfStream(table_, RowOf(key)), "a trace of the stream is left");
    }
    if (has_stream_) co_await Consume(calm_, 3s);
    if (!stream_.rolls_over()) co_return;
    const std::vector<Change>& of_all_shards = consumed_.back();
    // Stalls may add up to over an hour, and a late note closes no shard.
    co_await calm_.catalog.streams().AddNote(stream_.id);
    co_await RollOver(calm_);
    co_await Consume(calm_, 3s, /*only_closed=*/true);
    Expect(consumed_.back() == of_all_shards, "the closed shards are not the whole stream");
  }

  void JudgeStream() {
    std::vector<Change> whole = consumed_.back();
    for (const std::vector<Change>& told : consumed_)
      Expect(std::ranges::mismatch(told, whole).in1 == told.end(), "two consumers disagree");
    for (auto& [latest, copy] : copies_) {
      for (const Change& change : whole) {
        if (change.slot >= latest.slot) copy[change.key] = change.after;
      }
      for (const char key : kKeys) Expect(copy[key] == stored_[key], "a copy differs from the table");
    }
    for (std::vector<Change>* const changes : {&whole, &changes_})
      std::ranges::stable_sort(*changes, {}, &Change::key);
    Expect(whole == changes_, "the records are not the changes");
  }

  World& world_;
  const bool has_stream_;
  Front& calm_ = world_.AddFront();
  const Value until_ = ValueFromJson(JsonOf(Join("{'N':'", world_.now_ms() / 1000 - 115, "'}")));
  const Index index_ = {.name = "by-color", .id = "i", .state = State::kActive, .keys = {{{"color"}}}};
  Table table_ = {{.name = "things", .id = "t", .state = State::kActive, .keys = {{{"id"}}}}};
  Stream stream_ = {
      {.id = "s", .view = StreamView::kBothImages}, table_.name, table_.id, table_.keys, "secret"};

  uint64_t ticks_ = 0;
  std::list<Asked> history_;
  std::map<char, uint64_t> versions_;
  Contents stored_;
  std::vector<Change> changes_;
  std::list<std::vector<Change>> consumed_;
  std::vector<std::pair<ShardPosition, Contents>> copies_;
  std::string fault_;
};

}  // namespace gyre::dynamodb
