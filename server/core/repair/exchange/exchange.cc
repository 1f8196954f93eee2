// Which comparison is next, and who gets its result.
#include "server/core/repair/exchange/exchange.h"

#include <cassert>

namespace gyre {

void Exchange::RepairNow(const Turn& turn, const gyre::RepairNow& request) {
  if (!request.range) {
    Wake(turn);
    return operators_.AwaitRound(turn, request);
  }
  if (!operators_.AdmitsRange(turn, request)) return;
  operators_.AddRange(request, ids_.Next(), rounds_.Shared(turn));
  BeginNext(turn);
}

void Exchange::Ask(const Turn& turn, const RepairTask& task) {
  assert(task.on_demand());
  if (turn.spans_regions()) {
    quick_.Add({task, {.unequal = {{task.keyspace, task.range.begin, task.range.end}}}});
    return AdvanceQuick(turn);
  }
  demanded_.push_back(task);
  BeginNext(turn);
}

void Exchange::Cancel(bool give_only) {
  quick_.Cancel(give_only);
  std::erase_if(demanded_, [&](const RepairTask& task) { return task.give_only == give_only; });
}

void Exchange::OnReplicasChanged(const Turn& turn) {
  comparison_.reset();
  demanded_.clear();
  quick_.Clear();
  damaged_ = {};
  refill_.LayoutsChanged();
  if (rounds_.LayoutsChanged(turn)) operators_.RoundCutShort();
  if (!operators_.has_ranges()) return;
  operators_.PlanAgain(rounds_.Shared(turn));
  BeginNext(turn);
}

void Exchange::SetStreamedTo(const Turn& turn, bool streamed_to) {
  if (rounds_.streamed_to() == streamed_to) return;
  rounds_.SetStreamedTo(streamed_to);
  if (!streamed_to) return Wake(turn);
  if (comparison_ && !comparison_->task().on_demand()) comparison_->Abandon();
  NoticeEnds(turn);
}

void Exchange::Tick(const Turn& turn) {
  EndWaits(turn);
  if (RangeSurvey* const survey = rounds_.survey()) survey->Tick(turn);
  if (comparison_) comparison_->Tick(turn);
  quick_.ForEach([&](RangeComparison& each) { each.Tick(turn); });
  NoticeEnds(turn);
  if (!rounds_.BeginIfDue(turn, ids_)) return;
  operators_.RoundBegun();
  NoticeEnds(turn);
}

std::optional<Instant> Exchange::next_deadline() const {
  return Earlier(Earlier(rounds_.survey_deadline(), quick_.next_deadline()),
                 comparison_ ? comparison_->next_deadline() : rounds_.next_round_at());
}

RangeComparison* Exchange::ComparisonOf(OpId op) {
  return comparison_ && comparison_->Owns(op) ? &*comparison_ : quick_.Find(op);
}

void Exchange::SumsRead(const Turn& turn, gyre::SumsRead read) {
  if (RangeSurvey* const survey = rounds_.survey(); survey != nullptr && survey->Owns(read.request.op)) {
    counters_.CountSlices(survey->SumsRead(turn, read));
  } else if (RangeComparison* const comparison = ComparisonOf(read.request.op)) {
    comparison->SumsRead(turn, std::move(read));
  }
  NoticeEnds(turn);
}

void Exchange::SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply) {
  if (RangeSurvey* const survey = rounds_.survey(); survey != nullptr && survey->Owns(op)) {
    survey->SumsReply(turn, from, op, reply);
  } else if (RangeComparison* const comparison = ComparisonOf(op)) {
    comparison->SumsReply(turn, from, op, reply);
  }
  NoticeEnds(turn);
}

void Exchange::OnPageRead(const Turn& turn, OpId op, peer::FetchPageReply& page) {
  if (RangeComparison* const comparison = ComparisonOf(op)) comparison->PageRead(turn, op, std::move(page));
  NoticeEnds(turn);
}

void Exchange::RowsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareRowsReply& reply) {
  if (RangeComparison* const comparison = ComparisonOf(op)) comparison->RowsReply(turn, from, op, reply);
  NoticeEnds(turn);
}

void Exchange::OnStoreReply(const Turn& turn, NodeId from, OpId op, const peer::StoreReply& reply) {
  if (RangeComparison* const comparison = ComparisonOf(op)) comparison->StoreReply(turn, from, op, reply);
  NoticeEnds(turn);
}

void Exchange::OnPeerLost(const Turn& turn, NodeId node) {
  damaged_.PeerLost(node);
  quick_.ForEach([&](RangeComparison& each) {
    if (each.task().peer == node) each.Abandon();
  });
  if (comparison_ && comparison_->task().peer == node) comparison_->Abandon();
  NoticeEnds(turn);
  if (RangeSurvey* const survey = rounds_.survey()) survey->PeerLost(turn, node);
  NoticeEnds(turn);
}

void Exchange::AnswerRows(const Turn& turn, gyre::PageRead read) {
  const bool busy = rounds_.streamed_to() || (!read.request.asked.quick && comparison_ &&
                                              comparison_->Excludes(turn, read.request.asked_by));
  responder_.AnswerRows(turn, std::move(read), busy);
}

// Goes on if the survey or the comparison has just ended.
void Exchange::NoticeEnds(const Turn& turn) {
  if (rounds_.EndSurveyIfDone()) SurveyEnded(turn);
  AdvanceQuick(turn);
  if (!comparison_ || comparison_->result() == nullptr) return;
  Report(turn, comparison_->task(), *comparison_->result());
  comparison_.reset();
  BeginNext(turn);
}

// A refill expects large differences, so a quick attempt would be wasted.
void Exchange::SurveyEnded(const Turn& turn) {
  if (turn.spans_regions() && !replica_.refilling()) {
    while (std::optional<RangeSurvey::Range> range = rounds_.TakeNext(turn))
      quick_.Add({TaskOf(*range), *std::move(range)});
  }
  BeginNext(turn);
}

void Exchange::AdvanceQuick(const Turn& turn) {
  if (quick_.empty()) return;
  std::vector<QuickComparisons::Ended> ended = quick_.Advance(turn);
  for (auto& [job, result] : ended) {
    if (!result.too_large) {
      Report(turn, job.task, result);
    } else if (job.task.on_demand()) {
      demanded_.push_back(job.task);
    } else {
      rounds_.PutBack(std::move(job.range));
    }
  }
  if (!ended.empty()) BeginNext(turn);
}

void Exchange::Report(const Turn& turn, const RepairTask& task, const RepairResult& result) {
  if (!task.on_demand()) return rounds_.Compared(turn, task, result);
  const bool confirmed = !result.abandoned && result.confirmed;
  const bool unreadable = confirmed && result.skipped && !damaged_.CanDoWithout(task, result.unread);
  if (task.for_operator()) return operators_.PartEnded(task.id, confirmed && !unreadable);
  outcomes_.push_back({task.id, confirmed && !unreadable, unreadable});
}

void Exchange::BeginNext(const Turn& turn) {
  if (comparison_) return;
  while (!demanded_.empty()) {
    const RepairTask task = demanded_.front();
    demanded_.pop_front();
    if (turn.Up(task.peer)) return BeginWhole(turn, task);
    outcomes_.push_back({.id = task.id, .ok = false});
  }
  const bool operator_first = !std::exchange(operator_was_last_, false);
  if (operator_first && BeginForOperator(turn)) return;
  if (!BeginForRound(turn) && !operator_first) BeginForOperator(turn);
}

bool Exchange::BeginForOperator(const Turn& turn) {
  const std::optional<RepairTask> part = operators_.NextPart(turn);
  if (!part) return false;
  operator_was_last_ = true;
  BeginWhole(turn, *part);
  return true;
}

// Ends the round if it has no range left.
bool Exchange::BeginForRound(const Turn& turn) {
  if (!rounds_.compares() || quick_.works_for_round()) return false;
  std::optional<RangeSurvey::Range> range = rounds_.TakeNext(turn);
  if (!range) {
    ++counters_.rounds;
    rounds_.End(turn, /*again_soon=*/operators_.RoundEnded(turn, rounds_.unequal() == 0));
    return false;
  }
  const RepairTask task = TaskOf(*range);
  comparison_.emplace(turn, parts(), task,
                      RangeComparison::Start{.slices = std::move(range->unequal),
                                             .looked_twice = range->looked_twice,
                                             .peer_fills = range->peer_fills,
                                             .expects_differences = rounds_.ExpectsDifferences(task)});
  return true;
}

void Exchange::BeginWhole(const Turn& turn, const RepairTask& task) {
  comparison_.emplace(turn, parts(), task,
                      RangeComparison::Start{.slices = {{task.keyspace, task.range.begin, task.range.end}}});
}

}  // namespace gyre
