// The repairs that operators have asked for, and their answers: a whole round, or one range.
// message.h describes the answers, at RepairNow. Not thread-safe.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "server/core/message/turn.h"
#include "server/core/repair/exchange/task.h"

namespace gyre {

class OperatorRequests {
 public:
  void AwaitRound(const Turn& turn, const RepairNow& request);
  void RoundBegun();
  void RoundCutShort();
  // Answers those who waited for this round. Returns whether others still wait.
  bool RoundEnded(const Turn& turn, bool all_equal);

  // Whether AddRange may be called. If not, the request has been answered.
  bool AdmitsRange(const Turn& turn, const RepairNow& request) const;
  // `id` names its tasks. `shared`: all that a round would compare.
  void AddRange(const RepairNow& request, OpId id, const std::vector<RepairTask>& shared);
  bool has_ranges() const { return !ranges_.empty(); }
  // After a change of the layouts, each range begins again.
  void PlanAgain(const std::vector<RepairTask>& shared);
  // The next part of the oldest range. It answers the ranges that have no part left.
  std::optional<RepairTask> NextPart(const Turn& turn);
  void PartEnded(OpId id, bool ok);

  // Answers the requests whose deadline has passed.
  void Expire(const Turn& turn);

 private:
  static constexpr int kAttemptsMax = 4;  // Beside writes, replicas may never be found equal.
  static constexpr size_t kRequestsMax = 64;

  struct ForRound {
    Ticket ticket;
    Instant deadline;
    int rounds_begun = 0;
  };
  struct ForRange {
    RepairNow request;
    OpId id = 0;
    std::deque<RepairTask> parts = {};  // The first one may be under way.
    int failures = 0;                   // The first part has failed so often.
    bool made_equal = true;

    void Plan(const std::vector<RepairTask>& shared);
  };

  bool full() const { return rounds_.size() + ranges_.size() >= kRequestsMax; }

  std::vector<ForRound> rounds_;
  std::deque<ForRange> ranges_;
};

}  // namespace gyre
