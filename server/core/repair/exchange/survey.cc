// Compares the sums of many ranges side by side.
#include "server/core/repair/exchange/survey.h"

#include <algorithm>
#include <utility>

#include "server/core/repair/exchange/slices.h"

namespace gyre {

RangeSurvey::RangeSurvey(const Turn& turn, std::vector<Range> ranges, OpSequence& ids)
    : ids_(ids), ranges_(std::move(ranges)), differences_(ranges_.size()) {
  for (size_t i = 0; i < ranges_.size(); ++i) waiting_[ranges_[i].peer].push_back({i, ranges_[i].whole});
  Ask(turn);
}

void RangeSurvey::Ask(const Turn& turn) {
  for (auto& [node, parts] : waiting_) {
    const auto is_read = [](const auto& each) { return !each.second.sent; };
    if (questions_.size() == kPeersAtOnce || std::ranges::count_if(questions_, is_read) == kReadsAtOnce)
      break;
    const auto peer_of = [](const auto& each) { return each.second.peer; };
    if (parts.empty() || std::ranges::count(questions_, node, peer_of) > 0) continue;
    Question question = {.peer = node, .asked_at = turn.now.steady, .check_at = turn.now.steady + kPatience};
    SumRequest request = {.asked_by = turn.self, .op = ids_.Next()};
    for (; !parts.empty() && request.slices.size() < peer::CompareSums::kSlicesMax; parts.pop_front()) {
      if (!IsOpen(parts.front().range)) continue;
      question.parts.push_back(parts.front());
      request.slices.push_back(parts.front().slice);
    }
    if (question.parts.empty()) continue;
    questions_.emplace(request.op, std::move(question));
    turn.out.sum_reads.push_back(std::move(request));
  }
  if (!done()) return;
  std::erase_if(suspects_, [&](const Part& part) { return !IsOpen(part.range); });
  if (!suspects_.empty()) look_at_ = turn.now.steady + kSecondLook;
}

size_t RangeSurvey::SumsRead(const Turn& turn, const gyre::SumsRead& read) {
  const OpId op = read.request.op;
  Question& question = questions_.at(op);
  const std::vector<Part> parts = std::exchange(question.parts, {});
  peer::CompareSums asked;
  for (size_t i = 0; i < parts.size(); ++i) {
    const std::optional<RowHash>& sum = read.sums[i];
    if (!sum) {
      LeaveWhole(parts[i].range);
      continue;
    }
    question.parts.push_back(parts[i]);
    asked.slices.push_back(parts[i].slice);
    asked.sums.push_back(*sum);
  }
  if (question.parts.empty()) {
    questions_.erase(op);
    Ask(turn);
    return 0;
  }
  question.sent = true;
  question.asked_at = turn.now.steady;
  question.check_at = turn.now.steady + kPatience;
  turn.Send(question.peer, op, std::move(asked));
  Ask(turn);
  return question.parts.size();
}

void RangeSurvey::SumsReply(const Turn& turn, NodeId from, OpId op, const peer::CompareSumsReply& reply) {
  const Question& question = questions_.at(op);
  if (question.peer != from || !question.sent) return;
  const auto is_nonsense = [&](uint32_t place) { return place >= question.parts.size(); };
  if (reply.streamed_to || std::ranges::any_of(reply.unequal, is_nonsense)) return PeerLost(turn, from);
  if (YieldsToHints(turn, from, reply)) return PeerLost(turn, from);
  for (const Part& part : question.parts) ranges_[part.range].peer_fills |= reply.filling;
  for (const uint32_t place : reply.unequal) {
    if (reply.in_doubt || reply.filling) LeaveWhole(question.parts[place].range);
    Differs(question.parts[place]);
  }
  questions_.erase(op);
  Ask(turn);
}

void RangeSurvey::Differs(const Part& part) {
  Range& range = ranges_[part.range];
  if (!IsOpen(part.range)) return;
  if (looks_again_) {
    range.unequal.push_back(part.slice);
    range.looked_twice = true;
  } else if (!range.descends || ++differences_[part.range] > kDifferencesMax) {
    LeaveWhole(part.range);
  } else if (IsLeaf(part.slice)) {
    suspects_.push_back(part);
  } else {
    // In front of the others, so that only a few ranges are split at a time.
    for (const peer::Slice& slice : PartsOf(part.slice)) waiting_[range.peer].push_front({part.range, slice});
  }
}

void RangeSurvey::LeaveWhole(size_t range) {
  differences_[range] = kDifferencesMax + 1;
  ranges_[range].unequal = {ranges_[range].whole};
  ranges_[range].looked_twice = false;
}

// The ranges that were found equal before stay so.
void RangeSurvey::Fail(NodeId node) {
  const auto fail = [&](const auto& parts) {
    for (const Part& part : parts) {
      if (ranges_[part.range].peer != node) continue;
      LeaveWhole(part.range);
      ranges_[part.range].failed = true;
    }
  };
  fail(waiting_[node]);
  fail(suspects_);
  for (const auto& [op, question] : questions_) fail(question.parts);
  std::erase_if(questions_, [&](const auto& each) { return each.second.peer == node; });
}

void RangeSurvey::PeerLost(const Turn& turn, NodeId node) {
  Fail(node);
  Ask(turn);
}

void RangeSurvey::Tick(const Turn& turn) {
  if (look_at_ && turn.now.steady >= *look_at_) {
    look_at_.reset();
    looks_again_ = true;
    for (const Part& part : std::exchange(suspects_, {})) waiting_[ranges_[part.range].peer].push_back(part);
    return Ask(turn);
  }
  std::vector<NodeId> silent;
  for (auto& [op, question] : questions_) {
    if (turn.now.steady < question.check_at) continue;
    question.check_at = turn.now.steady + Links::kProbeEvery;
    if (!question.sent || turn.IsLost(question.peer, question.asked_at)) silent.push_back(question.peer);
  }
  for (const NodeId node : silent) PeerLost(turn, node);
}

std::optional<Instant> RangeSurvey::next_deadline() const {
  std::optional<Instant> next = look_at_;
  for (const auto& [op, question] : questions_) next = Earlier(next, question.check_at);
  return next;
}

}  // namespace gyre
