// The Client's asynchronous calls, each over the retry loop of call.h.
#include "gyre/client.h"

#include <absl/strings/escaping.h>
#include <algorithm>
#include <sstream>
#include <utility>
#include <variant>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/base/credentials.h"
#include "client/sdk/base/endpoint.h"
#include "client/sdk/base/forks.h"
#include "client/sdk/calls/call_of.h"
#include "client/sdk/calls/handle.h"
#include "client/sdk/calls/internal_write.h"
#include "client/sdk/calls/update.h"
#include "client/sdk/transport/cork.h"
#include "client/sdk/transport/grpc_connection.h"
#include "client/sdk/transport/wire.h"
#include "ring/regions.h"
#include "ring/token.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

constexpr char kAcknowledgementsPayload[] = "gyre/acknowledgements";
constexpr char kReasonPayload[] = "gyre/reason";

// No keyspace has such a name; and what is no UTF-8 would end the stream that carries it, and with it the
// calls of others.
bool IsAscii(const std::string& keyspace) {
  return std::ranges::all_of(keyspace, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

absl::Status Check(const Request& request, milliseconds timeout) {
  if (absl::Status status = CheckTimeout(timeout); !status.ok()) return status;
  const std::string& keyspace =
      std::visit([](const auto& each) -> const std::string& { return each.keyspace; }, request);
  if (IsAscii(keyspace)) return CheckLength(request);
  return absl::InvalidArgumentError("keyspace \"" + absl::CHexEscape(keyspace) +
                                    "\" does not exist: names have letters, digits, '_', '-' and '.'");
}

template <typename Result>
void StartCall(const std::shared_ptr<Connection>& connection, Request request, Call::Settings settings,
               Client::Callback<Result> done) {
  if (absl::Status status = Check(request, settings.timeout); !status.ok())
    return Answer(done, std::move(status));
  std::make_shared<CallOf<Result>>(connection, std::move(request), std::move(settings), std::move(done))
      ->Start();
}

// The nodes compare only keys and write ids. An add of another amount must not get the first one's result.
std::string WriteIdOfAdd(std::string id, int64_t delta) {
  const uint64_t mixed = TokenOf(std::to_string(delta)).value;
  for (size_t i = 0; i < std::min(id.size(), sizeof(mixed)); ++i)
    id[i] = static_cast<char>(static_cast<uint8_t>(id[i]) ^ (mixed >> (8 * i)));
  return id;
}

// An earlier copy of an add with a write id may have been applied. Only the key's replicas can rule that out.
Client::Callback<PutResult> UnknownUnlessRefused(Client::Callback<PutResult> done) {
  return [done = std::move(done)](const absl::StatusOr<PutResult>& result) {
    const absl::Status& status = result.status();
    const bool is_in_doubt =
        absl::IsUnavailable(status) || absl::IsCancelled(status) || absl::IsPermissionDenied(status) ||
        absl::IsUnauthenticated(status) ||
        (absl::IsResourceExhausted(status) && ReasonOf(status) != Reason::kPartitionFull);
    if (!is_in_doubt) return done(result);
    done(absl::UnknownError(
        "outcome unknown: an earlier copy of this add may have been applied. This one failed: " +
        std::string(status.message())));
  };
}

TimePoint LastStart(Connection& connection, milliseconds timeout) {
  return connection.Now() + std::min(timeout, kCallTimeoutMax);
}

}  // namespace

bool OutcomeUnknown(const absl::Status& write_status) {
  return write_status.code() == absl::StatusCode::kUnknown ||
         write_status.code() == absl::StatusCode::kDeadlineExceeded;
}

absl::Status WithAcknowledgements(absl::Status status, const Acknowledgements& acknowledgements) {
  status.SetPayload(kAcknowledgementsPayload, absl::Cord(std::to_string(acknowledgements.got) + " of " +
                                                         std::to_string(acknowledgements.needed)));
  return status;
}

std::optional<Acknowledgements> AcknowledgementsOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kAcknowledgementsPayload);
  if (!payload) return std::nullopt;
  std::istringstream text{std::string(*payload)};
  Acknowledgements acknowledgements;
  std::string of;
  text >> acknowledgements.got >> of >> acknowledgements.needed;
  return acknowledgements;
}

absl::Status WithReason(absl::Status status, Reason reason) {
  if (reason != Reason::kUntold)
    status.SetPayload(kReasonPayload, absl::Cord(std::to_string(static_cast<int>(reason))));
  return status;
}

Reason ReasonOf(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kReasonPayload);
  return payload ? static_cast<Reason>(std::stoi(std::string(*payload))) : Reason::kUntold;
}

std::optional<uint64_t> VersionFound(const absl::Status& status) {
  const absl::optional<absl::Cord> payload = status.GetPayload(kVersionPayload);
  if (!payload) return std::nullopt;
  return std::stoull(std::string(*payload));
}

LateAttempts LateAttemptsOf(const absl::Status& write_status) {
  const absl::optional<absl::Cord> payload = write_status.GetPayload(kLateAttemptsPayload);
  if (!payload) return {};
  uint64_t limit_ms = 0;
  int64_t left_ms = 0;
  std::istringstream(std::string(*payload)) >> limit_ms >> left_ms;
  return {limit_ms, milliseconds(left_ms)};
}

std::vector<std::string> NodesAsked(const absl::Status& status) {
  const absl::optional<absl::Cord> asked = status.GetPayload(kAskedPayload);
  if (!asked) return {};
  std::vector<std::string> nodes;
  std::istringstream text{std::string(*asked)};
  for (std::string node; std::getline(text, node, ',');) nodes.push_back(node);
  return nodes;
}

absl::StatusOr<Client> Client::Connect(Options options) {
  if (options.endpoints.empty())
    return absl::InvalidArgumentError("endpoints is empty: give at least one HOST:PORT");
  for (std::string& endpoint : options.endpoints) {
    absl::StatusOr<std::string> read = ReadEndpoint(endpoint);
    if (!read.ok()) return read.status();
    endpoint = *std::move(read);
  }
  if (absl::Status status = CheckTimeout(options.timeout); !status.ok()) return status;
  if (options.hedge_after < milliseconds(0) || options.hedge_after > kCallTimeoutMax) {
    return absl::InvalidArgumentError("hedge_after must be 0 or positive, and at most an hour");
  }
  if (!(options.hedge_budget > 0 && options.hedge_budget <= 1)) {
    return absl::InvalidArgumentError("hedge_budget must be above 0, and at most 1");
  }
  if (options.connect_timeout <= milliseconds(0) || options.connect_timeout > kCallTimeoutMax) {
    return absl::InvalidArgumentError("connect_timeout must be positive and at most an hour");
  }
  if (!options.region.empty()) {
    if (absl::Status status = CheckRegionName(options.region); !status.ok()) return status;
  }
  const auto credentials = MakeCredentials(options.tls);
  if (!credentials.ok()) return credentials.status();
  std::shared_ptr<Connection> connection = MakeGrpcConnection({.endpoints = options.endpoints,
                                                               .connect_timeout = options.connect_timeout,
                                                               .credentials = *credentials,
                                                               .region = options.region,
                                                               .observer = options.observer});
  return Client(std::move(connection), options);
}

namespace {

// `done`, after the context of a write was remembered.
template <typename Result>
Client::Callback<Result> AfterWrite(std::shared_ptr<SessionContexts> contexts, std::string keyspace,
                                    std::string key, Client::Callback<Result> done) {
  if (contexts == nullptr) return done;
  return [contexts = std::move(contexts), keyspace = std::move(keyspace), key = std::move(key),
          done = std::move(done)](absl::StatusOr<Result> result) {
    if (result.ok()) contexts->Wrote(keyspace, key, result->context);
    done(std::move(result));
  };
}

// If a keyspace was dropped and created again, the nodes refuse the contexts that this client remembers of
// the old one. Those are the oldest, from `first_remembered` on. So the get is repeated with one fewer each
// time.
Client::Callback<GetResult> SheddingOldContexts(std::shared_ptr<Connection> connection, GetRequest request,
                                                size_t first_remembered, Call::Settings settings,
                                                Client::Callback<GetResult> done) {
  if (request.contexts.size() == first_remembered) return done;
  request.contexts.erase(request.contexts.begin() + static_cast<ptrdiff_t>(first_remembered));
  return [connection = std::move(connection), request = std::move(request), first_remembered,
          settings = std::move(settings), done = std::move(done)](absl::StatusOr<GetResult> result) {
    if (ReasonOf(result.status()) != Reason::kForeignContext) return done(std::move(result));
    StartCall<GetResult>(connection, request, settings,
                         SheddingOldContexts(connection, request, first_remembered, settings, done));
  };
}

}  // namespace

Client::Client(std::shared_ptr<Connection> connection, const Options& options)
    : handle_(new Handle(std::move(connection), options), Handle::Release),
      keyspace_(options.keyspace),
      timeout_(options.timeout) {}

milliseconds Client::ClockDrift() const { return handle_->connection->ClockDrift(); }

uint64_t Client::ClusterTimeMs() const {
  Connection& connection = *handle_->connection;
  const uint64_t time_ms = connection.NodeTimeAt(connection.Now());
  return time_ms == 0 || time_ms == UINT64_MAX ? connection.Stamp() : time_ms;
}

std::string Client::Region() const { return handle_->connection->Region(); }

void Client::Together(const std::function<void()>& start_calls) {
  const Cork cork;
  const InCallback in_callback;
  start_calls();
}

void Client::AsyncPut(std::string key, std::string value, const PutOptions& options,
                      Callback<PutResult> done) {
  InternalWrite().Start(*this, std::move(key), std::move(value), options, std::move(done));
}

void InternalWrite::Start(Client& client, std::string key, std::string value, const PutOptions& options,
                          Client::Callback<PutResult> done) const {
  const Client::Handle& handle = *client.handle_;
  if (absl::Status here = InItsProcess(handle.forks); !here.ok()) return Answer(done, std::move(here));
  if (options.may_have_been_sent && options.write_id.empty()) {
    return Answer(done,
                  absl::InvalidArgumentError("a put that may have been sent before needs its write_id"));
  }
  PutRequest request{.keyspace = options.keyspace.empty() ? client.keyspace_ : options.keyspace,
                     .key = std::move(key),
                     .value = std::move(value),
                     .w = options.w,
                     .strict = options.strict,
                     .context = options.context,
                     .ttl = options.ttl,
                     .expires_at_ms = options.expires_at_ms,
                     .write_id = options.write_id,
                     .retry = options.may_have_been_sent,
                     .beyond_partition_limit = beyond_partition_limit,
                     .if_absent = options.if_absent,
                     .if_version = options.if_version,
                     .version_above = version_above,
                     .stamp_ms = options.may_have_been_sent ? options.first_sent_at_ms : 0,
                     .keep_expiry = options.keep_expiry,
                     .else_expires_at_ms = else_expires_at_ms,
                     .tell_value_found = options.tell_value_found,
                     .not_after_ms = options.not_after_ms,
                     .counts_as_delete = counts_as_delete};
  done = AfterWrite(handle.contexts, request.keyspace, request.key, std::move(done));
  StartCall<PutResult>(handle.connection, std::move(request),
                       {.kind = CallKind::kPut,
                        .timeout = options.timeout.value_or(client.timeout_),
                        .tracker = handle.tracker,
                        .timestamp_floor_ms = timestamp_floor_ms},
                       std::move(done));
}

void Client::AsyncAdd(std::string key, int64_t delta, const AddOptions& options, Callback<PutResult> done) {
  InternalWrite().StartAdd(*this, std::move(key), delta, options, std::move(done));
}

void InternalWrite::StartAdd(Client& client, std::string key, int64_t delta, const AddOptions& options,
                             Client::Callback<PutResult> done) const {
  const Client::Handle& handle = *client.handle_;
  if (absl::Status here = InItsProcess(handle.forks); !here.ok()) return Answer(done, std::move(here));
  if (options.write_id.empty() != (options.first_sent_at_ms == 0))
    return Answer(done,
                  absl::InvalidArgumentError("an add takes write_id and first_sent_at_ms only together"));
  PutRequest request{.keyspace = options.keyspace.empty() ? client.keyspace_ : options.keyspace,
                     .key = std::move(key),
                     .ttl = options.ttl,
                     .write_id = WriteIdOfAdd(options.write_id, delta),
                     .retry = !options.write_id.empty(),
                     .delta = delta,
                     .stamp_ms = options.first_sent_at_ms,
                     .lowest = options.lowest,
                     .highest = options.highest};
  if (request.retry) done = UnknownUnlessRefused(std::move(done));
  StartCall<PutResult>(handle.connection, std::move(request),
                       {.kind = CallKind::kPut,
                        .timeout = options.timeout.value_or(client.timeout_),
                        .tracker = handle.tracker,
                        .timestamp_floor_ms = timestamp_floor_ms},
                       std::move(done));
}

void Client::AsyncGet(std::string key, const GetOptions& options, Callback<GetResult> done) {
  if (absl::Status here = InItsProcess(handle_->forks); !here.ok()) return Answer(done, std::move(here));
  GetRequest request{.keyspace = options.keyspace.empty() ? keyspace_ : options.keyspace,
                     .key = std::move(key),
                     .r = options.r,
                     .strict = options.strict,
                     .contexts = {}};
  if (options.context) request.contexts.push_back(*options.context);
  if (const auto& contexts = handle_->contexts; contexts != nullptr) {
    const std::vector<std::string> asked = contexts->Of(request.keyspace, request.key);
    request.contexts.insert(request.contexts.end(), asked.begin(), asked.end());
    done = [contexts, keyspace = request.keyspace, key = request.key, asked,
            done = std::move(done)](absl::StatusOr<GetResult> result) {
      if (result.ok()) contexts->Read(keyspace, key, asked, result->context);
      done(std::move(result));
    };
  }
  Call::Settings settings{
      .kind = CallKind::kRead, .timeout = options.timeout.value_or(timeout_), .tracker = handle_->tracker};
  if (handle_->contexts != nullptr)
    done =
        SheddingOldContexts(handle_->connection, request, options.context ? 1 : 0, settings, std::move(done));
  if (handle_->hedging.after.count() > 0 && Check(request, settings.timeout).ok()) {
    return StartHedgedGet(handle_->connection, std::move(request), std::move(settings), handle_->hedging,
                          std::move(done));
  }
  StartCall<GetResult>(handle_->connection, std::move(request), std::move(settings), std::move(done));
}

void Client::AsyncDelete(std::string key, const DeleteOptions& options, Callback<DeleteResult> done) {
  InternalWrite().StartDelete(*this, std::move(key), options, std::move(done));
}

void InternalWrite::StartDelete(Client& client, std::string key, const DeleteOptions& options,
                                Client::Callback<DeleteResult> done) const {
  const Client::Handle& handle = *client.handle_;
  if (absl::Status here = InItsProcess(handle.forks); !here.ok()) return Answer(done, std::move(here));
  DeleteRequest request{.keyspace = options.keyspace.empty() ? client.keyspace_ : options.keyspace,
                        .key = std::move(key),
                        .w = options.w,
                        .strict = options.strict,
                        .context = options.context,
                        .if_version = options.if_version,
                        .tell_value_found = options.tell_value_found,
                        .not_after_ms = options.not_after_ms};
  done = AfterWrite(handle.contexts, request.keyspace, request.key, std::move(done));
  StartCall<DeleteResult>(handle.connection, std::move(request),
                          {.kind = CallKind::kDelete,
                           .timeout = options.timeout.value_or(client.timeout_),
                           .tracker = handle.tracker,
                           .timestamp_floor_ms = timestamp_floor_ms},
                          std::move(done));
}

void Client::AsyncScan(const ScanOptions& options, std::string cursor, Callback<ScanPage> done) {
  if (absl::Status here = InItsProcess(handle_->forks); !here.ok()) return Answer(done, std::move(here));
  if (options.stop.stop_requested()) return Answer(done, StoppedByToken());
  ScanRequest request{.keyspace = options.keyspace.empty() ? keyspace_ : options.keyspace,
                      .prefix = options.prefix,
                      .cursor = std::move(cursor),
                      .page_rows = options.page_rows,
                      .keys_only = options.keys_only,
                      .r = options.r,
                      .settled = options.settled,
                      .after_key = options.after_key,
                      .first_token = options.first_token,
                      .last_token = options.last_token};
  StartCall<ScanPage>(
      handle_->connection, std::move(request),
      {.kind = CallKind::kRead, .timeout = options.timeout.value_or(timeout_), .tracker = handle_->tracker},
      std::move(done));
}

void Client::AsyncRange(const RangeOptions& options, std::string cursor, Callback<ScanPage> done) {
  constexpr uint64_t kPageRowsMax = 1000;
  if (absl::Status here = InItsProcess(handle_->forks); !here.ok()) return Answer(done, std::move(here));
  if (options.stop.stop_requested()) return Answer(done, StoppedByToken());
  ScanRequest request{.keyspace = options.keyspace.empty() ? keyspace_ : options.keyspace,
                      .prefix = options.prefix,
                      .cursor = std::move(cursor),
                      .page_rows = static_cast<uint32_t>(std::min(options.limit, kPageRowsMax)),
                      .keys_only = options.keys_only,
                      .r = options.r,
                      .range = {{options.from, options.to, options.reverse}},
                      .settled = options.settled};
  StartCall<ScanPage>(
      handle_->connection, std::move(request),
      {.kind = CallKind::kRead, .timeout = options.timeout.value_or(timeout_), .tracker = handle_->tracker},
      std::move(done));
}

void Client::AsyncUpdate(std::string key, Resolver resolve, const UpdateOptions& options,
                         std::function<void(absl::Status)> done) {
  if (absl::Status here = InItsProcess(handle_->forks); !here.ok()) return Answer(done, std::move(here));
  const TimePoint last_start = LastStart(*handle_->connection, options.timeout.value_or(timeout_));
  BeginUpdate({*this, handle_->connection, handle_->tracker, std::move(key), options, last_start},
              std::move(resolve), std::move(done));
}

absl::Status Client::Update(std::string key, const Resolver& resolve, const UpdateOptions& options) {
  const TimePoint last_start = LastStart(*handle_->connection, options.timeout.value_or(timeout_));
  return RunUpdate({*this, handle_->connection, handle_->tracker, std::move(key), options, last_start},
                   resolve);
}

}  // namespace sdk_v1
}  // namespace gyre
