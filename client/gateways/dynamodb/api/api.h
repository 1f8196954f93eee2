// The DynamoDB API without HTTP: an operation's name and its JSON go in, and a status and JSON come out.
//
// Threads: any.
#pragma once

#include <chrono>
#include <functional>
#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>
#include <string>
#include <vector>

#include "client/gateways/dynamodb/api/call.h"
#include "client/gateways/dynamodb/table/turnstile.h"

namespace gyre::dynamodb {

struct ApiReply {
  int http_status = 200;
  ReplyText body;
  bool changed_nothing = false;  // Then the reply may be dropped for lack of memory.
};

// `reasons`: the list of a cancelled transaction.
ApiReply ReplyOf(const Error& error, ReplyText reasons = {});

class Api {
 public:
  // `run_blocking` runs a task on a thread that may block. `work_bytes` bounds the memory of the requests
  // that are worked on. Transactions and reads of streams each get a quarter more.
  Api(Tables tables, std::function<void(std::function<void()>)> run_blocking, size_t work_bytes);

  // Calls `done` once, on any thread and perhaps before it returns. Does not block.
  void Handle(ApiRequest request, std::function<void(ApiReply)> done);

  // Refuses the requests that have waited too long to begin. To be called about once a second.
  void Tick();

  // The reply to a request that did not get as far as Handle. It is counted under the operation "other".
  ApiReply Refuse(const Error& error);

  // Requests and their times by operation.
  std::vector<prometheus::MetricFamily> Metrics() const { return metrics_.Collect(); }

 private:
  void Count(std::string_view operation, const Failure& failure, std::chrono::steady_clock::duration took);

  const Tables tables_;
  const std::function<void(std::function<void()>)> run_blocking_;
  // Each kind has its own, so that slow pages or a slow change of keyspaces hold up no single item.
  Turnstile of_items_;
  Turnstile of_many_items_;
  Admission of_transactions_;
  Turnstile of_streams_;
  Turnstile of_tables_;
  prometheus::Registry metrics_;
  prometheus::Family<prometheus::Counter>& requests_;
  prometheus::Family<prometheus::Histogram>& seconds_;
};

}  // namespace gyre::dynamodb
