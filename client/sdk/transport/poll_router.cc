// A detour begins with a failed poll, and ends when a probe of the node's own address succeeds.
#include "client/sdk/transport/poll_router.h"

#include <utility>

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr std::chrono::milliseconds kDetourProbePause{500};

ChangesRequest WithoutWait(ChangesRequest request) {
  request.wait = std::chrono::seconds(0);
  request.timeout = std::chrono::seconds(3);
  return request;
}

}  // namespace

bool PollRouter::IsUnreached(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnauthenticated(status);
}

// Nodes that have left are never probed again. To forget a detour costs only one failed poll.
PollRouter::Detour& PollRouter::DetourOf(uint64_t node) {
  if (detours_.size() > 2 * Ring::kMembersMax) detours_.clear();
  return detours_[node];
}

void PollRouter::Ask(const ChangesRequest& request, const Paths& paths, const Done& done) {
  if (paths.direct == nullptr) return AskThroughRelay(request, paths, done);
  bool has_detour = false;
  bool probes = false;
  {
    const absl::MutexLock lock(&mutex_);
    const TimePoint now = std::chrono::steady_clock::now();
    const auto detour = detours_.find(request.node);
    has_detour = detour != detours_.end();
    probes = has_detour && now >= detour->second.probe_at;
    if (probes) detour->second.probe_at = now + kDetourProbePause;
  }
  if (!has_detour) return AskDirectly(request, paths, done);
  AskThroughRelay(request, paths, done);
  if (!probes) return;
  ChangesRequest probe = WithoutWait(request);
  probe.position.clear();
  paths.direct->AskChanges(probe, [self = shared_from_this(), node = request.node](const auto& reply) {
    const absl::MutexLock lock(&self->mutex_);
    if (!IsUnreached(reply.status())) self->detours_.erase(node);
  });
}

void PollRouter::AskDirectly(const ChangesRequest& request, const Paths& paths, const Done& done) {
  paths.direct->AskChanges(
      request, [self = shared_from_this(), request, paths, done](absl::StatusOr<ChangesReply> reply) {
        if (!IsUnreached(reply.status()) || request.stop.stop_requested()) return done(std::move(reply));
        {
          const absl::MutexLock lock(&self->mutex_);
          self->DetourOf(request.node).why = reply.status();
        }
        self->AskThroughRelay(WithoutWait(request), paths, done);
      });
}

void PollRouter::AskThroughRelay(const ChangesRequest& request, const Paths& paths, const Done& done) {
  Detour detour;
  {
    const absl::MutexLock lock(&mutex_);
    detour = DetourOf(request.node);
  }
  const std::shared_ptr<Peer>& relay = paths.relays[detour.failures % paths.relays.size()];
  relay->AskChanges(request, [self = shared_from_this(), node = request.node, stop = request.stop, detour,
                              is_usual = relay == paths.direct || paths.is_distant,
                              done](absl::StatusOr<ChangesReply> reply) {
    if (!IsUnreached(reply.status()) || stop.stop_requested()) return done(std::move(reply));
    {
      const absl::MutexLock lock(&self->mutex_);
      // Polls that fail together count once.
      if (const auto now = self->detours_.find(node); now != self->detours_.end())
        now->second.failures = detour.failures + 1;
    }
    if (is_usual) return done(std::move(reply));
    done(absl::UnavailableError(std::string(detour.why.message()) + "; and " +
                                std::string(reply.status().message())));
  });
}

}  // namespace sdk_v1
}  // namespace gyre
