// What ExecuteTransaction shares with TransactWriteItems and TransactGetItems. All functions throw Error.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/gateways/dynamodb/api/capacity.h"
#include "client/gateways/dynamodb/api/write_action.h"
#include "client/gateways/dynamodb/item/outline.h"
#include "client/gateways/dynamodb/protocol/transaction.h"

namespace gyre::dynamodb {

// A Get is a check without a condition.
struct ParsedAction {
  WriteAction action;
  // What a Get returns for its item, if that is not the whole item. It must not throw.
  std::function<std::optional<Item>(const Item&)> show = nullptr;
};

// An action is parsed again whenever it is needed, so a thread holds one at a time, and a waiter none.
struct TransactAction {
  std::string table_name;
  // Gives the same each time, on any thread. It may refer to the call.
  std::function<ParsedAction(const Table&)> parse;
};

// Refuses over 4 MB of items and values.
void CheckTransactionBytes(size_t bytes);

// Reads ClientRequestToken. A repeated request must have the same `parts`.
TransactionRequest ReadRequestToken(Fields& request, const std::vector<JsonPart>& parts);

// Runs the actions, and ends the call. REQUIRES: their permissions are checked.
void TransactStatements(const CallRef& call, std::vector<TransactAction> actions, const Capacity& none,
                        TransactionRequest request);

}  // namespace gyre::dynamodb
