// The Client: reads and writes keys of a Gyre cluster.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "gyre/export.h"
#include "gyre/observer.h"
#include "gyre/rows.h"
#include "gyre/types.h"
#include "gyre/watch.h"

namespace gyre {
inline namespace sdk_v1 {

class Connection;

/// Settings for a Client and all its calls.
struct Options {
  /// HOST:PORT of any nodes; the others are discovered. At least one.
  std::vector<std::string> endpoints = {};
  std::string keyspace = "default";                 ///< used by calls that set none
  std::chrono::milliseconds timeout{5000};          ///< used by calls that set none; at most an hour
  std::chrono::milliseconds connect_timeout{1000};  ///< for reaching one node, before the next is tried
  std::optional<TlsFiles> tls = {};                 ///< unset: no encryption and no authentication
  /// Read your writes: whichever replicas answer, a get is at least as new as the last read of that key by
  /// this client or its copies, and as their last eight writes since. It fails with UNAVAILABLE if no
  /// reachable replica is that new. The client tracks the 65,536 most recently used keys. For other keys,
  /// only the guarantees of R and W apply.
  bool read_your_writes = false;
  /// Hedging: a get that has no answer after this delay is sent to a second node too, and the first answer
  /// counts. This lowers tail latency, but adds reads. 0, the default: never. Writes are never hedged.
  std::chrono::milliseconds hedge_after{0};
  /// The largest fraction of gets that may be hedged: above 0, at most 1. It keeps hedging from doubling the
  /// load on a cluster that is slow as a whole.
  double hedge_budget = .05;
  /// Receives an event for each call and attempt. The client keeps it until the last call has ended.
  std::shared_ptr<Observer> observer = {};
  /// The region whose nodes get all calls; empty: that of the first node that answers. The endpoints may lie
  /// in any region. A client never changes its region, so its calls fail with UNAVAILABLE while that is down.
  /// They fail with INVALID_ARGUMENT if the cluster has no such region.
  std::string region = {};
};

/// True when a write with this status may or may not have happened, or may still happen.
GYRE_EXPORT bool OutcomeUnknown(const absl::Status& write_status);

/// The nodes (HOST:PORT) that a call with this status was sent to, in that order, the last eight at most.
GYRE_EXPORT std::vector<std::string> NodesAsked(const absl::Status& status);

/// How many replicas answered the last attempt of the failed call, and how many were needed. Returns nullopt
/// if the call failed for another reason, or if the coordinator never answered.
GYRE_EXPORT std::optional<Acknowledgements> AcknowledgementsOf(const absl::Status& status);

/// Why the call with this status failed, if the node gave a reason.
GYRE_EXPORT Reason ReasonOf(const absl::Status& status);

/// For a write whose condition failed: the key's version, or 0 if the key was absent. Returns nullopt for any
/// other status.
GYRE_EXPORT std::optional<uint64_t> VersionFound(const absl::Status& status);

/// The key's value just after a refused write. It is set for a failed condition with `tell_value_found`, and
/// for an add that would have passed a bound. Returns nullopt for any other status, and if the node was short
/// of memory; then get the key.
///
/// The result has no values if the key is absent. Status::ToString prints the value, so log `message()`.
GYRE_EXPORT std::optional<GetResult> ValueFound(const absl::Status& status);

/// Reads and writes keys.
///
///     absl::StatusOr<gyre::Client> client = gyre::Client::Connect({.endpoints = {"127.0.0.1:7400"}});
///     absl::StatusOr<gyre::PutResult> put = client->Put("cart", "milk");
///
/// **Threads.** Every method may be called from any thread at any time. Callbacks run on the client's
/// threads, and must not block. They may start asynchronous calls. A blocking call, also of AdminClient,
/// fails there at once with FAILED_PRECONDITION, and sends nothing.
///
/// **In a gRPC server.** Use only the asynchronous calls in a handler of gRPC's callback API. Such handlers
/// run on the few threads that also deliver this client's replies, so blocking calls there can occupy all of
/// them and time out. The client cannot detect this. Handlers of gRPC's synchronous API may block.
///
/// **Lifetime.** Keep one client for the life of the process, and share it between threads. A new client has
/// to connect and fetch the ring, does not know which nodes hang, and cannot batch its calls with others.
///
/// **Exceptions.** An exception that escapes a callback ends the program by std::terminate. The resolver of
/// Update and the visitors of Scan, Range and Watch run on the caller's thread, and their exceptions reach
/// the caller.
///
/// **Ownership.** A Client is a handle; copies share one connection. When the last is destroyed, calls still
/// outstanding are answered with CANCELLED (a write that may have been sent: UNKNOWN), within two seconds.
/// Call Flush before, to let them finish.
///
/// **Fork.** A client belongs to the process that made it: in a child every call fails at once with
/// FAILED_PRECONDITION, and nothing is sent. While a client lives, or anything else that uses gRPC, a child
/// cannot make one of its own either, unless it execs a program: so fork first, then connect.
///
/// **Errors.** An absl::Status with the code of the protocol:
/// - INVALID_ARGUMENT: the request is wrong, or its keyspace does not exist; nothing changed.
/// - RESOURCE_EXHAUSTED: a limit of the client or the server was reached; nothing changed.
/// - UNAVAILABLE: no node, or too few replicas, could be reached; nothing changed.
/// - FAILED_PRECONDITION: the nodes are older than the release before this SDK's; nothing changed.
/// - ABORTED: a condition does not hold; nothing changed. See VersionFound and ValueFound.
/// - CANCELLED: by a stop token, or the client was destroyed. Nothing changed, except that DeleteRange may
///   have deleted some keys.
/// - UNKNOWN, DEADLINE_EXCEEDED: for a write, OutcomeUnknown(status) is true.
///
/// A key that is not there is no error: GetResult::found() is false. NodesAsked and AcknowledgementsOf give
/// details of an error.
///
/// **Time.** A call is answered no later than a second after its timeout. Calls that are safe to repeat are
/// retried until then; a put is safe because it carries an id by which the servers recognise a retry.
class GYRE_EXPORT Client {
 public:
  /// Receives the result of an asynchronous call.
  template <typename Result>
  using Callback = std::function<void(absl::StatusOr<Result>)>;
  /// Makes the value that replaces `values` (none: not found; several: siblings), or nullopt to delete the
  /// key. May be called again by a later Update, so it should depend on its argument only. An error ends the
  /// update with it, and nothing is written. For values of a type, see typed.h.
  using Resolver =
      std::function<absl::StatusOr<std::optional<std::string>>(const std::vector<std::string>& values)>;

  /// Checks `options` and returns at once; connections are opened when first needed. Fails with
  /// UNAUTHENTICATED for unusable `tls` files, and with INVALID_ARGUMENT for other wrong options.
  static absl::StatusOr<Client> Connect(Options options);
  /// A client over a connection of your own, such as a mock. `endpoints`, `connect_timeout`, `tls` and
  /// `region` of `options` are not used.
  Client(std::shared_ptr<Connection> connection, const Options& options);

  /// Writes a value. Without a context, it replaces every write that was acknowledged before the call, and
  /// leaves no sibling. With one, it replaces the versions that the context covers.
  absl::StatusOr<PutResult> Put(std::string key, std::string value, const PutOptions& options = {});
  /// Reads all siblings of the key, and their context. A missing key is not an error.
  absl::StatusOr<GetResult> Get(std::string key, const GetOptions& options = {});
  /// Deletes a key. With a context, a concurrent write survives where siblings are kept. Otherwise it removes
  /// every earlier write, so calling it again after an unknown outcome can delete a value written in between.
  absl::StatusOr<DeleteResult> Delete(std::string key, const DeleteOptions& options = {});
  /// Adds `delta` to a counter in a linearizable keyspace. A retry never adds twice. A counter is a signed
  /// 64-bit integer in decimal, and an absent key counts as 0. Fails with FAILED_PRECONDITION if the value is
  /// not such a number, and with OUT_OF_RANGE on overflow.
  absl::StatusOr<PutResult> Add(std::string key, int64_t delta, const AddOptions& options = {});
  /// Makes a key of a linearizable keyspace expire after `ttl`, and returns its state, as a get would. A key
  /// that is deleted or has expired stays absent. The key gets a new version. Needs the permissions to read
  /// and to write. It is safe to repeat after any error.
  absl::StatusOr<GetResult> Touch(std::string key, std::chrono::milliseconds ttl,
                                  const TouchOptions& options = {});
  /// Gets each of `keys`, many at a time. Element i of the result is what Get would return for key i.
  ///
  /// At most 1,024 calls and about 16 MiB are under way at once. A key that was not sent gets CANCELLED after
  /// `stop`, and UNAVAILABLE once the cluster has been unavailable for two timeouts. A context belongs to one
  /// key, so with one in `options` each key gets INVALID_ARGUMENT.
  [[nodiscard]] std::vector<absl::StatusOr<GetResult>> GetMany(const std::vector<std::string>& keys,
                                                               const GetOptions& options = {},
                                                               const std::stop_token& stop = {});
  /// As GetMany, for puts. It is not atomic: some may succeed and others fail. Entries with the same key are
  /// put one after the other. `options` may have no context, version or write id.
  [[nodiscard]] std::vector<absl::StatusOr<PutResult>> PutMany(const std::vector<PutEntry>& entries,
                                                               const PutOptions& options = {},
                                                               const std::stop_token& stop = {});
  /// Deletes each of `keys` as Delete does, many at a time. It is not atomic: it returns the first error, and
  /// some keys may be deleted by then. A context belongs to one key, so one in `options` is INVALID_ARGUMENT.
  absl::Status DeleteMany(const std::vector<std::string>& keys, const DeleteOptions& options = {});
  /// Deletes every key that begins with `prefix`, as a scan finds it. A value written after the scan read its
  /// key survives, except in a last-write-wins keyspace. Returns how many keys it deleted. After an error
  /// some are deleted; another call scans again, and so also deletes newer values. An empty prefix is
  /// INVALID_ARGUMENT: to delete all keys, drop the keyspace.
  absl::StatusOr<uint64_t> DeletePrefix(const std::string& prefix, const DeleteOptions& options = {});
  /// Calls `visit` for every row, in the order of the keys' tokens, until it returns false. OK means that all
  /// rows were visited or `visit` ended it; after an error some rows may have been visited.
  absl::Status Scan(const ScanOptions& options, const std::function<bool(const ScanRow&)>& visit);
  /// Like Scan, but visits keys of one partition in key order. Its cost grows with the rows returned and the
  /// tombstones between them. With R + W > N it sees every write that primary replicas acknowledged earlier.
  /// It is not a snapshot: each page of up to 1,000 rows is read at a different time. Fails with
  /// INVALID_ARGUMENT if the bounds name no partition.
  absl::Status Range(const RangeOptions& options, const std::function<bool(const ScanRow&)>& visit);
  /// The rows that Scan visits, for a loop. Nothing is read before the loop begins.
  [[nodiscard]] RowStream Rows(const ScanOptions& options);
  /// The rows that Range visits.
  [[nodiscard]] RowStream Rows(const RangeOptions& options);
  /// As DeletePrefix, for the keys that Range finds. Their keyspace is that of `which`, or else of `options`.
  absl::StatusOr<uint64_t> DeleteRange(const RangeOptions& which, const DeleteOptions& options = {});
  /// Reads the key, lets `resolve` make one value of what is there, and writes that with the context of the
  /// read. With siblings, a concurrent write is kept, and the next Update is given it. In a last-write-wins
  /// keyspace, one of two concurrent updates is lost. The read
  /// and the write are retried like any get and put. If the write's outcome stays unknown, the update does
  /// not start over, because that could apply the change twice. The value keeps its expiry, unless `options`
  /// or the keyspace give a ttl. `resolve` runs on the calling thread, and may make other calls. If it
  /// throws, nothing is written. It runs again if the key had too many siblings to take the write.
  ///
  /// In a linearizable keyspace it is atomic: when another write came between, it reads and calls `resolve`
  /// again, until the timeout; then ABORTED. So `resolve` must not carry results over from an earlier call.
  absl::Status Update(std::string key, const Resolver& resolve, const UpdateOptions& options = {});
  /// Keeps a copy of some keys fresh: calls `take` with each of them, and again with its latest state when it
  /// has changed or expired. Steps in between may be left out. docs/using/watching.md has more.
  ///
  /// It runs until `take` returns false (OK), or until `stop` (CANCELLED). `take` runs on the calling thread,
  /// and may block and make other calls. Once a node has answered, the watch outlasts every outage, and sends
  /// a kReset event if it may have missed a change. It fails with:
  /// - UNAVAILABLE, DEADLINE_EXCEEDED: no node answered at its start, for about the client's timeout.
  /// - INVALID_ARGUMENT: the options are wrong, or the keyspace does not exist or was dropped.
  /// - PERMISSION_DENIED, UNAUTHENTICATED: it needs the permissions to scan and to read, all the time.
  /// - RESOURCE_EXHAUSTED: a node has too many watchers, or this one keeps falling behind the writes.
  absl::Status Watch(const WatchOptions& options, const std::function<bool(const WatchEvent&)>& take);

  /// Starts a Put. Calls `done` exactly once, possibly before it returns.
  void AsyncPut(std::string key, std::string value, const PutOptions& options, Callback<PutResult> done);
  /// Starts a Get. Calls `done` exactly once, possibly before it returns.
  void AsyncGet(std::string key, const GetOptions& options, Callback<GetResult> done);
  /// Starts a Delete. Calls `done` exactly once, possibly before it returns.
  void AsyncDelete(std::string key, const DeleteOptions& options, Callback<DeleteResult> done);
  /// Starts an Add. Calls `done` exactly once, possibly before it returns.
  void AsyncAdd(std::string key, int64_t delta, const AddOptions& options, Callback<PutResult> done);
  /// Starts a Touch. Calls `done` exactly once, possibly before it returns.
  void AsyncTouch(std::string key, std::chrono::milliseconds ttl, const TouchOptions& options,
                  Callback<GetResult> done);
  /// Fetches one page of a scan. `cursor` is the next_cursor of the page before; empty: from the start.
  void AsyncScan(const ScanOptions& options, std::string cursor, Callback<ScanPage> done);
  /// Fetches one page of a range, like AsyncScan. It has at most `limit` rows and at most 1,000. A shorter
  /// page need not be the last.
  void AsyncRange(const RangeOptions& options, std::string cursor, Callback<ScanPage> done);
  /// As Update, but `resolve` runs as a callback does. If it throws, `done` receives INTERNAL.
  void AsyncUpdate(std::string key, Resolver resolve, const UpdateOptions& options,
                   std::function<void(absl::Status)> done);

  /// Starts a Put, and returns a future for its result. Dropping the future does not end the call. Never wait
  /// for one within a callback: that thread may be the one that would deliver the answer.
  std::future<absl::StatusOr<PutResult>> StartPut(std::string key, std::string value,
                                                  const PutOptions& options = {});
  /// Starts a Get, and returns a future; see StartPut.
  std::future<absl::StatusOr<GetResult>> StartGet(std::string key, const GetOptions& options = {});
  /// Starts a Delete, and returns a future; see StartPut.
  std::future<absl::StatusOr<DeleteResult>> StartDelete(std::string key, const DeleteOptions& options = {});
  /// Starts an Add, and returns a future; see StartPut.
  std::future<absl::StatusOr<PutResult>> StartAdd(std::string key, int64_t delta,
                                                  const AddOptions& options = {});
  /// Starts an AsyncUpdate, and returns a future; see StartPut.
  std::future<absl::Status> StartUpdate(std::string key, Resolver resolve, const UpdateOptions& options = {});

  /// Waits until the calls that this client and its copies have under way are answered, and their callbacks
  /// have returned. It also waits for calls that those callbacks start, but not for other later ones. OK does
  /// not mean that they succeeded. DEADLINE_EXCEEDED says how many are left; they go on.
  absl::Status Flush(std::chrono::steady_clock::time_point deadline);
  /// Flush with a timeout instead of a deadline.
  absl::Status Flush(std::chrono::milliseconds timeout);

  /// How far the nodes' clocks may be apart: their limits.clock_drift_ms. It is the default until a node has
  /// answered.
  std::chrono::milliseconds ClockDrift() const;
  /// An estimate of the cluster's time, in milliseconds since 1970, from which to count `not_after_ms`
  /// without a read. It is this machine's time of day until a node has answered. Afterwards it comes from
  /// the nodes' clocks, and may be off by ClockDrift, or by more just after those were stepped.
  uint64_t ClusterTimeMs() const;
  /// The region that gets this client's calls. Unless Options::region names it, it is empty until a node has
  /// answered, and in a cluster that has named none. A put that another client repeats with the same write id
  /// must go to the same region.
  std::string Region() const;
  /// Asks a node for the rules of a keyspace; empty: the client's. It needs no quorum, and any permission in
  /// that keyspace is enough.
  absl::StatusOr<KeyspaceRules> RulesOf(const std::string& keyspace,
                                        std::optional<std::chrono::milliseconds> timeout = {});

  /// Runs `start_calls` on this thread. The asynchronous calls that it starts, of any client, are sent
  /// together when it returns: one message to each node. An event loop saves much by this. `start_calls`
  /// counts as a callback: it must not block or throw.
  static void Together(const std::function<void()>& start_calls);

 private:
  friend struct InternalWrite;
  friend class Lock;
  friend class WatchedMap;
  struct Handle;  ///< shuts the connection down when the last client goes
  std::shared_ptr<Handle> handle_;
  std::string keyspace_;
  std::chrono::milliseconds timeout_;
};

}  // namespace sdk_v1
}  // namespace gyre
