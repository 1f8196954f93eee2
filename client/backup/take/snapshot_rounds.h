// Decides which members give a snapshot and when, and whether those snapshots can miss an acknowledged write.
// It is a state machine without a clock or calls: each input returns the next step, which RunRound performs.
//
// A *round* gets the first snapshots, or replaces those whose streams have broken. It makes *attempts* of
// three steps: AskStatus, Connect and Begin. Connecting first keeps the hold as short as the slowest snapshot
// and a round trip.
//
// Threads: one at a time. `now` is a reading of a steady clock.
#pragma once

#include <map>
#include <set>
#include <variant>

#include "client/backup/take/options.h"

namespace gyre::backup {

// Whether a call has failed because its node is stopped or cannot be reached.
bool MeansAway(const absl::Status& status);
absl::Status AboutNode(const std::string& node, const absl::Status& status);

// A set of snapshots. Each member of `cluster` is in exactly one of `nodes` and `left_out`.
struct Moment {
  ClusterInfo cluster;          // the status just before the first snapshot
  absl::Time begun;             // the steady clock just before the first snapshot
  uint64_t last_ms = 0;         // the cluster's time just after the last snapshot
  std::set<std::string> nodes;  // the members that have a snapshot
  std::set<std::string> left_out;
  std::string absent_region;  // It was skipped whole, although that may miss writes.
  bool wants_hold = false;
  bool held = false;  // no node confirmed a write between the first snapshot and the last
};

class SnapshotRounds {
 public:
  static constexpr absl::Duration kBetweenAttempts = absl::Milliseconds(200);

  // Close the streams of the previous attempt, wait, and call OnStatus.
  struct AskStatus {
    absl::Duration after;
  };
  // Open a stream to each node, and call OnConnected.
  struct Connect {
    std::set<std::string> nodes;
  };
  // Take a snapshot on each open stream, and call OnBegun.
  struct Begin {
    bool hold = false;
  };
  // The round is over. OK: read the open streams. UNAVAILABLE: a member stays down. RESOURCE_EXHAUSTED:
  // another backup reads a member.
  struct Done {
    absl::Status status;
  };
  using Step = std::variant<AskStatus, Connect, Begin, Done>;

  // `options` outlives it.
  SnapshotRounds(const TakeOptions& options, uint64_t cluster_id)
      : options_(options), cluster_id_(cluster_id) {}

  // Starts the first round.
  Step Take(absl::Time now);
  // Starts a round for nodes whose streams have broken. All members get new snapshots if a write could be
  // missed otherwise, and in the first hour also to keep the backup point-in-time.
  // REQUIRES: the last round succeeded, and `broken` has one or more of moment().nodes.
  Step Renew(absl::Time now, const std::set<std::string>& broken);
  // With `skip_down`, goes on without those nodes instead. False if that could miss a write.
  bool LeaveOut(const std::set<std::string>& broken);

  // REQUIRES: each answers the last step.
  Step OnStatus(absl::Time now, const absl::StatusOr<ClusterInfo>& cluster);
  Step OnConnected(absl::Time now, const std::map<std::string, absl::Status>& failures);
  // `held`: whether all nodes were still holding after the last snapshot. `cluster_ms`: the cluster's time.
  Step OnBegun(absl::Time now, const absl::StatusOr<bool>& held, uint64_t cluster_ms);

  // REQUIRES, for both: the last round succeeded.
  const Moment& moment() const { return moment_; }
  // The keyspaces that may lack acknowledged writes. `lossy`: nodes whose snapshots turned out to lack rows.
  std::vector<std::string> MayMissWrites(std::set<std::string> lossy) const;

 private:
  enum class State : uint8_t { kNew, kAsking, kConnecting, kBeginning, kReading, kFailed };
  struct Round {
    std::set<std::string> broken;
    absl::Time deadline;                                // ends the wait for a member that is down
    absl::Time busy_deadline = absl::InfiniteFuture();  // ends the wait for one that another stream occupies
    int holds = 0;
  };
  struct Attempt {
    bool is_late = false;      // it began at or after the round's deadline
    bool is_calm = false;      // no row can have moved since the first snapshots
    bool only_broken = false;  // the other members keep their snapshots
    size_t streams = 0;
    Moment moment;  // replaces `moment_` if the attempt succeeds
  };

  Step NewAttempt(absl::Time now, absl::Duration after);
  Step RetryOrFail(absl::Time now, const absl::Status& why);
  Step End(absl::Status status);
  bool MayRenewOnlyBroken(absl::Time now) const;
  bool CanDoWithout(std::set<std::string> nodes) const;

  const TakeOptions& options_;
  const uint64_t cluster_id_;
  State state_ = State::kNew;
  Round round_;
  Attempt attempt_;
  Moment moment_;
  std::set<std::string> later_;    // nodes whose snapshots are newer than the others
  std::set<std::string> drained_;  // nodes of `later_` that may have handed rows over in between
  int renewals_ = 0;
};

}  // namespace gyre::backup
