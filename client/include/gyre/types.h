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
/// its subject alternative names. They are read again for each new connection, and may be replaced one after
/// the other: until they fit together, what was used before stays in use.
struct TlsFiles {
  std::string ca = {};           ///< of the authorities that vouch for the nodes; each may be an intermediate
  std::string certificate = {};  ///< and intermediates
  std::string key = {};          ///< without a password
};

/// How many replicas must answer a call. Whether a number suits the keyspace is for the server to judge.
class Replicas {
 public:
  /// A number, or what the keyspace makes one of.
  enum class Kind : uint8_t { kCount, kOne, kQuorum, kAll };

  /// Any one of them.
  static constexpr Replicas One() { return Replicas(Kind::kOne, 0); }
  static constexpr Replicas Quorum() { return Replicas(Kind::kQuorum, 0); }  ///< more than half
  /// Each of them.
  static constexpr Replicas All() { return Replicas(Kind::kAll, 0); }
  /// So many of them.
  static constexpr Replicas Count(int64_t count) { return Replicas(Kind::kCount, count); }

  /// Which of these it is.
  constexpr Kind kind() const { return kind_; }
  constexpr int64_t count() const { return count_; }  ///< of a kCount; else 0
  bool operator==(const Replicas&) const = default;

 private:
  constexpr Replicas(Kind kind, int64_t count) : kind_(kind), count_(count) {}
  Kind kind_;
  int64_t count_;
};

/// Of one put, as those below are of other calls. What is unset is what the client's Options say, else what
/// the keyspace says.
struct PutOptions {
  std::string keyspace = {};
  std::optional<Replicas> w = {};
  bool strict = false;  ///< only primary replicas count toward w
  std::optional<std::string> context =
      {};  ///< of an earlier read or write of this key: what it saw is replaced
  std::optional<std::chrono::milliseconds> ttl = {};  ///< one second to a hundred years
  /// Instead of ttl: milliseconds since 1970, at most a hundred years ahead; 0: never, whatever the keyspace
  /// says. A number that is plainly in seconds (from 10^9 to 10^11) is INVALID_ARGUMENT.
  std::optional<uint64_t> expires_at_ms = {};
  /// By which the nodes know the put again when it is retried: 16 bytes, not all zero. Empty: made at random.
  ///
  /// A program that must not repeat a put after its own crash saves a write id and the time of day before it
  /// sends the put. After the crash it makes the put again with `write_id`, `may_have_been_sent` and
  /// `first_sent_at_ms`. Then the put happens once, or the outcome is unknown because the nodes have
  /// forgotten. Without `first_sent_at_ms`, a put that they have forgotten happens again
  /// (docs/using/consistency.md, "Retries").
  std::string write_id = {};
  bool may_have_been_sent = false;  ///< see write_id
  std::optional<std::chrono::milliseconds> timeout = {};
  bool beyond_partition_limit =
      false;  ///< a new key is taken by a full partition: for restoring what was there
  /// Conditions, in linearizable keyspaces, where a context is one, too: at most one of the three. ABORTED
  /// when it does not hold.
  bool if_absent = false;
  std::optional<uint64_t> if_version = {};  ///< 0: if absent
  uint64_t version_above = 0;  ///< the new version is above this one, of another cluster: for restoring
  /// Milliseconds since 1970, no later than the first attempt; see write_id. Used with `may_have_been_sent`.
  uint64_t first_sent_at_ms = 0;
  /// The value expires when the one that is there does; of siblings the latest. Where there is none, the
  /// other options and the keyspace decide. Outside linearizable keyspaces it costs a read. Needs 0.3 on all
  /// nodes.
  bool keep_expiry = false;
  /// As expires_at_ms, if neither these options nor the keyspace give an expiry. A node of 0.2 ignores it.
  uint64_t else_expires_at_ms = 0;
  /// If the condition does not hold, ValueFound(status) has what the key holds. Needs the permission to read.
  bool tell_value_found = false;
  /// One more condition, in linearizable keyspaces: the put is ABORTED, with Reason::kTooLate, if the
  /// cluster's time is past this. Count it from GetResult::now_ms, not from this machine's clock. 0: none.
  /// Needs 0.3 on all nodes.
  uint64_t not_after_ms = 0;
};
/// One key of Client::PutMany.
struct PutEntry {
  std::string key = {};
  std::string value = {};
  std::optional<std::string> context = {};  ///< as in PutOptions
};
/// Of one get.
struct GetOptions {
  std::string keyspace = {};
  std::optional<Replicas> r = {};
  bool strict = false;
  /// Of an earlier read or write of this key, by anybody: the answer has seen all that it has. UNAVAILABLE
  /// when no replica that can be reached has.
  std::optional<std::string> context = {};
  std::optional<std::chrono::milliseconds> timeout = {};
};
/// Of one delete.
struct DeleteOptions {
  std::string keyspace = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  std::optional<std::string> context = {};  ///< unset: what a quorum finds is deleted
  std::optional<std::chrono::milliseconds> timeout = {};
  std::optional<uint64_t> if_version = {};  ///< as of a put
  bool tell_value_found = false;            ///< as of a put
  uint64_t not_after_ms = 0;                ///< as of a put
};

/// Of one add.
struct AddOptions {
  std::string keyspace = {};
  std::optional<std::chrono::milliseconds> ttl =
      {};  ///< of a key that it makes; one that is there keeps its expiry
  std::optional<std::chrono::milliseconds> timeout = {};
  /// The sum may equal these bounds. If it would be beyond one, the add ends with ABORTED and changes
  /// nothing; ValueFound(status) then has the counter. Needs 0.3 on all nodes.
  std::optional<int64_t> lowest = {};
  std::optional<int64_t> highest = {};
};
/// Of one scan.
struct ScanOptions {
  std::string keyspace = {};
  std::string prefix = {};  ///< only keys that begin with it
  uint32_t page_rows = 0;   ///< rows fetched at a time, up to 1,000; 0: the server's choice
  bool keys_only = false;   ///< values come without their bytes
  std::optional<Replicas> r = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< of each page
  /// Ends it with CANCELLED, also while it waits for a page. An asynchronous call looks at it only at its
  /// start.
  std::stop_token stop = {};
  /// In a linearizable keyspace a page may show a write that is under way, and that is never decided. With
  /// this option each such key is read again by a get, so every row is decided. It needs the permission to
  /// read, and a page may take two timeouts. Needs 0.3 on all nodes.
  bool settled = false;
  /// The scan begins behind the place of this key, which need not exist. This and the tokens need a node of
  /// 0.3, and a prefix that names no partition.
  std::string after_key = {};
  /// Only keys whose tokens are within these two, both inclusive. Equal shares of the 2^64 tokens divide a
  /// scan among several workers.
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;  ///< see first_token
};
/// Of one range: the keys of one partition that meet all three bounds, of which an empty one is none.
/// `prefix`, or else `from`, must begin with the name of the partition. Keys are compared by their bytes.
struct RangeOptions {
  std::string keyspace = {};
  std::string prefix = {};
  std::string from = {};   ///< the lowest key, also in reverse
  std::string to = {};     ///< all keys are below it
  uint64_t limit = 0;      ///< at most so many rows; 0: all
  bool reverse = false;    ///< the highest key first
  bool keys_only = false;  ///< values come without their bytes
  std::optional<Replicas> r = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< of each page
  /// Ends it with CANCELLED, also while it waits for a page. An asynchronous call looks at it only at its
  /// start.
  std::stop_token stop = {};
  bool settled = false;  ///< as of a scan
};
/// Of one update.
struct UpdateOptions {
  std::string keyspace = {};
  std::optional<Replicas> r = {};
  std::optional<Replicas> w = {};
  bool strict = false;
  /// Unset: that of the keyspace; if it has none, the value keeps its expiry.
  std::optional<std::chrono::milliseconds> ttl = {};
  std::optional<std::chrono::milliseconds> timeout = {};  ///< of the read and of the write, each
  /// Ends it with CANCELLED, and then nothing was written. A write that was sent already is waited for.
  std::stop_token stop = {};
};

/// Why a call failed, where a program needs to know more than the code.
enum class Reason : uint8_t {
  kUntold,          ///< any other, and all that a node of 0.2 answers
  kNoSuchKeyspace,  ///< with INVALID_ARGUMENT
  kPartitionFull,   ///< with RESOURCE_EXHAUSTED
  kTooLate,         ///< with ABORTED: `not_after_ms` has passed
};

/// Of a call that failed for want of replicas: how many answered, and how many had to.
struct Acknowledgements {
  uint32_t got = 0;     ///< of a write: replicas that hold it durably, and maybe more by now; not begun: 0
  uint32_t needed = 0;  ///< what w or r made of it, or of the read that some writes begin with
  bool operator==(const Acknowledgements&) const = default;
};

/// What a put or an add did. A context is opaque bytes: keep it, and give it back with the write that builds
/// on what was seen.
struct PutResult {
  std::string context = {};
  uint32_t acks = 0;       ///< replicas that hold the write durably, fallbacks included
  uint32_t fallbacks = 0;  ///< how many of those are fallbacks
  uint64_t version = 0;    ///< in a linearizable keyspace: above all that the key ever had, a fencing number
  int64_t sum = 0;         ///< of an add
  /// When the value expires, in milliseconds since 1970; 0: never. Unset if a node of 0.2 answered, or if the
  /// call was retried and its value has been replaced since.
  std::optional<uint64_t> expires_at_ms = {};
};
/// What a delete did.
struct DeleteResult {
  std::string context = {};
  uint32_t acks = 0;
  uint32_t fallbacks = 0;
  uint64_t version = 0;  ///< as of a put
  /// The key had no value. Not told by nodes of 0.2, nor with a context unless the keyspace is linearizable.
  bool was_absent = false;
};
/// One version of a key.
struct Value {
  std::string bytes = {};
  std::string dot = {};        ///< names the write, for people
  uint64_t expires_at_ms = 0;  ///< milliseconds since 1970; 0: never
  uint64_t version = 0;        ///< in a linearizable keyspace
};
/// What a get found.
struct GetResult {
  std::vector<Value> values =
      {};                    ///< empty: not found. Several: siblings, to be resolved by a put with `context`
  std::string context = {};  ///< also when nothing was found
  uint64_t now_ms =
      0;  ///< in a linearizable keyspace: the cluster's time at the reply, since 1970. 0 from a node of 0.2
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
  bool unsettled = false;  ///< between a Connection and its Client only: the key has to be read again
};
/// Some keys of a scan, and where it goes on.
struct ScanPage {
  std::vector<ScanRow> rows = {};  ///< may be empty although the scan is not at its end
  std::string next_cursor = {};    ///< empty: the scan is complete
};

}  // namespace sdk_v1
}  // namespace gyre
