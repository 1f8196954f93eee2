// Decides whether a thread that makes no progress hangs, or is only held up by the disk.
//
// A restart cures a deadlock or an endless loop. It does not cure a slow disk: the new process would stall
// again, and be restarted again. So time counts against a thread only while the disk is no explanation.
//
// The detector has no clock and reads no file; server/observe/watchdog.h feeds it. NOT thread-safe.
#pragma once

#include <absl/functional/function_ref.h>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace gyre {

// By the names that the kernel knows them by.
inline constexpr std::array<std::string_view, 3> kWatchedThreads = {"lane", "commit", "control"};
template <typename T>
using PerWatchedThread = std::array<T, kWatchedThreads.size()>;

// What the kernel says about one thread of this process.
struct ThreadActivity {
  std::string name;
  char state = 'S';         // as in proc(5): R runs, S sleeps, D waits for a device
  uint64_t bytes_read = 0;  // from files, since it started
};

struct Stall {
  enum class Verdict : uint8_t {
    kFine,
    kWaitsForDisk,  // no progress within the limit, but the disk explains it
    kHangs,         // no progress within the limit, counting only the time that the disk does not explain
  };
  Verdict verdict = Verdict::kFine;
  std::chrono::milliseconds time{0};  // since its last progress; 0 while that is as short as an idle wait
};

class StallDetector {
 public:
  // Each look counts as this much time, however late it comes. So the time during which the whole process
  // was stopped, or its virtual machine paused, counts against nobody.
  static constexpr std::chrono::milliseconds kLookEvery{500};
  // An idle thread beats once a second.
  static constexpr std::chrono::milliseconds kIdleWaitMax{2000};

  explicit StallDetector(std::chrono::milliseconds limit) : limit_(limit) {}

  // `beats`: as Pulse::beats. `activity` lists all threads of the process, and is only called while one is
  // stalled. An empty list means that they cannot be read: then the disk is given the benefit of the doubt.
  PerWatchedThread<Stall> Look(const PerWatchedThread<std::optional<uint64_t>>& beats,
                               absl::FunctionRef<std::vector<ThreadActivity>()> activity);

 private:
  struct Thread {
    std::optional<uint64_t> beats;
    std::chrono::milliseconds silent{0};       // since `beats` changed
    std::chrono::milliseconds unexplained{0};  // the part of that in which the disk was not at work
    std::optional<uint64_t> bytes_read;        // at the last look, if it was stalled then
    Stall::Verdict verdict = Stall::Verdict::kFine;
    bool stalled() const { return silent > kIdleWaitMax; }
  };

  Thread* Find(std::string_view name);
  bool DiskIsAtWork(const std::vector<ThreadActivity>& activity);

  const std::chrono::milliseconds limit_;
  PerWatchedThread<Thread> threads_;
};

}  // namespace gyre
