// All that the tables need of the world. Tests give them a cluster in memory.
#pragma once

#include <absl/status/statusor.h>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/item/error.h"
#include "client/gateways/dynamodb/table/table.h"
#include "client/gateways/dynamodb/table/task.h"
#include "gyre/admin.h"
#include "gyre/client.h"

namespace gyre::dynamodb {

// For the metrics, which say what each counts.
struct Counts {
  std::atomic<uint64_t> write_conflicts = 0;
  std::atomic<uint64_t> abandoned_writes = 0;
  std::atomic<uint64_t> transaction_attempts = 0;
  std::atomic<uint64_t> transactions_recovered = 0;
  std::atomic<uint64_t> stream_records = 0;
  std::atomic<uint64_t> stream_slots_voided = 0;
};

// Every function may be called from any thread.
struct Cluster {
  Client client;
  uint32_t replicas = 3;  // of the keyspaces that the front creates
  // These four block.
  std::function<absl::Status(const KeyspaceInfo&)> create_keyspace;
  std::function<absl::Status(const std::string&)> drop_keyspace;
  std::function<absl::StatusOr<std::vector<KeyspaceInfo>>()> keyspaces;
  std::function<absl::StatusOr<uint32_t>()> hidden_keyspaces = [] { return 0U; };
  // Runs a task once, after that time. The task does not block.
  std::function<void(std::chrono::microseconds, std::function<void()>)> after;
  std::function<Instant()> now = std::chrono::steady_clock::now;
  Chance random = RandomWord;
  bool shows_keys = false;  // Errors go to the person who runs a command, and not to a log.
  std::shared_ptr<Counts> counts = std::make_shared<Counts>();

  // This long after a change of a description, the cluster refuses all writes that go by the one before,
  // whichever node's clock judges them.
  uint64_t change_window_ms() const {
    return kWriteWindowMs + 2 * static_cast<uint64_t>(client.ClockDrift().count());
  }
};

// What a client is told of a call to the cluster that has failed. `may_have_written`: it was the write of an
// item or of a description.
Error ErrorOf(const absl::Status& status, bool may_have_written = false);

// Counts a write whose client has disconnected, and returns its error.
Error CallerHasLeft(Cluster& cluster);

// Creates the keyspace unless it exists. With regions it gets the catalog's copies in place of `n`, because
// transactions make a table no safer than the catalog. Blocks, and throws Error.
void CreateKeyspace(Cluster& cluster, KeyspaceInfo keyspace, uint32_t n);

// The value, or else it throws.
template <typename T>
T OrThrow(absl::StatusOr<T> result) {
  if (!result.ok()) throw ErrorOf(result.status());
  return *std::move(result);
}

// Runs `step`, and returns what it throws.
template <typename Step>
Failure Caught(const Step& step) {
  try {
    step();
    return std::nullopt;
  } catch (const Error& error) {
    return error;
  }
}

// Returns a function that is to be called `count` times, from any threads. Its last call runs `done` with the
// first failure. REQUIRES: count > 0.
std::function<void(Failure)> AfterAll(size_t count, std::function<void(Failure)> done);

}  // namespace gyre::dynamodb
