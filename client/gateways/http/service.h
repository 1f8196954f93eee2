// The parts of gyre-http, put together: the server, the probes and the metrics.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/gateways/base/server.h"
#include "client/gateways/http/batch.h"
#include "client/gateways/http/calls.h"
#include "client/gateways/http/flags.h"
#include "client/gateways/http/long_calls.h"

namespace gyre::http {

// Calls to the cluster may be under way until the process ends, so a Service is never destroyed.
class Service {
 public:
  Service(Flags flags, Client client);
  ~Service() = delete;

  // Begins to serve. The cluster need not be up.
  absl::Status Start();
  // Call it about once a second, from one thread. It may block for two seconds.
  void Tick();
  // Returns once the requests under way are answered, or after a few seconds.
  void Stop();

 private:
  absl::Status StartMetricsServer();
  void CheckHealth();
  bool ServerHasRoom() const;
  // Returns nullopt for any other request.
  std::optional<HttpResponse> ProbeOrMetrics(const HttpRequest& request) const;
  void Handle(HttpRequest request, std::function<void(HttpResponse)> respond);
  void Count(std::string_view operation, int status);
  std::string Metrics() const;

  const Flags flags_;
  std::unique_ptr<gateway::HttpServer> server_;
  std::unique_ptr<gateway::HttpServer> metrics_server_;
  CallEnv env_;
  BatchMemory batch_memory_;
  LongCalls long_calls_;

  std::atomic<bool> healthy_ = false;
  std::atomic<bool> has_served_ = false;  // A call has succeeded since the last CheckHealth.
  int checks_to_skip_ = 0;
  absl::Status logged_health_ = absl::UnknownError("");

  mutable absl::Mutex mutex_;
  // By operation and status. The names are literals.
  std::map<std::pair<std::string_view, int>, uint64_t> requests_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::http
