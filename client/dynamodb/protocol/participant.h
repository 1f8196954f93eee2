// One item in one transaction: how it is locked, checked and released. The steps are those of
// docs/design/transactions.md.
#pragma once

#include <functional>
#include <optional>

#include "client/dynamodb/rows/item_writer.h"

namespace gyre::dynamodb {

struct ItemAction {
  ItemPlace place;
  // As in ItemChange. Those of different items may be called at the same time.
  std::function<std::optional<Item>(const Item*)> apply;
  bool only_reads = false;  // `apply` returns the item as it is
};

// How one attempt treats its items.
struct Manner {
  LockOwner owner;
  std::optional<Instant> waits_until;  // for other transactions; nothing: it does not wait
  bool locks_all = false;              // also the items that exist and do not change
};

// Its tasks throw Error: ItemIsBusy if another attempt may succeed.
class Participant {
 public:
  Participant(Tables tables, ItemAction action) : tables_(tables), action_(std::move(action)) {}

  const ItemPlace& place() const { return action_.place; }
  // The transaction does not change this item, and has seen others really change it. Another version alone
  // does not count: if all transactions check one item and one locks it, all others would then lock it too,
  // and never stop.
  bool needs_lock() const { return !changes_it_ && others_change_it_; }

  // Step 2.
  Task<> Lock(const Manner& manner);
  // Step 3. It does not use the item's queue.
  Task<> Check();
  // Step 5. Unless it throws, the lock that this attempt has put is gone.
  Task<> Unlock(bool committed);

 private:
  Task<bool> TryToLock(const Manner& manner);
  std::optional<Replacement> Evaluate(const Manner& manner, const FoundRow& found);
  void Observe(const FoundRow& found);

  const Tables tables_;
  const ItemAction action_;
  FoundRow held_;  // the version that step 3 must find, and this attempt's lock if it has put one
  std::optional<LockOwner> blocker_;
  std::optional<size_t> seen_hash_;
  bool changes_it_ = !action_.only_reads;
  bool others_change_it_ = false;
};

}  // namespace gyre::dynamodb
