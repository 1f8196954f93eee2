// Messages of strangers: as they were sent, or refused before they take the node's memory.
#include "server/rpc/base/parse.h"

#include <gtest/gtest.h>

#include "proto/kv.pb.h"

namespace gyre {
namespace {

grpc::ByteBuffer Bytes(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

TEST(ParseTest, ABatchArrivesAsItWasSent) {
  v1::SessionBatch batch;
  for (int i = 0; i < 1000; ++i) {
    v1::SessionRequest& request = *batch.add_requests();
    request.set_id(static_cast<uint64_t>(i));
    request.mutable_put()->set_value(std::string(10'000, 'v'));
  }
  v1::SessionBatch parsed;
  ASSERT_TRUE(Parse(Serialize(batch), parsed).ok());
  EXPECT_EQ(parsed.SerializeAsString(), batch.SerializeAsString());
}

TEST(ParseTest, MillionsOfEmptyFieldsAreRefused) {
  v1::SessionBatch batch;
  std::string requests;  // each is a tag and the length 0
  for (size_t i = 0; i <= kFieldsMax; ++i) requests += std::string("\x0a\x00", 2);
  requests += std::string(1 << 20, '\0');  // garbage is not looked at: there are too many before it
  const absl::Status status = Parse(Bytes(requests), batch);
  EXPECT_EQ(status.code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(std::string(status.message()),
            "a message has more than 262144 fields; send fewer calls at a time");
  EXPECT_EQ(batch.requests_size(), 0);
}

TEST(ParseTest, AndSoAreThoseWithinOneCall) {
  v1::SessionBatch batch;
  v1::GetRequest& get = *batch.add_requests()->mutable_get();
  get.set_key(std::string(1 << 20, 'k'));
  for (size_t i = 0; i <= kFieldsMax; ++i) get.add_contexts();
  v1::SessionBatch parsed;
  EXPECT_EQ(Parse(Serialize(batch), parsed).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(parsed.requests_size(), 0);
}

TEST(ParseTest, WhatIsGarbledIsSaidToBe) {
  for (const size_t bytes : {size_t{3}, size_t{2} << 20}) {
    v1::SessionBatch batch;
    const absl::Status status = Parse(Bytes("\x0a\x7f" + std::string(bytes, '\xff')), batch);
    EXPECT_EQ(std::string(status.message()), "a message cannot be parsed as gyre.v1.SessionBatch");
  }
}

}  // namespace
}  // namespace gyre
