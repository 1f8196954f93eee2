// cpp-httplib with a bounded pool of threads, and one request a connection.
#include "proto/http/listener.h"

#include <atomic>
#include <chrono>
#include <cstring>
#include <httplib.h>
#include <semaphore>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include "proto/accept_failures.h"
#include "proto/http/http_stream.h"
#include "proto/http/httplib_versions.h"

namespace gyre {
namespace {

// One thread each, so that who is slow keeps nobody else waiting; more wait in the kernel.
constexpr ptrdiff_t kConnectionsMax = 64;
constexpr std::chrono::seconds kPatience{2};  // with a request, and again with its answer
constexpr size_t kRequestBytesMax = 16 * 1024;

// httplib's own choice adds SO_REUSEPORT, with which a second node would share our port instead of failing.
void SetSocketOptions(socket_t socket) {
  const int on = 1;
  setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
}

// One request a connection.
class BoundedServer : public StreamServer {
 public:
  BoundedServer() {
    set_error_handler([](const httplib::Request&, httplib::Response& response) {
      if (serving != nullptr && serving->too_long()) response.status = 431;
    });
  }
  ~BoundedServer() override {
    if (svr_sock_ != INVALID_SOCKET) close(svr_sock_.exchange(INVALID_SOCKET));
  }

  // httplib's backlog is 5: fewer than a browser opens at once, and who is dropped waits for a second.
  void LetMoreWait() { ::listen(svr_sock_, SOMAXCONN); }
  static void BeginAnswer() { serving->WaitFromNow(kPatience); }

  // Takes connections until Stop, and returns when their requests are answered. httplib has such a loop too,
  // but that one closes the port at the first accept that fails.
  void Serve(AcceptFailures failures) {
    std::counting_semaphore<kConnectionsMax> room(kConnectionsMax);
    httplib::ThreadPool pool(kConnectionsMax);
    while (!stopping_) {
      const int socket = accept4(svr_sock_, nullptr, nullptr, SOCK_CLOEXEC);
      if (socket < 0) {
        if (!stopping_) failures.Note(errno);
        continue;
      }
      room.acquire();
      pool.enqueue([this, socket, &room] {
        process_and_close_socket(socket);
        room.release();
      });
    }
    pool.shutdown();
  }

  void Stop() {
    stopping_ = true;
    if (svr_sock_ != INVALID_SOCKET) shutdown(svr_sock_, SHUT_RDWR);  // wakes accept4
  }

 private:
  bool process_and_close_socket(socket_t socket) override {
    HttpStream stream(socket, kPatience, kRequestBytesMax);
    serving = &stream;
    const bool served = ServeOne(stream);
    serving = nullptr;
    shutdown(socket, SHUT_RDWR);
    close(socket);
    return served;
  }

  std::atomic<bool> stopping_ = false;
  static thread_local HttpStream* serving;  // httplib does not tell its handlers
};
thread_local HttpStream* BoundedServer::serving = nullptr;

class Listener : public HttpListener {
 public:
  explicit Listener(Handler handler) {
    server_.set_socket_options(SetSocketOptions);
    server_.set_default_headers({{"Cache-Control", "no-store"},
                                 {"Content-Security-Policy", "default-src 'self'; base-uri 'none'"},
                                 {"Cross-Origin-Resource-Policy", "same-origin"},
                                 {"Referrer-Policy", "no-referrer"},
                                 {"X-Content-Type-Options", "nosniff"}});
    server_.set_pre_routing_handler(
        [handler = std::move(handler)](const httplib::Request& request, httplib::Response& response) {
          HttpAnswer answer = {.status = 404, .body = "only GET is served here\n"};
          if (request.method == "GET" || request.method == "HEAD") {
            answer = handler({.path = request.path,
                              .query = {request.params.begin(), request.params.end()},
                              .host = request.get_header_value("Host"),
                              .origin = request.get_header_value("Origin")});
          }
          Plain(const_cast<httplib::Request&>(request));
          response.status = answer.status;
          response.set_content(answer.body, answer.type);
          BoundedServer::BeginAnswer();
          return httplib::Server::HandlerResponse::Handled;
        });
  }

  ~Listener() override {
    server_.Stop();
    if (thread_.joinable()) thread_.join();
  }

  uint16_t port() const override { return static_cast<uint16_t>(port_); }

  absl::Status Listen(const std::string& host, uint16_t port, Warn warn) {
    errno = 0;
    if (port == 0) port_ = server_.bind_to_any_port(host);
    if (port != 0 && server_.bind_to_port(host, port)) port_ = port;
    if (port_ < 0) return absl::UnavailableError(errno != 0 ? std::strerror(errno) : "no such address here");
    server_.LetMoreWait();
    const std::string name = host.find(':') == std::string::npos ? host : "[" + host + "]";
    thread_ = std::thread(&BoundedServer::Serve, &server_,
                          AcceptFailures(name + ":" + std::to_string(port_), std::move(warn)));
    return absl::OkStatus();
  }

 private:
  // Answers are whole and not compressed, for which httplib has no switch: it gives a browser Brotli at its
  // highest level, which takes seconds for a megabyte.
  static void Plain(httplib::Request& request) {
    request.headers.erase("Accept-Encoding");
    request.ranges.clear();
  }

  BoundedServer server_;
  int port_ = -1;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpListener>> HttpListener::Start(const std::string& host, uint16_t port,
                                                                  Handler handler, Warn warn) {
  auto listener = std::make_unique<Listener>(std::move(handler));
  if (absl::Status status = listener->Listen(host, port, std::move(warn)); !status.ok()) return status;
  return listener;
}

}  // namespace gyre
