// The timeouts of attempts, and the timestamp limits of writes.
#include "client/sdk/transport/failover/failover_policy.h"

#include <algorithm>

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

// At 1 MB/s, which is a slow link.
TimePoint::duration TransferTimeOf(size_t bytes) { return std::chrono::microseconds(bytes); }

}  // namespace

milliseconds AttemptTimeoutOf(milliseconds timeout) {
  return std::min(timeout, std::max(milliseconds(1000), timeout / 3));
}

ObservedLatency& FailoverPolicy::LatencyOf(const Outstanding::Entry& call) const {
  return IsWriteRequest(call.exchange->request()) ? statistics_.write_latency : statistics_.read_latency;
}

// The detector waits twice this long, so however slow the answers are, the retry gets over half of the time.
FailoverPolicy::Duration FailoverPolicy::PingPatience(const Outstanding::Entry& call, TimePoint now) const {
  constexpr Duration kLeast = milliseconds(10);
  constexpr Duration kMostIfFast = milliseconds(125);
  const Duration latency = LatencyOf(call).value();
  const Duration time_left = call.last - now;
  return std::max({kLeast, std::min(time_left / 16, kMostIfFast), std::min(time_left / 6, latency)});
}

// How long the coordinator has to give this attempt its timestamp.
FailoverPolicy::Duration FailoverPolicy::TimestampWindow(const Outstanding::Entry& call,
                                                         TimePoint now) const {
  constexpr int kDoublingsMax = 8;
  const Duration left = std::max(call.last - now, Duration{});
  const RetrySafety safety = call.history->safety;
  if (safety == RetrySafety::kSafe || !IsRepeatable(safety)) return left;
  const Duration least = std::min<Duration>(left / 3, AttemptHistory::kPlainWindow);
  Duration window = std::max({least, std::min(left / 2, TransferTimeOf(calls_.sent_bytes())),
                              2 * statistics_.write_latency.value()});
  for (int i = 0; i < std::min(call.history->refusals, kDoublingsMax) && window < left; ++i) window *= 2;
  return std::min(window, left);
}

void FailoverPolicy::SetTimeouts(Outstanding::Entry& call, TimePoint now) const {
  const AttemptHistory& history = *call.history;
  TimePoint& deadline = call.options.deadline;
  // The caller gives a delete its whole timeout, because it does not know whether it can be repeated.
  if (IsRepeatable(history.safety) && std::holds_alternative<DeleteRequest>(call.exchange->request())) {
    call.patience = AttemptTimeoutOf(call.options.time_allowed);
    deadline = std::min(deadline, now + call.patience);
  }
  switch (history.safety) {
    case RetrySafety::kSafe:
      call.early_at = now + TransferTimeOf(call.bytes);
      break;
    case RetrySafety::kAboveLimit:
      call.early_at =
          std::max(now + TransferTimeOf(call.bytes), history.limit_at - AttemptHistory::kPlainWindow);
      deadline = std::max(deadline, history.limit_at);
      break;
    case RetrySafety::kAfterLimit:
      call.early_at = std::max(history.limit_at, call.added_at + Duration(call.options.time_allowed) / 3);
      deadline = std::max(deadline, history.limit_at);
      break;
    case RetrySafety::kUnprotected:
    case RetrySafety::kUnsafe:
      deadline = call.last;
      break;
  }
  if (history.failed_over_early) call.early_at = TimePoint::max();
}

TimestampBounds FailoverPolicy::Send(Outstanding::Entry& call, uint64_t stream,
                                     const WriteConditions& conditions, TimePoint now) {
  const bool was_idle = calls_.sent_bytes() == 0;
  if (was_idle) detector_.Restart(now);
  last_patience_ = PingPatience(call, now);
  least_patience_ = was_idle ? last_patience_ : std::min(least_patience_, last_patience_);
  calls_.NoteSent(call, stream, now);

  AttemptHistory& history = *call.history;
  history.statistics = &statistics_;
  history.safety = RetrySafetyOf(call.exchange->request(), conditions);
  TimestampBounds bounds;
  if (conditions.cluster_ms != 0) {
    const Duration window = TimestampWindow(call, now);
    const bool has_floor = now >= history.floor_at || history.safety == RetrySafety::kAboveLimit;
    bounds.floor_ms = std::max(history.given_floor_ms, has_floor ? history.floor_ms : 0);
    bounds.limit_ms = std::max({conditions.cluster_ms, history.needed_ms, bounds.floor_ms}) +
                      static_cast<uint64_t>(window / milliseconds(1));
    history.limit_ms = bounds.limit_ms;
    if (history.may_stamp) history.stamp_ms = bounds.stamp_ms = conditions.stamp_ms;
    history.limit_at = (has_floor ? std::max(now, history.floor_at) : now) + window;
  }
  SetTimeouts(call, now);
  Queued(std::min(call.options.deadline, EarlyFailoverAt(call, /*heard_at=*/{})));
  return bounds;
}

void FailoverPolicy::Answered(const Outstanding::Entry& call, bool succeeded, TimePoint now) {
  patience_.NoteAnswered(call);
  ++batch_.answers;
  const bool is_write = IsWriteRequest(call.exchange->request());
  if (succeeded) NoteSuccess(call, is_write, now);
  // A node reports its own timeout a little before the deadline.
  if (!succeeded) NoteFailure(call, /*ran_out_of_time=*/now - call.sent_at > call.last - now, now);
  // If a read is slow at its second node too, its answer is probably large, and had delayed the ping.
  if (!is_write && call.history->failed_over_early) statistics_.read_latency.RaiseTo(now - call.sent_at);
  Duration& slowest = is_write ? batch_.slowest_write : batch_.slowest_read;
  slowest = std::max(slowest, now - call.sent_at);
}

void FailoverPolicy::NoteSuccess(const Outstanding::Entry& call, bool is_write, TimePoint now) {
  (is_write ? write_succeeded_at_ : read_succeeded_at_) = now;
  // A scan may be slow on a healthy node.
  if (!is_write && !std::holds_alternative<GetRequest>(call.exchange->request())) return;
  const Duration latency = std::max(now - call.sent_at - TransferTimeOf(call.bytes), Duration{});
  (is_write ? slow_writes_ : slow_reads_).Answered(latency);
  call.history->was_slow =
      call.history->is_trial && (is_write ? statistics_.usual_write : statistics_.usual_read).IsSlow(latency);
}

// A healthy node also misses a timeout that is short beside its usual latency, or beside a slow sync.
FailoverPolicy::Duration FailoverPolicy::FairWait(const Outstanding::Entry& call) const {
  constexpr Duration kFairWaitMin = milliseconds(50);
  return std::max(kFairWaitMin, 2 * LatencyOf(call).value()) + TransferTimeOf(call.bytes);
}

void FailoverPolicy::NoteFailure(const Outstanding::Entry& call, bool ran_out_of_time, TimePoint now) {
  const bool is_write = IsWriteRequest(call.exchange->request());
  call.history->is_excused = (is_write ? write_succeeded_at_ : read_succeeded_at_) > call.sent_at ||
                             (ran_out_of_time && now - call.sent_at < FairWait(call));
  // Its second node is too slow as well. Later calls must wait longer, or each would waste its first attempt.
  if (ran_out_of_time && call.history->failed_over_early && call.stream != 0)
    LatencyOf(call).RaiseTo(now - call.sent_at);
}

void FailoverPolicy::BatchAnswered(TimePoint now) {
  if (batch_.slowest_read > Duration{}) statistics_.read_latency.Add(batch_.slowest_read);
  if (batch_.slowest_write > Duration{}) statistics_.write_latency.Add(batch_.slowest_write);
  slow_reads_.BatchAnswered(now);
  slow_writes_.BatchAnswered(now);
  statistics_.budget.Earn(batch_.answers);
  batch_ = {};
  least_patience_ = last_patience_;
  detector_.Restart(now);
}

// Before any call has been answered, the probe is the only measure of the distance. It includes a handshake.
void FailoverPolicy::ProbeAnswered(TimePoint now, Duration took) {
  statistics_.read_latency.Seed(took / 2);
  statistics_.write_latency.Seed(took / 2);
  detector_.Restart(now);
}

// A node that has lost its peers answers pings, and keeps every call until its deadline. From a timeout of
// three seconds on, the attempt's own timeout deals with that.
TimePoint FailoverPolicy::EarlyFailoverAt(const Outstanding::Entry& call, TimePoint heard_at) const {
  if (detector_.is_hung() || call.early_at == TimePoint::max()) return call.early_at;
  const Duration third = Duration(call.options.time_allowed) / 3;
  const TimePoint after_third = std::max(call.early_at, call.added_at + third);
  if (call.history->is_trial) return after_third;
  if (call.patience <= third || !statistics_.health.has_several_members()) return TimePoint::max();
  return std::max(after_third, std::max(heard_at, call.sent_at) + FairWait(call));
}

bool FailoverPolicy::FailsOverEarly(Outstanding::Entry& call, TimePoint now, TimePoint heard_at) {
  if (now < EarlyFailoverAt(call, heard_at)) return false;
  call.early_at = TimePoint::max();  // Without a budget, it waits for the attempt's timeout.
  if (!call.history->is_trial && !statistics_.budget.Spend()) return false;
  NoteFailure(call, /*ran_out_of_time=*/true, now);
  return call.history->failed_over_early = true;
}

FailoverPolicy::Decision FailoverPolicy::Tick(TimePoint now, TimePoint heard_at) {
  Decision decision;
  if (calls_.sent_bytes() > 0) decision.action = detector_.Advance(now, least_patience_);
  decision.episode = detector_.episode();
  if (decision.action == HangDetector::Action::kPingNode)
    detector_.AllowForTransfer(std::min(TransferTimeOf(calls_.LargestSent()), 2 * least_patience_));
  if (now < expire_at_ && decision.action != HangDetector::Action::kFailOver) return decision;

  decision.timed_out = calls_.TakeIf([&](Outstanding::Entry& call) {
    return call.options.deadline <= now && !patience_.Grant(call, heard_at, now);
  });
  for (const Outstanding::Entry& call : decision.timed_out) NoteFailure(call, /*ran_out_of_time=*/true, now);
  TimePoint next = TimePoint::max();
  decision.failed_over = calls_.TakeIf([&](Outstanding::Entry& call) {
    if (FailsOverEarly(call, now, heard_at)) return true;
    next = std::min({next, call.options.deadline, EarlyFailoverAt(call, heard_at)});
    return false;
  });
  // Under overload some call expires at every moment, and searching for each would occupy a core.
  expire_at_ = std::max(next, now + std::chrono::nanoseconds(500) * static_cast<int64_t>(calls_.size()));
  return decision;
}

TimePoint FailoverPolicy::next_tick() const {
  if (calls_.sent_bytes() == 0) return expire_at_;
  return std::min(expire_at_, detector_.due(least_patience_));
}

}  // namespace sdk_v1
}  // namespace gyre
