// The schedule and the statistics that the load generators of tests/bench/availability share.
#pragma once

#include <absl/status/status.h>
#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <functional>
#include <poll.h>
#include <string>
#include <unistd.h>
#include <vector>

#include "tests/bench/programs/pacing.h"

namespace gyre::bench {

// Starts gets, puts and deletes in turn at a fixed rate, whether or not earlier calls have ended. The three
// kinds cycle through the keys a third of a cycle apart, so each key is put, then read, and then deleted.
class OpenLoop {
 public:
  using Clock = std::chrono::steady_clock;
  enum Kind : uint8_t { kDelete, kGet, kPut };

  // What each put writes: 100 bytes, or as many as the environment variable VALUE_BYTES says.
  static const std::string& Value() {
    static const char* const kBytes = std::getenv("VALUE_BYTES");
    static const std::string kValue(kBytes == nullptr ? 100 : std::strtoull(kBytes, nullptr, 10), 'v');
    return kValue;
  }

  struct Call {
    Kind kind = kGet;
    size_t key = 0;
    Clock::time_point due;
    Clock::duration latency = {};  // counted from `due`
    absl::Status status;
  };

  // `rate` is in calls per second. With 0 the loop keeps 1,024 calls in flight, which measures the capacity.
  OpenLoop(int64_t rate, size_t keys) : rate_(rate), keys_(keys) {}

  // The name of a key. It differs between processes, so that no run meets the rows of an earlier one.
  std::string Key(size_t key) const { return prefix_ + std::to_string(key); }

  // Passes the calls that are due to `start`, until standard input is closed. Returns when all have ended.
  void Run(const std::function<void(const std::vector<Call*>&)>& start) {
    begun_ = Clock::now();
    for (pollfd input = {.fd = STDIN_FILENO, .events = POLLIN}; poll(&input, 1, 0) <= 0;) {
      const Clock::time_point now = Clock::now();
      std::vector<Call*> batch;
      while (batch.size() < 256 && (rate_ == 0 ? in_flight_ < 1024 : NextDue() <= now)) {
        batch.push_back(&AddCall(rate_ == 0 ? now : NextDue()));
      }
      if (batch.empty()) {
        const Clock::time_point soon = now + std::chrono::microseconds(500);
        WaitUntilDue(rate_ == 0 ? soon : std::max(soon, NextDue()));
      } else {
        lag_ = std::max(lag_, now - batch.front()->due);
        start(batch);
      }
    }
    duration_ = Clock::now() - begun_;
    while (const int left = in_flight_) in_flight_.wait(left);
  }

  // Must be called once for each call, from any thread.
  void End(Call& call, absl::Status status) {
    call.latency = Clock::now() - call.due;
    call.status = std::move(status);
    if (--in_flight_ == 0) in_flight_.notify_one();
  }

  // Prints one JSON document. Only successful calls count as slow, but the percentile covers all calls.
  void PrintSummary(uint64_t attempts) const {
    size_t failed = 0;
    size_t failed_deletes = 0;
    size_t slow = 0;
    std::vector<double> latencies;
    for (const Call& call : calls_) {
      latencies.push_back(Millis(call.latency));
      failed += !call.status.ok();
      failed_deletes += !call.status.ok() && call.kind == kDelete;
      slow += call.status.ok() && latencies.back() > 150;
    }
    std::ranges::sort(latencies);
    std::printf(R"({"calls": %zu, "failed": %zu, "slow": %zu, "attempts": %ju, "p999_ms": %.1f, )"
                R"("lag_ms": %.1f, "seconds": %.3f, "failed_deletes": %zu})"
                "\n",
                calls_.size(), failed, slow, uintmax_t{attempts},
                latencies.empty() ? 0 : latencies[(latencies.size() - 1) * 999 / 1000], Millis(lag_),
                Millis(duration_) / 1000, failed_deletes);
  }

  // Writes a line for each call, unless `path` is empty. Returns false if the file could not be written.
  bool WriteCsv(const std::string& path) const {
    if (path.empty()) return true;
    constexpr std::array kNames = {"delete", "get", "put"};
    std::ofstream file(path);
    file << "start_ms,kind,latency_ms,error\n";
    for (const Call& call : calls_) {
      std::string error =
          call.status.ok() ? "" : call.status.ToString(absl::StatusToStringMode::kWithNoExtraData);
      std::ranges::replace(error, '"', '\'');
      file << Millis(call.due - begun_) << ',' << kNames[call.kind] << ',' << Millis(call.latency) << ",\""
           << error << "\"\n";
    }
    if (!file.flush()) std::perror(path.c_str());
    return file.good();
  }

 private:
  static double Millis(Clock::duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
  }

  Clock::time_point NextDue() const {
    return begun_ + std::chrono::nanoseconds(std::ssize(calls_) * 1'000'000'000 / rate_);
  }

  Call& AddCall(Clock::time_point due) {
    const auto kind = static_cast<Kind>(calls_.size() % 3);
    ++in_flight_;
    return calls_.emplace_back(
        Call{.kind = kind, .key = (calls_.size() / 3 + kind * keys_ / 3) % keys_, .due = due});
  }

  const int64_t rate_;
  const size_t keys_;
  const std::string prefix_ = std::to_string(getpid()) + "-";
  std::deque<Call> calls_;  // a deque, because calls in flight must not move
  std::atomic<int> in_flight_ = 0;
  Clock::time_point begun_;
  Clock::duration duration_ = {};
  Clock::duration lag_ = {};  // the longest that a call was started after it was due
};

}  // namespace gyre::bench
