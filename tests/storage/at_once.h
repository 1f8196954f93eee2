// What a node does in steps, for tests that can wait for all of it.
#pragma once

#include <cstdint>

#include "storage/store/store.h"

namespace gyre {

inline absl::Status EraseRange(Engine& engine, Table table, KeyRange range) {
  absl::StatusOr<bool> all = false;
  while (all.ok() && !*all) all = engine.EraseSome(table, range);
  return all.status();
}

// Of the rows with a token in (begin, end]. Errors: as Store::SumWithoutEdges.
inline absl::StatusOr<RowHash> SumOfRange(Store& store, uint32_t keyspace, uint64_t begin, uint64_t end) {
  absl::StatusOr<RangeSum> sum = store.SumWithoutEdges(keyspace, begin, end);
  if (!sum.ok()) return sum.status();
  uint64_t budget = UINT64_MAX;
  if (absl::Status status = AddEdges(store.blocks(), *sum, budget); !status.ok()) return status;
  return sum->inner;
}

// A whole pass of a Verifier. Returns its first error, if it has met one.
inline absl::StatusOr<Verifier::Findings> VerifyAll(Store& store) {
  Verifier verifier;
  while (store.VerifySome(verifier, UINT64_MAX)) {
  }
  if (!verifier.first_error().ok()) return verifier.first_error();
  return verifier.findings();
}

inline absl::Status DropAll(Store& store, uint32_t keyspace) {
  absl::StatusOr<bool> is_done = false;
  while (is_done.ok() && !*is_done) is_done = store.DropSome(keyspace);
  return is_done.status();
}

// Whether any leaf of the keyspace is.
inline bool IsInDoubt(const Store& store, uint32_t keyspace) {
  const MerkleTree* const tree = store.Tree(keyspace);
  return tree == nullptr ? !store.merkle().is_complete() : !tree->in_doubt().empty();
}

}  // namespace gyre
