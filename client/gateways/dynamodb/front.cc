// Routes HTTP requests, reads the files, and runs the jobs.
#include "client/gateways/dynamodb/front.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <fstream>
#include <spdlog/spdlog.h>
#include <system_error>
#include <utility>

#include "client/gateways/base/metrics_page.h"
#include "client/gateways/dynamodb/http/cors.h"
#include "client/gateways/dynamodb/http/signature.h"

namespace gyre::dynamodb {
namespace {

constexpr size_t kWorkers = 8;
constexpr size_t kFileBytesMax = 4 << 20;
constexpr std::chrono::seconds kAdminTimeout{10};
constexpr std::chrono::seconds kStopPatience{8};  // a little more than a call to the cluster may take

std::string OperationOf(std::string_view target) {
  for (const std::string_view service : {"DynamoDB_20120810.", "DynamoDBStreams_20120810."}) {
    if (target.starts_with(service)) return std::string(target.substr(service.size()));
  }
  return std::string(target);
}

HttpResponse ResponseOf(ApiReply reply) {
  return {.status = reply.http_status,
          .body = std::move(reply.body),
          .content_type = "application/x-amz-json-1.0",
          .may_be_dropped = reply.changed_nothing};
}

// The AWS SDK for Go warns of every response that lacks x-amz-crc32.
std::string AwsHeaders(uint32_t checksum) {
  return Join("x-amz-crc32: ", checksum, "\r\nx-amzn-RequestId: ", RandomWord(), "\r\n");
}

HttpResponse PlainText(int status, std::string text) { return {.status = status, .body = std::move(text)}; }

absl::StatusOr<std::string> ReadFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text;
  for (std::array<char, 4096> block;
       text.size() <= kFileBytesMax && (file.read(block.data(), block.size()) || file.gcount() > 0);)
    text.append(block.data(), static_cast<size_t>(file.gcount()));
  if (text.size() > kFileBytesMax)
    return absl::InvalidArgumentError(Join(path, " has over 4 MiB; is it the right file?"));
  if (!file.eof())
    return absl::InvalidArgumentError(
        Join("cannot read ", path, ": ", std::generic_category().message(errno)));
  return text;
}

}  // namespace

absl::StatusOr<Cluster> ClusterOf(const Flags& flags) {
  const Options options = flags.client_options();
  absl::StatusOr<Client> client = Client::Connect(options);
  if (!client.ok()) return client.status();
  const auto admin = std::make_shared<AdminClient>(flags.endpoints, kAdminTimeout, options.tls);
  return Cluster{
      .client = *std::move(client),
      .replicas = flags.replicas,
      .create_keyspace =
          [admin](const KeyspaceInfo& keyspace) { return admin->CreateKeyspace(keyspace).status(); },
      .drop_keyspace = [admin](const std::string& name) { return admin->DropKeyspace(name).status(); },
      .keyspaces = [admin] { return admin->Keyspaces(); },
      .hidden_keyspaces = [admin] { return admin->HiddenKeyspaces(); }};
}

Front::Front(Flags flags, Cluster cluster)
    : flags_(std::move(flags)),
      cluster_(std::move(cluster)),
      workers_(kWorkers),
      api_(
          {cluster_, catalog_, writer_},
          [this](std::function<void()> task) { boost::asio::post(workers_, std::move(task)); },
          size_t{flags_.memory_mib} << 19) {
  cluster_.after = [this](std::chrono::microseconds time, std::function<void()> task) {
    server_->After(time, std::move(task));
  };
}

absl::Status Front::Start() {
  const Error no_room(Error::Kind::kThrottled,
                      "this gateway has no memory for more requests and replies (--memory-mib); nothing was "
                      "changed. Send fewer at a time");
  absl::StatusOr<std::unique_ptr<HttpServer>> server =
      HttpServer::Bind({.name = "gyre-dynamodb",
                        .host = flags_.host,
                        .port = flags_.port,
                        .threads = flags_.event_loops(),
                        .connections_max = flags_.connections,
                        .buffer_bytes_max = size_t{flags_.memory_mib} << 19,
                        .handle =
                            [this](HttpRequest request, std::function<void(HttpResponse)> respond) {
                              Handle(std::move(request), std::move(respond));
                            },
                        .around_handling = Client::Together,
                        .no_room = ResponseOf(ReplyOf(no_room)),
                        .checksum_headers = AwsHeaders});
  if (!server.ok()) return server.status();
  server_ = *std::move(server);
  if (absl::Status status = ReadFiles(); !status.ok()) return status;
  server_->Start();
  spdlog::info("listening for {} on {} port {}, {}", flags_.https_key.empty() ? "HTTP" : "HTTPS", flags_.host,
               flags_.port,
               flags_.access_keys.empty() ? "without checking signatures"
                                          : "with the access keys of " + flags_.access_keys);
  if (flags_.store_settings_without_effect)
    spdlog::warn(
        "settings for encryption and point-in-time recovery are stored and reported, but have no effect");
  return absl::OkStatus();
}

void Front::Stop() { server_->Stop(kStopPatience); }

absl::Status Front::ReadFiles() {
  absl::Status status = flags_.access_keys.empty() ? absl::OkStatus() : ReadAccessKeys();
  if (!flags_.https_key.empty()) status.Update(ReadCertificate());
  files_refused_ = !status.ok();
  return status;
}

// An editor empties or removes the file for a moment, so a change counts only when it is read twice.
absl::Status Front::ReadAccessKeys() {
  const absl::StatusOr<std::string> text = ReadFile(flags_.access_keys);
  const bool is_steady = std::exchange(keys_last_read_, text).value_or(text) == text;
  if (!is_steady || keys_text_ == text) return keys_fault_;
  keys_text_ = text;
  AccessKeyFile file = text.ok() ? ParseAccessKeys(*text) : AccessKeyFile();
  keys_fault_ = text.status();
  if (!file.fault.empty())
    keys_fault_ = absl::InvalidArgumentError(Join(flags_.access_keys, ": ", file.fault));
  spdlog::info("{} has {} access key(s)", flags_.access_keys, file.keys.size());
  const std::lock_guard lock(mutex_);
  keys_ = std::make_shared<const AccessKeys>(std::move(file.keys));
  return keys_fault_;
}

absl::Status Front::ReadCertificate() {
  const absl::StatusOr<std::string> chain = ReadFile(flags_.https_certificate);
  const absl::StatusOr<std::string> key = ReadFile(flags_.https_key);
  if (!chain.ok() || !key.ok()) return chain.ok() ? key.status() : chain.status();
  if (*chain + *key == certificate_text_ && !certificate_text_.empty()) return absl::OkStatus();
  if (const absl::Status status = server_->UseCertificate(*chain, *key); !status.ok())
    return absl::InvalidArgumentError(
        Join(flags_.https_certificate, " and ", flags_.https_key, ": ", std::string(status.message())));
  certificate_text_ = *chain + *key;
  if (std::cmp_less(server_->numbers().certificate_expiry, time(nullptr)))
    spdlog::error("{} has expired, so clients will refuse it; replace it", flags_.https_certificate);
  spdlog::info("new connections get the certificate of {}", flags_.https_certificate);
  return absl::OkStatus();
}

bool Front::Tend() {
  Jobs::Report report;
  const Failure failure = Caught([&] {
    if (!catalog_is_open_) catalog_.Open();
    report = jobs_.Step();
    tables_pending_ = report.tables_pending;
  });
  catalog_is_open_ = !failure;
  if (failure) report.problems.push_back("the catalog of tables cannot be read: " + failure->message());
  job_failures_ += report.problems.size();
  for (const std::string& problem : report.problems) {
    if (!std::ranges::contains(problems_, problem))
      spdlog::warn("{} (this is tried again each second)", problem);
  }
  problems_ = report.problems;
  const std::lock_guard lock(mutex_);
  if (!failure && !unhealthy_.empty()) spdlog::info("the cluster answers, and the gateway is healthy");
  // Anybody may ask for the health, so the cluster's own words stay in the log.
  unhealthy_ = failure ? "it cannot read the catalog of tables; its log says why" : "";
  return report.in_a_hurry;
}

void Front::Handle(HttpRequest request, std::function<void(HttpResponse)> respond) {
  static const auto kEverything = std::make_shared<const Grants>(Grants::Everything());
  const bool is_get = request.method == "GET" || request.method == "HEAD";
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  if (is_get && path == "/") return respond(Health(request));
  if (is_get && path == "/metrics") return respond(PlainText(200, Metrics()));
  if (std::string cors = CorsHeaders(flags_.cors_origins, request); !cors.empty()) {
    respond = [send = std::move(respond), cors = std::move(cors)](HttpResponse response) {
      response.headers = cors;
      send(std::move(response));
    };
    if (request.method == "OPTIONS") return respond(PlainText(200, ""));
  } else if (!request.Header("origin").empty()) {
    // A page whose name resolves to this address needs no preflight, but its POST still has an origin.
    return respond(
        PlainText(403, "pages of this origin may not call the gateway; list it in --cors-origins\n"));
  }
  if (request.method != "POST" || request.target != "/")
    return respond(
        PlainText(404, "there is only POST / for the API, GET / for the health, and GET /metrics\n"));

  std::unique_lock lock(mutex_);
  const std::shared_ptr<const AccessKeys> keys = keys_;
  lock.unlock();
  std::shared_ptr<const Grants> grants;
  const std::string_view target = request.Header("x-amz-target");
  const Failure failure = Caught([&] {
    grants = keys == nullptr ? kEverything : Authenticate(request, *keys, time(nullptr));
    if (const std::string_view encoding = request.Header("content-encoding");
        !encoding.empty() && encoding != "identity")
      throw Invalid("Gyre takes no compressed requests; switch request compression off");
    if (std::ranges::any_of(Join(target, request.Header("host")), [](char c) { return (c & 0x80) != 0; }))
      throw Invalid("Host and X-Amz-Target must be ASCII");
  });
  if (failure) return respond(ResponseOf(api_.Refuse(*failure)));
  api_.Handle({.operation = OperationOf(target),
               .body = std::move(request.body),
               .grants = std::move(grants),
               .host = std::string(request.Header("host")),
               .policy = {.stores_settings_without_effect = flags_.store_settings_without_effect,
                          .stream_shards = static_cast<uint8_t>(flags_.stream_shards),
                          .stream_shard_seconds = flags_.stream_shard_seconds},
               .caller = request.caller},
              [respond = std::move(respond)](ApiReply reply) { respond(ResponseOf(std::move(reply))); });
}

HttpResponse Front::Health(const HttpRequest& request) {
  const std::lock_guard lock(mutex_);
  return unhealthy_.empty() ? PlainText(200, Join("healthy: ", request.Header("host"), "\n"))
                            : PlainText(503, Join("unhealthy: ", unhealthy_, "\n"));
}

std::string Front::Metrics() const {
  const gateway::HttpNumbers http = server_->numbers();
  const Counts& counts = *cluster_.counts;
  gateway::MetricsPage metrics("gyre_dynamodb_", api_.Metrics());
  metrics.AddServer(http);
  metrics.Add("write_conflicts_total",
              "Writes that were retried because another writer had changed the item.",
              counts.write_conflicts);
  metrics.Add("abandoned_writes_total", "Writes that were dropped, because their client had disconnected.",
              counts.abandoned_writes);
  metrics.Add("transaction_attempts_total", "Transaction attempts, including retries after conflicts.",
              counts.transaction_attempts);
  metrics.Add(
      "transactions_recovered_total",
      "Transactions that this gateway finished or aborted, because the gateway that began them seemed dead.",
      counts.transactions_recovered);
  metrics.Add("stream_records_total", "Records that this gateway has added to streams.",
              counts.stream_records);
  metrics.Add("stream_slots_voided_total",
              "Unfinished writes that a stream reader has cancelled, so that it could read past them.",
              counts.stream_slots_voided);
  metrics.Add("tables_pending",
              "Tables that wait for keyspaces, for an index backfill, or for a change of expiry or stream.",
              tables_pending_);
  metrics.Add("healthy", "1 while the gateway can read its catalog of tables from the cluster.",
              catalog_is_open_ ? 1 : 0);
  metrics.Add("files_refused",
              "1 while the file of access keys or the HTTPS certificate is missing or faulty.",
              files_refused_ ? 1 : 0);
  metrics.Add("certificate_expiry_seconds",
              "When the HTTPS certificate in use expires, in seconds since 1970; 0 without HTTPS.",
              http.certificate_expiry);
  metrics.Add("job_failures_total", "Steps of background work that failed. The log says why.", job_failures_);
  return metrics.Text();
}

}  // namespace gyre::dynamodb
