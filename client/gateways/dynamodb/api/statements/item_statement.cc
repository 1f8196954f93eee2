// Gives a statement's action to the item writer or reads its item, and keeps what it returns.
#include "client/gateways/dynamodb/api/statements/item_statement.h"

#include <utility>

#include "client/gateways/dynamodb/api/operations.h"
#include "client/gateways/dynamodb/rows/item_reader.h"

namespace gyre::dynamodb {

ItemStatement::ItemStatement(RequestedStatement statement, TableRef table, const Capacity& none,
                             ReplyBytes* reply_bytes)
    : statement_(std::move(statement)),
      table_(std::move(table)),
      action_(TakeAction(statement_, *table_)),
      row_key_(action_.RowKeyIn(*table_)),
      none_(none),
      reply_bytes_(reply_bytes),
      consumed_(none) {}

void ItemStatement::Run(const Call& call, std::function<void(Failure)> done) {
  const Tables tables = call.tables();
  if (statement_.is_select()) {
    return ReadItem(tables, {table_, row_key_},
                    [this, done = std::move(done)](Failure failure, const std::optional<StoredItem>& stored) {
                      if (!failure) failure = Caught([&] { Show(stored ? &stored->item : nullptr); });
                      done(std::move(failure));
                    });
  }
  tables.writer.Submit({.table = table_,
                        .row_key = row_key_,
                        .apply = [this](const Item* before) { return Apply(before); },
                        .done = std::move(done),
                        .is_blind = action_.is_blind() && !statement_.returning &&
                                    !action_.returns_item_on_failure && !none_.is_wanted(),
                        .caller = call.caller()});
}

std::optional<Item> ItemStatement::Apply(const Item* before) {
  const std::optional<Statement::Returning>& returning = statement_.returning;
  if (returning || action_.returns_item_on_failure) CheckRoomInReply();
  std::optional<Item> after;
  try {
    after = action_.Apply(*table_, before);
  } catch (const Error& error) {
    CountInReply(error.details_json().size());
    throw;
  }
  item_json_.clear();
  if (const Item* const whole = !returning ? nullptr : returning->is_new ? OrNull(after) : before) {
    const Item modified = returning->only_modified ? action_.update.NamedIn(*whole) : Item();
    const Item& shown = returning->only_modified ? modified : *whole;
    if (!shown.names.empty()) AppendItemJson(shown, item_json_);
  }
  CountInReply(item_json_.size());
  consumed_ = none_;
  consumed_.AddWrite(*table_, before, OrNull(after));
  return after;
}

void ItemStatement::Show(const Item* item) {
  CheckRoomInReply();
  if (const std::optional<Item> result = item == nullptr ? std::nullopt : ResultOfSelect(statement_, *item))
    AppendItemJson(*result, item_json_);
  CountInReply(item_json_.size());
  consumed_.AddRead(item == nullptr ? 0 : SizeOfItem(*item), statement_.consistent);
}

void ItemStatement::CheckRoomInReply() {
  CountInReply(0);
  if (reply_bytes_ != nullptr && *reply_bytes_ >= kBatchReplyBytesMax)
    throw Error(Error::Kind::kThrottled,
                "the reply to the batch has reached 16 MB, so this statement was not run; send it again");
}

// A write may be evaluated several times, and only its last result counts.
void ItemStatement::CountInReply(size_t bytes) {
  if (reply_bytes_ == nullptr) return;
  *reply_bytes_ -= std::exchange(counted_bytes_, bytes);
  *reply_bytes_ += bytes;
}

}  // namespace gyre::dynamodb
