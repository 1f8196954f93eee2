// Schedules the rounds of anti-entropy, and says what they prove.
//
// In a round, this node compares all that it shares with the members whose ids are above its own. So each
// pair is compared once. A node that refills compares with all members. The round begins with a survey of all
// ranges (survey.h). Each range that is left then gets a comparison of its own.
//
// A round in which every comparison has succeeded proves the stage `exchanged` of the stable cut.
// Not thread-safe.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "server/core/layout/replica_ranges_cache.h"
#include "server/core/repair/exchange/refill_progress.h"
#include "server/core/repair/exchange/survey.h"
#include "server/core/repair/exchange/task.h"

namespace gyre {

inline RepairTask TaskOf(const RangeSurvey::Range& range) {
  return {
      .peer = range.peer, .keyspace = range.whole.keyspace, .range = {range.whole.begin, range.whole.end}};
}

class RepairRounds {
 public:
  // `refill` must outlive this.
  explicit RepairRounds(RefillProgress& refill) : refill_(refill) {}

  // Makes the next round begin soon.
  void Wake(const Turn& turn);
  // Begins a round if one is due, and returns whether it has. `ids` must outlive this.
  bool BeginIfDue(const Turn& turn, OpSequence& ids);
  std::optional<Instant> next_round_at() const { return running_ ? std::nullopt : std::optional(round_at_); }
  // nullptr unless a survey is under way.
  RangeSurvey* survey() { return survey_ ? &*survey_ : nullptr; }
  std::optional<Instant> survey_deadline() const { return survey_ ? survey_->next_deadline() : std::nullopt; }
  // Takes the survey's results if it is done, and returns whether it was.
  bool EndSurveyIfDone();

  // Whether a round is under way, and its survey is done. The next four functions require that.
  bool compares() const { return running_ && !survey_; }
  // nullopt: no range is left, and the caller must call End.
  std::optional<RangeSurvey::Range> TakeNext(const Turn& turn);
  // A range that was taken is still to be compared.
  void PutBack(RangeSurvey::Range range);
  void Compared(const Turn& turn, const RepairTask& task, const RepairResult& result);
  // `again_soon`: somebody waits for a further round.
  void End(const Turn& turn, bool again_soon);

  // Forgets what earlier rounds have proved. Returns whether a round was cut short.
  bool LayoutsChanged(const Turn& turn);
  // While rows arrive in bulk, rounds compare nothing.
  void SetStreamedTo(bool streamed_to) { streamed_to_ = streamed_to; }
  bool streamed_to() const { return streamed_to_; }

  // All that a round would compare now.
  std::vector<RepairTask> Shared(const Turn& turn);
  // An older copy of a disk differs in most ranges, so a refill expects that in its first comparison.
  bool ExpectsDifferences(const RepairTask& task) const {
    return !refill_.complete() && !compared_.contains(task.key());
  }

  // Exchange describes these four.
  void Confirmed(Timestamp cut) { confirmed_ = cut; }
  Timestamp exchanged() const { return exchanged_; }
  size_t unequal() const { return unequal_.size(); }
  bool busy() const { return running_ || soon_; }

 private:
  static constexpr Duration kRoundEvery = Seconds(10);
  static constexpr Duration kFillEvery = Seconds(1);
  static constexpr Duration kSoon = Millis(200);

  void SetShared(const std::vector<RepairTask>& tasks);
  bool StaysInRegion(const Turn& turn, const std::vector<RepairTask>& tasks);
  void NoteFailed(const RepairTask::Key& key);

  RefillProgress& refill_;
  ReplicaRangesCache ranges_;
  bool running_ = false;
  bool soon_ = true;
  bool streamed_to_ = false;
  Instant round_at_;
  int rounds_in_region_ = 0;  // in a row
  std::optional<RangeSurvey> survey_;
  std::deque<RangeSurvey::Range> left_;  // The survey has not found these equal.

  Timestamp confirmed_;
  Timestamp proves_;  // The cut that this round proves. Its first failure sets it to 0.
  Timestamp exchanged_;

  std::set<RepairTask::Key> shared_;  // The next two are subsets of it.
  std::set<RepairTask::Key> compared_;
  std::set<RepairTask::Key> unequal_;
};

}  // namespace gyre
