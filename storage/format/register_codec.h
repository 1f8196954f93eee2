// The row of a key in a linearizable keyspace, and what a node keeps of its votes. Layouts in
// storage/FORMAT.md.
//
// A register travels as the only version of an ordinary record, whose dot is the ballot under one actor for
// all nodes. So the higher ballot wins every merge, and repair, hints, movement and collection need not know.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/causal/record.h"
#include "storage/format/record_codec.h"

namespace gyre {

inline constexpr Actor kRegisterActor = {};  // no node has this id

// Ballots are timestamps (storage/causal/timestamp.h), sixteen to the millisecond. Each has room for the
// versions of kWritesPerBallot writes, and these stay below 2^53, which every reader of JSON holds exactly.
inline constexpr uint64_t kBallotStep = 4096;
inline constexpr Timestamp kBallotMax(uint64_t{1} << 62);
inline constexpr uint64_t kWritesPerBallot = 64;
constexpr Timestamp BallotAbove(Timestamp counter) {
  return Timestamp((counter.bits() / kBallotStep + 1) * kBallotStep);
}
constexpr uint64_t FirstVersionOf(Timestamp ballot) {
  return ballot.bits() / (kBallotStep / kWritesPerBallot);
}
constexpr Timestamp CounterOfVersion(uint64_t version) {
  return Timestamp(version * (kBallotStep / kWritesPerBallot));
}

// What became of a write.
struct WriteOutcome {
  enum class Kind : uint8_t {
    kDone,
    kNotSo,  // its condition, or the bounds of an add
    kNoNumber,
    kOverflow,
    kPartitionFull,
    // These are never stored.
    kForgotten,   // it may have been done before
    kWrongStamp,  // this attempt did nothing
  };
  Kind kind = Kind::kDone;
  uint64_t version = 0;  // that it made; or that it found, 0: none
  int64_t sum = 0;       // that an add made, or found if it was refused; of a delete, 1 if it found no value

  bool operator==(const WriteOutcome&) const = default;
};

struct RememberedWrite {
  WriteId id;
  uint64_t stamp_ms = 0;  // not below the one that its attempts carry
  bool by_retry = false;  // so its first attempt may still be on its way
  WriteOutcome outcome;

  bool operator==(const RememberedWrite&) const = default;
};

struct Register {
  static constexpr size_t kRememberedMax = kWritesPerBallot;
  static constexpr uint64_t kRememberedMs = 10'000;

  uint64_t version = 0;  // 0: absent, and the next two are empty
  std::string value;
  uint64_t expires_ms = 0;                  // since 1970; 0: never
  std::vector<RememberedWrite> remembered;  // the oldest first
  uint64_t forgotten_ms = 0;                // the highest stamp of those that are remembered no more
  uint64_t forgotten_retry_ms = 0;          // the same, of those by a retry

  bool operator==(const Register&) const = default;
};

// The stable cut collects the row once it shows no value and its stamps are kRememberedMs old.
RecordBytes EncodeRegister(const Register& state, Timestamp ballot);
// nullopt for no row, and for a record without a version. DATA_LOSS for what EncodeRegister does not write.
absl::StatusOr<std::optional<Register>> DecodeRegister(const RecordBytes& row);
inline Timestamp BallotOf(const RecordBytes& row) { return row ? NewestCounter(*row) : Timestamp(); }

// What clients and backups see of a register's record: the value, with its version as the dot. DATA_LOSS.
absl::StatusOr<Record> ShownRecord(const Record& stored);

// What a node must not forget of its part in all registers.
struct VoterState {
  Timestamp reach;                      // no ballot that it promised is above it
  bool forgot = false;                  // it has lost promises or rows, and not caught up since
  std::map<uint64_t, Timestamp> heard;  // the highest reach of each other member

  bool operator==(const VoterState&) const = default;
};
std::string EncodeVoterState(const VoterState& state);
// DATA_LOSS, or UNIMPLEMENTED for a format of a later version.
absl::StatusOr<VoterState> DecodeVoterState(std::string_view bytes);

}  // namespace gyre
