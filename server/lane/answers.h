// Between the core and the store: pages of rows, Merkle sums, and the small facts of a batch.
#pragma once

#include "server/core/message/message.h"
#include "server/core/node_config.h"
#include "server/lane/runtime.h"
#include "storage/store/store.h"

namespace gyre {

// The rows behind page.after and before page.end, as many as the page may have and always at least one if
// there is one.
peer::FetchPageReply PageOf(Engine& engine, const peer::FetchPage& page);

// Sums are told in two steps, so that commits never wait for the disk. A sum that cannot be told is left out.
struct BegunSums {
  SumsRead read;
  std::vector<std::pair<size_t, KeyRange>> unread;  // spans of rows, and the place of the sum that lacks each
  bool complete() const { return unread.empty() && read.request.edges.empty(); }
};
// Called where the store may be asked: in one order with its commits. It reads nothing.
BegunSums BeginSums(Store& store, SumRequest request);
// Any thread. It reads some 65,000 small rows or 64 MiB at most.
SumsRead FinishSums(RowBlocks& blocks, BegunSums begun);

// What a batch changes beside rows: the small facts of the node.
std::vector<EngineWrite> FactsOf(const Disk::Batch& batch);
// Reads them back at a start. The engine's errors, and those of their decoders.
absl::Status LoadFacts(Engine& engine, NodeConfig& config, std::optional<ActorState>& actor);

// For a store that takes the place of a lost one: its rows are to be streamed (core/movement/refill.h).
EngineWrite FactOfEmptyStore();

// For a store that keeps its rows but may lack some: replacements for the facts that rest on all rows being
// there. The store claims no stable cut any more, and fetches again what a rebalance gives it. The engine's
// errors, and DATA_LOSS for a stable cut that cannot be decoded.
absl::StatusOr<std::vector<EngineWrite>> FactsToFillAnew(Engine& engine);

}  // namespace gyre
