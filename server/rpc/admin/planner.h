// A thread for plans: they may take most of a second, and those of gRPC answer everybody's calls.
//
// Threads: Start may be called from any thread, also from several at a time.
#pragma once

#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "server/lane/inbox.h"
#include "server/lane/thread_name.h"

namespace gyre {

class Planner {
 public:
  // So many jobs may wait.
  static constexpr size_t kWaitingMax = 16;

  Planner() : thread_([this] { Loop(); }) {}
  // Ends after what was started before.
  ~Planner() {
    jobs_.Close();
    thread_.join();
  }

  // Runs `job` after those before it. False, and it is not run, while too many wait.
  bool Start(std::function<void()> job) {
    if (jobs_.size() >= kWaitingMax) return false;
    jobs_.Push(std::move(job));
    return true;
  }

 private:
  void Loop() {
    NameThisThread("planner");
    std::vector<std::function<void()>> jobs;
    for (bool open = true; open;) {
      open = jobs_.Drain(Seconds(3600), jobs);
      for (const std::function<void()>& job : jobs) job();
      jobs.clear();
    }
  }

  Inbox<std::function<void()>> jobs_;
  std::thread thread_;
};

}  // namespace gyre
