// Counts what must be changed to make one name of another.
#include "proto/support/input/nearest.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace gyre {
namespace {

// Characters changed, added, removed, or swapped with their neighbour.
size_t EditDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> before(b.size() + 1);  // the row of a[i - 2]
  std::vector<size_t> above(b.size() + 1);
  std::vector<size_t> row(b.size() + 1);
  for (size_t j = 0; j <= b.size(); ++j) row[j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    std::swap(before, above);
    std::swap(above, row);
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        row[j] = std::min(row[j], before[j - 2] + 1);
    }
  }
  return row[b.size()];
}

}  // namespace

std::string_view Nearest(std::string_view typed, std::span<const std::string_view> names) {
  constexpr size_t kNameBytesMax = 64;  // bounds the time it takes
  constexpr size_t kEditsMax = 3;
  if (typed.size() > kNameBytesMax) return "";
  std::string_view best;
  size_t best_edits = std::min(kEditsMax, (typed.size() + 1) / 3) + 1;
  for (const std::string_view name : names) {
    const size_t edits = EditDistance(typed, name);
    if (edits >= best_edits) continue;
    best = name;
    best_edits = edits;
  }
  return best;
}

}  // namespace gyre
