// The backup of one node: all rows of one moment, in chunks.
//
// Threads: one thread at a time.
// Errors:  as AdminClient; RESOURCE_EXHAUSTED: another backup of the node is under way. After an error the
// backup has ended; another one begins at another moment.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "gyre/admin.h"

namespace gyre {
inline namespace sdk_v1 {

// Tokens in (begin, end] of a keyspace; begin == end: the whole ring.
struct BackupRange {
  uint32_t keyspace = 0;  // its id
  uint64_t begin = 0;
  uint64_t end = 0;
  bool operator==(const BackupRange&) const = default;
};
struct BackupHead {
  std::string node;
  uint64_t cluster_id = 0;
  uint64_t layout_epoch = 0;
  uint64_t stable_cut = 0;  // that the node held
  std::vector<KeyspaceInfo> keyspaces;
  std::vector<BackupRange> complete;  // what it has all rows of, as far as its stable cut reaches
  uint64_t cut_of_all = 0;            // that it knew all members to have held
  bool filling = false;               // it has lost its store
};
// Where a chunk of a node's own rows lies, and by what the node knows the next time that they are as they
// were.
struct BackupMark {
  uint32_t keyspace = 0;
  uint64_t first = 0;            // token of the first row
  uint64_t last = 0;             // of the last one
  std::optional<uint64_t> next;  // of the first row behind it; nullopt: the keyspace has no more
  std::string sum;               // 16 bytes; empty: the node does not know it
  bool operator==(const BackupMark&) const = default;
};
// The rows between these tokens, both included, do not add up to the node's sums.
struct BackupMismatch {
  uint32_t keyspace = 0;
  uint64_t first = 0;
  uint64_t last = 0;
};
struct BackupChunk {
  // Set: it is the chunk of that mark of SkipUnchanged, counted from 0. Nothing else is told of it.
  std::optional<uint64_t> unchanged;
  std::string sha256;              // 32 bytes
  std::string hints_for;           // the node for which these rows are hints; empty: the node's own rows
  std::string content;             // not checked against `sha256`; empty: it is one of SkipKnown
  std::optional<BackupMark> mark;  // nullopt: of hints, or from a node that gives none
};

// Call the methods in this order. Requests and answers are separate calls, so that one thread can ask all
// nodes at once. While the object lives, the node keeps on disk what its snapshot needs.
class NodeBackup {
 public:
  virtual ~NodeBackup() = default;
  // Asks for the snapshot. With `hold` the node then stores nothing until GoOn, or for a second.
  virtual void Begin(bool hold) = 0;
  virtual absl::Status AwaitHead() = 0;
  virtual const BackupHead& head() const = 0;
  virtual void GoOn() = 0;
  // Whether the node was still holding at GoOn.
  virtual bool AwaitHeld() = 0;

  // These two may be called often. SHA-256 (32 bytes each) of chunks that the node need not send.
  virtual absl::Status SkipKnown(std::span<const std::string> sha256) = 0;
  // Marks of chunks that it need not read if their rows are the same, in the order of rows. They are from
  // this node or another replica, with as many rows a chunk. A node that knows no marks reads everything.
  virtual absl::Status SkipUnchanged(std::span<const BackupMark> marks) = 0;
  static constexpr size_t kSkippedAtOnceMax = 8192;

  // False at the end of the backup, which then is complete.
  virtual absl::StatusOr<bool> Next(BackupChunk& chunk) = 0;
  // In the order of rows; at most one for each Merkle leaf.
  virtual const std::vector<BackupMismatch>& mismatches() const = 0;

  // From any thread: a call that waits ends with CANCELLED.
  virtual void Cancel() = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
