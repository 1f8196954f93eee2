// Reads requests and writes responses, within their limits of size and time.
#include "client/gateways/base/connection.h"

#include <absl/time/time.h>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/http/status.hpp>
#include <cstring>
#include <tuple>
#include <utility>
#include <zlib.h>

#include "client/gateways/base/strings.h"

namespace gyre::gateway {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

constexpr std::chrono::seconds kIdleTime{
    75};  // longer than load balancers keep one, so that they close first
constexpr std::chrono::seconds kTransferTime{10};
constexpr std::chrono::seconds kDiscardTime{2};
constexpr std::chrono::microseconds kTimePerByte{15};  // 64 KB a second
constexpr size_t kInputBytes = 2 << 10;
constexpr size_t kInputBytesMax = 32 << 10;  // more than a header may have
constexpr size_t kSmallBytes = 8 << 10;      // passes even if large requests have taken all memory

const std::string& DateOfNow() {
  thread_local time_t made_at = 0;
  thread_local std::string date;
  if (const time_t now = time(nullptr); std::exchange(made_at, now) != now)
    date = absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromTimeT(now), absl::UTCTimeZone());
  return date;
}

uint32_t ExtendCrc32(uint32_t crc, std::string_view text) {
  return static_cast<uint32_t>(crc32_z(crc, reinterpret_cast<const Bytef*>(text.data()), text.size()));
}

std::string HeadOf(const HttpOptions& options, const HttpResponse& response, uint32_t checksum,
                   bool keeps_alive) {
  const auto reason = http::obsolete_reason(http::int_to_status(static_cast<unsigned>(response.status)));
  std::string head = Join("HTTP/1.1 ", response.status, " ", std::string_view(reason.data(), reason.size()),
                          "\r\nServer: ", options.name, "\r\nDate: ", DateOfNow(),
                          "\r\nContent-Type: ", response.content_type,
                          "\r\nConnection: ", keeps_alive ? "keep-alive" : "close", "\r\n");
  // In a 304, the length would be that of the body which the client already has.
  if (response.status != 304) head += Join("Content-Length: ", response.body.size(), "\r\n");
  if (options.checksum_headers) head += options.checksum_headers(checksum);
  return head.append(response.headers).append("\r\n");
}

}  // namespace

HttpConnection::HttpConnection(HttpShared& shared, HttpLoop& loop, HttpSocket socket,
                               std::shared_ptr<asio::ssl::context> tls)
    : shared_(shared),
      loop_(loop),
      socket_(std::move(socket)),
      tls_context_(std::move(tls)),
      input_(kInputBytes) {
  loop_.connections.insert(this);
}

HttpConnection::~HttpConnection() {
  Hold(0);
  loop_.connections.erase(this);
  --shared_.connections;
}

void HttpConnection::Start() {
  error_code ignored;
  std::ignore = socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  Enter(Stage::kIdle, kIdleTime);
  if (tls_context_ == nullptr) return Read();
  Enter(Stage::kArriving, kTransferTime);
  tls_ = std::make_unique<asio::ssl::stream<HttpSocket&>>(socket_, *tls_context_);
  tls_->async_handshake(asio::ssl::stream_base::server, [self = shared_from_this()](const error_code& error) {
    self->Enter(Stage::kIdle, kIdleTime);
    if (!error) return self->Read();
    ++self->shared_.refused;
  });
}

void HttpConnection::Enter(Stage stage, std::chrono::seconds patience) {
  stage_ = stage;
  deadline_ = std::chrono::steady_clock::now() + patience;
}

void HttpConnection::CheckTime(std::chrono::steady_clock::time_point now) {
  if (stage_ == Stage::kWorking || !socket_.is_open() ||
      (now < deadline_ && !(stage_ == Stage::kIdle && shared_.stopping)))
    return;
  if (stage_ == Stage::kArriving || stage_ == Stage::kLeaving) ++shared_.timed_out;
  error_code ignored;
  std::ignore = socket_.close(ignored);
}

bool HttpConnection::Hold(size_t bytes) {
  const size_t before = std::exchange(held_, bytes);
  const size_t all = shared_.buffer_bytes += bytes - before;
  const size_t limit = shared_.options.buffer_bytes_max;
  // One reply may exceed the limit by itself. If it were refused on a quiet gateway, no retry would help.
  const bool is_nearly_alone = all - bytes <= limit / 8;
  return bytes <= std::max(before, kSmallBytes) || all <= limit || is_nearly_alone;
}

void HttpConnection::Read() {
  const auto into = asio::buffer(input_.data() + filled_, input_.size() - filled_);
  auto take = [self = shared_from_this()](const error_code& error, size_t bytes) {
    if (error) return;
    if (self->stage_ == Stage::kDiscarding) return self->Read();
    self->filled_ += bytes;
    self->Parse();
  };
  if (tls_ != nullptr) return tls_->async_read_some(into, std::move(take));
  socket_.async_read_some(into, std::move(take));
}

void HttpConnection::Parse() {
  if (stage_ == Stage::kIdle) {
    Enter(Stage::kArriving, kTransferTime);
    parser_.emplace();
    told_to_continue_ = false;
  }
  const bool was_full = filled_ == input_.size();
  const size_t body_before = parser_->request.body.size();
  error_code error;
  size_t parsed = 0;
  // Some clients send an empty line after a body (RFC 9112, 2.2).
  while (!parser_->got_some() && parsed < filled_ && (input_[parsed] == '\r' || input_[parsed] == '\n'))
    ++parsed;
  while (!error && parsed < filled_ && !parser_->is_done())
    parsed += parser_->put(asio::buffer(input_.data() + parsed, filled_ - parsed), error);
  std::memmove(input_.data(), input_.data() + parsed, filled_ -= parsed);
  deadline_ += static_cast<int64_t>(parser_->request.body.size() - body_before) * kTimePerByte;
  deadline_ = std::min(
      deadline_, std::chrono::steady_clock::now() + kTransferTime);  // a fast beginning buys no long pause

  if (error == http::error::body_limit) return RefuseMalformed(413, "the request has over 16 MB");
  if (error == http::error::header_limit || filled_ == kInputBytesMax)
    return RefuseMalformed(400, "the header has over 16 KB or over 100 lines");
  if (error && error != http::error::need_more)
    return RefuseMalformed(400, "this is not an HTTP/1.1 request: " + error.message());
  if (!Hold(parser_->request.body.capacity() + input_.size())) return Refuse(shared_.options.no_room);
  if (parser_->is_done()) {
    stage_ = Stage::kWorking;
    return loop_.arrived.push_back(shared_from_this());
  }
  if (was_full) input_.resize(std::min(2 * input_.size(), kInputBytesMax));
  if (parser_->is_header_done() &&
      absl::AsciiStrToLower(Piece(parser_->request.Header("expect"))) == "100-continue" &&
      !std::exchange(told_to_continue_, true)) {
    output_ = "HTTP/1.1 100 Continue\r\n\r\n";
    return Write(0);
  }
  Read();
}

void HttpConnection::RefuseMalformed(int status, const std::string& why) {
  const auto& refusal = shared_.options.refusal;
  Refuse(refusal ? refusal(status, why) : HttpResponse{.status = status, .body = why + "\n"});
}

// The rest of the request is unread, so the connection cannot be used again.
void HttpConnection::Refuse(HttpResponse response) {
  ++shared_.refused;
  keeps_alive_ = is_head_ = false;
  parser_.reset();
  Respond(std::move(response));
}

void HttpConnection::HandOver() {
  keeps_alive_ = parser_->keep_alive();
  HttpRequest request = std::move(parser_->request);
  request.caller = {socket_.native_handle()};
  is_head_ = request.method == "HEAD";
  parser_.reset();
  // The connection is moved along, because it must be destroyed on the thread of its loop.
  shared_.options.handle(
      std::move(request),
      [self = std::make_shared<std::shared_ptr<HttpConnection>>(shared_from_this())](HttpResponse response) {
        asio::io_context& io = (*self)->loop_.io;
        asio::post(io, [connection = std::move(*self), response = std::move(response)]() mutable {
          connection->Respond(std::move(response));
        });
      });
}

void HttpConnection::Respond(HttpResponse response) {
  if (response.was_streamed) {
    keeps_alive_ = false;
    return Written();
  }
  if (!Hold(response.body.held_bytes()) && response.may_be_dropped) {
    ++shared_.refused;
    const HttpResponse dropped = std::exchange(response, shared_.options.no_room);
    if (response.headers.empty()) response.headers = dropped.headers;  // A browser needs those of CORS.
    Hold(0);
  }
  const uint32_t checksum = shared_.options.checksum_headers ? ExtendCrc32(0, response.body.start()) : 0;
  ChecksumAndSend(std::move(response), 0, checksum);
}

// The head needs the checksum of the whole body. Each large item gets its own event, so that other
// connections are served meanwhile.
void HttpConnection::ChecksumAndSend(HttpResponse response, size_t next_item, uint32_t checksum) {
  if (next_item < response.body.large_items()) {
    checksum = ExtendCrc32(checksum, response.body.PieceOfItem(next_item));
    return asio::post(
        loop_.io, [self = shared_from_this(), response = std::move(response), next_item, checksum]() mutable {
          self->ChecksumAndSend(std::move(response), next_item + 1, checksum);
        });
  }
  keeps_alive_ = keeps_alive_ && !shared_.stopping;
  output_ = HeadOf(shared_.options, response, checksum, keeps_alive_);
  if (!is_head_) next_output_ = std::move(response.body);
  output_ += next_output_.TakePiece();
  Enter(Stage::kLeaving, kTransferTime);
  Write(0);
}

void HttpConnection::Write(size_t from) {
  const auto rest = asio::buffer(output_.data() + from, output_.size() - from);
  auto take = [self = shared_from_this(), from](const error_code& error, size_t bytes) {
    if (error) return;
    self->deadline_ += static_cast<int64_t>(bytes) * kTimePerByte;
    if (from + bytes < self->output_.size()) return self->Write(from + bytes);
    self->Written();
  };
  if (tls_ != nullptr) return tls_->async_write_some(rest, std::move(take));
  socket_.async_write_some(rest, std::move(take));
}

void HttpConnection::Written() {
  next_output_.TakePiece().swap(output_);  // An assignment might keep the old buffer.
  if (!output_.empty()) return Write(0);
  if (stage_ == Stage::kArriving) return Read();  // it was "100 Continue"
  Hold(0);
  if (!keeps_alive_) {
    // Closing with unread input resets the connection, and the client may then lose the response.
    Enter(Stage::kDiscarding, kDiscardTime);
    error_code ignored;
    std::ignore = socket_.shutdown(asio::socket_base::shutdown_send, ignored);
    filled_ = 0;
    return Read();
  }
  Enter(Stage::kIdle, kIdleTime);
  if (filled_ > 0) return Parse();
  if (input_.size() > kInputBytes) input_ = std::vector<char>(kInputBytes);
  Read();
}

}  // namespace gyre::gateway
