// Anti-entropy between two replicas: one range and its sums. Rounds: exchange_rounds.cc; blocks:
// exchange_blocks.cc; rows: exchange_rows.cc; who asked for it: exchange_asked.cc.
#include "server/core/repair/exchange.h"

#include <algorithm>
#include <utility>

#include "server/core/repair/slices.h"

namespace gyre {
namespace {

constexpr size_t kSumBytes = 8 + 8 + 16;  // a slice and its sum

bool IsPartitioned(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && keyspace->partition;
}

// Partitions and counters, which may be written without a pause.
bool HasBusyLeaves(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && (keyspace->partition || keyspace->linearizable());
}

}  // namespace

void Exchange::Wake(const Turn& turn) {
  if (soon_ && !round_) {
    round_at_ = std::min(round_at_, turn.now.steady + kSoon);
    return;
  }
  soon_ = true;
  round_at_ = turn.now.steady + kSoon;
}

void Exchange::LayoutsChanged(const Turn& turn) {
  proves_ = exchanged_ = 0;
  work_.reset();
  tasks_.clear();
  survey_.reset();
  full_ranges_.reset();
  errands_.clear();
  unread_ = {};
  awaited_rebuilds_.clear();
  if (std::exchange(round_, false)) {
    for (Waiting& w : waiting_) w.rounds = std::max(w.rounds - 1, 0);  // that round compared not all
    Wake(turn);
  }
  for (AskedRange& range : asked_ranges_) PlanParts(turn, range);
  if (!asked_ranges_.empty()) NextTask(turn);
}

void Exchange::SetStreamedTo(const Turn& turn, bool streamed_to) {
  if (std::exchange(streamed_to_, streamed_to) == streamed_to) return;
  if (!streamed_to) return Wake(turn);
  if (work_ && work_->task.errand == 0) Abandon(turn);
}

void Exchange::Tick(const Turn& turn) {
  EndWaits(turn);
  if (survey_) survey_->Tick(turn);
  NoticeSurveyDone(turn);
  if (work_ && work_->look_at && turn.now.steady >= *work_->look_at) {
    LookAgain(turn);
  } else if (work_ && work_->rows_at && turn.now.steady >= *work_->rows_at) {
    work_->rows_at.reset();
    NextQuestion(turn);
  } else if (work_ && !work_->questions.empty() && turn.now.steady >= work_->patience) {
    Abandon(turn);
  }
  if (round_ || turn.now.steady < round_at_) return;
  if (turn.view() != nullptr) return BeginRound(turn);
  round_at_ = turn.now.steady + kRoundEvery;  // a layout wakes it
}

std::optional<Micros> Exchange::next_deadline() const {
  const std::optional<Micros> of_survey = survey_ ? survey_->next_deadline() : std::nullopt;
  if (work_) return Earlier(of_survey, work_->look_at.value_or(work_->rows_at.value_or(work_->patience)));
  if (round_) return of_survey;
  return round_at_;
}

void Exchange::Begin(const Turn& turn, const Task& task) {
  work_.emplace(Work{.task = task, .unequal = UnequalLeaves(task.range)});
  work_->frontier.push_back({task.keyspace, task.range.begin, task.range.end});
  NextQuestion(turn);
}

void Exchange::BeginRest(const Turn& turn, const RangeSurvey::Range& range) {
  const Task task = TaskOf(range);
  work_.emplace(Work{.task = task,
                     .frontier = {range.unequal.begin(), range.unequal.end()},
                     .looks = range.looked_twice ? 1 : 0,
                     .unequal = UnequalLeaves(task.range),
                     .succeeded = !range.peer_fills});
  NextQuestion(turn);
}

void Exchange::Ask(const Turn& turn, Errand errand) {
  errands_.push_back({errand.peer, errand.keyspace, errand.range, errand.id, errand.give_only,
                      errand.skips_unreadable, errand.sources});
  if (!work_) NextTask(turn);
}

void Exchange::CancelErrands(bool give_only) {
  std::erase_if(errands_, [&](const Task& task) { return task.give_only == give_only; });
}

void Exchange::NextQuestion(const Turn& turn) {
  Work& work = *work_;
  while (!work.frontier.empty() && work.questions.size() < kSumQuestionsMax) AskSums(turn);
  if (!work.by_rows && !work.questions.empty()) return;
  if (!work.suspects.empty()) {
    // What an errand gives away nobody writes any more: a second look would see the same.
    // An older copy of a disk differs in most ranges, so a refill does not wait in its first comparison.
    const bool expected = filling_ && work.task.errand == 0 && !compared_.contains(work.task.Key());
    const bool looked = work.looks > 0 || work.task.give_only || expected;
    if (!looked || ComparesRowsWithAnother(turn, work.task.peer)) return LookLater(turn);
    if (GlanceLater(turn)) return;
    MaybeTakeNewerFirst();
    work.unequal.Add(std::exchange(work.suspects, {}));
  }
  work.by_rows = true;
  AskRows(turn);
  if (!work.questions.empty() || work.rows_at) return;
  if (work.refused) return LookLater(turn);
  if (work.newer_than != 0) return EndNewerFirst(turn);
  EndTask(turn, !work.moved && !work.skipped);
}

// Once for each task. It reads the equal leaves between the suspects, too, so they must lie close together.
void Exchange::MaybeTakeNewerFirst() {
  Work& work = *work_;
  const uint64_t leaves = WidthOf({0, work.task.range.begin, work.task.range.end}) >> kLeafBits;
  const size_t suspects = work.suspects.size();
  if (suspects < kNewerFirstLeavesMin || suspects * kNewerFirstSparsest < leaves) return;
  // What a refill or a rebalance lacks is of any age.
  if (!work.knows_blocks || !work.succeeded || work.task.errand != 0 || filling_) return;
  if (work.moved || work.was_refused || !work.newer_first.empty()) return;
  work.newer_first = work.suspects;
  work.newer_than = replica_.cuts().held;
}

void Exchange::EndNewerFirst(const Turn& turn) {
  Work& work = *work_;
  work.newer_than = 0;
  work.by_rows = false;
  work.unequal = UnequalLeaves(work.task.range);
  work.frontier.assign(work.newer_first.begin(), work.newer_first.end());
  NextQuestion(turn);
}

bool Exchange::GlanceLater(const Turn& turn) {
  Work& work = *work_;
  if (work.task.give_only || !IsPartitioned(turn, work.task.keyspace)) return false;
  if (std::exchange(work.glanced_at, work.suspects.size()) != work.suspects.size()) {
    work.glances_allowed = std::min(work.glances + kVainGlancesMax, kGlancesMax);
  }
  if (++work.glances > work.glances_allowed) return false;
  work.look_at = turn.now.steady + kGlance;
  return true;
}

void Exchange::LookLater(const Turn& turn) {
  if (++work_->looks > kLooksMax) {
    work_->succeeded = false;
    return EndTask(turn, false);
  }
  work_->look_at = turn.now.steady + kSecondLook;
}

void Exchange::LookAgain(const Turn& turn) {
  Work& work = *work_;
  if (ComparesRowsWithAnother(turn, work.task.peer)) return LookLater(turn);
  work.look_at.reset();
  if (std::exchange(work.refused, false)) {
    work.was_refused = true;
    work.window = 1;
  }
  work.frontier.assign(work.suspects.begin(), work.suspects.end());
  work.suspects.clear();
  NextQuestion(turn);
}

// The task is an errand for ranges that a rebalance gives this node.
bool Exchange::Fetches() const {
  return replica_.holdings().gaining() && work_->task.errand != 0 &&
         KindOf(work_->task.errand) != OpKind::kExchange;
}

bool Exchange::ComparesRowsWithAnother(const Turn& turn, NodeId than) const {
  // Only a filling node is asked by whom it asks. Then the lower id goes first.
  // To who gives only, no row comes.
  if (work_ && work_->by_rows && !work_->look_at && !work_->task.give_only) {
    if (work_->task.peer != than || turn.self < than) return true;
  }
  return rows_with_ != than && turn.now.steady < rows_until_;
}

// Own sums first; with these the peer is asked.
void Exchange::AskSums(const Turn& turn) {
  Work& work = *work_;
  const size_t count = std::min(work.frontier.size(), peer::CompareSums::kSlicesMax);
  const auto end = work.frontier.begin() + static_cast<ptrdiff_t>(count);
  std::vector<peer::Slice> slices(work.frontier.begin(), end);
  work.frontier.erase(work.frontier.begin(), end);
  turn.out.sum_reads.push_back({.asked_by = turn.self, .op = Pose(turn, {}), .slices = std::move(slices)});
}

void Exchange::SumsRead(const Turn& turn, gyre::SumsRead read) {
  const OpId op = read.request.op;
  if (survey_ && survey_->Owns(op)) {
    const size_t sums = survey_->SumsRead(turn, read);
    counters_.ranges_compared += sums;
    counters_.hash_bytes += sums * kSumBytes;
    return NoticeSurveyDone(turn);
  }
  Question* const question = Answered(turn, op, Question::Awaits::kDisk);
  if (question == nullptr) return;
  if (question->about == Question::About::kBlocks) return BlocksRead(turn, *question, std::move(read));
  peer::CompareSums asked;
  for (size_t i = 0; i < read.sums.size(); ++i) {
    if (!read.sums[i]) {
      Descend(read.request.slices[i]);
      continue;
    }
    asked.slices.push_back(read.request.slices[i]);
    asked.sums.push_back(*read.sums[i]);
  }
  if (asked.sums.size() < read.sums.size() && !TakeDoubt(turn, filling_)) return;
  if (asked.slices.empty()) return EndQuestion(turn, op);
  question->slices = asked.slices;
  counters_.ranges_compared += asked.sums.size();
  counters_.hash_bytes += asked.sums.size() * kSumBytes;
  turn.Send(work_->task.peer, op, std::move(asked));
}

// A sum in doubt proves nothing, but what is below it may. False when there are too many: the comparison is
// given up. A recovery goes on, unless the node in doubt fills: doubt that comes of damage never ends.
bool Exchange::TakeDoubt(const Turn& turn, bool of_filling) {
  if (Recovers() && !of_filling) return true;
  if (++work_->doubtful <= kDoubtfulMax) return true;
  Abandon(turn);
  return false;
}

void Exchange::AnswerSums(const Turn& turn, const gyre::SumsRead& read) const {
  const std::vector<RowHash>& theirs = *read.request.asked;
  peer::CompareSumsReply reply = {.filling = filling_, .knows_blocks = true, .streamed_to = streamed_to_};
  for (size_t i = 0; i < read.sums.size(); ++i) {
    const bool in_doubt = !read.sums[i] || streamed_to_;  // so it proves nothing to a peer of 0.2
    reply.in_doubt = reply.in_doubt || in_doubt;
    if (in_doubt || *read.sums[i] != theirs[i]) reply.unequal.push_back(static_cast<uint32_t>(i));
  }
  turn.Send(read.request.asked_by, read.request.op, std::move(reply));
}

void Exchange::SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply) {
  if (survey_ && survey_->Owns(op)) {
    survey_->SumsReply(turn, from, op, reply);
    return NoticeSurveyDone(turn);
  }
  const Question* const question = AnsweredBy(turn, from, op, /*about_rows=*/false);
  if (question == nullptr) return;
  // It may be an older copy, whose deleted values a node that gains ranges has no cut to tell from live ones.
  if (reply.filling && Fetches()) return Abandon(turn);
  if (reply.streamed_to) return Abandon(turn);
  if (reply.filling) work_->succeeded = false;
  if (question->about == Question::About::kBlocks) return BlocksReply(turn, *question, op, reply);
  work_->knows_blocks = reply.knows_blocks;
  for (const uint32_t index : reply.unequal) {
    if (index >= question->slices.size()) return Abandon(turn);
  }
  if (reply.in_doubt && !TakeDoubt(turn, reply.filling)) return;
  for (const uint32_t index : reply.unequal) Descend(question->slices[index]);
  EndQuestion(turn, op);
}

// Into a slice that is not equal, or not known to be: its parts are compared, or if it is a leaf, its rows.
void Exchange::Descend(const peer::Slice& slice) {
  if (IsLeaf(slice)) return work_->suspects.push_back(slice);
  std::ranges::copy(PartsOf(slice), std::back_inserter(work_->frontier));
}

// `equal` as found before any row was moved: the next round tells whether the move made them so.
void Exchange::EndTask(const Turn& turn, bool equal) {
  if (work_->task.errand != 0) {
    const bool unreadable = work_->succeeded && work_->skipped && !DoesWithoutUnread();
    return EndErrand(turn, work_->succeeded && !unreadable, unreadable);
  }
  const auto key = work_->task.Key();
  if (!work_->succeeded) proves_ = 0;
  if (filling_ && work_->succeeded)
    unread_.Note(RangeOfTask(key), work_->task.peer, std::move(work_->unread));
  const bool first = compared_.insert(key).second;
  if (equal) {
    NoteEqual(key);
  } else {
    const bool again = !unequal_.insert(key).second && !first;
    // A leaf that is written without a pause would be read without one.
    const bool restless = again && work_->succeeded && HasBusyLeaves(turn, work_->task.keyspace);
    if (!work_->skipped && !restless) soon_ = true;  // what cannot be read will not be readable soon
    // A range with hot keys is never equal. All that the peer had when this began is here, and later writes
    // come by themselves.
    if (filling_ && again && work_->succeeded && !work_->skipped) filled_.insert(key);
  }
  work_.reset();
  NextTask(turn);
}

void Exchange::EndErrand(const Turn& turn, bool ok, bool unreadable) {
  const OpId id = work_->task.errand;
  work_.reset();
  if (KindOf(id) == OpKind::kExchange) {
    PartEnded(id, ok);
  } else {
    errand_ends_.push_back({id, ok, unreadable});
  }
  NextTask(turn);
}

// Without a result: the next round compares again.
void Exchange::Abandon(const Turn& turn) {
  if (work_->task.errand != 0) return EndErrand(turn, false);
  NoteFailed(work_->task.Key());
  work_.reset();
  NextTask(turn);
}

void Exchange::PeerLost(const Turn& turn, NodeId node) {
  unread_.Forget(node);
  awaited_rebuilds_.erase(node);
  if (work_ && work_->task.peer == node) Abandon(turn);
  if (survey_) survey_->PeerLost(turn, node);
  NoticeSurveyDone(turn);
}

}  // namespace gyre
