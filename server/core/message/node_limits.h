// The settings that the core goes by.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ring/rules.h"
#include "server/core/base/time.h"

namespace gyre {

// Limits that a node enforces at clients' calls, never at merges.
struct NodeLimits {
  size_t value_bytes = rules::kDefaultValueBytes;
  size_t siblings = rules::kDefaultSiblings;
  size_t record_bytes = rules::kDefaultRecordBytes;
  size_t calls_in_flight = 16384;
  size_t row_cache_bytes = 64 << 20;
  size_t answer_bytes = 128 << 20;  // of replicas, held for gets and scans until enough have answered
  size_t hint_bytes =
      256 << 20;  // held for others; beyond, new hints are refused and anti-entropy does their work
  size_t watch_bytes = 32 << 20;  // of all lists of changed keys
  uint64_t drift_ms = 500;
  Duration slow = {};  // what takes longer is told in Outbox::slow; zero: nothing is
};

}  // namespace gyre
