// What calls take and what they return: plain values that any thread may copy.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

// The inline namespace keeps these names apart from a server's when both are linked into one program.
namespace gyre {
inline namespace sdk_v1 {

/// Mutual TLS: paths of PEM files. The certificate carries the URI gyre:client:NAME or gyre:admin:NAME among
/// its subject alternative names. The files are read again for each new connection. You may replace them one
/// at a time: until the new files match each other, the previous ones stay in use.
///
/// gRPC's threads can still use OpenSSL while the program exits, so the SDK disables OpenSSL's exit handler.
/// If your program uses OpenSSL before it connects, first call
/// `OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr)`.
struct TlsFiles {
  std::string ca = {};           ///< the CAs that sign the nodes' certificates; each may be an intermediate
  std::string certificate = {};  ///< the client's certificate, followed by any intermediates
  std::string key = {};          ///< the client's private key, not encrypted
};

/// How many replicas must answer a call. The server checks that the number suits the keyspace.
class Replicas {
 public:
  /// A fixed count, or a level that depends on the keyspace's N.
  enum class Kind : uint8_t { kCount, kOne, kQuorum, kAll };

  /// Any one replica.
  static constexpr Replicas One() { return Replicas(Kind::kOne, 0); }
  static constexpr Replicas Quorum() { return Replicas(Kind::kQuorum, 0); }  ///< more than half of N
  /// All N replicas.
  static constexpr Replicas All() { return Replicas(Kind::kAll, 0); }
  /// A fixed number of replicas, from 1 to N.
  static constexpr Replicas Count(int64_t count) { return Replicas(Kind::kCount, count); }

  /// Whether this is a count or a named level.
  constexpr Kind kind() const { return kind_; }
  constexpr int64_t count() const { return count_; }  ///< 0 unless kind() is kCount
  bool operator==(const Replicas&) const = default;

 private:
  constexpr Replicas(Kind kind, int64_t count) : kind_(kind), count_(count) {}
  Kind kind_;
  int64_t count_;
};

/// Options for Client::Put. In the options of every call, an unset field takes its value from the client's
/// Options, or else from the keyspace.
struct PutOptions {
  std::string keyspace = {};
  std::optional<Replicas> w = {};
  bool strict = false;  ///< only primary replicas count toward w
  /// The context from an earlier read or write of this key. The put replaces the versions that it covers.
  std::optional<std::string> context = {};
  std::optional<std::chrono::milliseconds> ttl = {};  ///< one second to a hundred years
  /// An alternative to `ttl`: the expiry time in milliseconds since 1970, at most a hundred years ahead; 0:
  /// never, whatever the keyspace says. A number that is plainly in seconds (from 10^9 to 10^11) is
  /// INVALID_ARGUMENT.
  std::optional<uint64_t> expires_at_ms = {};
  /// The idempotency token, by which nodes recognise a retry of this put: 16 bytes, not all zero. Empty: the
  /// client picks a random one.
  ///
  /// A program that must not repeat a put after its own crash saves a write id and the time of day before it
  /// sends the put. After the crash it makes the put again with `write_id`, `may_have_been_sent` and
  /// `first_sent_at_ms`. Then the put happens once, or the outcome is unknown because the nodes have
  /// forgotten. Without `first_sent_at_ms`, a put that they have forgotten happens again. An attempt that was
  /// still under way at the crash can also take effect later (docs/using/consistency.md, "Retries").
  std::string write_id = {};
  bool may_have_been_sent = false;  ///< an earlier process may have sent this put; see write_id
  std::optional<std::chrono::milliseconds> timeout = {};
  /// Put only if the key does not exist; otherwise fail with ABORTED. Needs a linearizable keyspace, where
  /// `if_version` and `context` are conditions, too. Set at most one of the three.
  bool if_absent = false;
  std::optional<uint64_t> if_version = {};  ///< put only if the key has this version; 0: only if it is absent
  /// A time at or before the put's first attempt, in milliseconds since 1970; see write_id. Used with
  /// `may_have_been_sent`.
  uint64_t first_sent_at_ms = 0;
  /// Keeps the expiry of the current value; with siblings, the latest expiry. If the key has no value, the
  /// other options and the keyspace decide. But if the value that `context` has seen has expired since, this
  /// put expires at once. Outside linearizable keyspaces it costs a read.
  bool keep_expiry = false;
  /// If the condition does not hold, ValueFound(status) returns the key's current value. Needs the permission
  /// to read.
  bool tell_value_found = false;
  /// No write begins after its timeout. This is a further deadline, for a program that may pause between a
  /// read and this put. In a linearizable keyspace, the put is ABORTED with Reason::kTooLate if the cluster's
  /// time is past it. Count it from GetResult::now_ms, not from this machine's clock. 0: none.
  uint64_t not_after_ms = 0;
};
/// One key of Client::PutMany.
struct PutEntry {
  std::string key = {};
  std::string value = {};
  std::optional<std::string> context = {};  ///< see PutOptions::context
};
/// Options for Client::Get.
struct GetOptions {
  std::string keyspace = {};
  std::optional<Replicas> r = {};
  bool strict = false;  ///< count only primary replicas, not fallback nodes
  /// A context from an earlier read or write of this key, by any client. The result is at least as new as
  /// this context. The get fails with UNAVAILABLE if no reachable replica is that new.
  std::optional<std::string> context = {};
  std::optional<std::chrono::milliseconds> timeout = {};
};
/// Options for Client::Delete.
struct DeleteOptions {
  std::string keyspace = {};
  std::optional<Replicas> w = {};
  bool strict = false;  ///< count only primary replicas, not fallback nodes
  /// Deletes the versions that this context covers. Unset: all earlier ones. In a
  /// last-write-wins keyspace the context does not limit the delete, which also removes a newer value.
  std::optional<std::string> context = {};
  std::optional<std::chrono::milliseconds> timeout = {};
  std::optional<uint64_t> if_version = {};  ///< see PutOptions::if_version
  bool tell_value_found = false;            ///< see PutOptions::tell_value_found
  uint64_t not_after_ms = 0;                ///< see PutOptions::not_after_ms
};

/// Options for Client::Add.
struct AddOptions {
  std::string keyspace = {};
  /// Used only if the add creates the key; an existing key keeps its expiry.
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<std::chrono::milliseconds> timeout = {};
  /// `lowest` and `highest` are inclusive bounds for the new value. If it would pass one, the add ends with
  /// ABORTED and changes nothing; ValueFound(status) then has the counter.
  std::optional<int64_t> lowest = {};
  std::optional<int64_t> highest = {};
  /// Makes the add safe to repeat after an unknown outcome, also from another process: 16 random bytes. An
  /// add with the same key, amount and write id counts once, and returns the first one's result. If the
  /// replicas no longer remember whether they have seen it, its outcome is unknown (docs/using/limits.md,
  /// "Retries").
  std::string write_id = {};
  /// Required with `write_id`, and the same in each repetition: the time of the first attempt, in
  /// milliseconds since 1970. Take it from Client::ClusterTimeMs.
  uint64_t first_sent_at_ms = 0;
};
/// Options for Client::Touch.
struct TouchOptions {
  std::string keyspace = {};
  std::optional<std::chrono::milliseconds> timeout = {};
};
/// Options for Client::Scan.
struct ScanOptions {
  std::string keyspace = {};
  std::string prefix = {};  ///< only keys that begin with it
  uint32_t page_rows = 0;   ///< rows fetched at a time, up to 1,000; 0: the server's choice
  bool keys_only = false;   ///< leave Value::bytes empty
  std::optional<Replicas> r = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< applies to each page
  /// Cancels the call, even while it waits for a page. An asynchronous call checks the token only when it
  /// starts.
  std::stop_token stop = {};
  /// In a linearizable keyspace, every row is committed, because the cluster rereads the keys on which the
  /// replicas disagree. If this is false, or `r` is below a majority, a page may show a write that is in
  /// flight and never commits.
  bool settled = true;
  /// Starts the scan after this key's position in token order. The key need not exist. `after_key`,
  /// `first_token` and `last_token` need a prefix that names no partition.
  std::string after_key = {};
  /// Only keys whose tokens are from `first_token` to `last_token`, both inclusive. Equal shares of the 2^64
  /// tokens divide a scan among several workers.
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;  ///< see first_token
};
/// Options for Client::Range. It returns the keys of one partition that satisfy `prefix`, `from` and `to`. An
/// empty bound is ignored. `prefix`, or else `from`, must begin with the name of the partition. Keys are
/// compared by their bytes.
struct RangeOptions {
  std::string keyspace = {};
  std::string prefix = {};
  std::string from = {};   ///< inclusive lower bound, also with `reverse`
  std::string to = {};     ///< exclusive upper bound
  uint64_t limit = 0;      ///< the most rows to return; 0: no limit
  bool reverse = false;    ///< the highest key first
  bool keys_only = false;  ///< leave Value::bytes empty
  std::optional<Replicas> r = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< applies to each page
  /// Cancels the call, even while it waits for a page. An asynchronous call checks the token only when it
  /// starts.
  std::stop_token stop = {};
  bool settled = true;  ///< see ScanOptions::settled
};
/// Options for Client::Update.
struct UpdateOptions {
  std::string keyspace = {};
  std::optional<Replicas> r = {};
  std::optional<Replicas> w = {};
  bool strict = false;  ///< count only primary replicas, not fallback nodes
  /// The new value's time to live. Unset: the keyspace's; if it has none, the value keeps its expiry.
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< applies to the read and the write separately
  /// Cancels the update. CANCELLED means that nothing was written: if the write was already sent, the update
  /// waits for its result.
  std::stop_token stop = {};
  /// Each concurrent update adds a sibling, so on a popular key the write can be refused with
  /// Reason::kTooManySiblings. The update then waits briefly, reads again and calls the resolver again,
  /// until the timeout. It does so only if the refused write cannot have been applied. If this is false, it
  /// returns the refusal instead.
  bool retry_at_sibling_limit = true;
  /// Keeps the expiry of the value that was read, also in a keyspace with a time to live. `ttl` then applies
  /// only if the key had no value.
  bool keep_expiry = false;
};

/// The settings of a keyspace that never change.
struct KeyspaceRules {
  std::string name = {};
  std::string conflict = "siblings";  ///< or "last-write-wins", or "linearizable"
  std::string partition_until = {};   ///< the delimiter that ends a partition's name; empty: none
  uint32_t partition_bytes = 0;       ///< the length of a partition's name; 0: not fixed
};

/// Why a call failed, where a program needs to know more than the code. Later releases may add reasons.
enum class Reason : uint8_t {
  kUntold,          ///< no reason was given
  kNoSuchKeyspace,  ///< with INVALID_ARGUMENT
  kPartitionFull,   ///< with RESOURCE_EXHAUSTED
  kTooLate,         ///< with ABORTED: `not_after_ms` has passed
  kForeignContext,  ///< with INVALID_ARGUMENT: a context belongs to another key or keyspace
  kTooFewMembers,   ///< with FAILED_PRECONDITION: a linearizable keyspace's N exceeds the number of members
  kNeedsZones,      ///< with FAILED_PRECONDITION: the plan needs zones that separate the machines
  kRelayFailed,     ///< with UNAVAILABLE: a node was reached, but could not relay a watch's poll
  // Linearizable keyspaces give none of the following.
  kDiskFull,  ///< with RESOURCE_EXHAUSTED: the disk of the last node that coordinated the write is full
  kReplicaExhausted,  ///< with UNKNOWN: a replica that the write needed is full or overloaded
  kTooManySiblings,   ///< with RESOURCE_EXHAUSTED: a put would exceed limits.siblings or limits.record_bytes
};

/// For a call that reached too few replicas: how many answered, and how many were needed.
struct Acknowledgements {
  /// Replicas that answered. For a write, those that had stored it durably; more may have by now. 0 if the
  /// write was not started.
  uint32_t got = 0;
  uint32_t needed = 0;  ///< the call's W or R, or the quorum of the read that some writes start with
  bool operator==(const Acknowledgements&) const = default;
};

/// The result of a put or an add. `context` is opaque: pass it to the next write of this key, so that the
/// next write replaces this one.
struct PutResult {
  std::string context = {};
  uint32_t acks = 0;       ///< replicas that hold the write durably, fallbacks included
  uint32_t fallbacks = 0;  ///< how many of `acks` came from fallback nodes
  /// In a linearizable keyspace: greater than every earlier version of the key, so it can be a fencing token.
  uint64_t version = 0;
  int64_t sum = 0;  ///< after an add, the counter's new value
  /// When the value expires, in milliseconds since 1970; 0: never. Unset if the call was retried and its
  /// value has been replaced since.
  std::optional<uint64_t> expires_at_ms = {};
};
/// The result of a delete. Its fields mean the same as in PutResult.
struct DeleteResult {
  std::string context = {};
  uint32_t acks = 0;
  uint32_t fallbacks = 0;
  uint64_t version = 0;  ///< see PutResult::version
  /// The key had no value, by the replicas that acknowledged the delete. Outside linearizable keyspaces, it
  /// is false for a delete with a context, and may be false after a failover.
  bool was_absent = false;
};
/// One version of a key.
struct Value {
  std::string bytes = {};
  std::string dot = {};        ///< identifies the write that made this value; for display only
  uint64_t expires_at_ms = 0;  ///< milliseconds since 1970; 0: never
  uint64_t version = 0;        ///< set only in a linearizable keyspace
};
/// What a get found.
struct GetResult {
  /// Empty: not found. Several: siblings, to be resolved by a put with `context`.
  std::vector<Value> values = {};
  std::string context = {};  ///< pass it to a write to replace these values; set even if there are none
  /// In a linearizable keyspace: the cluster's time at the reply, in milliseconds since 1970.
  uint64_t now_ms = 0;
  /// False when there is no such key, also after a delete or an expiry.
  bool found() const { return !values.empty(); }
  /// In a linearizable keyspace, for `if_version`; 0 when not found.
  uint64_t version() const { return found() ? values.front().version : 0; }
};
/// One key of a scan.
struct ScanRow {
  std::string key = {};
  std::vector<Value> values = {};
  std::string context = {};
};
/// One page of a scan, and the cursor for the next page.
struct ScanPage {
  std::vector<ScanRow> rows = {};  ///< may be empty although the scan is not at its end
  std::string next_cursor = {};    ///< empty: the scan is complete
};

}  // namespace sdk_v1
}  // namespace gyre
