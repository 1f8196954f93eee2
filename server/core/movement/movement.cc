// Movement: what this node fetches, from whom, and what it does when that fails.
#include "server/core/movement/movement.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/core/layout/needed.h"

namespace gyre {

Movement::Movement(Replica& replica, Exchange& exchange, Dropper& dropper, Streams& streams, MoveState state)
    : replica_(replica),
      exchange_(exchange),
      dropper_(dropper),
      streams_(streams),
      state_(std::move(state)) {}

// Also when only what the others have done is news.
void Movement::LayoutsChanged(const Turn& turn) {
  const Layouts& layouts = turn.layouts;
  spans_regions_ = turn.spans_regions();
  can_fetch_ = layouts.moving() && layouts.all_acked;
  for (auto& [task, run] : runs_) run.next_at = {};
  const View& view = *layouts.view;
  if (!layouts.moving()) {
    tasks_.clear();
    StartOver();
    ready_ = synced_ = true;
    replica_.state().OnRangesComplete();
    return;
  }
  const bool carried_on = std::exchange(epoch_, view.layout.epoch) != view.layout.epoch;
  const bool gave_up = std::exchange(given_up_, view.layout.given_up.size()) != view.layout.given_up.size();
  if (state_.fence == view.layout.fence && !tasks_.empty()) {  // it goes on
    if (carried_on && view.layout.keyspaces_changed) FollowKeyspaces(turn);
    if (gave_up) DoWithoutGivenUp(turn);
    return;
  }
  const uint64_t digest = view.layout.begins_move() ? view.digest : view.layout.move_digest;
  if (state_.fence != view.layout.fence || state_.digest != digest)
    state_ = {.fence = view.layout.fence, .digest = digest, .control = state_.control};
  StartOver();
  PlanTasks(turn);
  ready_ = state_.ready;
  synced_ = ready_ && !tasks_.empty() && AllDone();
  synced_on_its_way_ = ready_on_its_way_ = clearing_ = false;
  Gain();
  BeginRuns();
  Settle(turn);
}

// With the progress of `state_`. That is in the order of the tasks, until the keyspaces change.
// Release 0.4 has fewer tasks where the cluster shrinks below N, so its progress goes by place, too.
void Movement::PlanTasks(const Turn& turn) {
  tasks_ = MoveTasksOf(turn.layouts, turn.self);
  const bool changed = turn.view()->layout.keyspaces_changed;
  if (!changed && state_.progress.size() == tasks_.size()) {
    for (size_t i = 0; i < tasks_.size(); ++i) tasks_[i].progress = state_.progress[i];
  } else {
    RestoreByPlace(state_.progress, ProgressOfNewTasks(changed), tasks_);
  }
  std::vector<KeySpan> orphans;
  for (MoveTask& task : tasks_) {
    if (task.orphan) orphans.push_back(task.span);
    // Who stays has rows of its own: it compares.
    if (task.stays) task.progress.fetched = task.progress.mixed = true;
    // Release 0.4 may have called it done without a comparison.
    const bool begun = task.progress != MoveProgress{};
    if (task.shrinks && begun && task.progress.compared.empty() && turn.layouts.reads_other) {
      task.progress.mixed = true;
      task.progress.done = false;
    }
  }
  orphans_ = KeySpans(std::move(orphans));
  orphans_until_.reset();
  if (changed && state_.ready && !tasks_.empty()) Persist(turn);
}

// Every write to a keyspace that is created during the rebalance has a quorum of its new replicas. So a node
// that had all its rows still has, and need not take its sync back. But a lost store may have been in such a
// quorum.
MoveProgress Movement::ProgressOfNewTasks(bool keyspaces_changed) const {
  const bool had_all =
      keyspaces_changed && state_.ready && std::ranges::all_of(state_.progress, &MoveProgress::done);
  if (had_all && !replica_.refilling()) return {.fetched = true, .done = true};
  // A store that refills has to compare all its ranges, and has forgotten their places (FactsToFillAnew).
  return {.mixed = std::ranges::count(state_.progress, MoveProgress{.mixed = true}) > 0};
}

// Streams and comparisons go on, unless their keyspace was dropped.
void Movement::FollowKeyspaces(const Turn& turn) {
  NoteProgress(turn);
  const std::vector<MoveTask> before = std::exchange(tasks_, {});
  PlanTasks(turn);
  for (auto& [index, run] : std::exchange(runs_, {})) {
    const auto same =
        std::ranges::find(tasks_, before[index].span.begin,
                          [](const MoveTask& task) -> const std::string& { return task.span.begin; });
    if (same == tasks_.end()) {
      streams_.End(run.stream);
    } else {
      runs_[static_cast<size_t>(same - tasks_.begin())] = std::move(run);
    }
  }
  if (!AllDone()) synced_ = synced_on_its_way_ = false;
  Gain();
  BeginRuns();
  Settle(turn);
}

// What was fetched stays. The exchange and the dropper have forgotten what they were asked for.
void Movement::DoWithoutGivenUp(const Turn& turn) {
  for (MoveTask& task : tasks_)
    std::erase_if(task.before, [&](NodeId node) { return turn.layouts.GaveUp(node); });
  StartOver();
  BeginRuns();
  clearing_ = false;
}

// Rows from an earlier layout may be the last copies, so sound ones stay. A node that joins erases all that
// is suspect, and not only what lies in its new ranges: from then on it vouches for every row that it has.
// In orphaned ranges even suspect rows stay, because nobody has better ones.
void Movement::ClearStrays(const Turn& turn) {
  const LeftoverRows strays = replica_.state().leftover();
  clearing_ = strays != LeftoverRows::kUnchecked;
  if (strays != LeftoverRows::kSuspect) return;
  std::vector<KeySpan> all;
  for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces)
    all.push_back(SpansOf(keyspace.id, kWholeRing).front());
  dropper_.Clear(turn, orphans_.CutOutOf(turn.layouts.Joins(turn.self) ? all : SpansGained()));
}

// No member confirms a new time while data moves, so `heard_of` soon stands still.
void Movement::AdoptOrphans(const Turn& turn) {
  if (orphans_.empty() || orphans_until_ == replica_.cuts().heard_of) return;
  orphans_until_ = replica_.cuts().heard_of;
  const Orphans* const earlier = replica_.row_cuts().orphans();
  std::vector<KeySpan> spans = orphans_.all();
  if (earlier != nullptr)
    std::ranges::move(orphans_.CutOutOf(earlier->spans.all()), std::back_inserter(spans));
  replica_.state().OnOrphansAdopted({KeySpans(std::move(spans)), *orphans_until_});
  Persist(turn);
}

std::vector<KeySpan> Movement::SpansGained() const {
  std::vector<KeySpan> spans;
  for (const MoveTask& task : tasks_) {
    if (!task.stays) spans.push_back(task.span);
  }
  return spans;
}

// Where this node fills.
void Movement::Gain() {
  if (synced_) return replica_.state().OnRangesComplete();
  if (ready_) return replica_.state().OnRangesPending(KeySpans(SpansGained()));
  replica_.state().OnRangesClearing(KeySpans(SpansGained()));
}

bool Movement::AllDone() const {
  return std::ranges::all_of(tasks_, [](const MoveTask& task) { return task.progress.done; });
}

bool Movement::advances() const {
  const auto waits = [](const auto& each) { return each.second.waits_for_replica; };
  return can_fetch_ && (runs_.empty() || !std::ranges::all_of(runs_, waits));
}

// Once the keyspaces have changed, progress needs a place by which it finds its task again.
void Movement::NoteProgress(const Turn& turn) {
  if (tasks_.empty()) return;
  state_.progress.resize(tasks_.size());
  for (size_t i = 0; i < tasks_.size(); ++i) {
    MoveProgress& noted = state_.progress[i] = tasks_[i].progress;
    if (turn.view()->layout.keyspaces_changed && noted.after.empty() && noted != MoveProgress{})
      noted.after = tasks_[i].span.begin;
  }
}

// All tasks are written each time, so the more there are, the less often.
void Movement::PersistSoon(const Turn& turn) {
  unsaved_ = true;
  if (turn.now.steady >= persist_at_) Persist(turn);
}

void Movement::Persist(const Turn& turn) {
  unsaved_ = false;
  persist_at_ = turn.now.steady + Micros{kSavePausePerTask.value * static_cast<int64_t>(tasks_.size())};
  NoteProgress(turn);
  turn.out.moves = EncodeMoveState(state_);
  if (const Orphans* const orphans = replica_.row_cuts().orphans())
    turn.out.orphans = EncodeOrphans(*orphans);
}

void Movement::Committed(const Turn& turn, bool ok) {
  if (!ok) {
    if (ready_on_its_way_ || synced_on_its_way_) Persist(turn);
    return;
  }
  if (std::exchange(ready_on_its_way_, false)) {
    ready_ = true;
    Gain();
  }
  if (std::exchange(synced_on_its_way_, false)) {
    synced_ = true;
    Gain();
  }
}

// What may have become true: that it is ready, that it has all.
void Movement::Settle(const Turn& turn) {
  AdoptOrphans(turn);
  const bool prepares = !ready_ && !ready_on_its_way_;
  if (prepares && !clearing_) ClearStrays(turn);
  if (prepares && clearing_ && dropper_.cleared()) {
    if (turn.layouts.Joins(turn.self)) replica_.state().OnLeftoverErased();
    state_.ready = ready_on_its_way_ = true;
    Persist(turn);
  }
  if (ready_ && can_fetch_ && runs_.empty() && !synced_ && !synced_on_its_way_) {
    synced_on_its_way_ = true;
    Persist(turn);
  }
}

// Neighbouring ranges often come from the same node, and each source has a pace of its own. So sources
// with no running task come first.
void Movement::BeginRuns() {
  const auto gives = [&](NodeId node) {
    return std::ranges::any_of(runs_, [&](const auto& each) { return tasks_[each.first].leaver == node; });
  };
  for (size_t i = 0; i < tasks_.size() && runs_.size() < Streams::kAtOnce; ++i) {
    if (!tasks_[i].progress.done && !gives(tasks_[i].leaver)) runs_.try_emplace(i);
  }
  for (size_t i = 0; i < tasks_.size() && runs_.size() < RunsMax(tasks_[i]); ++i) {
    if (!tasks_[i].progress.done) runs_.try_emplace(i);
  }
}

// A task that only compares spends its time waiting for other regions, so more of those run side by side. On
// a store that refills they may fail again and again, and must leave room for its rounds.
size_t Movement::RunsMax(const MoveTask& next) const {
  if (!spans_regions_ || replica_.refilling()) return Streams::kAtOnce;
  const auto fetches = [&](const auto& each) { return !tasks_[each.first].progress.fetched; };
  const bool has_room =
      next.progress.fetched || std::cmp_less(std::ranges::count_if(runs_, fetches), Streams::kAtOnce);
  return has_room ? QuickComparisons::kAtOnce : Streams::kAtOnce;
}

// Tasks that are done make room for the next ones.
void Movement::EndRuns(const Turn& turn) {
  if (std::erase_if(runs_, [&](const auto& each) { return tasks_[each.first].progress.done; }) == 0) return;
  BeginRuns();
  PersistSoon(turn);
  Settle(turn);
}

// From the last places that are durable; what is under way is forgotten.
void Movement::StartOver() {
  for (const auto& [task, run] : std::exchange(runs_, {})) streams_.End(run.stream);
  exchange_.Cancel(/*give_only=*/false);
}

void Movement::Tick(const Turn& turn) {
  if (turn.view() == nullptr || !turn.layouts.moving()) return;
  Settle(turn);
  if (unsaved_) PersistSoon(turn);
  if (!MayFetch()) return;
  for (auto& [task, run] : runs_) Advance(turn, tasks_[task], run);
  EndRuns(turn);
}

std::optional<Micros> Movement::next_deadline() const {
  std::optional<Micros> next;
  if (!MayFetch()) return next;
  for (const auto& [task, run] : runs_) {
    if (run.errands.empty())
      next = Earlier(next, run.stream == 0 ? run.next_at : streams_.next_ask(run.stream));
  }
  return next;
}

void Movement::Advance(const Turn& turn, MoveTask& task, Run& run) {
  if (!run.errands.empty() || (run.stream == 0 && turn.now.steady < run.next_at)) return;
  if (task.before.empty()) {  // all who had it are given up
    task.progress.done = true;
  } else if (task.progress.fetched) {
    Compare(turn, task, run);
  } else {
    Fetch(turn, task, run);
  }
}

// The replica whose place is taken, if all that it confirmed can be had from it.
bool Movement::IsGiver(const Turn& turn, const MoveTask& task, const Run& run) {
  return task.leaver && task.leaver != run.bad_giver && turn.Up(task.leaver) &&
         turn.layouts.HasAcked(task.leaver) && IsAmong(task.before, task.leaver);
}

bool Movement::ChooseSource(const Turn& turn, MoveTask& task, Run& run) {
  MoveProgress& progress = task.progress;
  if (progress.source && progress.source != run.bad_giver && IsAmong(task.before, progress.source)) {
    if (turn.Up(progress.source)) {
      run.source_lost_at.reset();
      return true;
    }
    if (!run.source_lost_at) run.source_lost_at = turn.now.steady;
    if (turn.now.steady < *run.source_lost_at + kSourcePatience) return false;
  }
  run.source_lost_at.reset();
  NodeId next = IsGiver(turn, task, run) ? task.leaver : NodeId{};
  for (const NodeId node : task.before) {
    const bool nearer = !next || (turn.IsFar(next) && !turn.IsFar(node));
    if (nearer && turn.Up(node) && node != run.bad_giver) next = node;
  }
  if (!next) {
    run.bad_giver = {};  // there is nobody else: it may do by and by
    return false;
  }
  if (next != task.leaver || progress.source) progress.mixed = true;
  progress.source = next;
  return true;
}

void Movement::Fetch(const Turn& turn, MoveTask& task, Run& run) {
  // Pages that have arrived still become durable when their source is gone.
  if (run.stream != 0 && !streams_.next_ask(run.stream)) return;
  const NodeId source = task.progress.source;
  run.waits_for_replica = !ChooseSource(turn, task, run);
  if (run.waits_for_replica || task.progress.source != source) streams_.End(std::exchange(run.stream, 0));
  if (run.waits_for_replica) {
    run.next_at = turn.now.steady + kRetryAfter;
    return;
  }
  if (run.stream == 0) {
    run.stream =
        streams_.Begin(task.progress.source, std::max(task.span.begin, task.progress.after), task.span.end);
  }
  // For a cut that one member holds all have exchanged, also a giver that does not hold it yet. So what the
  // page has is good under the highest cut that this node knows now.
  streams_.AskMore(turn, run.stream, replica_.row_cuts().ForIntake(turn, task.span.begin));
}

void Movement::StreamMoved(const Turn& turn, const Streams::News& news) {
  using Kind = Streams::News::Kind;
  const auto found =
      std::ranges::find_if(runs_, [&](const auto& each) { return each.second.stream == news.id; });
  if (found == runs_.end()) return;
  MoveTask& task = tasks_[found->first];
  MoveProgress& progress = task.progress;
  Run& run = found->second;
  if (news.kind != Kind::kDurable) run.stream = 0;
  if (news.failed()) {
    if (news.kind == Kind::kSourceFills) run.bad_giver = progress.source;
    run.next_at = turn.now.steady + kRetryAfter;
    return;
  }
  if (news.skipped) {
    if (progress.source == task.leaver) run.bad_giver = task.leaver;
    progress.mixed = true;
  }
  progress.keys += news.keys;
  progress.bytes += news.bytes;
  if (news.kind == Kind::kDurable) progress.after = news.after;
  progress.fetched = news.kind == Kind::kComplete;
  progress.done = progress.fetched && !progress.mixed;
  if (spans_regions_ && progress.fetched) BeginRuns();
  PersistSoon(turn);
  EndRuns(turn);
}

// With whom it has to compare before it has all.
std::vector<NodeId> Movement::ToCompare(const Turn& turn, const MoveTask& task, const Run& run) const {
  if (IsGiver(turn, task, run)) return {task.leaver};
  std::vector<NodeId> others = task.before;
  if (task.shrinks) {
    // A node is often removed because it is dead. It is not awaited if the others meet every quorum.
    std::erase_if(others, [&](NodeId node) {
      return turn.view()->ring.IndexOf(node) < 0 && !turn.Up(node) && !IsAmong(task.progress.compared, node);
    });
    const View& old = *turn.layouts.other;
    const size_t needed = ReadersNeeded(old.ReplicationOf(*old.Keyspace(task.keyspace)));
    return others.size() + (HasOwnRows(task) ? 1 : 0) >= needed ? others : task.before;
  }
  std::erase(others, task.leaver);
  // Where the leaver was a whole group, it alone has acknowledged writes, and no other node will do.
  const bool local = turn.layouts.other->Keyspace(task.keyspace)->local_quorums;
  const auto is_of_group = [&](NodeId node) { return !local || !turn.IsFar(node); };
  return std::ranges::any_of(others, is_of_group) ? others : task.before;
}

void Movement::Compare(const Turn& turn, MoveTask& task, Run& run) {
  bool all = true;
  const std::vector<NodeId> sources = ToCompare(turn, task, run);
  for (const NodeId node : sources) {
    if (IsAmong(task.progress.compared, node)) continue;
    all = false;
    if (!turn.Up(node)) continue;
    const OpId id = dropper_.NewOp();
    run.errands[id] = node;
    RepairTask errand = {id, node, task.keyspace, task.range};
    if (!IsGiver(turn, task, run)) {  // what one of them cannot read may come from another
      errand.skips_unreadable =
          !task.progress.compared.empty() || ((task.shrinks || task.regroups) && HasOwnRows(task));
      errand.sources = sources.size();
    }
    exchange_.Ask(turn, errand);
  }
  run.waits_for_replica = !all && run.errands.empty();
  task.progress.done = all;
  run.next_at = turn.now.steady + kRetryAfter;
}

void Movement::ErrandEnded(const Turn& turn, OpId id, bool ok) {
  for (auto& [index, run] : runs_) {
    const auto errand = run.errands.extract(id);
    if (errand.empty()) continue;
    MoveTask& task = tasks_[index];
    if (ok) {
      task.progress.compared.push_back(errand.mapped());
      PersistSoon(turn);
    }
    if (!ok && errand.mapped() == task.leaver) run.bad_giver = task.leaver;
    if (run.errands.empty()) run.next_at = ok ? Micros{} : turn.now.steady + kRetryAfter;
  }
}

void Movement::Control(const Turn& turn, const ControlMoves& control) {
  if (control.paused) state_.control.paused = *control.paused;
  if (control.bytes_per_second) state_.control.bytes_per_second = *control.bytes_per_second;
  Persist(turn);
}

}  // namespace gyre
