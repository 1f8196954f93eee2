// Routes HTTP requests, and watches whether the cluster answers.
#include "client/http/service.h"

#include <spdlog/spdlog.h>

#include "client/gateway/metrics_page.h"
#include "client/gateway/strings.h"
#include "client/http/response.h"

namespace gyre::http {
namespace {

constexpr std::chrono::seconds kStopPatience{8};
constexpr std::chrono::seconds kHealthTimeout{2};
// An answer lists all nodes, and a large cluster has many gateways. So an idle one asks only every five
// seconds.
constexpr int kChecksSkippedWhileHealthy = 4;
constexpr std::string_view kOperationNames[] = {"get", "put", "delete", "add", "list"};

}  // namespace

Service::Service(Flags flags, Client client)
    : flags_(std::move(flags)),
      env_{.client = std::move(client),
           .default_timeout = flags_.timeout,
           .now = std::chrono::steady_clock::now,
           .after = [this](std::chrono::microseconds time, std::function<void()> task) {
             server_->After(time, std::move(task));
           }} {}

absl::Status Service::Start() {
  absl::StatusOr<std::unique_ptr<gateway::HttpServer>> server = gateway::HttpServer::Bind(
      {.name = "gyre-http",
       .host = flags_.host,
       .port = flags_.port,
       .unix_socket = flags_.unix_socket,
       .threads = flags_.event_loops(),
       .connections_max = flags_.connections,
       // The SDK has further copies of the values that are under way.
       .buffer_bytes_max = size_t{flags_.memory_mib} << 18,
       .handle =
           [this](HttpRequest request, std::function<void(HttpResponse)> respond) {
             Handle(std::move(request), std::move(respond));
           },
       .around_handling = Client::Together,
       .no_room = Refusal(
           429, absl::ResourceExhaustedError("this gateway has no memory for more requests and responses "
                                             "(--memory-mib); nothing was changed. Send fewer at a time")),
       .refusal = [](int status,
                     const std::string& why) { return Refusal(status, absl::InvalidArgumentError(why)); }});
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  server_->Start();
  spdlog::info("listening for HTTP on {}", flags_.unix_socket.empty()
                                               ? gateway::Join(flags_.host, " port ", flags_.port)
                                               : flags_.unix_socket);
  return absl::OkStatus();
}

void Service::Stop() { server_->Stop(kStopPatience); }

void Service::Handle(HttpRequest request, std::function<void(HttpResponse)> respond) {
  const auto refuse = [&](int status, const absl::Status& why) {
    Count("invalid", status);
    respond(Refusal(status, why));
  };
  if (const absl::Status status = CheckNotFromWebPage(request, flags_.unix_socket.empty()); !status.ok())
    return refuse(403, status);
  const bool is_get = request.method == "GET" || request.method == "HEAD";
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  if (is_get && path == "/metrics") return respond({.body = Metrics()});
  if (is_get && path == "/") {
    if (healthy_) return respond({.body = "healthy\n"});
    return respond({.status = 503, .body = "unhealthy: no node answers; the gateway's log says why\n"});
  }
  absl::StatusOr<KeyCall> call = ParseCall(request);
  if (!call.ok()) return refuse(absl::IsUnimplemented(call.status()) ? 405 : 400, call.status());
  const std::string_view operation = kOperationNames[static_cast<size_t>(call->operation)];
  StartCall(env_, *std::move(call), std::move(request),
            [this, operation, respond = std::move(respond)](HttpResponse response) {
              if (response.status == 200) has_served_ = true;
              Count(operation, response.status);
              respond(std::move(response));
            });
}

void Service::CheckHealth() {
  absl::Status health;
  if (!has_served_.exchange(false)) {
    if (healthy_ && checks_to_skip_-- > 0) return;
    health = env_.client.RulesOf("default", kHealthTimeout).status();
    // A node has answered, although this keyspace is dropped or forbidden.
    if (ReasonOf(health) == Reason::kNoSuchKeyspace || absl::IsPermissionDenied(health))
      health = absl::OkStatus();
  }
  checks_to_skip_ = kChecksSkippedWhileHealthy;
  healthy_ = health.ok();
  if (std::exchange(logged_health_, health).code() == health.code()) return;
  if (health.ok()) return spdlog::info("the cluster answers, and the gateway is healthy");
  spdlog::warn("the cluster does not answer: {}. Check --endpoints, and gyre cluster status",
               std::string(health.message()));
}

void Service::Count(std::string_view operation, int status) {
  const absl::MutexLock lock(&mutex_);
  ++requests_[{operation, status}];
}

std::string Service::Metrics() const {
  prometheus::MetricFamily requests = {"gyre_http_requests_total",
                                       "Requests that were answered, by operation and status.",
                                       prometheus::MetricType::Counter,
                                       {}};
  {
    const absl::MutexLock lock(&mutex_);
    for (const auto& [labels, count] : requests_) {
      prometheus::ClientMetric& metric = requests.metric.emplace_back();
      metric.label = {{"operation", std::string(labels.first)}, {"status", std::to_string(labels.second)}};
      metric.counter.value = static_cast<double>(count);
    }
  }
  gateway::MetricsPage page("gyre_http_", {std::move(requests)});
  page.AddServer(server_->numbers());
  page.Add("abandoned_writes_total", "Writes that were dropped, because their client had disconnected.",
           env_.order.dropped());
  page.Add("healthy", "1 while some node answers.", healthy_ ? 1 : 0);
  return page.Text();
}

}  // namespace gyre::http
