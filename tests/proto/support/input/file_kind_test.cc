// Files that are no UTF-8 text are named as what they are.
#include "proto/support/input/file_kind.h"

#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(FileKind, IsToldByTheFirstBytes) {
  EXPECT_EQ(WhyNoUtf8("\x1f\x8b\x08"), "is not text but compressed by gzip: unpack it first");
  EXPECT_EQ(WhyNoUtf8({"\xff\xfe[\0", 4}), "is UTF-16: save it as UTF-8");
  EXPECT_EQ(WhyNoUtf8({"[\0n\0", 4}), "is UTF-16: save it as UTF-8");
  EXPECT_EQ(WhyNoUtf8({"\xff\xfe\0\0", 4}), "is UTF-32: save it as UTF-8");
  for (const char* text : {"", "[", "[node]", "\xef\xbb\xbf[node]"}) EXPECT_EQ(WhyNoUtf8(text), "");
}

}  // namespace
}  // namespace gyre
