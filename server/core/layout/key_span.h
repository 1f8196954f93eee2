// Ranges of tokens as what they are on disk: spans of row keys.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/token_range.h"
#include "storage/format/row_key.h"

namespace gyre {

// The row keys from `begin` on that are below `end`.
struct KeySpan {
  std::string begin;
  std::string end;
  bool operator==(const KeySpan&) const = default;
};

// One span, or two where the range wraps.
inline std::vector<KeySpan> SpansOf(uint32_t keyspace, const TokenRange& range) {
  const auto span = [&](uint64_t first, uint64_t last) {
    return KeySpan{RowKeyFloor(keyspace, first), RowKeyCeiling(keyspace, last)};
  };
  const uint64_t first = range.begin.value + 1;  // the last token is before the first
  if (first <= range.end.value) return {span(first, range.end.value)};
  return {span(0, range.end.value), span(first, kLastToken.value)};
}

// Disjoint spans, to be asked whether they hold a row.
class KeySpans {
 public:
  KeySpans() = default;
  explicit KeySpans(std::vector<KeySpan> spans) : spans_(std::move(spans)) {
    std::ranges::sort(spans_, {}, &KeySpan::begin);
  }
  bool empty() const { return spans_.empty(); }
  const std::vector<KeySpan>& all() const { return spans_; }
  // The parts of `spans` that lie in none of these.
  std::vector<KeySpan> CutOutOf(const std::vector<KeySpan>& spans) const {
    std::vector<KeySpan> rest;
    for (KeySpan span : spans) {
      auto hole = std::ranges::upper_bound(spans_, span.begin, {}, &KeySpan::end);
      for (; hole != spans_.end() && hole->begin < span.end; ++hole) {
        if (span.begin < hole->begin) rest.push_back({span.begin, hole->begin});
        span.begin = hole->end;
      }
      if (span.begin < span.end) rest.push_back(std::move(span));
    }
    return rest;
  }
  bool Contain(std::string_view row_key) const {
    const auto next = std::ranges::upper_bound(spans_, row_key, {},
                                               [](const KeySpan& s) { return std::string_view(s.begin); });
    return next != spans_.begin() && row_key < std::prev(next)->end;
  }
  // One of them has all row keys from `begin` on that are below `end`.
  bool Cover(std::string_view begin, std::string_view end) const {
    const auto next = std::ranges::upper_bound(spans_, begin, {},
                                               [](const KeySpan& s) { return std::string_view(s.begin); });
    return next != spans_.begin() && end <= std::prev(next)->end;
  }
  // Any row key from `begin` on that is below `end`.
  bool Meet(std::string_view begin, std::string_view end) const {
    return std::ranges::any_of(spans_, [&](const KeySpan& s) { return s.begin < end && begin < s.end; });
  }

 private:
  std::vector<KeySpan> spans_;
};

}  // namespace gyre
