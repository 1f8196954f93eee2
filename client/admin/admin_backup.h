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
  std::vector<BackupRange> complete;        // what it has all rows of, as far as its stable cut reaches
  std::optional<uint64_t> cut_of_all = {};  // that it knew all members to have held; nullopt before 0.4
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
struct BackupChunk {
  std::string sha256;  // 32 bytes
  uint64_t rows = 0;
  uint64_t bytes = 0;              // of the content
  std::string hints_for;           // the node for which these rows are hints; empty: the node's own rows
  bool known = false;              // the content is left out
  bool unread = false;             // and the node did not even read it: it is as it was
  std::string content;             // docs/design/backup-format.md; not checked against `sha256`
  std::optional<BackupMark> mark;  // nullopt: of hints, or from a node that gives none
};

// The moment is that of its making; while it lives the node keeps on disk what that needs.
class NodeBackup {
 public:
  virtual ~NodeBackup() = default;
  virtual const BackupHead& head() const = 0;
  // SHA-256 (32 bytes each) of chunks that the node need not send. May be called again, until Next was.
  virtual absl::Status SkipKnown(std::span<const std::string> sha256) = 0;
  // Chunks of rows with their marks, as they came from this node or another replica with as many rows a
  // chunk, in their order. Next gives those that are as they were again, `known` and `unread`; they must be
  // at hand. Once, before Next. A node that knows no marks reads everything.
  virtual absl::Status SkipUnchanged(std::vector<BackupChunk> earlier) = 0;
  // False at the end of the backup, which then is complete.
  virtual absl::StatusOr<bool> Next(BackupChunk& chunk) = 0;
  // These two after the end. Whether the node read rows that do not add up to its sums.
  virtual bool mismatched() const = 0;
  // Whether that concerns this mark. Its chunk may then lack rows of a replica that has the same sum.
  virtual bool IsVoid(const BackupMark& mark) const = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
