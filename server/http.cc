// Serves the console, /metrics, /livez and /readyz with cpp-httplib, from a bounded pool of threads.
#include "server/http.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <chrono>
#include <future>
#include <httplib.h>
#include <semaphore>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <utility>

#include "proto/typed/host_port.h"
#include "server/http_stream.h"
#include "server/httplib_versions.h"

namespace gyre {
namespace {

// One thread each, so that who is slow keeps nobody else waiting; more wait in the kernel.
constexpr ptrdiff_t kConnectionsMax = 64;
constexpr std::chrono::seconds kPatience{2};  // with a request, from its first byte to the last of its answer
constexpr size_t kRequestBytesMax = 16 * 1024;
constexpr char kText[] = "text/plain; charset=utf-8";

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

  static thread_local const HttpStream* serving;  // httplib does not tell an error handler
};
thread_local const HttpStream* BoundedServer::serving = nullptr;

class Server : public HttpServer {
 public:
  explicit Server(Hooks hooks) : hooks_(std::move(hooks)) {
    server_.set_socket_options(SetSocketOptions);
    server_.set_payload_max_length(kRequestBytesMax);
    server_.Get("/", [this](const httplib::Request&, httplib::Response& response) {
      const absl::ReaderMutexLock lock(&mutex_);
      if (!hooks_.metrics) return Refuse(hooks_.ready(), response);
      if (hooks_.console) return response.set_content(hooks_.console(), "text/html; charset=utf-8");
      response.status = 403;
      response.set_content("With TLS the cluster is shown to who has a certificate: gyre cluster status\n",
                           kText);
    });
    server_.Get("/livez", [](const httplib::Request&, httplib::Response& response) {
      response.set_content("ok\n", kText);
    });
    server_.Get("/readyz", [this](const httplib::Request&, httplib::Response& response) {
      const absl::ReaderMutexLock lock(&mutex_);
      const absl::Status ready = hooks_.ready();
      if (!ready.ok()) return Refuse(ready, response);
      response.set_content("ok\n", kText);
    });
    server_.Get("/metrics", [this](const httplib::Request&, httplib::Response& response) {
      const absl::ReaderMutexLock lock(&mutex_);
      if (!hooks_.metrics) return Refuse(hooks_.ready(), response);
      response.set_content(hooks_.metrics(), "text/plain; version=0.0.4; charset=utf-8");
    });
  }

  ~Server() override {
    server_.stop();
    if (thread_.joinable()) thread_.join();
  }

  void Ask(Hooks hooks) override {
    const absl::MutexLock lock(&mutex_);
    hooks_ = std::move(hooks);
  }

  absl::Status Listen(const std::string& address) {
    const auto where = ParseHostPort(address);
    if (!where.ok()) return where.status();
    errno = 0;
    if (!server_.bind_to_port(where->host, where->port)) {
      return absl::UnavailableError("HTTP cannot be served at " + address + ": " +
                                    (errno != 0 ? std::strerror(errno) : "no such address here"));
    }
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
  static void Refuse(const absl::Status& why, httplib::Response& response) {
    response.status = 503;
    response.set_content(std::string(why.message()) + "\n", kText);
  }

  absl::Mutex mutex_;  // shared by requests while they ask
  Hooks hooks_ ABSL_GUARDED_BY(mutex_);
  BoundedServer server_;
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(const std::string& address, Hooks hooks) {
  auto server = std::make_unique<Server>(std::move(hooks));
  if (auto status = server->Listen(address); !status.ok()) return status;
  return server;
}

}  // namespace gyre
