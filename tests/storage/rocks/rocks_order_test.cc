// The order of keys is that of bytes.
#include "storage/rocks/rocks_order.h"

#include <gtest/gtest.h>
#include <random>
#include <string>

namespace gyre {
namespace {

int Sign(int value) { return (value > 0) - (value < 0); }

// Few different bytes, so that many keys share a begin or are one; high ones, which are no small numbers.
std::string AnyKey(std::mt19937& random) {
  std::string key(random() % 20, '\0');
  for (char& byte : key) byte = "\x00\x01\x7f\x80\xff"[random() % 5];
  return key;
}

TEST(KeyOrder, IsThatOfBytes) {
  std::mt19937 random(1);
  const rocksdb::Comparator& bytewise = *rocksdb::BytewiseComparator();
  for (int i = 0; i < 100'000; ++i) {
    const std::string a = AnyKey(random);
    const std::string b = random() % 4 == 0 ? a : a.substr(0, random() % (a.size() + 1)) + AnyKey(random);
    ASSERT_EQ(Sign(KeyOrder()->Compare(a, b)), Sign(bytewise.Compare(a, b)))
        << testing::PrintToString(a) << " and " << testing::PrintToString(b);
    ASSERT_EQ(KeyOrder()->Equal(a, b), a == b);
  }
}

// Or a store of an earlier version would not open.
TEST(KeyOrder, HasTheNameThatIsOnDisk) {
  EXPECT_STREQ(KeyOrder()->Name(), rocksdb::BytewiseComparator()->Name());
}

}  // namespace
}  // namespace gyre
