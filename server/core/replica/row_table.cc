// The rows a lane has in hand.
#include "server/core/replica/row_table.h"

#include <absl/hash/hash.h>
#include <cassert>
#include <new>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kBucketsMin = 64;

size_t ChargeOf(std::string_view row_key, const RecordBytes& record) {
  constexpr size_t kOverhead = 200;  // entry, bucket, control block, what the allocator rounds up
  return kOverhead + row_key.size() + (record ? record->size() : 0);
}

}  // namespace

RowEntry::RowEntry(std::string_view row_key, size_t hash_of_key)
    : key_bytes(static_cast<uint32_t>(row_key.size())), hash(hash_of_key) {
  row_key.copy(reinterpret_cast<char*>(this + 1), row_key.size());
}

RowTable::RowTable(size_t idle_bytes_max) : idle_bytes_max_(idle_bytes_max), buckets_(kBucketsMin) {}

RowTable::~RowTable() {
  for (Ring* const ring : {&small_, &large_}) {
    while (ring->hand != nullptr) Erase(*ring->hand);
  }
}

RowTable::Entry* RowTable::Find(std::string_view row_key) {
  Entry* const row = Search(row_key, absl::HashOf(row_key));
  if (row == nullptr || !row->loaded) return nullptr;
  row->used = true;
  if (!std::exchange(row->fresh, false)) ++hits_;
  return row;
}

// Each step needs what the step before it fetched, for all rows at once.
void RowTable::Expect(const std::vector<std::string_view>& row_keys) {
  constexpr size_t kKeyBytes = 32;  // as far as keys mostly differ
  expected_.clear();
  for (const std::string_view row_key : row_keys) {
    expected_.push_back({absl::HashOf(row_key), nullptr});
    Prefetch(&BucketOf(expected_.back().first), sizeof(Entry*));
  }
  for (auto& [hash, row] : expected_) Prefetch(row = BucketOf(hash), sizeof(Entry) + kKeyBytes);
  for (bool further = true; std::exchange(further, false);) {  // up to a third are not first in their bucket
    for (auto& [hash, row] : expected_) {
      if (row == nullptr || row->hash == hash) continue;
      Prefetch(row = row->next, sizeof(Entry) + kKeyBytes);
      further = true;
    }
  }
  for (const auto& [hash, row] : expected_) {
    if (row != nullptr) PrefetchHandle(row->committed);
  }
  for (const auto& [hash, row] : expected_) {
    if (row != nullptr && row->committed != nullptr) PrefetchRecord(*row->committed);
  }
}

void RowTable::Park(std::string_view row_key, Input input, Outbox& out, std::span<const std::string> kept) {
  const size_t hash = absl::HashOf(row_key);
  Entry* row = Search(row_key, hash);
  if (row == nullptr) {
    row = &Add(row_key, hash);
    row->parked = std::make_unique<Entry::Parked>();
    out.reads.emplace_back(row_key);
  }
  assert(!row->loaded);
  const auto* const from_peer = std::get_if<FromPeer>(&input);
  if (const auto* store = from_peer ? std::get_if<peer::StoreRow>(&from_peer->message.body) : nullptr) {
    const size_t hints = store->hint_for ? 1 : 0;
    row->parked->bytes += store->record->size();
    row->parked->hints += hints;
    parked_bytes_ += store->record->size();
    parked_hints_ += hints;
  }
  const auto* const proposal = from_peer ? std::get_if<peer::Propose>(&from_peer->message.body) : nullptr;
  if (proposal != nullptr) {
    row->parked->bytes += proposal->record_bytes();
    parked_bytes_ += proposal->record_bytes();
  }
  row->parked->inputs.push_back(std::move(input));
  for (const std::string& key : kept) {
    ++Get(key).keepers;
    row->parked->kept.push_back(key);
  }
}

std::vector<Input> RowTable::Unpark(Entry& row) {
  const std::unique_ptr<Entry::Parked> parked = std::move(row.parked);
  parked_bytes_ -= parked->bytes;
  parked_hints_ -= parked->hints;
  for (const std::string& key : parked->kept) {
    Entry* const kept = Search(key, absl::HashOf(std::string_view(key)));
    if (kept != nullptr && kept->keepers > 0)
      --kept->keepers;  // DropIdle or a failed change may have taken it
  }
  return std::move(parked->inputs);
}

std::vector<Input> RowTable::Loaded(std::string_view row_key, RecordBytes record) {
  Entry& row = Get(row_key);
  assert(!row.loaded);
  row.loaded = row.fresh = true;
  row.latest = row.committed = std::move(record);
  MakeIdle(row);
  return Unpark(row);
}

void RowTable::Preload(std::string_view row_key, RecordBytes record) {
  const size_t hash = absl::HashOf(row_key);
  if (Search(row_key, hash) != nullptr) return;
  Entry& row = Add(row_key, hash);
  row.loaded = row.fresh = row.passing = true;
  row.latest = row.committed = std::move(record);
  MakeIdle(row);
}

std::vector<Input> RowTable::LoadFailed(std::string_view row_key) {
  Entry& row = Get(row_key);
  assert(!row.loaded);
  std::vector<Input> parked = Unpark(row);
  Erase(row);
  return parked;
}

void RowTable::Change(Entry& row, RecordBytes after) {
  assert(row.loaded);
  RingOf(row).idle_bytes -= std::exchange(row.charge, 0);
  row.latest = std::move(after);
  ++row.commits_pending;
}

void RowTable::ChangeCommitted(Entry& row, const RecordBytes& after) {
  assert(row.commits_pending > 0);
  if (--row.commits_pending == 0 && row.passing && row.keepers == 0) return Erase(row);
  row.committed = after;
  if (row.commits_pending == 0) MakeIdle(row);
}

void RowTable::ChangeFailed(Entry& row) {
  assert(row.commits_pending > 0);
  if (--row.commits_pending == 0) Erase(row);
}

void RowTable::DropIdle() {
  DropIdle(small_);
  DropIdle(large_);
}

void RowTable::DropIdle(Ring& ring) {
  for (size_t left = ring.rows; left > 0; --left) {
    Entry& row = *std::exchange(ring.hand, ring.hand->behind);
    if (row.charge > 0) Erase(row);
  }
}

void RowTable::Evict() {
  Evict(large_, idle_bytes_max_ / 4);
  Evict(small_, idle_bytes_max_ - large_.idle_bytes);
}

// After one round no idle row is marked as used, so two rounds are enough.
void RowTable::Evict(Ring& ring, size_t idle_bytes_max) {
  size_t spared = 0;
  for (size_t looks = 2 * ring.rows; ring.idle_bytes > idle_bytes_max && looks > 0; --looks) {
    Entry& row = *std::exchange(ring.hand, ring.hand->behind);
    if (row.charge == 0 || row.keepers > 0) continue;
    if (std::exchange(row.used, false) && ++spared <= kSparedMax) continue;
    spared = 0;
    Erase(row);
  }
}

RowTable::Entry* RowTable::Search(std::string_view row_key, size_t hash) {
  Entry* row = BucketOf(hash);
  while (row != nullptr && (row->hash != hash || row->key() != row_key)) row = row->next;
  return row;
}

RowTable::Entry& RowTable::Get(std::string_view row_key) {
  Entry* const row = Search(row_key, absl::HashOf(row_key));
  assert(row != nullptr);
  return *row;
}

RowTable::Entry& RowTable::Add(std::string_view row_key, size_t hash) {
  while (2 * buckets_.size() <= 3 * size_) AddBucket();
  void* const memory = ::operator new(sizeof(Entry) + row_key.size());
  Entry& row = *new (memory) Entry(row_key, hash);
  row.next = std::exchange(BucketOf(hash), &row);
  Link(row);
  ++size_;
  return row;
}

// It becomes the one that Evict looks at last.
void RowTable::Link(Entry& row) {
  Ring& ring = RingOf(row);
  if (ring.hand == nullptr) ring.hand = &row;
  row.behind = ring.hand;
  row.before = std::exchange(ring.hand->before, &row);
  row.before->behind = &row;
  ++ring.rows;
}

void RowTable::Unlink(Entry& row) {
  Ring& ring = RingOf(row);
  if (ring.hand == &row) ring.hand = row.behind == &row ? nullptr : row.behind;
  --ring.rows;
  row.before->behind = row.behind;
  row.behind->before = row.before;
  row.before = row.behind = &row;
}

// Linear hashing: the new bucket takes half of the rows of one older bucket. To rehash all rows at once would
// stop the lane for a time that grows with the cache.
void RowTable::AddBucket() {
  Entry* next = std::exchange(buckets_[buckets_.size() - std::bit_floor(buckets_.size())], nullptr);
  buckets_.push_back(nullptr);
  while (next != nullptr) {
    Entry* const row = std::exchange(next, next->next);
    row->next = std::exchange(BucketOf(row->hash), row);
  }
}

void RowTable::MakeIdle(Entry& row) {
  assert(row.charge == 0);
  row.charge = ChargeOf(row.key(), row.latest);
  if (const bool large = row.charge > kLargeBytes; large != row.large) {
    Unlink(row);
    row.large = large;
    Link(row);
  }
  RingOf(row).idle_bytes += row.charge;
}

void RowTable::Erase(Entry& row) {
  RingOf(row).idle_bytes -= row.charge;
  --size_;
  Entry** link = &BucketOf(row.hash);
  while (*link != &row) link = &(*link)->next;
  *link = row.next;
  Unlink(row);
  row.~Entry();
  ::operator delete(&row);
}

}  // namespace gyre
