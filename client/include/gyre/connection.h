// A Connection sends single attempts to nodes. The Client does the retrying, so a mock can test retries.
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
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "gyre/export.h"
#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

/// A time on the steady clock, which all deadlines use.
using TimePoint = std::chrono::steady_clock::time_point;

/// A node as the connection knows it. Small numbers, given in the order in which addresses become known.
using PeerId = uint32_t;

/// A put or an add, as it is sent to a node. PutOptions explains most fields, and kv.proto the others.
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
  std::optional<int64_t> lowest = {};  ///< see AddOptions::lowest
  std::optional<int64_t> highest = {};
  uint64_t not_after_ms = 0;
  uint64_t begun_ms = 0;  ///< for a retry, the earliest time of its first attempt; see kv.proto
  bool counts_as_delete = false;
};
/// A get, as it is sent to a node; see GetOptions.
struct GetRequest {
  std::string keyspace = {};
  std::string key = {};
  std::optional<Replicas> r = {};
  bool strict = false;
  std::vector<std::string> contexts = {};  ///< the result must be at least as new as each of these
};
/// A delete, as it is sent to a node; see DeleteOptions.
struct DeleteRequest {
  std::string keyspace = {};
  std::string key = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  std::optional<std::string> context = {};
  std::optional<uint64_t> if_version = {};
  /// `write_id`, `retry` and `stamp_ms` are as in PutRequest.
  std::string write_id = {};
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
  /// The bounds and direction of a range; see RangeOptions.
  struct Range {
    std::string from = {};
    std::string to = {};
    bool reverse = false;
  };
  std::optional<Range> range = {};
  bool settled = true;  ///< see ScanOptions::settled
  std::string after_key = {};
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
};
/// Any request to a node.
using Request = std::variant<PutRequest, GetRequest, DeleteRequest, ScanRequest>;
/// A node's reply to a request that succeeded.
using Reply = std::variant<std::monostate, PutResult, GetResult, DeleteResult, ScanPage>;

/// One long poll of a watch. kv.proto explains its fields, and those of the reply.
struct ChangesRequest {
  std::string keyspace = {};
  std::string prefix = {};
  bool whole_key = false;
  uint64_t node = 0;  ///< the id of the node to ask; 0: any, and only for the sources
  uint64_t sources_version = 0;
  std::string position = {};
  std::chrono::milliseconds wait{0};
  std::chrono::milliseconds timeout{0};  ///< for one node's answer, including `wait`
  uint64_t first_cluster_id = 0;
  std::stop_token stop = {};  ///< nobody needs the answer any more: the poll may end with CANCELLED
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
    uint64_t first_cluster_id = 0;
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

/// Returns the error `status` with replica counts attached, for AcknowledgementsOf to read.
GYRE_EXPORT absl::Status WithAcknowledgements(absl::Status status, const Acknowledgements& acknowledgements);

/// Returns the error `status` with a reason attached, for ReasonOf to read.
GYRE_EXPORT absl::Status WithReason(absl::Status status, Reason reason);

/// How far an attempt got.
enum class Fate : uint8_t {
  kAnswered,  ///< the node answered, and `status` is its answer
  kNotSent,   ///< it certainly never reached the node
  kLost,      ///< it may have reached the node, and no answer came
};
/// The end of one attempt.
struct AttemptResult {
  Fate fate = Fate::kAnswered;
  absl::Status status = {};
  /// The result, if `status` is OK. With a refusal, it may be a GetResult with the key's current value.
  Reply reply = {};
  /// Details of a write that was refused in a linearizable keyspace; see Refusal in kv.proto.
  struct Refusal {
    uint64_t version = 0;
    uint64_t stamp_ms = 0;
  };
  std::optional<Refusal> refusal = {};
  std::string slow_request = {};  ///< see CallEvent::slow_request
};

/// One call that attempts are made for. It lives while an attempt is outstanding.
class GYRE_EXPORT Exchange {
 public:
  virtual ~Exchange() = default;
  /// Must not change while an attempt is outstanding.
  virtual const Request& request() const = 0;
  /// Receives the result of the outstanding attempt.
  virtual void Done(AttemptResult result) = 0;
};

/// Why a task runs.
enum class Wake : uint8_t {
  kTime,     ///< its time has come
  kStopped,  ///< the connection has shut down: the task must end its call, and schedule nothing more
};

/// Carries single attempts to nodes; the Client retries above it. Every method may be called from any thread.
class GYRE_EXPORT Connection {
 public:
  /// Time limits for one attempt.
  struct SendOptions {
    TimePoint deadline = {};                      ///< when to abandon the attempt if the node is silent
    std::chrono::milliseconds time_allowed = {};  ///< time left for the whole call; sent to the node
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

  /// The current time, on the clock that deadlines use.
  virtual TimePoint Now() = 0;
  /// Runs `task` exactly once: at that time on a thread of the connection, or with kStopped at
  /// once after Shutdown.
  virtual void RunAt(TimePoint time, std::function<void(Wake)> task) = 0;
  /// 64 random bits. Write ids are made of them, so they must differ between clients.
  virtual uint64_t Random() = 0;
  /// Answers what is outstanding with CANCELLED and ends the connection's threads, within two seconds. Later
  /// attempts are refused with CANCELLED. May be called more than once.
  virtual void Shutdown() = 0;

  /// Whether a keyspace is known to be linearizable.
  virtual bool IsLinearizable(const std::string& /*keyspace*/) { return false; }
  /// The cluster's time in milliseconds since 1970, as far as it is known; 0: not at all.
  virtual uint64_t Stamp() { return 0; }
  /// Corrects Stamp after a node has rejected a write's timestamp and sent the cluster's time.
  virtual void CorrectStamp(uint64_t /*stamp_ms*/) {}
  /// How far the nodes' clocks may be apart: their limits.clock_drift_ms. It is the default until a node has
  /// answered.
  virtual std::chrono::milliseconds ClockDrift() { return std::chrono::seconds(2); }
  /// A lower bound on what a node's clock showed at `time`, in milliseconds since 1970; 0: not known.
  virtual uint64_t NodeTimeAt(TimePoint /*time*/) { return 0; }
  /// Sends one long poll of a watch. Calls `done` exactly once, possibly before it returns; `done` does not
  /// call the connection. Unless this is overridden, watches fail, and the waiters for a lock poll.
  virtual void AskChanges(const ChangesRequest& /*request*/,
                          const std::function<void(absl::StatusOr<ChangesReply>)>& done) {
    done(absl::FailedPreconditionError("this connection cannot watch: it must override AskChanges"));
  }
  /// Makes one attempt of Client::RulesOf. Calls `done` exactly once, possibly before it returns. Unless this
  /// is overridden, Sets and Maps cannot be opened. REQUIRES: the peer came from Pick.
  virtual void AskRules(PeerId, const std::string& /*keyspace*/,
                        const std::function<void(absl::StatusOr<KeyspaceRules>)>& done) {
    done(absl::FailedPreconditionError("this connection knows no keyspaces: it must override AskRules"));
  }
  /// The id that the cluster had before any take-over; 0: not known. It changes when another cluster takes
  /// the place of the one at the endpoints.
  virtual uint64_t FirstClusterId() { return 0; }
  /// See Client::Region.
  virtual std::string Region() { return {}; }
};

}  // namespace sdk_v1
}  // namespace gyre
