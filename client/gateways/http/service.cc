// Routes HTTP requests, and watches whether the cluster answers.
#include "client/gateways/http/service.h"

#include <spdlog/spdlog.h>

#include "client/gateways/base/metrics_page.h"
#include "client/gateways/base/strings.h"
#include "client/gateways/http/response.h"

namespace gyre::http {
namespace {

constexpr std::chrono::seconds kStopPatience{8};
constexpr std::chrono::seconds kHealthTimeout{2};
// An answer lists all nodes, and a large cluster has many gateways. So an idle one asks only every five
// seconds.
constexpr int kChecksSkippedWhileHealthy = 4;
constexpr std::string_view kOperationNames[] = {"get",  "put",   "delete", "add",      "touch",
                                                "list", "batch", "watch",  "keyspaces"};

// One quarter is for requests and responses, and one for batches. The SDK has further copies of their values.
size_t QuarterOfMemory(const Flags& flags) { return size_t{flags.memory_mib} << 18; }

}  // namespace

Service::Service(Flags flags, Client client)
    : flags_(std::move(flags)),
      env_{.client = std::move(client),
           .default_timeout = flags_.timeout,
           .now = std::chrono::steady_clock::now,
           .after = [this](std::chrono::microseconds time,
                           std::function<void()> task) { server_->After(time, std::move(task)); }},
      batch_memory_{.bytes_max = QuarterOfMemory(flags_),
                    .server_has_room = [this] { return ServerHasRoom(); }},
      long_calls_(env_.client, AdminClient(flags_.endpoints, flags_.timeout, flags_.client_options().tls)) {}

absl::Status Service::Start() {
  absl::StatusOr<std::unique_ptr<gateway::HttpServer>> server = gateway::HttpServer::Bind(
      {.name = "gyre-http",
       .host = flags_.host,
       .port = flags_.port,
       .unix_socket = flags_.unix_socket,
       .threads = flags_.event_loops(),
       .connections_max = flags_.connections,
       .buffer_bytes_max = QuarterOfMemory(flags_),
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
  if (absl::Status status = StartMetricsServer(); !status.ok()) return status;
  server_->Start();
  spdlog::info("listening for HTTP on {}", flags_.unix_socket.empty()
                                               ? gateway::Join(flags_.host, " port ", flags_.port)
                                               : flags_.unix_socket);
  return absl::OkStatus();
}

absl::Status Service::StartMetricsServer() {
  if (flags_.metrics_address.port == 0) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<gateway::HttpServer>> server = gateway::HttpServer::Bind(
      {.name = "gyre-http",
       .host = flags_.metrics_address.host,
       .port = flags_.metrics_address.port,
       .address_flag = "--metrics-listen",
       .connections_max = 100,
       .buffer_bytes_max = 1 << 20,
       .handle =
           [this](HttpRequest request, const std::function<void(HttpResponse)>& respond) {
             ToOriginForm(request);
             respond(ProbeOrMetrics(request).value_or(
                 HttpResponse{.status = 404, .body = "this address serves only / and /metrics\n"}));
           },
       .around_handling = [](const std::function<void()>& handle) { handle(); },
       .no_room = {.status = 429, .body = "the request is too large\n"}});
  if (!server.ok()) return server.status();
  metrics_server_ = *std::move(server);
  metrics_server_->Start();
  return absl::OkStatus();
}

bool Service::ServerHasRoom() const { return server_->numbers().buffer_bytes <= QuarterOfMemory(flags_); }

void Service::Stop() {
  long_calls_.Stop();
  server_->Stop(kStopPatience);
}

std::optional<HttpResponse> Service::ProbeOrMetrics(const HttpRequest& request) const {
  // HAProxy's default health check uses OPTIONS.
  if (request.method != "GET" && request.method != "HEAD" && request.method != "OPTIONS") return std::nullopt;
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  if (path == "/metrics") return HttpResponse{.body = Metrics()};
  if (path != "/") return std::nullopt;
  if (healthy_) return HttpResponse{.body = "healthy\n"};
  return HttpResponse{.status = 503, .body = "unhealthy: no node answers; the gateway's log says why\n"};
}

void Service::Handle(HttpRequest request, std::function<void(HttpResponse)> respond) {
  const auto refuse = [&](int status, const absl::Status& why) {
    Count("invalid", status);
    respond(Refusal(status, why));
  };
  ToOriginForm(request);
  if (const absl::Status status = CheckNotFromWebPage(request, flags_.unix_socket.empty()); !status.ok())
    return refuse(403, status);
  if (std::optional<HttpResponse> page = ProbeOrMetrics(request)) return respond(*std::move(page));
  absl::StatusOr<KeyCall> call = ParseCall(request);
  if (!call.ok()) return refuse(absl::IsUnimplemented(call.status()) ? 405 : 400, call.status());
  const Operation operation = call->operation;
  auto finish = [this, operation, respond = std::move(respond)](HttpResponse response) {
    // The server would drop a get with status 429, which says that nothing has changed.
    if (operation == Operation::kTouch && response.status == 200 && !ServerHasRoom()) {
      response =
          ResponseToFailure({.operation = operation},
                            absl::UnknownError("this gateway has no memory for the value (--memory-mib)"));
    }
    // A batch or a watch can have that status although no node answers.
    if (response.status == 200 && operation <= Operation::kList) has_served_ = true;
    Count(kOperationNames[static_cast<size_t>(operation)], response.status);
    respond(std::move(response));
  };
  if (operation <= Operation::kList)
    return StartCall(env_, *std::move(call), std::move(request), std::move(finish));
  if (operation == Operation::kBatch)
    return StartBatch(env_, batch_memory_, *call, request, std::move(finish));
  long_calls_.Start(*std::move(call), request.caller, finish);
}

void Service::Tick() {
  long_calls_.Tick();
  CheckHealth();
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
  page.Add("watches", "Watches that are open.", long_calls_.size());
  page.Add("healthy", "1 while some node answers.", healthy_ ? 1 : 0);
  return page.Text();
}

}  // namespace gyre::http
