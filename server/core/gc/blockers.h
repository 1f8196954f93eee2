// Explains to an operator which members hold the stable cut back, and why.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/core/gc/member_reports.h"

namespace gyre {

struct GcBlocker {
  // The numbers and meanings are those of CutBlocker.Kind in proto/admin.proto.
  enum class Kind : uint8_t { kRoutine = 1, kClockBehind, kCutInFuture, kJoinAborted, kDiskRefuses };
  NodeId node;
  std::string why;
  Kind kind = Kind::kRoutine;
  bool operator==(const GcBlocker&) const = default;
};

// The nodes that are absent or incomplete, or else those whose disk accepts no values, or else those that are
// behind in the first stage that lags. Some member is nearly always the slowest, so a blocker alone is no
// fault. `own` is this node's last report. A pure function. REQUIRES: turn.view().
std::vector<GcBlocker> FindBlockers(const Turn& turn, const MemberReports& reports,
                                    const MemberReports::Entry& own, uint64_t drift_ms);

// Whether the cut cannot advance by design: a member is down, incomplete or unable to store values, a former
// member is awaited, or data moves. A pure function. REQUIRES: turn.view().
bool IsCutSuspended(const Turn& turn, const MemberReports& reports, const MemberReports::Entry& own);

}  // namespace gyre
