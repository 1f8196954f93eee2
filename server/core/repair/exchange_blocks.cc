// Anti-entropy, where a leaf that differs has more rows than a page: its blocks are compared first.
// storage/row_blocks.h says what a block is.
//
// In a partition that is written without a pause, hundreds of blocks differ only because a write is in
// flight. Listing each would cost a thousand rows or more. So unequal blocks are compared a second time, and
// only those that differ both times are listed. A block that was equal once needs no repair in this round,
// because both sides held the same rows then, and a round proves nothing about later writes.
#include <algorithm>
#include <utility>

#include "server/core/repair/exchange.h"

namespace gyre {

// Own blocks first, from the beginning of the first large leaf. False: none is to be asked for now.
bool Exchange::AskBlocks(const Turn& turn) {
  Work& work = *work_;
  const auto of_blocks = [](const auto& each) { return each.second.about == Question::About::kBlocks; };
  if (work.large.empty() || std::ranges::count_if(work.questions, of_blocks) >= kBlockQuestionsMax)
    return false;
  const BlockSpan next = std::move(work.large.front());
  work.large.pop_front();
  const OpId op =
      Pose(turn, {.about = Question::About::kBlocks, .span = {next.keys}, .differed = next.differed});
  turn.out.sum_reads.push_back({.asked_by = turn.self, .op = op, .edges = {next.keys.begin, next.keys.end}});
  return true;
}

void Exchange::BlocksRead(const Turn& turn, Question& question, gyre::SumsRead read) {
  const OpId op = read.request.op;
  const KeySpan& leaf = question.span.keys;
  // Its rows are compared then, as far as they can be read.
  if (read.sums.empty() || !read.sums.front()) {
    work_->unequal.PutBack(question.span, leaf.begin);
    return EndQuestion(turn, op);
  }
  question.edges = std::move(read.request.edges);
  if (question.edges.back() < leaf.end)
    work_->large.push_front({{question.edges.back(), leaf.end}, question.differed});
  peer::CompareSums asked = {.edges = question.edges};
  for (const std::optional<RowHash>& sum : read.sums) asked.sums.push_back(sum.value_or(RowHash{}));
  counters_.ranges_compared += asked.sums.size();
  for (const std::string& edge : asked.edges) counters_.hash_bytes += edge.size() + sizeof(RowHash);
  turn.Send(work_->task.peer, op, std::move(asked));
  NextQuestion(turn);
}

// A block that the peer could not sum counts as unequal.
void Exchange::BlocksReply(const Turn& turn, const Question& question, OpId op,
                           const peer::CompareSumsReply& reply) {
  // The peer has gone back to a version that saw no question in it, and found nothing unequal.
  if (!reply.knows_blocks) return Abandon(turn);
  const std::vector<std::string>& edges = question.edges;
  std::vector<KeySpan> to_look_again;
  for (const uint32_t index : reply.unequal) {
    if (size_t{index} + 1 >= edges.size()) return Abandon(turn);
    const KeySpan block = {edges[index], edges[index + 1]};
    if (question.differed.empty()) {
      to_look_again.push_back(block);
    } else if (question.differed.Meet(block.begin, block.end)) {  // a new row may have moved its edges
      work_->unequal.PutBack({.keys = block}, block.begin);
    }
  }
  // One question covers them all, with the equal blocks between them, so that it costs one round trip.
  if (!to_look_again.empty()) {
    const auto [first, last] = std::ranges::minmax(reply.unequal);
    work_->large.push_front({{edges[first], edges[last + 1]}, KeySpans(std::move(to_look_again))});
  }
  EndQuestion(turn, op);
}

}  // namespace gyre
