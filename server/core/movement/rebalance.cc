// The stages of a rebalance on one node, and its state on disk.
#include "server/core/movement/rebalance.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <utility>

namespace gyre {

Rebalance::Rebalance(Replica& replica, Exchange& exchange, Streams& streams, RequestRouter& router,
                     MoveState saved)
    : replica_(replica),
      ids_(router.Register(*this, OpKind::kMovement)),
      fetcher_(replica, exchange, streams, ids_),
      eraser_(RowCause::kCleared, replica, ids_, pace_),
      saved_(std::move(saved)) {}

// An eraser without spans must not pass for one that has finished.
void Rebalance::OnReplicasChanged(const Turn&) {
  eraser_.Reset();
  if (stage_ == Stage::kClearing) stage_ = Stage::kChecking;
}

// This is also called when only the other members' steps have changed.
void Rebalance::OnLayoutsChanged(const Turn& turn) {
  all_acked_ = turn.layouts.moving() && turn.layouts.all_acked;
  fetcher_.OnLayoutsChanged(turn);
  if (!turn.layouts.moving()) {
    fetcher_.Clear();
    return Enter(is_saving() ? Stage::kEndedWhileSaving : Stage::kSynced);
  }
  const Layout& layout = turn.view()->layout;
  const bool is_new_epoch = std::exchange(epoch_, layout.epoch) != layout.epoch;
  const bool has_deaths = std::exchange(dead_nodes_, layout.given_up.size()) != layout.given_up.size();
  if (saved_.fence != layout.fence || tasks().empty()) return Begin(turn);
  if (stage_ == Stage::kAwaitingAcks || stage_ == Stage::kFetching) stage_ = FetchStage();
  if (is_new_epoch && layout.keyspaces_changed) FollowKeyspaces(turn);
  if (has_deaths) fetcher_.OnSourcesDead(turn);  // Anti-entropy has cancelled its comparisons.
}

void Rebalance::Begin(const Turn& turn) {
  const View& view = *turn.view();
  const uint64_t digest = view.layout.begins_move() ? view.digest : view.layout.move_digest;
  if (saved_.fence != view.layout.fence || saved_.digest != digest)
    saved_ = {.fence = view.layout.fence, .digest = digest, .control = saved_.control};
  fetcher_.Clear();
  PlanTasks(turn);
  if (!saved_.ready) {
    Enter(Stage::kChecking);
  } else {
    Enter(!tasks().empty() && fetcher_.AllDone() ? Stage::kSynced : FetchStage());
  }
  Advance(turn);
}

void Rebalance::Enter(Stage stage) {
  stage_ = stage;
  if (synced()) return replica_.state().OnRangesComplete();
  if (ready()) return replica_.state().OnRangesPending(KeySpans(IncomingSpans()));
  replica_.state().OnRangesClearing(KeySpans(IncomingSpans()));
}

void Rebalance::Tick(const Turn& turn) {
  if (turn.view() == nullptr || !turn.layouts.moving()) return;
  if (MayErase() && pace_.MayStep(turn, replica_)) eraser_.ReadNextPage(turn);
  Advance(turn);
  if (has_unsaved_progress_) SaveSoon(turn);
  if (!MayFetch()) return;
  fetcher_.Advance(turn);
  EndFinishedTasks(turn);
}

std::optional<Instant> Rebalance::next_deadline() const {
  if (MayErase()) return pace_.next_at();
  return MayFetch() ? fetcher_.next_deadline() : std::nullopt;
}

// Takes the steps that wait neither for a commit nor for the other members.
void Rebalance::Advance(const Turn& turn) {
  AdoptOrphans(turn);
  if (stage_ == Stage::kChecking && replica_.state().leftover() != LeftoverRows::kUnchecked)
    BeginClearing(turn);
  if (stage_ == Stage::kClearing && eraser_.done()) {
    if (turn.layouts.Joins(turn.self)) replica_.state().OnLeftoverErased();
    stage_ = Stage::kSavingReadiness;
    saved_.ready = true;
    Save(turn);
  }
  if (stage_ == Stage::kFetching && fetcher_.idle()) {
    assert(fetcher_.AllDone());
    stage_ = Stage::kSavingCompletion;
    Save(turn);
  }
}

// A node that joins erases more than its incoming ranges, because from then on it vouches for all its rows.
void Rebalance::BeginClearing(const Turn& turn) {
  stage_ = Stage::kClearing;
  if (replica_.state().leftover() != LeftoverRows::kSuspect) return;
  std::vector<KeySpan> all;
  for (const KeyspaceSpec& keyspace : turn.view()->layout.keyspaces)
    all.push_back(SpansOf(keyspace.id, kWholeRing).front());
  eraser_.Start(orphans_.CutOutOf(turn.layouts.Joins(turn.self) ? all : IncomingSpans()));
  pace_.Pause(turn, Duration());
}

void Rebalance::OnCommitted(const Turn& turn, bool ok) {
  if (!is_saving()) return;
  if (!ok) return Save(turn);
  Enter(stage_ == Stage::kSavingReadiness ? FetchStage() : Stage::kSynced);
}

void Rebalance::OnStreamNews(const Turn& turn, const Streams::News& news) {
  if (!fetcher_.OnStreamNews(turn, news)) return;
  SaveSoon(turn);
  EndFinishedTasks(turn);
}

void Rebalance::OnRepairEnded(const Turn& turn, const RepairOutcome& outcome) {
  if (fetcher_.OnRepairEnded(turn, outcome)) SaveSoon(turn);
}

void Rebalance::EndFinishedTasks(const Turn& turn) {
  if (!fetcher_.EndFinishedTasks()) return;
  SaveSoon(turn);
  Advance(turn);
}

void Rebalance::OnControl(const Turn& turn, const ControlMoves& control) {
  if (control.paused) saved_.control.paused = *control.paused;
  if (control.bytes_per_second) saved_.control.bytes_per_second = *control.bytes_per_second;
  Save(turn);
}

// With the progress of `saved_`. That is in the order of the tasks, until the keyspaces change.
// Release 0.4 has fewer tasks where the cluster shrinks below N, so its progress goes by place, too.
void Rebalance::PlanTasks(const Turn& turn) {
  std::vector<MoveTask> planned = MoveTasksOf(turn.layouts, turn.self);
  const bool changed = turn.view()->layout.keyspaces_changed;
  if (!changed && saved_.progress.size() == planned.size()) {
    for (size_t i = 0; i < planned.size(); ++i) planned[i].progress = saved_.progress[i];
  } else {
    RestoreByPlace(saved_.progress, ProgressOfNewTasks(changed), planned);
  }
  std::vector<KeySpan> orphans;
  for (MoveTask& task : planned) {
    if (task.orphan) orphans.push_back(task.span);
    // A replica that stays has rows of its own, so it only compares.
    if (task.stays) task.progress.fetched = task.progress.mixed = true;
    // Release 0.4 may have called it done without a comparison.
    const bool begun = task.progress != MoveProgress{};
    if (task.shrinks && begun && task.progress.compared.empty() && turn.layouts.reads_other) {
      task.progress.mixed = true;
      task.progress.done = false;
    }
  }
  fetcher_.SetTasks(std::move(planned));
  orphans_ = KeySpans(std::move(orphans));
  orphans_until_.reset();
  if (changed && saved_.ready && !tasks().empty()) Save(turn);
}

// Every write to a keyspace that is created during the rebalance has a quorum of its new replicas. So a node
// that had all its rows still has, and need not take its sync back. But a lost store may have been in such a
// quorum.
MoveProgress Rebalance::ProgressOfNewTasks(bool keyspaces_changed) const {
  const bool had_all =
      keyspaces_changed && saved_.ready && std::ranges::all_of(saved_.progress, &MoveProgress::done);
  if (had_all && !replica_.refilling()) return {.fetched = true, .done = true};
  // A store that refills has to compare all its ranges, and has forgotten their places (FactsToFillAnew).
  return {.mixed = std::ranges::count(saved_.progress, MoveProgress{.mixed = true}) > 0};
}

void Rebalance::FollowKeyspaces(const Turn& turn) {
  NoteProgress(turn);
  PlanTasks(turn);
  Enter(ready() && !fetcher_.AllDone() ? FetchStage() : stage_);
  Advance(turn);
}

// No member confirms a new time while data moves, so `heard_of` soon stands still.
void Rebalance::AdoptOrphans(const Turn& turn) {
  if (orphans_.empty() || orphans_until_ == replica_.cuts().heard_of) return;
  orphans_until_ = replica_.cuts().heard_of;
  const Orphans* const earlier = replica_.row_cuts().orphans();
  std::vector<KeySpan> spans = orphans_.all();
  if (earlier != nullptr)
    std::ranges::move(orphans_.CutOutOf(earlier->spans.all()), std::back_inserter(spans));
  replica_.state().OnOrphansAdopted({KeySpans(std::move(spans)), *orphans_until_});
  Save(turn);
}

std::vector<KeySpan> Rebalance::IncomingSpans() const {
  std::vector<KeySpan> spans;
  for (const MoveTask& task : tasks()) {
    if (!task.stays) spans.push_back(task.span);
  }
  return spans;
}

// Once the keyspaces have changed, progress needs a place by which it finds its task again.
void Rebalance::NoteProgress(const Turn& turn) {
  if (tasks().empty()) return;
  saved_.progress.resize(tasks().size());
  for (size_t i = 0; i < tasks().size(); ++i) {
    MoveProgress& noted = saved_.progress[i] = tasks()[i].progress;
    if (turn.view()->layout.keyspaces_changed && noted.after.empty() && noted != MoveProgress{})
      noted.after = tasks()[i].span.begin;
  }
}

// All tasks are written each time, so the more there are, the less often.
void Rebalance::SaveSoon(const Turn& turn) {
  has_unsaved_progress_ = true;
  if (turn.now.steady >= save_at_) Save(turn);
}

void Rebalance::Save(const Turn& turn) {
  has_unsaved_progress_ = false;
  save_at_ = turn.now.steady + kSavePausePerTask * static_cast<int64_t>(tasks().size());
  NoteProgress(turn);
  turn.out.moves = EncodeMoveState(saved_);
  if (const Orphans* const orphans = replica_.row_cuts().orphans())
    turn.out.orphans = EncodeOrphans(*orphans);
}

}  // namespace gyre
