// One item in one transaction: how it is locked, checked and released. The steps are those of
// docs/design/transactions.md.
#pragma once

#include <functional>
#include <optional>

#include "client/gateways/dynamodb/protocol/admission.h"
#include "client/gateways/dynamodb/rows/item_writer.h"

namespace gyre::dynamodb {

struct ItemAction {
  ItemPlace place;
  // As in ItemChange. Those of different items may be called at the same time.
  std::function<std::optional<Item>(const Item*)> apply;
  bool only_reads = false;  // `apply` returns the item as it is
};

// How one attempt treats its items.
struct Manner {
  // Which of the items that it does not change it locks.
  enum class ReadLocks : uint8_t { kNone, kBusy, kAll };

  LockOwner owner;
  ReadLocks read_locks = ReadLocks::kNone;
  // The transaction has tried for long. Where it wants a read lock, it no longer relies on another's.
  bool insists = false;
  // A get calls `apply` in step 3, so that it holds no results while it waits. It ignores what that returns.
  bool is_get = false;
};

// Its tasks throw Error: ItemIsBusy if another attempt may succeed. They wait for no pending transaction.
class Participant {
 public:
  // `admission` and `manner` outlive this. The manner changes only between attempts.
  Participant(Tables tables, Admission& admission, const Manner& manner, ItemAction action)
      : tables_(tables), admission_(admission), manner_(manner), action_(std::move(action)) {}

  const ItemPlace& place() const { return action_.place; }
  // The transaction does not change this item, and has seen others really change it. Another version alone
  // does not count: if all transactions check one item and one locks it, all others would then lock it too,
  // and never stop. The exception is an absent item: each transaction that locks it removes the stub,
  // so a slow reader might never see the same stub twice.
  bool is_busy() const { return !changes_it_ && (others_change_it_ || (manner_.insists && lost_stub_)); }
  // The owner of the pending lock that the last call of Lock has met.
  const std::optional<LockOwner>& blocker() const { return blocker_; }

  // Step 2. False if it has met a pending lock, or was outbid several times.
  Task<bool> Lock();
  // Step 3. It does not use the item's queue.
  Task<> Check();
  // Step 5. Unless it throws, the lock that this attempt has put is gone.
  Task<> Unlock(bool committed);
  // Frees the copy of its lock. Unlock then reads the row again.
  void DropCopy() { held_.lock.reset(); }

 private:
  enum class Tried : uint8_t { kHeld, kBlocked, kOutbid, kNeedsRoom };

  Task<Tried> TryToLock();
  Task<Tried> HoldAbsent();
  Task<Tried> PutLock(const FoundRow& found, Replacement plan);
  Task<> CompareVersion();
  Task<> ReleaseOwn(bool committed);
  std::optional<Replacement> Evaluate(const FoundRow& found);
  bool wants_read_lock() const;
  bool MayShare(const ItemLock& lock) const;
  bool HasRoomFor(size_t row_bytes);
  void Observe(const FoundRow& found);

  const Tables tables_;
  Admission& admission_;
  const Manner& manner_;
  const ItemAction action_;
  FoundRow held_;  // the version that step 3 must find, and perhaps a copy of this attempt's lock
  bool has_lock_ = false;
  size_t large_bytes_ = 0;  // Its steps ask for room for a row of this size; 0 while the seat is enough.
  std::optional<LockOwner> blocker_;
  std::optional<size_t> seen_hash_;
  bool changes_it_ = !action_.only_reads;
  bool others_change_it_ = false;
  bool lost_stub_ = false;
};

}  // namespace gyre::dynamodb
