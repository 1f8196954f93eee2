// Spans that sources cannot read, and what they have in common.
#include "server/core/repair/exchange/unread_spans.h"

#include <algorithm>
#include <utility>

namespace gyre {
namespace {

std::vector<KeySpan> CommonSpans(const std::vector<KeySpan>& left, const std::vector<KeySpan>& right) {
  std::vector<KeySpan> common;
  for (auto a = left.begin(), b = right.begin(); a != left.end() && b != right.end();) {
    KeySpan both = {std::max(a->begin, b->begin), std::min(a->end, b->end)};
    if (both.begin < both.end) common.push_back(std::move(both));
    ++(a->end < b->end ? a : b);
  }
  return common;
}

}  // namespace

void UnreadSpans::Note(const Range& range, NodeId source, std::vector<KeySpan> unread) {
  std::ranges::sort(unread, {}, &KeySpan::begin);
  std::vector<KeySpan> joined;
  for (KeySpan& span : unread) {
    if (joined.empty() || joined.back().end < span.begin) {
      joined.push_back(std::move(span));
    } else if (joined.back().end < span.end) {
      joined.back().end = std::move(span.end);
    }
  }
  unread_[range][source] = std::move(joined);
}

void UnreadSpans::Forget(NodeId source) {
  for (auto& [range, sources] : unread_) sources.erase(source);
}

bool UnreadSpans::Covered(const Range& range) const {
  const auto sources = unread_.find(range);
  if (sources == unread_.end() || sources->second.empty()) return false;
  std::vector<KeySpan> missing = sources->second.begin()->second;
  for (const auto& [source, unread] : sources->second) missing = CommonSpans(missing, unread);
  return missing.empty();
}

std::vector<NodeId> UnreadSpans::Damaged(const Range& range) const {
  std::vector<NodeId> damaged;
  const auto sources = unread_.find(range);
  if (sources == unread_.end()) return damaged;
  for (const auto& [source, unread] : sources->second) {
    if (!unread.empty()) damaged.push_back(source);
  }
  return damaged;
}

}  // namespace gyre
