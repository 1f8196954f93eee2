// Reads or changes several items at one moment. docs/design/transactions.md explains the steps:
//
//   1 begin ──▶ 2 lock ──▶ 3 check ──▶ 4 commit ──▶ 5 release ──▶ answer ──▶ 6 finish
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/protocol/participant.h"

namespace gyre::dynamodb {

struct TransactionRequest {
  std::vector<ItemAction> actions;  // at least one, and no two of one item
  bool is_get = false;              // no action writes, and nothing remembers the request
  std::string token = {};           // empty: a random one
  std::string hash = {};            // of all that a repeated request must have the same
  // Called when the calls of `apply` so far no longer count, so that their results can be freed.
  std::function<void()> discard_results = nullptr;
  gateway::Caller caller = {};  // The transaction does not commit once it has left.
};

struct TransactionEnd {
  // Empty if it has happened. Otherwise it is cancelled, and this has one element for each action.
  std::vector<Failure> reasons = {};
  bool is_repeated = false;  // another request with this token has done it, so no call of `apply` counts
};

// Throws an InternalServerError if the transaction may have happened, and another Error if this request has
// changed nothing. It begins no attempt after kPatience, or a second later if its turn came late.
// REQUIRES: `seat` is taken. It is so again when this ends.
Task<TransactionEnd> Transact(Tables tables, Seat seat, TransactionRequest request);

}  // namespace gyre::dynamodb
