// A partition is exactly the keys that begin with its name: else a range would miss some, or hold strangers.
#include "ring/partition.h"

#include <gtest/gtest.h>
#include <vector>

namespace gyre {
namespace {

TEST(PartitionRule, MakesOnePrefixOfEachPartition) {
  std::vector<std::string> keys = {""};  // all of up to seven letters of two
  for (size_t i = 0; keys[i].size() < 7; ++i) keys.insert(keys.end(), {keys[i] + "a", keys[i] + "b"});
  for (const PartitionRule& rule :
       std::vector<PartitionRule>{{"a"}, {"aa"}, {"aba"}, {.bytes = 1}, {.bytes = 3}}) {
    for (const std::string& key : keys) {
      const std::string_view name = rule.PartitionOf(key);
      ASSERT_EQ(name.empty(), key.size() < rule.bytes || key.find(rule.until) == std::string::npos) << key;
      if (name.empty()) continue;
      for (const std::string& other : keys)
        ASSERT_EQ(rule.TokenOf(other) == rule.TokenOf(key), other.starts_with(name)) << key << " " << other;
    }
  }
}

}  // namespace
}  // namespace gyre
