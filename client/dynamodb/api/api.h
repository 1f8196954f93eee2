// The DynamoDB API without HTTP: an operation's name and its JSON go in, and a status and JSON come out.
//
// Threads: any.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "client/dynamodb/api/call.h"
#include "client/dynamodb/api/turnstile.h"

namespace gyre::dynamodb {

struct ApiReply {
  int http_status = 200;
  std::string body;
  bool is_of_read = false;  // the request has changed nothing, so the reply may be dropped for lack of memory
};

ApiReply ReplyOf(const Error& error);

class Api {
 public:
  // `run_blocking` runs a task on a thread that may block. `work_bytes` bounds the memory of the requests
  // that are worked on.
  Api(Tables tables, std::function<void(std::function<void()>)> run_blocking, size_t work_bytes);

  // Calls `done` once, on any thread and perhaps before it returns. Does not block.
  void Handle(ApiRequest request, std::function<void(ApiReply)> done);

  // Refuses the requests that have waited too long to begin. To be called about once a second.
  void Tick();

  // The reply to a request that did not get as far as Handle. It is counted under the operation "other".
  ApiReply Refuse(const Error& error);

  // Requests and their times by operation, in Prometheus' text format.
  std::string Metrics() const;

 private:
  static constexpr std::array<double, 10> kSecondsBounds = {0.001, 0.0025, 0.005, 0.01, 0.025,
                                                            0.05,  0.1,    0.25,  1,    5};
  struct Counters {
    std::array<std::atomic<uint64_t>, static_cast<size_t>(Error::Kind::kInternal) + 2>
        by_result;  // success is last
    std::array<std::atomic<uint64_t>, kSecondsBounds.size() + 1> by_time;
    std::atomic<uint64_t> microseconds;
  };

  void Count(size_t operation, const Failure& failure, std::chrono::steady_clock::duration took);

  const Tables tables_;
  const std::function<void(std::function<void()>)> run_blocking_;
  // Each kind has its own, so that slow pages or a slow change of keyspaces hold up no single item.
  Turnstile of_items_;
  Turnstile of_many_items_;
  Turnstile of_tables_;
  std::vector<Counters> counters_;  // by operation; the last is "other"
};

}  // namespace gyre::dynamodb
