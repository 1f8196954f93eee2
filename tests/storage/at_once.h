// What a node does in steps, for tests that can wait for all of it.
#pragma once

#include <cstdint>

#include "storage/store.h"

namespace gyre {

inline absl::Status EraseRange(Engine& engine, Table table, KeyRange range) {
  absl::StatusOr<bool> all = false;
  while (all.ok() && !*all) all = engine.EraseSome(table, range);
  return all.status();
}

// Of the rows with a token in (begin, end]. Errors: as Store::SumWithoutEdges.
inline absl::StatusOr<RowHash> SumOfRange(Store& store, uint32_t keyspace, uint64_t begin, uint64_t end) {
  absl::StatusOr<Store::RangeSum> sum = store.SumWithoutEdges(keyspace, begin, end);
  if (!sum.ok()) return sum.status();
  uint64_t budget = UINT64_MAX;
  if (absl::Status status = store.AddEdges(*sum, budget); !status.ok()) return status;
  return sum->inner;
}

}  // namespace gyre
