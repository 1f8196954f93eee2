// A window of calls that moves over a batch. The answer to one call starts the next.
#include "client/gateways/http/batch.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>
#include <memory>
#include <numeric>
#include <utility>
#include <vector>

#include "client/gateways/base/strings.h"
#include "client/gateways/http/batch_parser.h"
#include "client/gateways/http/response.h"

namespace gyre::http {
namespace {

using gateway::Join;

constexpr size_t kBytesPerCall = 2 << 10;  // for its state here and in the SDK, and for a small result

class Batch : public std::enable_shared_from_this<Batch> {
 public:
  Batch(CallEnv& env, BatchMemory& memory, std::vector<BatchCall> calls, std::chrono::milliseconds timeout,
        gateway::Caller caller, std::function<void(HttpResponse)> respond)
      : env_(env),
        memory_(memory),
        timeout_(timeout),
        deadline_(env.now() + timeout),
        caller_(caller),
        respond_(std::move(respond)),
        calls_(std::move(calls)),
        results_(calls_.size()) {}
  ~Batch() { memory_.bytes -= held_; }

  void Start() {
    if (Hold(calls_.size() * kBytesPerCall)) return StartMore();
    respond_(Refusal(
        429, absl::ResourceExhaustedError("this gateway has no memory for more batches (--memory-mib); "
                                          "nothing was changed. Send fewer at a time")));
  }

 private:
  // The size of a value shows only in its answer, so this also bounds what arrives in vain.
  static constexpr size_t kUnderWayMax = 128;

  bool Hold(size_t bytes) {
    if (memory_.bytes.fetch_add(bytes) + bytes > memory_.bytes_max) return memory_.bytes -= bytes, false;
    held_ += bytes;
    return true;
  }

  static HttpResponse NoRoom() {
    return Refusal(429, absl::ResourceExhaustedError(
                            "the response has no room for this value; get it again, with fewer others"));
  }

  // One thread at a time does this. A call may end before StartOne returns, and must not recurse then.
  void StartMore() {
    mutex_.Lock();
    if (std::exchange(is_starting_, true)) return mutex_.Unlock();
    while (started_ < calls_.size() && started_ - ended_ < kUnderWayMax) {
      const size_t index = started_++;
      mutex_.Unlock();
      StartOne(index);
      mutex_.Lock();
    }
    const bool is_done = ended_ == calls_.size();
    is_starting_ = is_done;
    mutex_.Unlock();
    if (is_done) Respond();
  }

  void StartOne(size_t index) {
    auto& [call, value] = calls_[index];
    const bool is_get = call.is_read();
    const auto end = [self = shared_from_this(), index, is_get](HttpResponse response) {
      self->End(index, is_get, std::move(response));
    };
    if (is_get && is_full_) return end(NoRoom());
    call.timeout = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - env_.now());
    HttpRequest request = {
        .method = {}, .target = {}, .headers = {}, .body = std::move(value), .caller = caller_};
    // A write that starts just before its deadline would end with an unknown outcome.
    if (*call.timeout * 4 >= timeout_) return StartCall(env_, std::move(call), std::move(request), end);
    end(ResponseToUnstarted(env_, call, request,
                            absl::UnavailableError("the earlier operations of the batch used up its timeout, "
                                                   "so this one was not started. Send it again")));
  }

  void End(size_t index, bool is_get, HttpResponse response) {
    if (const size_t bytes = response.body.size(); is_get && bytes > kBytesPerCall / 2) {
      // One value may exceed the limit by itself, or it could never be read.
      const size_t before = result_bytes_.fetch_add(bytes);
      if ((before > 0 && before + bytes > kBatchResultBytesMax) || !memory_.server_has_room() ||
          !Hold(bytes)) {
        is_full_ = true;
        response = NoRoom();
      }
    }
    // The body is an object and a line end. The status becomes its first field.
    const std::string_view body = response.body.start();
    results_[index] = Join(R"({"status":)", response.status, ",", body.substr(1, body.size() - 2));
    {
      const absl::MutexLock lock(&mutex_);
      ++ended_;
    }
    StartMore();
  }

  void Respond() {
    std::string body = R"({"results":[)";
    body.reserve(std::accumulate(results_.begin(), results_.end(), size_t{16},
                                 [](size_t sum, const std::string& each) { return sum + each.size() + 1; }));
    for (std::string& result : results_)
      body.append(&result == &results_.front() ? "" : ",").append(std::exchange(result, {}));
    body += "]}\n";
    respond_({.body = std::move(body),
              .content_type = "application/json",
              .may_be_dropped = result_bytes_ > 0 && !has_writes_,
              .headers = std::string(kSafetyHeaders)});
  }

  CallEnv& env_;
  BatchMemory& memory_;
  const std::chrono::milliseconds timeout_;
  const std::chrono::steady_clock::time_point deadline_;
  const gateway::Caller caller_;
  const std::function<void(HttpResponse)> respond_;
  // Each element of these two belongs to the thread that starts or ends its call.
  std::vector<BatchCall> calls_;
  std::vector<std::string> results_;
  const bool has_writes_ =
      std::ranges::any_of(calls_, [](const BatchCall& each) { return each.call.is_write(); });
  std::atomic<size_t> held_ = 0;
  std::atomic<size_t> result_bytes_ = 0;
  std::atomic<bool> is_full_ = false;

  absl::Mutex mutex_;
  size_t started_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t ended_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_starting_ ABSL_GUARDED_BY(mutex_) = false;  // It stays true after the end.
};

}  // namespace

void StartBatch(CallEnv& env, BatchMemory& memory, const KeyCall& batch, const HttpRequest& request,
                std::function<void(HttpResponse)> respond) {
  absl::StatusOr<std::vector<BatchCall>> calls = ParseBatch(batch, request.body);
  if (!calls.ok()) return respond(Refusal(400, calls.status()));
  std::make_shared<Batch>(env, memory, *std::move(calls), batch.timeout.value_or(env.default_timeout),
                          request.caller, std::move(respond))
      ->Start();
}

}  // namespace gyre::http
