// Asserts are on in every build, also in one whose libraries need NDEBUG.
#include <cassert>
#include <gtest/gtest.h>

namespace gyre {
namespace {

TEST(Asserts, AreEvaluated) {
  bool evaluated = false;
  [[maybe_unused]] const auto evaluate = [&] { return evaluated = true; };
  assert(evaluate());
  EXPECT_TRUE(evaluated);
}

}  // namespace
}  // namespace gyre
