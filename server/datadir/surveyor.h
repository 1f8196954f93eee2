// Looks for the damaged SST files of a store while its node still serves.
//
// A rebuild keeps the whole files and copies only from the damaged ones, so it has to know all of those. With
// a terabyte, finding them takes an hour or more. The node should not be out of service for that long.
#pragma once

#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "server/datadir/store_damage.h"

namespace gyre {

// Threads: one. It reads on a thread of its own.
class Surveyor {
 public:
  // `damage` is told what is found, and must outlive this.
  Surveyor(std::string store_dir, StoreDamage& damage) : store_dir_(std::move(store_dir)), damage_(damage) {}
  ~Surveyor();  // waits for the file that is being read

  // Whether a survey has ended within the last hour. If not, begins one unless one is under way.
  bool HasFreshSurvey();

 private:
  const std::string store_dir_;
  StoreDamage& damage_;
  std::optional<std::chrono::steady_clock::time_point> ended_at_;  // not read while running_
  std::atomic<bool> running_ = false;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace gyre
