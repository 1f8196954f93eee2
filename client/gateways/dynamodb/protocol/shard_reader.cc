// Fetches runs of slots, and settles those that are in the way.
#include "client/gateways/dynamodb/protocol/shard_reader.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/item/phrases.h"

namespace gyre::dynamodb {
namespace {

constexpr uint64_t kOverdueMs = 2000;  // after that the writer of a slot may be dead
// A writer takes its number within its ten seconds. So those of earlier numbers are past their deadlines
// twenty seconds after a slot was made.
constexpr uint64_t kEarlierWritesEndedMs = 30'000;
constexpr uint64_t kReadMsMax = 1000;
constexpr uint64_t kLatestMsMax = 20'000;
constexpr std::chrono::milliseconds kLookAgain{20};
constexpr uint64_t kFetchedMin = 16;
constexpr uint64_t kFetchedMax = 1000;
constexpr size_t kOpenAtOnce = 16;  // each needs its item in memory

}  // namespace

Task<> ShardReader::Open(uint64_t first_slot) {
  counter_ = co_await ReadCounter(tables_.cluster, *stream_, shard_);
  std::optional<Stream::Generation> found = stream_->FindGeneration(generation_.number);
  // The counter may include slots of a child. It does not if the shard is still open afterwards.
  const bool may_pass_end = found && found->end == nullptr && first_slot <= counter_.last_slot;
  if (stream_->rolls_over() && (!found || may_pass_end)) {
    stream_ = co_await tables_.catalog.streams().Read(stream_->id);
    found = stream_ == nullptr ? std::nullopt : stream_->FindGeneration(generation_.number);
  }
  if (!found)
    throw Error(Error::Kind::kNotFound,
                Join(phrases::kNotFound,
                     ": the stream no longer has this shard; DescribeStream shows those that it has"));
  generation_ = *found;
}

// The stream's horizon, or the end of this shard if that is earlier.
const Stream::Note& ShardReader::HorizonNote() const {
  const Stream::Note* const horizon = stream_->HorizonAt(NowMs());
  if (horizon == nullptr)
    throw Error(Error::Kind::kThrottled, "reading the stream took too long; send the request again");
  return generation_.end != nullptr && generation_.end < horizon ? *generation_.end : *horizon;
}

ShardPosition ShardReader::Horizon() const {
  return {std::max(HorizonNote().counters[shard_], generation_.start->counters[shard_]) + 1};
}

void ShardReader::CheckHolds(ShardPosition position) const {
  if (position.slot <= HorizonNote().LastRecordOf(shard_))
    throw Error(Error::Kind::kTrimmed,
                "this position is over 24 hours old, so records after it may be gone. Take a LATEST "
                "iterator of each open shard, and scan the table again");
  if (position.slot > std::max(counter_.last_slot, last_slot()) + 1)
    throw Invalid("this shard has not reached the sequence number ",
                  SequenceNumberOf(position, {shard_, generation_.number}),
                  ". It belongs to another shard, or the cluster was restored from a backup since");
}

void ShardReader::CheckDescendantsAreWhole() const {
  const Stream::Note* const horizon = stream_->HorizonAt(NowMs());
  if (generation_.end != nullptr && horizon != nullptr && horizon->LastRecordOf(shard_) > last_slot())
    throw Error(Error::Kind::kNotFound,
                Join(phrases::kNotFound,
                     ": this shard was closed over a day ago, and later records have expired too. Unless you "
                     "have read them, take a LATEST iterator of each open shard, and scan the table again"));
}

bool ShardReader::IsOverdue(const FoundSlot& found) const {
  return found.slot && found.slot->made_ms + kOverdueMs <= NowMs();
}

// The slots from `first` on, with the missing ones: at least one, and at most `count`. REQUIRES: first <=
// last_slot().
Task<std::vector<FoundSlot>> ShardReader::Fetch(uint64_t first, uint64_t count) {
  SlotName next = {stream_->id, shard_, first};
  SlotName last = next;
  last.number =
      std::min({first + count - 1, last_slot(), first - first % kSlotsPerBlock + kSlotsPerBlock - 1});
  const RangeOptions range = {
      .keyspace = kStreamsKeyspace, .from = SlotKeyOf(next), .to = SlotKeyOf(last) + '\0'};
  ScanPage page;
  do {
    page = OrThrow(co_await RangeOfKeys(tables_.cluster, range, page.next_cursor));
  } while (page.rows.empty() && !page.next_cursor.empty());

  std::vector<FoundSlot> slots;
  for (; next.number <= last.number; ++next.number) {
    const std::string key = SlotKeyOf(next);
    const auto row = std::ranges::lower_bound(page.rows, key, {}, &ScanRow::key);
    if (row == page.rows.end() && !page.next_cursor.empty()) break;
    slots.push_back(row != page.rows.end() && row->key == key ? SlotIn(next, row->values) : FoundSlot{next});
  }
  co_return slots;
}

// A missing slot has no time. But its number was taken before those of all later slots.
Task<uint64_t> ShardReader::OverdueBelow(std::span<const FoundSlot> slots) {
  if (stream_->closed) co_return UINT64_MAX;
  const auto is_missing = [](const FoundSlot& each) { return !each.slot; };
  std::vector<FoundSlot> later;
  if (std::ranges::all_of(slots, is_missing) && slots.back().name.number < last_slot()) {
    later = co_await Fetch(slots.back().name.number + 1, kFetchedMax);
    slots = later;
    if (std::ranges::all_of(later, is_missing) && later.back().name.number < last_slot())
      co_return UINT64_MAX;
  }
  // The last slot of an idle shard has no later one. A reader that waited for it would fall behind the
  // horizon.
  uint64_t below = stream_->notes.back().counters[shard_] + 1;
  for (const FoundSlot& found : slots) {
    if (IsOverdue(found)) below = std::max(below, found.name.number + 1);
  }
  co_return below;
}

// Settles what it can, and drops the first undecided slot and all behind it.
Task<> ShardReader::KeepDecided(std::vector<FoundSlot>& slots, uint64_t overdue_below) {
  std::vector<Task<>> settling;
  size_t open = 0;
  for (FoundSlot& found : slots) {
    const bool impatient = found.name.number < overdue_below;
    open += found.is_open() ? 1 : 0;
    if (open > kOpenAtOnce || (!found.slot && !impatient)) break;
    if (!found.is_decided()) settling.push_back(Settle(tables_, *stream_, found, impatient, NowMs()));
  }
  const Failure failure = co_await Try(All(std::move(settling)));
  slots.erase(std::ranges::find_if_not(slots, &FoundSlot::is_decided), slots.end());
  if (failure && slots.empty()) throw Error(*failure);
}

Task<ShardPosition> ShardReader::Latest() {
  const ShardPosition latest = {last_slot() + 1};
  const uint64_t asked_ms = counter_.read_at.ms;
  // A write that is under way may hold a slot of the parent, which the consumer will never read.
  const uint64_t horizon = HorizonNote().counters[shard_] + 1;
  // A void slot may have been put at any time, so its age says nothing.
  const auto is_old = [&](const FoundSlot& each) {
    return each.slot->state == Slot::State::kConfirmed &&
           each.slot->made_ms + kEarlierWritesEndedMs <= asked_ms;
  };
  bool is_far_enough = false;
  for (uint64_t end = latest.slot, count = kFetchedMin; end > horizon && !is_far_enough;
       count = std::min(2 * count, kFetchedMax)) {
    const uint64_t first = end - std::min(count, end - horizon);
    for (uint64_t next = first; next < end;) {
      if (NowMs() > asked_ms + kLatestMsMax)
        throw Error(Error::Kind::kUnavailable,
                    "the last writes of this shard were not settled within 20 seconds; see gyre cluster "
                    "status, and send the request again");
      std::vector<FoundSlot> slots = co_await Fetch(next, end - next);
      const uint64_t overdue_below = NowMs() >= asked_ms + kOverdueMs ? end : 0;
      co_await KeepDecided(slots, overdue_below);
      if (slots.empty()) co_await Pause(tables_.cluster, kLookAgain);
      is_far_enough |= std::ranges::any_of(slots, is_old);
      next += slots.size();
    }
    end = first;
  }
  co_return latest;
}

// It goes on only while it has found no record, because some consumers take an empty page for the end.
Task<ShardPosition> ShardReader::Read(ShardPosition from, uint64_t limit, const Visit& visit) {
  CheckHolds(from);
  ShardPosition position = std::max(from, Horizon());
  for (uint64_t left = limit; left == limit && position.slot <= last_slot();) {
    std::vector<FoundSlot> slots = co_await Fetch(position.slot, std::clamp(limit, kFetchedMin, kFetchedMax));
    const uint64_t overdue_below = co_await OverdueBelow(slots);
    co_await KeepDecided(slots, overdue_below);
    for (size_t i = 0; i < slots.size() && left > 0; ++i) VisitSlot(*slots[i].slot, position, left, visit);
    if (slots.empty() || NowMs() > counter_.read_at.ms + kReadMsMax) break;
  }
  CheckHolds(from);  // or a slot that has expired meanwhile would pass for a missing one
  co_return position;
}

void ShardReader::VisitSlot(const Slot& slot, ShardPosition& position, uint64_t& left,
                            const Visit& visit) const {
  const uint64_t number = position.slot;
  const size_t count = slot.state == Slot::State::kConfirmed ? slot.records.size() : 0;
  for (size_t i = 0; i < count; ++i) {
    StreamRecord record = {{number, ShardPosition::kLastOrdinal + 1 - count + i},
                           slot.records[i].event,
                           slot.made_ms,
                           slot.keys};
    if (record.position < position) continue;
    if (left == 0) return;
    if (stream_->shows_old()) record.old_image = i == 0 ? slot.old_image : slot.records[i - 1].new_image;
    if (stream_->shows_new()) record.new_image = slot.records[i].new_image;
    left = visit(record) ? left - 1 : 0;
    position = record.position.Next();
  }
  position = {number + 1};
}

}  // namespace gyre::dynamodb
