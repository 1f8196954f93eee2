// Anti-entropy between two replicas: rounds, ranges and their sums. Blocks: exchange_blocks.cc; rows:
// exchange_rows.cc; who asked for it: exchange_asked.cc.
#include "server/core/repair/exchange.h"

#include <algorithm>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kSumBytes = 8 + 8 + 16;  // a slice and its sum

// The tokens of (begin, end] as a count, the whole ring as its largest value.
uint64_t WidthOf(const peer::Slice& slice) {
  const uint64_t width = slice.end.value - slice.begin.value;
  return width == 0 ? UINT64_MAX : width;
}

bool IsPartitioned(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && keyspace->partition;
}

// Partitions and counters, which may be written without a pause.
bool HasBusyLeaves(const Turn& turn, uint32_t id) {
  const KeyspaceSpec* const keyspace = turn.view()->Keyspace(id);
  return keyspace != nullptr && (keyspace->partition || keyspace->linearizable());
}

// Cuts at the edges of the tree's nodes, so that sums of whole nodes are compared wherever possible.
void Split(const peer::Slice& slice, int bits, std::deque<peer::Slice>& out) {
  const uint64_t step = uint64_t{1} << bits;
  uint64_t begin = slice.begin.value;
  uint64_t left = WidthOf(slice);
  while (left > 0) {
    const uint64_t to_edge = step - ((begin + 1) & (step - 1));  // tokens up to the node's last one
    const uint64_t take = std::min(left, to_edge == 0 ? step : to_edge);
    out.push_back({slice.keyspace, Token{begin}, Token{begin + take}});
    begin += take;
    left -= take;
  }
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
  if (work_) return work_->look_at ? *work_->look_at : work_->rows_at ? *work_->rows_at : work_->patience;
  if (round_) return std::nullopt;
  return round_at_;
}

// What this node compares, range by range: all that it shares with members above it.
std::vector<Exchange::Task> Exchange::Shared(const Turn& turn) {
  std::vector<Task> tasks;
  const std::shared_ptr<const View>& view = turn.reads();
  const int self = view->ring.IndexOf(turn.self);
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    for (const ReplicaRange& range : ranges_.Of(view, keyspace)) {
      if (std::find(range.members.begin(), range.members.end(), self) == range.members.end()) continue;
      for (const MemberIndex member : range.members) {
        const Task task = {view->ring.members()[member].id, keyspace.id, range};
        if (task.peer == turn.self || (task.peer < turn.self && !filling_)) continue;
        if (turn.layouts.GaveUp(task.peer)) continue;
        tasks.push_back(task);
      }
    }
  }
  // After rows from one peer, those of another must wait (ComparesRowsWithAnother).
  if (filling_) std::ranges::stable_sort(tasks, {}, &Task::peer);
  return tasks;
}

void Exchange::BeginRound(const Turn& turn) {
  round_ = true;
  proves_ = filling_ || turn.layouts.cut_rests() ? 0 : confirmed_;
  soon_ = false;
  for (Waiting& w : waiting_) ++w.rounds;
  shared_.clear();
  const std::vector<Task> tasks = Shared(turn);
  tasks_.assign(tasks.begin(), tasks.end());
  for (const Task& task : tasks) shared_.insert(task.Key());
  // What is shared no longer is nobody's concern; what was never compared is not known to be equal.
  const auto gone = [&](const TaskKey& key) { return !shared_.contains(key); };
  std::erase_if(unequal_, gone);
  std::erase_if(compared_, gone);
  for (const TaskKey& key : shared_) {
    if (!compared_.contains(key)) unequal_.insert(key);
  }
  if (!work_) NextTask(turn);  // else the errand under way does
}

void Exchange::NextTask(const Turn& turn) {
  while (!errands_.empty()) {
    const Task task = errands_.front();
    errands_.pop_front();
    if (turn.Up(task.peer)) return Begin(turn, task);
    errand_ends_.push_back({task.errand, false});
  }
  const bool part_first = !std::exchange(part_was_last_, false);
  if (part_first && BeginPart(turn)) return;
  if (round_) {
    while (!tasks_.empty()) {
      const Task task = tasks_.front();
      tasks_.pop_front();
      if (turn.Up(task.peer) && !streamed_to_) return Begin(turn, task);
      proves_ = 0;  // it stays as the last comparison found it
    }
    EndRound(turn);
  }
  if (!part_first) BeginPart(turn);
}

void Exchange::Begin(const Turn& turn, const Task& task) {
  work_.emplace(Work{.task = task, .unequal = UnequalLeaves(task.range)});
  work_->frontier.push_back({task.keyspace, task.range.begin, task.range.end});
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

void Exchange::EndRound(const Turn& turn) {
  round_ = false;
  exchanged_ = std::max(exchanged_, proves_);
  ++counters_.rounds;
  // Who joins shares nothing yet by the layout that reads go by: it fills until it does.
  const bool joins = turn.reads()->ring.IndexOf(turn.self) < 0 && turn.view()->ring.IndexOf(turn.self) >= 0;
  // One that shares nothing by the layout on its disk first gives the others time to tell it of a later one.
  if (!first_round_at_) first_round_at_ = turn.now.steady;
  const bool alone = turn.view()->ring.IndexOf(turn.self) >= 0 && turn.view()->layout.members.size() == 1;
  const bool early = shared_.empty() && !alone && turn.now.steady - *first_round_at_ < kLayoutArrives;
  if (filling_ && !joins) FillPastDamage();
  if (filling_ && !joins && !early && std::ranges::includes(filled_, shared_)) {
    filling_ = false;
    unread_ = {};
    turn.out.filled = true;
  }
  std::erase_if(waiting_, [&](const Waiting& w) {
    if (w.rounds == 0 || (!unequal_.empty() && w.rounds < kRoundsMax)) return false;
    turn.out.replies.push_back({w.ticket, {}});
    return true;
  });
  if (!waiting_.empty()) soon_ = true;
  round_at_ = turn.now.steady + (soon_ ? kSoon : filling_ ? kFillEvery : kRoundEvery);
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
  const uint64_t width = WidthOf(slice);
  // Rows lie in the order of tokens, so that those on both sides of the last token are no leaf together.
  const bool wraps = slice.end < slice.begin && slice.begin != kLastToken;
  if (width <= uint64_t{1} << kLeafBits && !wraps) {
    work_->suspects.push_back(slice);
    return;
  }
  int bits = kLeafBits;
  while (bits + kFanoutBits < 64 && width > uint64_t{1} << (bits + kFanoutBits)) bits += kFanoutBits;
  Split(slice, bits, work_->frontier);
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
    unequal_.erase(key);
    if (filling_) filled_.insert(key);
  } else {
    const bool again = !unequal_.insert(key).second && !first;
    // A leaf that is written without a pause would be read without one.
    const bool restless = again && work_->succeeded && HasBusyLeaves(turn, work_->task.keyspace);
    if (!work_->skipped && !restless) soon_ = true;  // what cannot be read will not be readable soon
    // Nor would it ever be equal. All that the peer had when this began is here, and later writes come by
    // themselves.
    if (filling_ && restless && !work_->skipped) filled_.insert(key);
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
  proves_ = 0;
  unequal_.insert(work_->task.Key());
  work_.reset();
  NextTask(turn);
}

void Exchange::PeerLost(const Turn& turn, NodeId node) {
  unread_.Forget(node);
  awaited_rebuilds_.erase(node);
  if (work_ && work_->task.peer == node) Abandon(turn);
}

}  // namespace gyre
