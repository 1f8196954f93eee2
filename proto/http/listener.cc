// cpp-httplib with a bounded pool of threads, and one request a connection.
#include "proto/http/listener.h"

#include <chrono>
#include <cstring>
#include <future>
#include <httplib.h>
#include <semaphore>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include "proto/http/http_stream.h"
#include "proto/http/httplib_versions.h"

namespace gyre {
namespace {

// One thread each, so that who is slow keeps nobody else waiting; more wait in the kernel.
constexpr ptrdiff_t kConnectionsMax = 64;
constexpr std::chrono::seconds kPatience{2};  // with a request, and again with its answer
constexpr size_t kRequestBytesMax = 16 * 1024;

// A pool that stops taking connections instead of letting them queue up without end.
class BoundedPool : public httplib::TaskQueue {
 public:
  Enqueued enqueue(std::function<void()> serve) override {
    room_.acquire();
    return pool_.enqueue([this, serve = std::move(serve)] {
      serve();
      room_.release();
    });
  }
  void shutdown() override { pool_.shutdown(); }

 private:
  std::counting_semaphore<kConnectionsMax> room_{kConnectionsMax};
  httplib::ThreadPool pool_{kConnectionsMax};
};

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

  // httplib's backlog is 5: fewer than a browser opens at once, and who is dropped waits for a second.
  void LetMoreWait() { ::listen(svr_sock_, SOMAXCONN); }
  static void BeginAnswer() { serving->WaitFromNow(kPatience); }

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
    server_.stop();
    if (thread_.joinable()) thread_.join();
  }

  uint16_t port() const override { return static_cast<uint16_t>(port_); }

  absl::Status Listen(const std::string& host, uint16_t port) {
    errno = 0;
    if (port == 0) port_ = server_.bind_to_any_port(host);
    if (port != 0 && server_.bind_to_port(host, port)) port_ = port;
    if (port_ < 0) return absl::UnavailableError(errno != 0 ? std::strerror(errno) : "no such address here");
    server_.LetMoreWait();
    // httplib ignores a stop() that comes before it runs; it makes its pool as soon as it does.
    std::promise<void> running;
    server_.new_task_queue = [&running] {
      running.set_value();
      return new BoundedPool();
    };
    thread_ = std::thread([this] { server_.listen_after_bind(); });
    running.get_future().wait();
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
                                                                  Handler handler) {
  auto listener = std::make_unique<Listener>(std::move(handler));
  if (absl::Status status = listener->Listen(host, port); !status.ok()) return status;
  return listener;
}

}  // namespace gyre
