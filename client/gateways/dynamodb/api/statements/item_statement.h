// Runs a statement on one item, outside a transaction.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/statements/requested.h"

namespace gyre::dynamodb {

class ItemStatement {
 public:
  // The bytes of all items in the reply to a batch. Beyond 16 MB, a statement that might add one is
  // throttled.
  using ReplyBytes = std::atomic<size_t>;

  // Throws a ValidationException if the statement does not fit the table. `reply_bytes` outlives this.
  ItemStatement(RequestedStatement statement, TableRef table, const Capacity& none,
                ReplyBytes* reply_bytes = nullptr);

  // Calls `done` once, on any thread. This must live until then.
  void Run(const Call& call, std::function<void(Failure)> done);

  const Table& table() const { return *table_; }
  const std::string& row_key() const { return row_key_; }
  // These two count only after a run without a failure. The JSON is empty if no item is returned.
  const std::string& item_json() const { return item_json_; }
  const Capacity& consumed() const { return consumed_; }

 private:
  std::optional<Item> Apply(const Item* before);
  void Show(const Item* item);
  void CheckRoomInReply();
  void CountInReply(size_t bytes);

  RequestedStatement statement_;
  const TableRef table_;
  const WriteAction action_;
  const std::string row_key_;
  const Capacity none_;
  ReplyBytes* const reply_bytes_;
  size_t counted_bytes_ = 0;
  std::string item_json_;
  Capacity consumed_;
};

}  // namespace gyre::dynamodb
