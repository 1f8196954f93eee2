// cpp-httplib with a bounded pool of threads, and one request a connection.
#include "proto/support/http/listener.h"

#include <absl/synchronization/mutex.h>
#include <atomic>
#include <chrono>
#include <cstring>
#include <functional>
#include <httplib.h>
#include <optional>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <system_error>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

#include "proto/support/accept_failures.h"
#include "proto/support/http/http_stream.h"
#include "proto/support/http/httplib_versions.h"

namespace gyre {
namespace {

// One thread each, so that who is slow keeps nobody else waiting; more wait in the kernel.
constexpr size_t kConnectionsMax = 64;
constexpr std::chrono::seconds kPatience{2};  // with a request, and again with its answer
constexpr size_t kRequestBytesMax = 16 * 1024;

// httplib's own choice adds SO_REUSEPORT, with which a second node would share our port instead of failing.
void SetSocketOptions(socket_t socket) {
  const int on = 1;
  setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
}

// Threads that are started when all others are busy, and then stay. For one caller.
class ConnectionThreads {
 public:
  explicit ConnectionThreads(std::function<void(int socket)> serve) : serve_(std::move(serve)) {}
  // Waits until all connections are served.
  ~ConnectionThreads() {
    {
      const absl::MutexLock lock(&mutex_);
      stopping_ = true;
    }
    for (std::thread& thread : threads_) thread.join();
  }

  // Returns when a thread has taken it.
  void Serve(int socket) {
    StartOneIfAllAreBusy();
    if (threads_.empty()) return serve_(socket);
    const auto taken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return !offered_; };
    const absl::MutexLock lock(&mutex_);
    offered_ = socket;
    mutex_.Await(absl::Condition(&taken));
  }

 private:
  void StartOneIfAllAreBusy() {
    if (busy_ < threads_.size() || threads_.size() == kConnectionsMax) return;
    try {
      threads_.emplace_back([this] { Loop(); });
    } catch (const std::system_error&) {
      return;  // the system allows no more, so the others do the work
    }
  }

  void Loop() {
    const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return stopping_ || offered_; };
    const absl::MutexLock lock(&mutex_);
    for (;;) {
      mutex_.Await(absl::Condition(&woken));
      if (!offered_) return;
      const int socket = *offered_;
      offered_.reset();
      ++busy_;
      mutex_.Unlock();
      serve_(socket);
      --busy_;
      mutex_.Lock();
    }
  }

  const std::function<void(int socket)> serve_;
  std::vector<std::thread> threads_;
  std::atomic<size_t> busy_ = 0;
  absl::Mutex mutex_;
  std::optional<int> offered_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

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
    prctl(PR_SET_NAME, "http");  // the threads that it starts inherit the name
    ConnectionThreads threads([this](int socket) { process_and_close_socket(socket); });
    while (!stopping_) {
      const int socket = accept4(svr_sock_, nullptr, nullptr, SOCK_CLOEXEC);
      if (socket < 0) {
        if (!stopping_) failures.Note(errno);
        continue;
      }
      threads.Serve(socket);
    }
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
          // HAProxy's default health check uses OPTIONS.
          if (request.method == "GET" || request.method == "HEAD" || request.method == "OPTIONS") {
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
    const std::string name = !host.contains(':') ? host : "[" + host + "]";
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
