// The phrases that released programs search for in the messages of nodes. They must not change, and no other
// message of the same field or call may contain them.
//
// New code decides by a Reason or a kind. Only proto/older_nodes.h searches for these phrases, because nodes
// before 0.6 send no such values.
#pragma once

namespace gyre::frozen {

// In NodeFacts.rebuild_obstacle: the other nodes advise gyre cluster accept-damage.
inline constexpr char kNoSecondReplica[] = "has no second replica to fill from";

// In the error of DecodeContext: the SDK repeats a get without a context that it had remembered.
inline constexpr char kForeignContext[] = "another key or keyspace";

// In an error of CreateKeyspace: an import deletes the table that it has just created.
inline constexpr char kTooFewMembers[] = "needs a member for each";

// In an error or a warning of Plan: gyre cluster set-members names a command that takes --zone.
inline constexpr char kPlanWithZones[] = "plan again with --zone";

// In ClusterStatusReply.formation_obstacle: the status advises zones, and not more nodes.
inline constexpr char kSetZones[] = "Set node.zone";

// At the start of CutBlocker.why: the status warns at once. Release 0.5 searches for "clock" and "aborted".
inline constexpr char kClockBehind[] = "its clock is behind";
inline constexpr char kCutInFuture[] = "it has confirmed a time in the future, because all clocks were ahead";
inline constexpr char kJoinAborted[] = "its join was aborted";

// At the start of an UNAVAILABLE of Changes: the node was reached, but could not relay the poll.
inline constexpr char kRelayFailed[] = "node ";
// In the same place: the node did not try to relay the poll.
inline constexpr char kNotRelayed[] = "this is node ";

}  // namespace gyre::frozen
