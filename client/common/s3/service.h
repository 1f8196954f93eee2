// The service of one bucket: repeats a request until it succeeds, or until that is hopeless.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <atomic>
#include <string>

#include "client/common/s3/failure.h"
#include "client/common/s3/http.h"
#include "client/common/s3/settings.h"

namespace gyre::backup::s3 {

// Threads: any.
class Service {
 public:
  Service(std::string bucket, Settings settings)
      : bucket_(std::move(bucket)), settings_(std::move(settings)) {}

  // The first successful reply that `accept` finds well-formed. The request may take effect more than once.
  // Errors are those of ObjectStore, and OUT_OF_RANGE. They begin with "cannot " and `action`.
  // UNIMPLEMENTED: the request is conditional, and the service may not support that.
  absl::StatusOr<Reply> Call(const std::string& action, const Request& request,
                             absl::FunctionRef<bool(const Reply&)> accept);
  // For a write or a removal.
  absl::Status Call(const std::string& action, const Request& request);

 private:
  Settings CurrentSettings();
  // Takes the bucket's real region, or renewed keys. False if there is nothing better than what was `used`.
  // If the keys cannot be renewed, it adds the reason to `failure`.
  bool Correct(Failure& failure, const Settings& used);

  const std::string bucket_;
  Http http_;
  std::atomic<bool> answered_ = false;
  std::atomic<bool> succeeded_ = false;
  absl::Mutex mutex_;
  Settings settings_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gyre::backup::s3
