// A Connection carries single attempts to nodes; retrying is above it (call.h), so that a mock of it can show
// how.
//
// Threads: every method may be called from any thread at any time.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "gyre/export.h"
#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// Of the clock by which calls end.
using TimePoint = std::chrono::steady_clock::time_point;

/// A node as the connection knows it. Small numbers, given in the order in which addresses become known.
using PeerId = uint32_t;

/// One put as nodes are asked it; its fields are those of PutOptions, as are those below of theirs.
struct PutRequest {
  std::string keyspace = {};
  std::string key = {};
  std::string value = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  std::optional<std::string> context = {};
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<uint64_t> expires_at_ms = {};
  std::string write_id = {};  ///< 16 bytes, the same in each attempt; empty: made by the call
  bool retry = false;         ///< an earlier attempt may have been sent
  bool beyond_partition_limit = false;
  bool if_absent = false;
  std::optional<uint64_t> if_version = {};
  uint64_t version_above = 0;
  std::optional<int64_t> delta = {};  ///< set: it is an add
  uint64_t stamp_ms = 0;              ///< Connection::Stamp of the first attempt that may have an effect
  bool keep_expiry = false;
  uint64_t else_expires_at_ms = 0;
  bool tell_value_found = false;
  std::optional<int64_t> lowest = {};  ///< these two of an add
  std::optional<int64_t> highest = {};
  uint64_t not_after_ms = 0;
  uint64_t begun_ms = 0;  ///< of a retry, as in kv.proto
};
/// One get.
struct GetRequest {
  std::string keyspace = {};
  std::string key = {};
  std::optional<Replicas> r = {};
  bool strict = false;
  std::vector<std::string> contexts = {};  ///< the answer must have seen all that they have
};
/// One delete.
struct DeleteRequest {
  std::string keyspace = {};
  std::string key = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  std::optional<std::string> context = {};
  std::optional<uint64_t> if_version = {};
  std::string write_id = {};  ///< these three as of a put; linearizable keyspaces heed them
  bool retry = false;
  uint64_t stamp_ms = 0;
  bool tell_value_found = false;
  uint64_t not_after_ms = 0;
};
/// One page of a scan, or of a range.
struct ScanRequest {
  std::string keyspace = {};
  std::string prefix = {};
  std::string cursor = {};
  uint32_t page_rows = 0;
  bool keys_only = false;
  std::optional<Replicas> r = {};
  /// What a range has beside that.
  struct Range {
    std::string from = {};
    std::string to = {};
    bool reverse = false;
  };
  std::optional<Range> range = {};
  bool mark_unsettled = false;
  std::string after_key = {};
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
};
/// What a node is asked.
using Request = std::variant<PutRequest, GetRequest, DeleteRequest, ScanRequest>;
/// What a node answers when it has no error to tell.
using Reply = std::variant<std::monostate, PutResult, GetResult, DeleteResult, ScanPage>;

/// One question of a watch. kv.proto explains its fields, and those of the reply.
struct ChangesRequest {
  std::string keyspace = {};
  std::string prefix = {};
  bool whole_key = false;
  uint64_t node = 0;  ///< the id of the node to ask; 0: any, and only for the sources
  uint64_t sources_version = 0;
  std::string position = {};
  std::chrono::milliseconds wait{0};
  std::chrono::milliseconds timeout{0};  ///< for one node's answer, including `wait`
};
/// The keys that have changed on one node.
struct ChangesReply {
  /// The nodes that a watch must ask.
  struct Sources {
    uint64_t version = 0;
    uint64_t placement = 0;
    uint32_t keyspace_id = 0;
    uint32_t replicas = 0;
    std::vector<uint64_t> nodes = {};
    std::vector<uint64_t> given_up = {};
  };
  std::vector<std::string> keys = {};
  std::string position = {};
  bool gap = false;
  bool overrun = false;
  bool at_end = false;
  uint64_t newest_counter = 0;
  uint64_t cut_of_all = 0;
  std::optional<Sources> sources = {};
};

/// `status`, which is an error, such that AcknowledgementsOf gives these: how a connection tells them.
GYRE_EXPORT absl::Status WithAcknowledgements(absl::Status status, const Acknowledgements& acknowledgements);

/// `status`, which is an error, such that ReasonOf gives this.
GYRE_EXPORT absl::Status WithReason(absl::Status status, Reason reason);

/// How far an attempt got.
enum class Fate : uint8_t {
  kAnswered,  ///< the node answered: `status` is its word
  kNotSent,   ///< it certainly never reached the node
  kLost,      ///< it may have reached the node, and no answer came
};
/// The end of one attempt.
struct AttemptResult {
  Fate fate = Fate::kAnswered;
  absl::Status status = {};
  Reply reply = {};  ///< of the request's kind, when `status` is OK; with a refusal, the GetResult found
  /// That a linearizable key itself has refused a write; kv.proto says what follows from it.
  struct Refusal {
    uint64_t version = 0;
    uint64_t stamp_ms = 0;
  };
  std::optional<Refusal> refusal = {};
  std::string slow_request = {};  ///< as in CallEvent
};

/// One call that attempts are made for. It lives while an attempt is outstanding.
class GYRE_EXPORT Exchange {
 public:
  virtual ~Exchange() = default;
  /// Must not change while an attempt is outstanding.
  virtual const Request& request() const = 0;
  /// Takes the end of the attempt that is outstanding.
  virtual void Done(AttemptResult result) = 0;
};

/// Why a task runs.
enum class Wake : uint8_t {
  kTime,     ///< its time has come
  kStopped,  ///< it never will: the task must end what it is part of, and plan nothing more
};

/// Carries single attempts to nodes; the Client retries above it. Every method may be called from any thread.
class GYRE_EXPORT Connection {
 public:
  /// Of one attempt.
  struct SendOptions {
    TimePoint deadline = {};                      ///< of this attempt, if its node is silent
    std::chrono::milliseconds time_allowed = {};  ///< of the whole call, from now on; told to the node
  };

  virtual ~Connection() = default;

  /// The best node for a request outside `avoid`, or nullopt when none is left.
  virtual std::optional<PeerId> Pick(const Request& request, std::span<const PeerId> avoid) = 0;
  /// HOST:PORT of a node, for errors; empty where nodes have no address.
  virtual std::string AddressOf(PeerId) { return {}; }
  /// Makes one attempt. Calls exchange->Done exactly once, possibly before it returns, and no later than half
  /// a second after the deadline. A node that goes on answering others is busy and not silent: it may be
  /// given longer, up to `time_allowed`. REQUIRES: `peer` came from Pick.
  virtual void Send(PeerId peer, std::shared_ptr<Exchange> exchange, SendOptions options) = 0;

  /// The time by which deadlines are meant.
  virtual TimePoint Now() = 0;
  /// Runs `task` exactly once: at that time on a thread of the connection, or with kStopped at
  /// once after Shutdown.
  virtual void RunAt(TimePoint time, std::function<void(Wake)> task) = 0;
  /// 64 bits that nobody can guess the equal of.
  virtual uint64_t Random() = 0;
  /// Answers what is outstanding with CANCELLED and ends the connection's threads, within two seconds. Later
  /// attempts are refused with CANCELLED. May be called more than once.
  virtual void Shutdown() = 0;

  /// Whether a keyspace is known to be linearizable.
  virtual bool IsLinearizable(const std::string& /*keyspace*/) { return false; }
  /// The cluster's time in milliseconds since 1970, as far as it is known; 0: not at all.
  virtual uint64_t Stamp() { return 0; }
  /// A node found a stamp wrong, and says this one instead.
  virtual void CorrectStamp(uint64_t /*stamp_ms*/) {}
  /// How far the nodes' clocks may be apart: their limits.clock_drift_ms. Its default until a node has said.
  virtual std::chrono::milliseconds ClockDrift() { return std::chrono::seconds(2); }
  /// At most what a node's clock showed at `time`, in milliseconds since 1970; 0: not known.
  virtual uint64_t NodeTimeAt(TimePoint /*time*/) { return 0; }
  /// Asks one question of a watch. Calls `done` exactly once, possibly before it returns; `done` does not
  /// call the connection. Unless this is overridden, watches fail, and the waiters for a lock poll.
  virtual void AskChanges(const ChangesRequest& /*request*/,
                          const std::function<void(absl::StatusOr<ChangesReply>)>& done) {
    done(absl::FailedPreconditionError("this connection cannot watch: it must override AskChanges"));
  }
};

}  // namespace sdk_v1
}  // namespace gyre
