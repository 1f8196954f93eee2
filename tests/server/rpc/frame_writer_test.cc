// A frame that is written by hand is the one that protobuf would make.
#include "server/rpc/peer/frame_writer.h"

#include <gtest/gtest.h>
#include <random>

#include "server/rpc/base/parse.h"
#include "server/rpc/peer/convert_peer.h"

namespace gyre {
namespace {

TEST(FrameWriter, KeepsEveryFieldAndTheOrderOfMessages) {
  std::mt19937_64 random(1);
  const auto any = [&](uint64_t bits) { return random() >> (63 - random() % bits); };
  FrameWriter writer;
  writer.head().set_fence(7);
  writer.head().add_stored(9);
  v1::Frame expected = writer.head();
  for (int i = 0; i < 1000; ++i) {
    Message message = {
        any(64), peer::StoreRow{std::string(any(12), 'k'), std::make_shared<const std::string>(any(16), 'v'),
                                Timestamp(any(64)), NodeId{i % 11 == 0 ? 5U : 0U}, i % 7 == 0, i % 13 == 0}};
    auto& store = std::get<peer::StoreRow>(message.body);
    store.check = static_cast<peer::OrderCheck>(random() % 3);
    store.attempt = {{any(64), any(64)}, any(64), static_cast<uint8_t>(random() % 4)};
    if (i % 5 == 0) message.body = peer::FetchRow{"key"};
    if (i % 3 == 0) {
      peer::FetchPageReply page = {.code = static_cast<absl::StatusCode>(any(3)),
                                   .complete = i % 2 == 0,
                                   .skipped = i % 5 == 0,
                                   .cut = Timestamp(any(64)),
                                   .contested = std::vector<uint32_t>(any(2), 300),
                                   .expects_hints = i % 4 == 0};
      page.rows.resize(any(5));
      for (auto& row : page.rows)
        row = {std::string(any(12), 'k'), std::make_shared<const std::string>(any(16), 'v')};
      message.body = page;
      if (i % 9 == 0) message.body = peer::StorePage{page.rows, page.cut};
    }
    FromMessage(Message(message), *expected.add_messages());
    writer.Add(std::move(message));
  }
  v1::Frame written;
  ASSERT_TRUE(Parse(writer.Finish(), written).ok());
  EXPECT_TRUE(written.SerializeAsString() == expected.SerializeAsString());
}

}  // namespace
}  // namespace gyre
