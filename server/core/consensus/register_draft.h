// Applies the writes of one Paxos round to a key's register, and gives the outcome of each.
//
// A write may be retried, by its client or by a later round, but must take effect only once. So a register
// lists its recent writes with their outcomes, and a listed write gets the same outcome again. The list is
// short. Each write has a *stamp*, the time of its first attempt, and the register keeps the highest stamp
// that it has dropped. That tells whether an unlisted write may have been applied. README.md has the rules.
//
// The same register, time and commands always give the same row and outcomes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/core/message/call.h"
#include "storage/format/register_codec.h"

namespace gyre {

// The `sum` in the outcome of a delete that found no value.
inline constexpr int64_t kDeletedNothing = 1;
// The `sum` in the outcome of a put or a delete that was refused for its `not_after_ms`.
inline constexpr int64_t kCameTooLate = 1;

struct RegisterCommand {
  enum class Kind : uint8_t { kGet, kPut, kDelete, kAdd };
  Kind kind = Kind::kGet;
  std::string value;
  int64_t delta = 0;
  SumBounds bounds = {};
  std::optional<uint64_t> if_version;  // 0: if absent
  uint64_t not_after_ms = 0;           // 0: at any time
  // It is not proposed after this time, or under a later ballot; 0: no limit.
  uint64_t timestamp_limit_ms = 0;
  uint64_t version_above = 0;
  uint64_t expires_ms = 0;
  uint64_t ttl_ms = 0;        // instead: it counts from the ballot under which the write is first proposed
  bool keeps_expiry = false;  // of a value that is there
  bool may_create = true;     // its partition has room
  bool counts_as_delete = false;  // a put that may use the disk space that is kept for deletes

  // This node is not the key's first replica, and returns the command if it meets another proposer.
  bool yields = false;

  WriteId id;
  uint64_t stamp_ms = 0;  // the same on all attempts; 0: its client gives none
  bool retry = false;
  // Nonzero once a row with this write may be stored somewhere. It is the write's stamp in that row.
  uint64_t proposed_ms = 0;
  // The version that it last made in a draft, and when that expires. The row remembers only the version.
  uint64_t made_version = 0;
  uint64_t made_expires_ms = 0;
};

// The lowest stamp that a first attempt may have, and the time.
inline uint64_t FreshStamp(const Register& state, uint64_t now_ms) {
  return state.forgotten_retry_ms < now_ms ? now_ms : state.forgotten_retry_ms + 1;
}

inline bool HasExpired(const Register& state, uint64_t now_ms) {
  return state.expires_ms != 0 && state.expires_ms <= now_ms;
}

// Whether a decided `state` is enough to refuse `command`, without a new row. That holds for the first
// attempt of a write whose condition or bound fails, because no row would remember that refusal.
std::optional<WriteOutcome> RefusalByRead(const Register& state, const RegisterCommand& command,
                                          uint64_t now_ms, uint64_t drift_ms);

class RegisterDraft {
 public:
  struct Moment {
    Timestamp ballot;
    uint64_t now_ms = 0;
    uint64_t cut_ms = 0;    // up to which a replica may have collected the row
    uint64_t drift_ms = 0;  // how far a stamp may be ahead
  };
  // `base`: of the highest row that the promises showed.
  RegisterDraft(std::optional<Register> base, Moment moment);

  // Sets `proposed_ms` of a write that the row now remembers, and what it made. REQUIRES: no get; at most
  // kWritesPerBallot times.
  WriteOutcome Write(RegisterCommand& command);
  // The register to be accepted. Nothing is written after it.
  Register Finish();

 private:
  WriteOutcome Carry(const RegisterCommand& command);
  void Erase();

  const Moment moment_;
  Register state_;
  size_t remembered_before_;
  uint64_t next_version_;
};

}  // namespace gyre
