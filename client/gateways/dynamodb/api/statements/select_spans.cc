// Intersects and joins the spans that Query would read.
#include "client/gateways/dynamodb/api/statements/select_spans.h"

#include <algorithm>
#include <utility>

namespace gyre::dynamodb {
namespace {

bool EndsEarlier(const PartitionSpan& span, const PartitionSpan& other) {
  return !span.to.empty() && (other.to.empty() || span.to < other.to);
}

void IntersectSpan(PartitionSpan& span, const PartitionSpan& other) {
  if (other.from > span.from) span.from = other.from;
  if (EndsEarlier(other, span)) span.to = other.to;
}

// `day < 5 OR day = 3` must return the item of day 3 once.
std::vector<PartitionSpan> WithoutOverlaps(std::vector<PartitionSpan> spans) {
  std::erase_if(spans, IsEmptySpan);
  std::ranges::sort(spans, {}, &PartitionSpan::from);
  std::vector<PartitionSpan> joined;
  for (PartitionSpan& span : spans) {
    if (joined.empty() || (!joined.back().to.empty() && joined.back().to <= span.from)) {
      joined.push_back(std::move(span));
    } else if (EndsEarlier(joined.back(), span)) {
      joined.back().to = std::move(span.to);
    }
  }
  return joined;
}

}  // namespace

std::vector<PartitionSpan> SpansOfPlan(const Table& table, const Index* index, const KeyPlan& plan,
                                       const SelectCursor& cursor) {
  const auto span_of = [&](const Condition& key_condition, const std::optional<Item>& after = {}) {
    return SpanOfQuery(table, index, key_condition, after, plan.reverse);
  };
  std::vector<PartitionSpan> all;
  for (const KeyPlan::Partition& partition : plan.partitions) {
    std::vector<PartitionSpan> spans(partition.ranges.size(), span_of(partition.whole));
    for (size_t i = 0; i < spans.size(); ++i) {
      for (const Condition& key_condition : partition.ranges[i])
        IntersectSpan(spans[i], span_of(key_condition));
    }
    spans = WithoutOverlaps(std::move(spans));
    if (plan.reverse) std::ranges::reverse(spans);
    for (PartitionSpan& span : spans) {
      if (cursor.after && all.size() == cursor.range)
        IntersectSpan(span, span_of(partition.whole, cursor.after));
      all.push_back(std::move(span));
    }
  }
  return all;
}

std::optional<std::string> OnlyRowIn(const Table& table, const Index* index, const PartitionSpan& span) {
  if (index != nullptr) return std::nullopt;
  if (table.keys.sort.empty()) return span.prefix;
  return span.to == span.from + '\0' ? std::optional(span.from) : std::nullopt;
}

}  // namespace gyre::dynamodb
