// The transitions of a session.
#include "client/sdk/transport/failover/session_state.h"

#include <algorithm>
#include <cassert>

namespace gyre {
inline namespace sdk_v1 {

absl::Status SessionState::CheckBackoff(TimePoint now) const {
  return failures_ > 0 && !probing_since_ && now < backoff_until_ ? last_failure_ : absl::OkStatus();
}

bool SessionState::BeginProbe(TimePoint now) {
  if (closed_ || probing_since_ || (stream_ != Stream::kNone && stream_ != Stream::kSuspended)) return false;
  probing_since_ = now;
  return true;
}

bool SessionState::ProbeSucceeded() {
  assert(probing_since_);
  probing_since_.reset();
  failures_ = 0;
  timed_out_ = false;
  if (stream_ == Stream::kSuspended) stream_ = Stream::kOpen;
  if (closed_ || stream_ != Stream::kNone) return false;
  stream_ = Stream::kStarting;
  return true;
}

int SessionState::ProbeFailed(TimePoint now, const absl::Status& failure, uint64_t random) {
  constexpr std::chrono::milliseconds kBackoffFirst{50};
  constexpr std::chrono::milliseconds kBackoffMax{1000};
  assert(probing_since_);
  probing_since_.reset();
  const auto backoff = std::min(kBackoffMax, kBackoffFirst * (1 << std::min(failures_, 8)));
  backoff_until_ = now + backoff - backoff * static_cast<int64_t>(random % 32) / 64;
  last_failure_ = failure;
  timed_out_ |= absl::IsDeadlineExceeded(failure);
  return ++failures_;
}

void SessionState::StreamStarted() {
  assert(stream_ == Stream::kStarting);
  stream_ = Stream::kOpen;
}

void SessionState::StreamBroken() {
  assert(stream_ != Stream::kNone);
  stream_ = Stream::kNone;
  unanswered_since_.reset();
}

bool SessionState::CallUnanswered(TimePoint now, bool keep_stream) {
  if (stream_ == Stream::kCancelled) return false;
  assert(stream_ == Stream::kOpen || stream_ == Stream::kSuspended);
  unanswered_since_ = unanswered_since_.value_or(now);
  // A proxy can lose one stream while probes still succeed, so even a stream in use is replaced in the end.
  const bool cancel = !keep_stream || now - *unanswered_since_ >= kUnansweredMax;
  stream_ = cancel ? Stream::kCancelled : Stream::kSuspended;
  return cancel;
}

// A node that has let a probe time out gets no more waiting time until it has answered one.
TimePoint SessionState::MoveAt(Duration time_allowed) const {
  if (!probing_since_) return TimePoint::max();
  return *probing_since_ + (timed_out_ ? Duration(0) : std::min(connect_timeout_, time_allowed) / 4);
}

// A call with enough time waits for the connect timeout instead. The order of the endpoints matters, because
// the first one that answers decides the client's region.
TimePoint SessionState::ConnectOthersAt(Duration time_allowed) const {
  return probing_since_ ? *probing_since_ + time_allowed / 4 : TimePoint::max();
}

}  // namespace sdk_v1
}  // namespace gyre
