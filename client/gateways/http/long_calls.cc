// The threads of long calls, and the lines of a watch.
#include "client/gateways/http/long_calls.h"

#include <memory>
#include <pthread.h>
#include <utility>
#include <vector>

#include "client/common/notation/notation.h"
#include "client/gateways/base/strings.h"
#include "client/gateways/http/json_line.h"
#include "client/gateways/http/response.h"

namespace gyre::http {
namespace {

// With the default stack, a thousand threads would take 8 GiB of address space.
bool RunOnSmallThread(std::function<void()> work) {
  constexpr size_t kStackBytes = 256 << 10;
  auto owned = std::make_unique<std::function<void()>>(std::move(work));
  const auto run = [](void* given) -> void* {
    (*std::unique_ptr<std::function<void()>>(static_cast<std::function<void()>*>(given)))();
    return nullptr;
  };
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  pthread_t thread = {};
  const bool has_started = pthread_create(&thread, &attributes, run, owned.get()) == 0;
  pthread_attr_destroy(&attributes);
  return has_started && owned.release() != nullptr;
}

std::string LineOfStatus(const char* event, const absl::Status& status) {
  nlohmann::ordered_json json = {{"event", event}};
  if (!status.ok())
    json.update(
        {{"code", absl::StatusCodeToString(status.code())}, {"message", std::string(status.message())}});
  return JsonLine(json);
}

}  // namespace

LongCalls::Running::Running(KeyCall its_call, gateway::Caller its_caller)
    : call(std::move(its_call)),
      caller(its_caller),
      stream(caller, gateway::Join("Content-Type: application/x-ndjson\r\n", kSafetyHeaders)) {}

void LongCalls::Start(KeyCall call, gateway::Caller caller,
                      const std::function<void(HttpResponse)>& respond) {
  const absl::MutexLock lock(&mutex_);
  const auto running = running_.emplace(running_.end(), std::move(call), caller);
  const auto work = [this, running, respond] {
    HttpResponse response =
        running->call.operation == Operation::kWatch ? Watch(*running) : ListKeyspaces(running->call);
    {
      const absl::MutexLock ending(&mutex_);
      running_.erase(running);
    }
    respond(std::move(response));
  };
  if (running_.size() <= kThreadsMax && RunOnSmallThread(work)) return;
  running_.erase(running);
  respond(Refusal(429, absl::ResourceExhaustedError(
                           gateway::Join("this gateway already serves ", running_.size(),
                                         " watches; close some, or watch a prefix instead of many keys"))));
}

HttpResponse LongCalls::Watch(Running& running) const {
  const KeyCall& call = running.call;
  bool is_read = true;
  const auto write = [&](const std::string& line) {
    is_read = is_read && running.stream.Write(line);
    if (!is_read) running.stop.request_stop();
    return is_read;
  };
  const WatchOptions options = {.keyspace = call.keyspace,
                                .key = call.key.empty() ? std::nullopt : std::optional(call.key),
                                .prefix = call.prefix,
                                .from_now = call.from_now,
                                .stop = running.stop.get_token(),
                                .on_freshness = [&](const absl::Status& late) {
                                  // Until the first event, an error can still become the status of the
                                  // response.
                                  if (running.stream.has_begun())
                                    write(LineOfStatus(late.ok() ? "current" : "late", late));
                                }};
  const absl::Status status = Client(client_).Watch(
      options, [&](const WatchEvent& event) { return write(JsonLine(notation::EventJson(event))); });
  if (!running.stream.has_begun()) return ResponseToFailure(call, status);
  if (!running.stop.stop_requested()) write(LineOfStatus("error", status));
  return {.body = "", .was_streamed = true};
}

HttpResponse LongCalls::ListKeyspaces(const KeyCall& call) const {
  const absl::StatusOr<std::vector<KeyspaceInfo>> keyspaces = AdminClient(admin_).Keyspaces();
  return keyspaces.ok() ? ResponseToKeyspaces(*keyspaces) : ResponseToFailure(call, keyspaces.status());
}

void LongCalls::Tick() {
  const absl::MutexLock lock(&mutex_);
  std::vector<pollfd> callers;
  callers.reserve(running_.size());
  for (const Running& running : running_) callers.push_back(running.caller.AsPolled());
  poll(callers.data(), callers.size(), /*timeout=*/0);
  for (auto caller = callers.begin(); Running& running : running_) {
    if ((caller++)->revents != 0) running.stop.request_stop();
    running.stream.WriteIfIdle(kHeartbeat, "{\"event\":\"heartbeat\"}\n");
  }
}

void LongCalls::Stop() {
  const absl::MutexLock lock(&mutex_);
  for (Running& running : running_) running.stop.request_stop();
}

size_t LongCalls::size() const {
  const absl::MutexLock lock(&mutex_);
  return running_.size();
}

}  // namespace gyre::http
