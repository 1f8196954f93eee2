// The routes of a node's HTTP port.
#include "server/observe/http.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <spdlog/spdlog.h>
#include <utility>

#include "proto/support/input/host_port.h"

namespace gyre {
namespace {

class Server : public HttpServer {
 public:
  Server(Hooks hooks, std::function<absl::Status()> alive)
      : alive_(std::move(alive)), hooks_(std::move(hooks)) {}

  void Ask(Hooks hooks) override {
    const absl::MutexLock lock(&mutex_);
    hooks_ = std::move(hooks);
  }

  absl::Status Listen(const std::string& address) {
    const auto where = ParseHostPort(address);
    if (!where.ok()) return where.status();
    auto listener = HttpListener::Start(
        where->host, where->port, [this](const HttpRequest& request) { return Route(request); },
        [](const std::string& sentence) { spdlog::warn("{}", sentence); });
    if (!listener.ok()) {
      return absl::UnavailableError("HTTP cannot be served at " + address + ": " +
                                    std::string(listener.status().message()));
    }
    listener_ = *std::move(listener);
    return absl::OkStatus();
  }

 private:
  static HttpAnswer Refusal(const absl::Status& why) { return {503, std::string(why.message()) + "\n"}; }

  static HttpAnswer Probe(const absl::Status& status) {
    return status.ok() ? HttpAnswer{200, "ok\n"} : Refusal(status);
  }

  HttpAnswer Route(const HttpRequest& request) {
    if (request.path == "/livez") return Probe(alive_());
    const absl::ReaderMutexLock lock(&mutex_);
    if (request.path == "/readyz") {
      absl::Status ready = hooks_.ready();
      if (request.query.contains("member") && !(hooks_.is_member && hooks_.is_member()))
        ready.Update(IsNoMember());
      return Probe(ready);
    }
    if (request.path == "/servingz") return Probe(hooks_.serving ? hooks_.serving() : hooks_.ready());
    if (!hooks_.metrics) return Refusal(hooks_.ready());
    if (request.path == "/metrics")
      return {200, hooks_.metrics(), "text/plain; version=0.0.4; charset=utf-8"};
    if (hooks_.console) return hooks_.console(request);
    return {request.path == "/" ? 403 : 404,
            "With TLS on, the console needs a certificate. Open it with: gyre console\n"};
  }

  const std::function<absl::Status()> alive_;
  absl::Mutex mutex_;  // shared by requests while they ask
  Hooks hooks_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<HttpListener> listener_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HttpServer>> HttpServer::Start(const std::string& address, Hooks hooks,
                                                              std::function<absl::Status()> alive) {
  auto server = std::make_unique<Server>(std::move(hooks), std::move(alive));
  if (auto status = server->Listen(address); !status.ok()) return status;
  return server;
}

}  // namespace gyre
