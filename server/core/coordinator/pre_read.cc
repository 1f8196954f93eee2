// When a write reads a quorum first, and how.
#include "server/core/coordinator/pre_read.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/core/coordinator/acks.h"
#include "server/core/coordinator/call_errors.h"
#include "server/core/coordinator/record_checks.h"
#include "server/core/coordinator/sloppy_quorum.h"
#include "server/core/replica/restored.h"

namespace gyre {
namespace {

// Suppose that B has given `milk` a timestamp an hour ahead, and A has missed that write. If A stamped the
// later `tea` by its own clock, `milk` would win. So while any write may be ahead of A's clock, A reads the
// key first.
bool WritesMayBeAheadOfClock(const Turn& turn, const OpEnv& env, const Record& local) {
  const bool clock_may_be_behind = env.step_filter.step_ms() > 0 || !env.clock.checked();
  const Timestamp newest =
      std::max({env.replica.clock().newest(), env.replica.watermarks().write_bound(), local.seen.Max()});
  return clock_may_be_behind || newest > Timestamp::FromMillis(turn.time_ms + env.limits.drift_ms);
}

// A write that gets its timestamp after its timestamp limit is refused, however long its deadline is.
Instant LastMomentToBegin(const Turn& turn, const WriteRequest& request, Instant deadline) {
  const uint64_t limit_ms = request.timestamp_limit_ms();
  const auto left_ms = static_cast<uint64_t>(WholeMillis(deadline - turn.now.steady));
  if (limit_ms == 0 || limit_ms >= turn.time_ms + left_ms) return deadline;
  return turn.now.steady + Millis(static_cast<int64_t>(limit_ms - std::min(limit_ms, turn.time_ms)));
}

Gather GatherFor(const Turn& turn, const WriteRequest& request, std::string_view region) {
  if (request.is_restore()) {
    const KeyspaceSpec& keyspace = AsRead(turn, *request.keyspace);
    const int need = ReadersBeforeRestore(turn.reads()->ReplicationOf(keyspace).GroupOf(region));
    return {ReplicaSet::Of(*turn.reads(), keyspace, request.token), need, request.row_key};
  }
  const ReplicaSet readers = ReadersOf(turn, *request.keyspace, request.token, request.strict, region);
  return {readers, Majority(readers.size()), request.row_key};
}

}  // namespace

std::optional<PreReadReason> WhyPreRead(const Turn& turn, const OpEnv& env, const WriteRequest& request,
                                        const Record& local, const WriteRoute& route,
                                        bool coordinates_as_fallback) {
  using enum PreReadReason;
  const std::optional<CausalContext>& context = request.context;
  bool relies_on_clock = false;  // Without a majority, nobody may object to a timestamp that is too low.
  switch (request.kind) {
    case WriteKind::kRestore:
      return kRestore;
    case WriteKind::kPlain:
    case WriteKind::kPutWithContext:
      if (request.is_retry()) return kRetry;
      relies_on_clock = !route.needs_majority();
      break;
    case WriteKind::kDeleteWithContext:
      break;
  }
  if (request.is_delete() && !context && !request.keyspace->strict &&
      (coordinates_as_fallback || env.replica.expected_hints().any(turn.now.steady)))
    return kDeleteWithoutContext;
  if (!request.is_delete() && request.put()->keep_expiry) return kKeepsExpiry;
  if (!env.replica.state().IsComplete(request.row_key)) return kCopyIncomplete;
  if (HasFutureContext(turn, env.limits, request, local)) return kFutureContext;
  if (context && context->own && !local.seen.Covers(context->own->dot)) return kMissedWritersLastPut;
  if (context && AddsToFullPartition(env, request, local)) return kFullPartition;

  if (coordinates_as_fallback) return std::nullopt;  // No primary replica is up for a best-effort read.
  if (relies_on_clock && WritesMayBeAheadOfClock(turn, env, local)) return kClockSkew;
  return std::nullopt;
}

PreRead::PreRead(const Turn& turn, OpEnv& env, OpId op, const WriteRequest& request, std::string_view region,
                 PreReadReason reason, Instant deadline)
    : ops_(env.ops),
      op_(op),
      request_(request),
      view_(turn.reads()),
      write_bound_(env.replica.watermarks().write_bound()),
      gather_(GatherFor(turn, request, region)) {
  const Instant now = turn.now.steady;
  if (reason == PreReadReason::kClockSkew) {
    skip_at_ = now + std::min(Seconds(1), (deadline - now) / 4);
    env.ops.SetAlarm(*skip_at_, op);
  }
  Fanout& fanout = gather_.fanout();
  if (request.keyspace->sloppy() &&
      (reason == PreReadReason::kDeleteWithoutContext || reason == PreReadReason::kKeepsExpiry))
    fanout.AllowExtension(now, LastMomentToBegin(turn, request, deadline));
  // Only this write is sure to remove every version that it reads.
  if (reason == PreReadReason::kDeleteWithoutContext) gather_.OmitValues();
  if (request.is_retry()) {
    const bool marks = request.keyspace->conflict == ConflictRule::kSiblings && !request.is_plain();
    gather_.AskAbout(request.write_id(), marks, request.timestamp_floor_ms());
  }
  gather_.Start(turn, op, env.replica.cuts());
  for (int i = 0; request.is_restore() && i < fanout.replicas().size(); ++i) gather_.AskNext(turn, op);
  // A write is usually retried because a replica hangs, and it has little time left for a hedged request.
  if (reason == PreReadReason::kRetry) gather_.AskNext(turn, op);
  env.ops.SetAlarm(now + env.read_latencies.For(turn, fanout.replicas(), fanout.quorum().need()).p95(), op);
}

void PreRead::OnReply(const Turn& turn, NodeId from, peer::FetchReply&& reply) {
  gather_.Answer(turn, op_, from, std::move(reply));
  if (const std::optional<Instant> until = gather_.fanout().extended_until()) ops_.SetAlarm(*until, op_);
}

void PreRead::OnAlarm(const Turn& turn) {
  if (gather_.fanout().EndExtensionIfDue(turn.now.steady)) return;
  timed_out_ = skip_at_ && turn.now.steady >= *skip_at_;
  hedged_ = true;
  if (!timed_out_) gather_.AskNext(turn, op_);  // a hedged request
}

bool PreRead::done() const {
  const Fanout& fanout = gather_.fanout();
  if (timed_out_ || fanout.verdict() == Verdict::kLost) return true;
  if (request_.is_restore() && fanout.waiting()) return false;
  // The outstanding answer may show that the previous attempt is complete.
  const Gather::Recall recall = gather_.recall();
  if (recall.witnesses > 0 && !recall.is_complete() && fanout.waiting() && !hedged_) return false;
  return fanout.verdict() == Verdict::kMet;
}

bool PreRead::ShouldAwaitLink(const Turn& turn, const ExpectedHints& expected_hints, Instant arrived,
                              Instant deadline) const {
  const Instant now = turn.now.steady;
  return request_.is_delete() && !request_.keyspace->strict && gather_.fanout().MayLackCurrentReplica() &&
         expected_hints.IsReconnecting(now) &&
         now + kLayoutRetryDelay <
             Fanout::EndOfExtension(arrived, LastMomentToBegin(turn, request_, deadline));
}

absl::Status PreRead::CheckEnoughAnswers(const Turn& turn, int w) const {
  assert(done());
  if (skipped()) return absl::OkStatus();
  const ReplicaSet& readers = gather_.fanout().replicas();
  const Quorum& quorum = gather_.fanout().quorum();
  if (quorum.verdict() == Verdict::kLost) {
    return WithAcks(
        absl::UnavailableError("the read before the write failed: " +
                               DescribeMissing(turn, readers, quorum.need()) + "; nothing was changed"),
        {quorum.acks(), quorum.need()});
  }

  const KeyspaceSpec* const restored =
      request_.is_restore() ? view_->Keyspace(request_.keyspace->id) : nullptr;
  if (restored == nullptr) return absl::OkStatus();
  const std::optional<std::string_view> region = UnreadRegion(*view_, *restored, readers.ids(), quorum);
  if (!region) return absl::OkStatus();
  return WithAcks(
      absl::UnavailableError("a restore must not replace newer values, and too few replicas in region " +
                             std::string(*region) +
                             " can be read to rule that out; nothing was changed. "
                             "Try again when they are back, or give them up"),
      {0, w});
}

std::optional<Timestamp> PreRead::RestartAtCut() const {
  if (skipped() || !gather_.MustAskAgain()) return std::nullopt;
  return gather_.highest_cut();
}

absl::StatusOr<PreReadResult> PreRead::Result() const {
  if (skipped()) return PreReadResult{.merged = {EmptyRecord()}};
  assert(gather_.fanout().verdict() == Verdict::kMet);
  absl::StatusOr<CutRecord> merged = gather_.Merged(request_.keyspace->conflict);
  if (!merged.ok()) return merged.status();
  if (merged->record == nullptr) merged->record = EmptyRecord();
  return PreReadResult{*std::move(merged), gather_.recall(), write_bound_, gather_.without_values(),
                       gather_.fanout().HasMajorityOfPrimaries()};
}

}  // namespace gyre
