// The watchdog's thread: feeds the stall detector twice a second, and acts on its verdicts.
#include "server/observe/watchdog.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <spdlog/spdlog.h>
#include <utility>
#include <vector>

#include "proto/support/service_manager.h"
#include "server/lane/thread_name.h"

namespace gyre {
namespace {

using std::chrono::milliseconds;

// A drain takes about ten seconds. systemd and Kubernetes kill the process after 60, without saying why.
constexpr std::chrono::seconds kCleanEndWithin{50};

// Empty when /proc cannot be read, as in a process that has no descriptor left.
std::vector<ThreadActivity> ReadThreadActivity() {
  std::vector<ThreadActivity> threads;
  std::error_code error;
  for (std::filesystem::directory_iterator task("/proc/self/task", error), end; task != end;
       task.increment(error)) {
    std::string stat;  // ID (NAME) STATE ...
    std::getline(std::ifstream(task->path() / "stat"), stat);
    const size_t name = stat.find('(') + 1;
    const size_t name_end = stat.rfind(") ");
    if (name_end == std::string::npos) continue;  // it has just ended
    ThreadActivity thread = {.name = stat.substr(name, name_end - name), .state = stat[name_end + 2]};
    std::string label;  // the first line is "rchar: BYTES"
    std::ifstream(task->path() / "io") >> label >> thread.bytes_read;
    threads.push_back(std::move(thread));
  }
  return threads;
}

std::string NoProgressOf(size_t thread, const Stall& stall) {
  return fmt::format("the {} thread has made no progress for {} s", kWatchedThreads[thread],
                     stall.time.count() / 1000);
}

}  // namespace

Watchdog::Watchdog(milliseconds limit, std::function<bool()> go_on)
    : limit_(limit),
      go_on_(std::move(go_on)),

      watching_([this] { Watch(); }) {}

Watchdog::~Watchdog() {
  stop_.set_value();
  watching_.join();
}

PerWatchedThread<Stall> Watchdog::stalls() const {
  const absl::MutexLock lock(&mutex_);
  return stalls_;
}

absl::Status Watchdog::alive() const {
  const PerWatchedThread<Stall> now = stalls();
  std::string hanging;
  for (size_t i = 0; i < now.size(); ++i) {
    if (now[i].verdict != Stall::Verdict::kHangs) continue;
    hanging += (hanging.empty() ? "" : "; ") + NoProgressOf(i, now[i]);
  }
  return hanging.empty() ? absl::OkStatus() : absl::UnavailableError(hanging);
}

void Watchdog::AddMetrics(Metrics& metrics) const {
  for (size_t i = 0; i < kWatchedThreads.size(); ++i) {
    const Metrics::Labels labels = {{"thread", std::string(kWatchedThreads[i])}};
    metrics.AddCallback(
        Metrics::Kind::kGauge, "gyre_thread_stalled_seconds",
        "Time since a thread last made progress; 0 if under two seconds.",
        [this, i] { return std::chrono::duration<double>(stalls()[i].time).count(); }, labels);
    metrics.AddCallback(
        Metrics::Kind::kGauge, "gyre_thread_hangs",
        "1 while a thread is stalled beyond limits.thread_stall_ms, not counting disk waits; /livez then "
        "fails.",
        [this, i] { return stalls()[i].verdict == Stall::Verdict::kHangs ? 1.0 : 0.0; }, labels);
  }
}

void Watchdog::Watch() {
  NameThisThread("watchdog");
  const bool systemd_watches = ServiceManagerWatches();
  const std::future<void> stop = stop_.get_future();
  StallDetector detector(limit_);
  milliseconds ending_for{0};
  while (stop.wait_for(StallDetector::kLookEvery) == std::future_status::timeout) {
    // By the verdict of the look before, so that the log has named the thread when systemd kills the process.
    if (systemd_watches) NotifyServiceManager(alive().ok() ? "WATCHDOG=1" : "WATCHDOG=trigger");

    Publish(detector.Look({lane()->beats(), commit()->beats(), control()->beats()}, ReadThreadActivity));

    if (!ending_ && go_on_()) continue;
    if (const absl::Status status = alive(); !status.ok()) EndProcess(std::string(status.message()));
    ending_for += StallDetector::kLookEvery;
    if (ending_for >= kCleanEndWithin)
      EndProcess(fmt::format("it was asked to stop {} s ago", kCleanEndWithin.count()));
  }
}

// Logs each change of a verdict once.
void Watchdog::Publish(const PerWatchedThread<Stall>& stalls) {
  PerWatchedThread<Stall> before;
  {
    const absl::MutexLock lock(&mutex_);
    before = std::exchange(stalls_, stalls);
  }
  for (size_t i = 0; i < stalls.size(); ++i) {
    if (stalls[i].verdict == before[i].verdict) continue;
    switch (stalls[i].verdict) {
      case Stall::Verdict::kFine:
        spdlog::warn("the {} thread makes progress again", kWatchedThreads[i]);
        break;
      case Stall::Verdict::kWaitsForDisk:
        spdlog::warn(
            "{}, and the store is busy or waits for its disk. A restart would not help, so "
            "/livez still answers 200. Check the disk",
            NoProgressOf(i, stalls[i]));
        break;
      case Stall::Verdict::kHangs:
        spdlog::error(
            "{}, and the disk is not the cause: it hangs. /livez fails from now on. Restart "
            "this node if its service manager does not, and report this as a bug",
            NoProgressOf(i, stalls[i]));
        break;
    }
  }
}

// Without destructors, which would wait for the thread that hangs. For the store this is a kill -9.
void Watchdog::EndProcess(const std::string& why) {
  spdlog::error(
      "this node exits without finishing its drain, because {}. Its store stays intact, and the next start "
      "recovers as after a crash",
      why);
  spdlog::default_logger()->flush();
  std::_Exit(1);
}

}  // namespace gyre
