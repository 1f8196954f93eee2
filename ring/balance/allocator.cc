// The `hashed` allocator.
#include "ring/balance/allocator.h"

#include <algorithm>
#include <cassert>
#include <string>

#include "ring/ring.h"

namespace gyre {

size_t TokensOfWeight(uint32_t weight, size_t per_weight) {
  return std::min(size_t{weight} * per_weight, Ring::kTokensPerMemberMax);
}

std::vector<Token> HashedTokens(NodeId node, size_t count) {
  assert(node);
  assert(count <= Ring::kTokensPerMemberMax);
  const std::string prefix = ToString(node) + '#';
  std::vector<Token> tokens;
  tokens.reserve(count);
  for (size_t i = 0; i < count; ++i) tokens.push_back(TokenOf(prefix + std::to_string(i)));
  std::ranges::sort(tokens);
  tokens.erase(std::ranges::unique(tokens).begin(), tokens.end());
  return tokens;
}

}  // namespace gyre
