// Looks for the damaged SST files of a store while its node still serves.
#include "server/datadir/surveyor.h"

#include <spdlog/spdlog.h>

#include "storage/rescue/sst_survey.h"

namespace gyre {

Surveyor::~Surveyor() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

// A rebuild may have waited for days, and files that were whole then may have rotted since.
bool Surveyor::HasFreshSurvey() {
  using std::chrono::steady_clock;
  if (running_) return false;
  if (damage_.survey().must_copy) return true;
  if (ended_at_ && steady_clock::now() < *ended_at_ + std::chrono::hours(1)) return true;
  if (thread_.joinable()) thread_.join();
  spdlog::warn("{}. This node reads all its SST files to find the damaged ones, and serves meanwhile",
               std::string(damage_.first().message()));
  running_ = true;
  thread_ = std::thread([this] {
    absl::StatusOr<SstSurvey> survey = SurveySstFiles(store_dir_, [this] { return !stopping_; });
    if (survey.ok()) {
      damage_.Surveyed(*std::move(survey));
      ended_at_ = steady_clock::now();
    }
    running_ = false;
  });
  return false;
}

}  // namespace gyre
