// The race of two reads.
#include "client/sdk/calls/hedge.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <utility>

#include "client/sdk/calls/call_of.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

// Threads: any; the two calls and the timer meet here.
class Race : public std::enable_shared_from_this<Race> {
 public:
  Race(std::shared_ptr<Connection> connection, GetRequest request, Call::Settings settings, Hedging hedging,
       std::function<void(absl::StatusOr<GetResult>)> done)
      : connection_(std::move(connection)),
        request_(std::move(request)),
        settings_(std::move(settings)),
        ticket_(settings_.tracker),
        begun_(connection_->Now()),
        hedging_(std::move(hedging)),
        done_(std::move(done)) {}

  void Start() {
    hedging_.budget->Earn();
    const auto first = Begin(0, settings_);
    connection_->RunAt(begun_ + hedging_.after, [self = shared_from_this(), first](Wake wake) {
      if (wake == Wake::kTime) self->Hedge(first->peer());
    });
  }

 private:
  std::shared_ptr<Call> Begin(size_t runner, Call::Settings settings) {
    settings.races = true;
    auto call = std::make_shared<CallOf<GetResult>>(
        connection_, request_, std::move(settings),
        [self = shared_from_this(), runner](absl::StatusOr<GetResult> result) {
          self->Take(runner, std::move(result));
        });
    {
      const std::lock_guard lock(mutex_);
      ++running_;
      runners_[runner] = call.get();
    }
    call->Start();
    return call;
  }

  void Hedge(PeerId slow) {
    {
      const std::lock_guard lock(mutex_);
      if (done_ == nullptr) return;
    }
    const PeerId avoid[] = {slow};
    const auto left =
        settings_.timeout - std::chrono::floor<std::chrono::milliseconds>(connection_->Now() - begun_);
    if (left.count() <= 0 || !connection_->Pick(request_, avoid) || !hedging_.budget->Spend()) {
      return;
    }
    Begin(1, {.kind = CallKind::kRead, .timeout = left, .not_first = slow, .tracker = settings_.tracker});
  }

  void Take(size_t runner, absl::StatusOr<GetResult> result) {
    std::function<void(absl::StatusOr<GetResult>)> done;
    {
      const std::lock_guard lock(mutex_);
      --running_;
      if (result.ok() || running_ == 0) done = std::exchange(done_, nullptr);
    }
    if (!done) return;
    ticket_.End([&] {
      runners_[runner]->TellEnd(result.status(), begun_);
      done(std::move(result));
    });
  }

  const std::shared_ptr<Connection> connection_;
  const GetRequest request_;
  const Call::Settings settings_;
  Tracker::Ticket ticket_;
  const TimePoint begun_;
  const Hedging hedging_;
  std::array<const Call*, 2> runners_ = {};  // each lives until its answer has been taken
  std::mutex mutex_;
  int running_ = 0;                                      // guarded by mutex_
  std::function<void(absl::StatusOr<GetResult>)> done_;  // guarded by mutex_; null once it was called
};

}  // namespace

void HedgeBudget::Earn() {
  const std::lock_guard lock(mutex_);
  saved_ = std::min(kSavedMax, saved_ + each_read_);
}

bool HedgeBudget::Spend() {
  const std::lock_guard lock(mutex_);
  if (saved_ < 1) return false;
  saved_ -= 1;
  return true;
}

void StartHedgedGet(const std::shared_ptr<Connection>& connection, GetRequest request,
                    Call::Settings settings, const Hedging& hedging,
                    std::function<void(absl::StatusOr<GetResult>)> done) {
  assert(hedging.after.count() > 0);
  std::make_shared<Race>(connection, std::move(request), std::move(settings), hedging, std::move(done))
      ->Start();
}

}  // namespace sdk_v1
}  // namespace gyre
