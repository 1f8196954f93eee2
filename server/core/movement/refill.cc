// Which pieces a new store fetches, from whom, and how far they are.
#include "server/core/movement/refill.h"

#include <algorithm>
#include <utility>

namespace gyre {

// A saved place is a row key, so it finds its task again although the keyspaces have changed.
void Refill::OnLayoutsChanged(const Turn& turn) {
  if (!state_ || view_ == turn.reads()) return;
  const std::shared_ptr<const View> before = std::exchange(view_, turn.reads());
  failed_.clear();
  look_at_ = Instant();
  // A node that has lost its store asks for a layout that changes nothing. The pages under way stay valid.
  if (before != nullptr && PlaceAlike(before->layout, view_->layout)) return;
  for (const auto& [task, run] : std::exchange(runs_, {})) streams_.End(run.stream);
  tasks_.clear();
  for (const KeyspaceSpec& keyspace : view_->layout.keyspaces) {
    for (const ReplicaRange& range : ranges_.Of(view_, keyspace)) AddTasks(turn, keyspace.id, range);
  }
  const auto begin_of = [](const MoveTask& task) -> const std::string& { return task.span.begin; };
  std::ranges::sort(tasks_, {}, begin_of);
  for (size_t i = 0; i < tasks_.size(); ++i) {
    std::vector<NodeId>& sources = tasks_[i].before;
    const size_t far =
        std::ranges::stable_partition(sources, [&](NodeId node) { return !turn.IsFar(node); }).size();
    tasks_[i].leaver = sources[i % (far < sources.size() ? sources.size() - far : far)];
  }
  for (const MoveProgress& saved : state_->progress) {
    const auto behind = std::ranges::upper_bound(tasks_, saved.after, {}, begin_of);
    if (behind != tasks_.begin() && saved.after < std::prev(behind)->span.end)
      std::prev(behind)->progress = saved;
  }
}

void Refill::AddTasks(const Turn& turn, uint32_t keyspace, const ReplicaRange& range) {
  MoveTask task = {.keyspace = keyspace};
  for (const MemberIndex member : range.members) task.before.push_back(view_->ring.members()[member].id);
  if (std::erase(task.before, turn.self) == 0 || task.before.empty()) return;
  constexpr uint64_t kPiece = uint64_t{1} << kPieceBits;
  uint64_t first = 0;
  do {
    for (const TokenRange& piece : CommonRanges(range, {Token{first - 1}, Token{first + kPiece - 1}})) {
      task.range = piece;
      task.span = SpansOf(keyspace, piece).front();
      tasks_.push_back(task);
    }
    first += kPiece;
  } while (first != 0);
}

// The one that is being streamed from stays, if it may. Zero: there is none now.
NodeId Refill::FirstSourceWith(const Turn& turn, size_t index, auto fits) const {
  const MoveTask& task = tasks_[index];
  const auto will_do = [&](NodeId node) {
    return IsAmong(task.before, node) && !failed_.contains({index, node}) && turn.Up(node) && fits(node);
  };
  if (running(index) && will_do(task.progress.source)) return task.progress.source;
  if (will_do(task.leaver)) return task.leaver;
  const auto other = std::ranges::find_if(task.before, will_do);
  return other == task.before.end() ? NodeId{} : *other;
}

// The old rows of a replica may be refused, unless it has the highest cut or the cut of all (merge_policy.h).
// The highest may lie in another region for as long as the link is down, so the cut of all will do within
// this one.
NodeId Refill::SourceOf(const Turn& turn, size_t index) const {
  const auto is_near_and_current = [&](NodeId node) {
    return turn.spans_regions() && !turn.IsFar(node) &&
           replica_.watermarks().CutOfPeer(node) >= replica_.cuts().forgotten;
  };
  if (const NodeId near = FirstSourceWith(turn, index, is_near_and_current)) return near;
  Timestamp highest;
  for (const NodeId node : tasks_[index].before) {
    if (!turn.layouts.GaveUp(node))
      highest = std::max(highest, replica_.watermarks().CutOfPeer(node).value_or(Timestamp()));
  }
  return FirstSourceWith(turn, index,
                         [&](NodeId node) { return replica_.watermarks().CutOfPeer(node) == highest; });
}

void Refill::Tick(const Turn& turn) {
  if (state_) AdvanceAll(turn);
  exchange_.SetStreamedTo(turn, streaming());
}

void Refill::AdvanceAll(const Turn& turn) {
  if (!replica_.refilling()) {
    for (const auto& [task, run] : std::exchange(runs_, {})) streams_.End(run.stream);
    tasks_.clear();
    state_.reset();
    look_at_.reset();
    return;
  }
  if (look_at_ && turn.now.steady >= *look_at_) {
    look_at_.reset();
    for (size_t i = 0; i < tasks_.size() && runs_.size() < Streams::kAtOnce; ++i) {
      if (tasks_[i].progress.done || running(i)) continue;
      if (const NodeId source = SourceOf(turn, i)) {
        tasks_[i].progress.source = source;
        runs_[i] = {};
      } else {
        look_at_ = turn.now.steady + kLookEvery;
      }
    }
  }
  for (auto run = runs_.begin(); run != runs_.end();) {
    if (Advance(turn, run->first, run->second)) {
      ++run;
    } else {
      run = runs_.erase(run);
      look_at_ = Instant();
    }
  }
}

// False: it has no source now.
bool Refill::Advance(const Turn& turn, size_t index, Run& run) {
  MoveTask& task = tasks_[index];
  const NodeId source = SourceOf(turn, index);
  if (source != task.progress.source) streams_.End(std::exchange(run.stream, 0));
  if (!source) return false;
  task.progress.source = source;
  if (run.stream == 0 && turn.now.steady >= run.next_at) {
    run.stream = streams_.Begin(source, std::max(task.span.begin, task.progress.after), task.span.end);
  }
  streams_.AskMore(turn, run.stream, /*cut=*/Timestamp());
  return true;
}

std::optional<Instant> Refill::next_deadline() const {
  std::optional<Instant> next = look_at_;
  for (const auto& [task, run] : runs_)
    next = Earlier(next, run.stream == 0 ? run.next_at : streams_.next_ask(run.stream));
  return next;
}

void Refill::StreamMoved(const Turn& turn, const Streams::News& news) {
  using Kind = Streams::News::Kind;
  const auto found =
      std::ranges::find_if(runs_, [&](const auto& each) { return each.second.stream == news.id; });
  if (found == runs_.end()) return;
  MoveTask& task = tasks_[found->first];
  Run& run = found->second;
  if (news.failed()) {
    run.stream = 0;
    run.next_at = turn.now.steady + (news.kind == Kind::kFailed ? kRetryAfter : Duration());
    if (news.kind == Kind::kNoRoom) return;
    if (news.kind == Kind::kFailed && ++run.failures < kFailuresMax) return;
    run.failures = 0;
    failed_.insert({found->first, task.progress.source});
    return;
  }
  run.failures = 0;
  task.progress.keys += news.keys;
  task.progress.bytes += news.bytes;
  task.progress.after = std::max({task.span.begin, task.progress.after, news.after});
  if (news.kind == Kind::kComplete) {
    task.progress.done = true;
    runs_.erase(found);
    failed_.clear();  // what held a source up may have passed
    look_at_ = Instant();
  }
  Persist(turn);
}

// All places are written each time, so the more there are, the less often.
void Refill::Persist(const Turn& turn) {
  if (turn.now.steady < persist_at_) return;
  persist_at_ = turn.now.steady + Duration(50 * static_cast<int64_t>(tasks_.size()));
  state_->progress.clear();
  for (const MoveTask& task : tasks_) {
    if (!task.progress.after.empty()) state_->progress.push_back(task.progress);
  }
  turn.out.refill = EncodeMoveState(*state_);
}

}  // namespace gyre
