// Anti-entropy, where a leaf that differs has more rows than a page: its blocks are compared first.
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
  const KeySpan leaf = std::move(work.large.front());
  work.large.pop_front();
  const OpId op = Pose(turn, {.about = Question::About::kBlocks, .span = {leaf}});
  turn.out.sum_reads.push_back({.asked_by = turn.self, .op = op, .edges = {leaf.begin, leaf.end}});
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
  if (question.edges.back() < leaf.end) work_->large.push_front({question.edges.back(), leaf.end});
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
  for (const uint32_t index : reply.unequal) {
    if (size_t{index} + 1 >= edges.size()) return Abandon(turn);
    work_->unequal.PutBack({.keys = {edges[index], edges[index + 1]}}, edges[index]);
  }
  EndQuestion(turn, op);
}

}  // namespace gyre
