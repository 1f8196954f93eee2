// The chunks of one keyspace's rows, one after another: those that reading everything would give, though what
// is as it was at an earlier backup is not read.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <optional>
#include <string>

#include "proto/admin.pb.h"
#include "server/rpc/admin/backup_marks.h"
#include "server/rpc/admin/backup_tally.h"
#include "storage/engine.h"
#include "storage/store/moment_sums.h"

namespace gyre {

class BackupReader {
 public:
  struct From {
    EngineSnapshot& snapshot;
    const MomentSums* sums;  // of the same moment; nullptr: not known, so that all is read
    BackupMarks& marks;      // used for one keyspace after another, by their ids
    uint32_t chunk_rows;     // as in storage/format/backup_chunk.h
  };
  // What it is given outlives it.
  BackupReader(const From& from, uint32_t keyspace);

  // Chunks that were marked and are as they were, or a chunk, or neither: rows were only added up.
  struct Part {
    std::optional<BackupMarks::Same> same;
    std::string content;
    uint64_t rows = 0;
    v1::BackupMark mark;
    size_t bytes_beside = 0;             // of rows that were only added up; about a chunk's at most
    BackupTally::Mismatches mismatches;  // they may concern marks of other parts
  };
  // False at the end. Errors as EngineSnapshot.
  absl::StatusOr<bool> Next(Part& part);

 private:
  absl::Status Begin();
  absl::Status Read(Part& part);
  absl::Status ReadBeside(Part& part);

  const From from_;
  const uint32_t keyspace_;
  KeyRange rest_;
  std::optional<uint64_t> next_;  // token of the next row; nullopt: there is none
  bool begins_token_ = true;      // no row before that has its token
  bool begun_ = false;
  std::optional<BackupTally> tally_;  // of the chunks that were read since the last ones were skipped
  // Rows of skipped chunks that share a sum with one that is read, and have yet to be added up.
  struct Beside {
    KeyRange rows;
    std::optional<uint64_t> ends_tally_at;
  };
  std::optional<Beside> beside_;
};

}  // namespace gyre
