// Anti-entropy, where a leaf that differs has more rows than a page: its blocks are compared first.
// storage/merkle/row_blocks.h says what a block is.
//
// In a partition that is written without a pause, hundreds of blocks differ only because a write is in
// flight. Listing each would cost a thousand rows or more. So unequal blocks are compared a second time, and
// only those that differ both times are listed. A block that was equal once needs no repair in this round,
// because both sides held the same rows then, and a round proves nothing about later writes.
#include <algorithm>
#include <utility>

#include "server/core/repair/exchange/comparison.h"

namespace gyre {

// Own blocks first, from the beginning of the first large leaf. False: none is to be asked for now.
bool RangeComparison::AskBlocks(const Turn& turn) {
  const auto of_blocks = [](const auto& each) { return each.second.about == Request::About::kBlocks; };
  if (large_.empty() || std::ranges::count_if(requests_, of_blocks) >= kBlockRequestsMax) return false;
  const BlockSpan next = std::move(large_.front());
  large_.pop_front();
  const OpId op =
      Open(turn, {.about = Request::About::kBlocks, .span = {next.keys}, .differed = next.differed});
  turn.out.sum_reads.push_back({.asked_by = turn.self, .op = op, .edges = {next.keys.begin, next.keys.end}});
  return true;
}

void RangeComparison::BlocksRead(const Turn& turn, Request& request, gyre::SumsRead read) {
  const OpId op = read.request.op;
  const KeySpan& leaf = request.span.keys;
  // Its rows are compared then, as far as they can be read.
  if (read.sums.empty() || !read.sums.front()) {
    unequal_.PutBack(request.span, leaf.begin);
    return Close(turn, op);
  }
  request.edges = std::move(read.request.edges);
  if (request.edges.back() < leaf.end)
    large_.push_front({{request.edges.back(), leaf.end}, request.differed});
  peer::CompareSums asked = {.edges = request.edges};
  for (const std::optional<RowHash>& sum : read.sums) asked.sums.push_back(sum.value_or(RowHash{}));
  parts_.counters.ranges_compared += asked.sums.size();
  for (const std::string& edge : asked.edges) parts_.counters.hash_bytes += edge.size() + sizeof(RowHash);
  turn.Send(task_.peer, op, std::move(asked));
  Continue(turn);
}

// A block that the peer could not sum counts as unequal.
void RangeComparison::BlocksReply(const Turn& turn, const Request& request, OpId op,
                                  const peer::CompareSumsReply& reply) {
  const std::vector<std::string>& edges = request.edges;
  std::vector<KeySpan> to_look_again;
  for (const uint32_t index : reply.unequal) {
    if (size_t{index} + 1 >= edges.size()) return Abandon();
    const KeySpan block = {edges[index], edges[index + 1]};
    if (request.differed.empty()) {
      to_look_again.push_back(block);
    } else if (request.differed.Meet(block.begin, block.end)) {  // a new row may have moved its edges
      unequal_.PutBack({.keys = block}, block.begin);
    }
  }
  // One request covers them all, with the equal blocks between them, so that it costs one round trip.
  if (!to_look_again.empty()) {
    const auto [first, last] = std::ranges::minmax(reply.unequal);
    large_.push_front({{edges[first], edges[last + 1]}, KeySpans(std::move(to_look_again))});
  }
  Close(turn, op);
}

}  // namespace gyre
