// Whether what clients saw of one register can be told as one order: a check of histories of conditional
// operations.
//
// Wing and Gong, "Testing and Verifying Concurrent Objects" (1993), section 4, with the memory of visited
// states from Lowe, "Testing for linearizability" (2017), section 3. The time grows exponentially with the
// calls that overlap, not with those that follow each other.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "server/core/base/time.h"

namespace gyre::sim {

struct RegisterCall {
  enum class Kind : uint8_t {
    kRead,
    kWrite,
    kReplace,
    kAdd
  };  // kReplace: writes if it finds what it expects

  Kind kind = Kind::kRead;
  std::optional<std::string> expected;  // of kReplace; nullopt: no value
  std::optional<std::string> value;     // written, or read; nullopt: deleted, or nothing there
  Instant start;
  std::optional<Instant> end;  // nullopt: nobody knows whether it happened, or ever will
  bool applied = true;         // of a kReplace that ended: whether it found what it expected
  int64_t delta = 0;  // of kAdd, whose `value` is the sum; the register holds numbers then, and none is 0
};

// There is an order of `history` in which every call happens once, between its start and its end, and sees
// what those before it left. A call without an end may also never happen. The register has no value at first.
bool Linearizable(std::span<const RegisterCall> history);

}  // namespace gyre::sim
