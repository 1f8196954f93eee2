// A cluster in the memory of a test: no node, no disk and no network.
#pragma once

#include <absl/status/status.h>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "gyre/client.h"
#include "gyre/connection.h"
#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {

/// What goes wrong with one attempt. The client then does what it would do with real nodes, such as retry.
enum class Fault : uint8_t {
  kUnreachable,     ///< no node can be reached
  kTooFewReplicas,  ///< a node answers UNAVAILABLE, and changes nothing
  kRequestLost,     ///< the connection breaks before the request is carried out
  kAnswerLost,      ///< the connection breaks after it was carried out
};

/// A fake cluster within one process. It supports siblings, conditions, counters, scans, ranges, watches and
/// expiry. One contract test holds it and real nodes to the same results.
///
///     gyre::testing::InMemory cluster;
///     gyre::Client client = cluster.Connect();
///     client.Put("session", "ada", {.ttl = std::chrono::minutes(30)});
///     cluster.Advance(std::chrono::minutes(31));  // now it is gone
///
/// It behaves as one replica with the default limits, so `r`, `w` and `strict` change nothing and no read is
/// stale. It has no permissions, and no AdminClient. Callbacks mostly run before their call returns.
///
/// **Time.** Values expire by a clock that only Advance moves. The client's own waits (between retries, for a
/// lock, until a timeout) pass in real time, and Advance shortens them.
///
/// Threads: any. Ownership: its clients may outlive it.
class GYRE_EXPORT InMemory {
 public:
  /// How concurrent writes of a key are settled, as `gyre keyspace create --conflict` says.
  enum class Conflict : uint8_t { kSiblings, kLastWriteWins, kLinearizable };
  /// As the flags of `gyre keyspace create`.
  struct Keyspace {
    std::string name = {};
    Conflict conflict = Conflict::kSiblings;
    std::chrono::milliseconds ttl{0};  ///< 0: none
    std::string partition_until = {};
    uint32_t partition_bytes = 0;
  };
  static constexpr uint64_t kAlways = UINT64_MAX;  ///< makes Fail apply to every attempt

  /// Starts with the keyspace "default", with siblings.
  InMemory();

  /// Creates a keyspace. Fails with ALREADY_EXISTS, INVALID_ARGUMENT or RESOURCE_EXHAUSTED, as real nodes do.
  absl::Status CreateKeyspace(const Keyspace& keyspace);

  /// A client with a connection of its own. `options` need no endpoints.
  Client Connect(const Options& options = {});

  /// The time by which values expire, in milliseconds since 1970. It starts at the time of day.
  uint64_t now_ms() const;
  /// Advances now_ms. The clients' timers that fall due run first, in order and on this thread: so a Lock is
  /// renewed as it would have been.
  void Advance(std::chrono::milliseconds time);

  /// The next `attempts` meet this fault, counting only those that `which` accepts (unset: all). It replaces
  /// the fault that was asked for before. `which` must not call this cluster or its clients. The long polls
  /// of a watch and Client::RulesOf do not count as attempts: they meet a fault only with kAlways and without
  /// `which`.
  void Fail(Fault fault, uint64_t attempts = kAlways, std::function<bool(const Request&)> which = {});
  /// Removes the fault that Fail has set.
  void Mend();

 private:
  struct State;
  class Link;
  std::shared_ptr<State> state_;
};

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
