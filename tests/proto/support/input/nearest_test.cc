// Names that were meant.
#include "proto/support/input/nearest.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(Nearest, IsTheNameWithTheFewestEdits) {
  const std::string_view names[] = {"put", "get", "scan", "keyspace", "limits.siblings"};
  EXPECT_EQ(Nearest("gte", names), "get");  // swapped
  EXPECT_EQ(Nearest("sca", names), "scan");
  EXPECT_EQ(Nearest("keysapce", names), "keyspace");
  EXPECT_EQ(Nearest("limit.sibling", names), "limits.siblings");
  EXPECT_EQ(Nearest("pit", names), "put");
  EXPECT_EQ(Nearest("pt", names), "put");
  EXPECT_EQ(Nearest("foo", names), "");
  EXPECT_EQ(Nearest("x", names), "");
  EXPECT_EQ(Nearest("", names), "");
  EXPECT_EQ(Nearest(std::string(100, 'k'), names), "");
}

}  // namespace
}  // namespace gyre
