// How evenly keys spread over nodes with random tokens.
#include <algorithm>
#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "tests/ring/rings.h"

namespace gyre {
namespace {

constexpr size_t kDrawnKeys = 100000;
constexpr size_t kTokens[] = {128, 150, 256, 1000};
constexpr size_t kNodes[] = {2, 4, 10, 50};

// The keys that the fullest node owns, relative to an even share.
double MaxToAverage(size_t nodes, size_t tokens, const std::vector<Token>& keys) {
  const Ring ring = RingOf(HashedNodes(nodes, tokens));
  std::vector<size_t> loads(nodes);
  for (const Token key : keys) ++loads[ring.Preferences(key).front()];
  const size_t most = *std::ranges::max_element(loads);
  return static_cast<double>(most * nodes) / static_cast<double>(keys.size());
}

TEST(Load, TightensWithTokens) {
  std::vector<Token> keys;
  for (const std::string& key : Keys(kDrawnKeys)) keys.push_back(TokenOf(key));
  for (const size_t tokens : kTokens) {
    for (const size_t nodes : kNodes) {
      EXPECT_LT(MaxToAverage(nodes, tokens, keys), tokens >= 1000 ? 1.15 : 1.35)
          << tokens << " tokens, " << nodes << " nodes";
    }
  }
}

}  // namespace
}  // namespace gyre
