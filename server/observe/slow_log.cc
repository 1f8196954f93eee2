// Writes what took long to the log, and counts it.
#include "server/observe/slow_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/lane/thread_name.h"
#include "server/observe/log.h"
#include "storage/format/row_key.h"
#include "storage/time/steady_now.h"

namespace gyre {
namespace {

constexpr const char* kWorkNames[] = {"fetch", "store", "page"};

void LogSlow(const SlowCall& call) {
  const char* const operation = kOperationNames[static_cast<int>(call.operation)];
  std::vector<LogField> fields;
  if (call.request) fields.push_back({"request", ToString(*call.request)});
  if (call.forwarded) fields.push_back({"origin", ToString(*call.forwarded)});
  if (call.forwarded_to) fields.push_back({"forwarded_to", ToString(call.forwarded_to)});
  fields.push_back({"operation", operation});
  fields.push_back({"keyspace", call.keyspace.empty() ? "default" : call.keyspace});
  if (call.token) fields.push_back({"token", ToString(*call.token)});
  fields.push_back({"took_ms", WholeMillis(call.took)});
  fields.push_back({"code", absl::StatusCodeToString(call.code)});
  LogWarning("a " + std::string(operation) + " took " + std::to_string(WholeMillis(call.took)) + " ms",
             fields);
}

void LogSlow(const SlowRow& row) {
  const char* const work = kWorkNames[static_cast<int>(row.work)];
  RowKeyParts parts;
  ParseRowKey(row.row_key, parts);  // of a page it may be no row's
  LogWarning("a replica's part in a call took " + std::to_string(WholeMillis(row.took)) + " ms",
             {{"request", ToString(row.request)},
              {"work", work},
              {"keyspace_id", int64_t{parts.keyspace}},
              {"token", ToString(Token{parts.token})},
              {"took_ms", WholeMillis(row.took)},
              {"code", absl::StatusCodeToString(row.code)}});
}

}  // namespace

SlowLog::SlowLog(Metrics& metrics) {
  for (int i = 0; i < kOperations; ++i) {
    slow_[static_cast<size_t>(i)] =
        &metrics.AddCounter("gyre_slow_requests_total", "Calls slower than log.slow_request_ms.",
                            {{"operation", kOperationNames[i]}});
  }
  thread_ = std::thread([this] { Loop(); });
}

SlowLog::~SlowLog() {
  waiting_.Close();
  thread_.join();
}

void SlowLog::Took(std::vector<SlowWork> work) {
  for (const SlowWork& each : work) {
    if (const auto* call = std::get_if<SlowCall>(&each)) slow_[static_cast<size_t>(call->operation)]->Add();
  }
  const size_t room = kWaitingMax - std::min(kWaitingMax, waiting_.size());
  if (work.size() > room) {
    left_out_ += work.size() - room;
    work.resize(room);
  }
  waiting_.PushAll(std::move(work));
}

void SlowLog::Loop() {
  NameThisThread("slow-log");
  std::vector<SlowWork> work;
  for (bool open = true; open;) {
    const Duration soon = left_out_ > 0 ? Seconds(1) : Seconds(3600);
    open = waiting_.Drain(soon, work);
    if (work.empty() || !open) SayLeftOut();
    for (const SlowWork& each : std::exchange(work, {})) Write(each);
  }
}

void SlowLog::Write(const SlowWork& work) {
  LineBudget& budget = std::holds_alternative<SlowCall>(work) ? calls_ : rows_;
  if (!budget.Take(SteadyNow())) {
    ++left_out_;
    return;
  }
  std::visit([](const auto& each) { LogSlow(each); }, work);
}

void SlowLog::SayLeftOut() {
  const uint64_t count = left_out_.exchange(0);
  if (count > 0)
    LogWarning(std::to_string(count) + " more slow calls or replica operations were not logged", {});
}

}  // namespace gyre
