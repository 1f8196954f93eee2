// The loop of attempts.
#include "client/common/s3/service.h"

#include <absl/strings/str_cat.h>
#include <absl/time/clock.h>
#include <chrono>
#include <random>

#include "client/common/s3/address.h"
#include "client/common/s3/replies.h"
#include "client/common/s3/retry.h"

namespace gyre::backup::s3 {
namespace {

constexpr int kCorrectionsMax = 3;  // in one call, because two regions may each point at the other

double Chance() {
  std::random_device device;
  return std::uniform_real_distribution<>()(device);
}

// Leaves out the path, and all of a malformed endpoint: either may hold a key.
std::string EndpointToShow(const std::string& endpoint, const Reply& reply) {
  if (reply.breakdown == Breakdown::kBadUrl) return "its endpoint";
  return endpoint.empty() ? "Amazon S3" : endpoint.substr(0, endpoint.find('/', endpoint.find("//") + 2));
}

}  // namespace

absl::StatusOr<Reply> Service::Call(const std::string& action, const Request& request,
                                    absl::FunctionRef<bool(const Reply&)> accept) {
  if (HasDotPart(request.target)) {
    return absl::FailedPreconditionError(
        "cannot " + action + ": a part of its name is '.' or '..'; use the service's own tools for it");
  }
  const auto begun = std::chrono::steady_clock::now();
  auto first_failure = begun;
  int failed = 0;
  int corrections = 0;
  while (true) {
    const Settings settings = CurrentSettings();
    Reply reply = http_.Send(BucketUrl(settings.endpoint, settings.region, bucket_, settings.addressing),
                             request, settings, StallLimit(settings, answered_));
    if (reply.ok() && accept(reply)) {
      answered_ = succeeded_ = true;
      return reply;
    }
    // A web server that shows its page for every URL is no service that is worth waiting for.
    if (reply.status != 0 && !reply.ok()) answered_ = true;
    Failure failure = Diagnose(reply, settings.keys);
    if (failure.unsupported && request.headers.contains("if-none-match"))
      failure.code = absl::StatusCode::kUnimplemented;
    const bool denied = failure.code == absl::StatusCode::kPermissionDenied;
    if (!(denied && request.may_be_denied) && corrections < kCorrectionsMax && Correct(failure, settings)) {
      ++corrections;
      continue;
    }

    const auto now = std::chrono::steady_clock::now();
    if (++failed == 1) first_failure = now;
    const Attempts attempts = {.failed = failed,
                               .elapsed = absl::FromChrono(now - begun),
                               .failing = absl::FromChrono(now - first_failure),
                               .answered = answered_};
    // Whoever renews the file during a backup may be a little late.
    const bool expired = failure.code == absl::StatusCode::kUnauthenticated;
    const bool transient = failure.code == absl::StatusCode::kUnavailable ||
                           (expired && succeeded_ && !settings.keys.file.empty());
    const auto pause = transient ? PauseAfter(attempts, settings, Chance()) : std::nullopt;
    if (!pause) {
      // An ignored role or endpoint is the likely cause, and the command may end before it shows any warning.
      if (denied && !succeeded_ && !settings.warnings.empty())
        failure.text += ". Note that " + settings.warnings.front();
      return absl::Status(
          expired ? absl::StatusCode::kPermissionDenied : failure.code,
          absl::StrCat("cannot ", action, " at ", EndpointToShow(settings.endpoint, reply),
                       failed > 1 ? absl::StrCat(" in ", failed, " attempts") : "", ": ", failure.text));
    }
    absl::SleepFor(*pause);
  }
}

absl::Status Service::Call(const std::string& action, const Request& request) {
  return Call(action, request, ConfirmsChange).status();
}

Settings Service::CurrentSettings() {
  const absl::MutexLock lock(&mutex_);
  return settings_;
}

bool Service::Correct(Failure& failure, const Settings& used) {
  const absl::MutexLock lock(&mutex_);
  if (!failure.region.empty() && failure.region != used.region) {
    settings_.region = failure.region;
    return true;
  }
  // Any refusal counts, because some services forget keys that have expired, and call them unknown.
  if (failure.code != absl::StatusCode::kUnauthenticated &&
      failure.code != absl::StatusCode::kPermissionDenied)
    return false;
  if (settings_.keys != used.keys) return true;  // another thread has renewed them
  if (const auto fresh = LoadSettings(ProcessEnvironment, used.keys); fresh.ok()) {
    settings_.keys = fresh->keys;
  } else {
    absl::StrAppend(&failure.text, ". There are no newer keys: ", fresh.status().message());
  }
  return settings_.keys != used.keys;
}

}  // namespace gyre::backup::s3
