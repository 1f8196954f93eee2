// What a connection sends of large replies, also when the memory for them is short.
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>
#include <zlib.h>

#include "client/gateways/base/connection.h"
#include "client/gateways/dynamodb/item/reply_items.h"

namespace gyre::dynamodb {
namespace {

using gateway::HttpResponse;

// The body that a client gets, if all connections together may hold 16,000 bytes.
std::string BodySentFor(const HttpResponse& response, size_t held_by_others) {
  namespace asio = boost::asio;
  gateway::HttpOptions options;
  options.checksum_headers = [](uint32_t checksum) {
    return "x-amz-crc32: " + std::to_string(checksum) + "\r\n";
  };
  options.buffer_bytes_max = 16'000;
  options.handle = [&](const gateway::HttpRequest&, const auto& respond) { respond(response); };
  options.no_room.body = "no room";
  gateway::HttpShared shared = {.options = options, .connections = 1, .buffer_bytes = held_by_others};
  gateway::HttpLoop loop;
  asio::ip::tcp::acceptor acceptor(loop.io, {asio::ip::address_v4::loopback(), 0});
  asio::ip::tcp::socket client(loop.io);
  client.connect(acceptor.local_endpoint());
  asio::write(client, asio::buffer(std::string_view("GET / HTTP/1.1\r\n\r\n")));
  client.shutdown(asio::socket_base::shutdown_send);
  std::string received;
  asio::async_read(client, asio::dynamic_buffer(received), [](const boost::system::error_code&, size_t) {});

  std::make_shared<gateway::HttpConnection>(shared, loop, acceptor.accept(), nullptr)->Start();
  while (loop.io.run_one_for(std::chrono::minutes(1)) > 0) {
    for (const auto& connection : std::exchange(loop.arrived, {})) connection->HandOver();
  }
  EXPECT_EQ(shared.buffer_bytes, held_by_others);
  std::string body = received.substr(received.find("\r\n\r\n") + 4);
  const uLong checksum = crc32_z(0, reinterpret_cast<const Bytef*>(body.data()), body.size());
  EXPECT_NE(received.find("x-amz-crc32: " + std::to_string(checksum) + "\r\n"), std::string::npos);
  return body;
}

TEST(DynamoDbConnection, TheChecksumCoversAllLargeItems) {
  std::string expected = "[";
  HttpResponse response = {.body = expected};
  for (const char letter : {'a', 'b'}) {
    const std::string text(40'000, letter);
    Item item;
    item.Set("v", {.type = Type::kString, .bytes = text});
    AppendItem(item, response.body);
    response.body.AppendText(",");
    expected.append(R"({"v":{"S":")").append(text).append(R"("}},)");
  }
  EXPECT_EQ(BodySentFor(response, 0), expected);
}

TEST(DynamoDbConnection, AReplyBeyondTheLimitIsDroppedOnlyIfARetryCanHelp) {
  const std::string large(20'000, 'x');
  EXPECT_EQ(BodySentFor({.body = large, .may_be_dropped = true}, 2000), large);
  EXPECT_EQ(BodySentFor({.body = large, .may_be_dropped = true}, 2001), "no room");
}

TEST(DynamoDbConnection, SmallRepliesAndThoseOfWritesAreSentWhenTheMemoryIsFull) {
  const std::string large(20'000, 'x');
  EXPECT_EQ(BodySentFor({.body = large}, 16'000), large);
  EXPECT_EQ(BodySentFor({.body = "small", .may_be_dropped = true}, 16'000), "small");
}

}  // namespace
}  // namespace gyre::dynamodb
