// One client of the HTTP server, and the event loop that it lives in. Only server.cc uses these.
#pragma once

#include <atomic>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <unordered_set>
#include <vector>

#include "client/gateways/base/request_parser.h"
#include "client/gateways/base/server.h"

namespace gyre::gateway {

class HttpConnection;

using HttpSocket = boost::asio::generic::stream_protocol::socket;  // TCP, or a Unix socket

// What all loops of a server share.
struct HttpShared {
  const HttpOptions options;
  std::atomic<size_t> connections = 0;
  std::atomic<size_t> buffer_bytes = 0;
  std::atomic<uint64_t> refused = 0;
  std::atomic<uint64_t> timed_out = 0;
  std::atomic<bool> stopping = false;
};

// Only its own thread touches it, but any may post to `io`.
struct HttpLoop {
  std::unordered_set<HttpConnection*> connections;  // before `io`, whose handlers own them
  boost::asio::io_context io{1};
  std::vector<std::shared_ptr<HttpConnection>> arrived;  // their requests are whole, and not handled yet
};

// It answers one request after the other. It lives while a read, a write or a request of it is under way.
class HttpConnection : public std::enable_shared_from_this<HttpConnection> {
 public:
  // `tls` is nullptr for plain HTTP. REQUIRES: it is counted in `shared.connections`, and `socket` belongs to
  // `loop`.
  HttpConnection(HttpShared& shared, HttpLoop& loop, HttpSocket socket,
                 std::shared_ptr<boost::asio::ssl::context> tls);
  ~HttpConnection();

  void Start();
  // For one that is in `loop.arrived`.
  void HandOver();
  // Closes it if its client is too slow, or if it is idle and the server stops.
  void CheckTime(std::chrono::steady_clock::time_point now);

 private:
  enum class Stage : uint8_t { kIdle, kArriving, kWorking, kLeaving, kDiscarding };

  void Enter(Stage stage, std::chrono::seconds patience);
  void Read();
  void Parse();
  void RefuseMalformed(int status, const std::string& why);
  void Refuse(HttpResponse response);
  void Respond(HttpResponse response);
  // `checksum` covers the body before its large item `next_item`.
  void ChecksumAndSend(HttpResponse response, size_t next_item, uint32_t checksum);
  void Write(size_t from);
  void Written();
  // Makes `bytes` what this connection counts in `buffer_bytes`. False if that grows, and finds no room.
  bool Hold(size_t bytes);

  HttpShared& shared_;
  HttpLoop& loop_;
  HttpSocket socket_;
  const std::shared_ptr<boost::asio::ssl::context> tls_context_;
  std::unique_ptr<boost::asio::ssl::stream<HttpSocket&>> tls_;

  Stage stage_ = Stage::kIdle;
  std::chrono::steady_clock::time_point deadline_;
  std::vector<char> input_;
  size_t filled_ = 0;  // bytes at the front of `input_` that are not parsed yet
  std::optional<RequestParser> parser_;
  bool told_to_continue_ = false;
  bool keeps_alive_ = false;
  bool is_head_ = false;
  std::string output_;
  ReplyText next_output_;  // It is sent after `output_`.
  size_t held_ = 0;
};

}  // namespace gyre::gateway
