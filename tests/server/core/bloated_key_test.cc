// A key to whose vector 0.4 has added thousands of actors can be read and replaced.
#include <gtest/gtest.h>

#include "storage/format/context_codec.h"
#include "tests/server/core/driven_node.h"

namespace gyre {
namespace {

using BloatedKey = NodeTest;

TEST_F(BloatedKey, ItsContextReplacesAllItsValues) {
  Record record;
  ApplyPut(record, {.dot = {{kC.value, 0}, Timestamp(1)}, .value = "the oldest sibling"}, nullptr);
  for (uint32_t i = 0; i < 5000; ++i) record.seen.Add({{kB.value, i}, Timestamp(2 + i)});
  ASSERT_GT(EncodeContext({.seen = record.seen}, kDefault, "cart").size(), kContextBytesMax);
  const RecordBytes bytes = disk[RowKeyOf("cart")] =
      std::make_shared<const std::string>(EncodeRecord(record));

  Call(GetCall{.key = "cart"});
  AnswerFirst(peer::FetchReply{.record = bytes});
  std::string context = std::get<GetResult>(Reply().result).context;
  for (const char* const value : {"milk", "tea"}) {
    ASSERT_LT(context.size(), 5000u);
    context = Put({.key = "cart", .value = value, .context = context});
    ASSERT_EQ(OnDisk("cart").versions.size(), 1u);
    EXPECT_EQ(OnDisk("cart").versions[0].value, value);
  }
}

}  // namespace
}  // namespace gyre
