// The scrubber's thread: an operator's verification first, then a scrub that is due, then single leaves.
#include "server/datadir/scrubber.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "server/core/base/headroom.h"
#include "server/lane/thread_name.h"
#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr Duration kScrubSavedEvery = Seconds(10);
constexpr Duration kScrubRetriedAfter = Seconds(60);
constexpr Duration kRestAfterHealed = Seconds(3600);
constexpr Duration kRestAfterLeafMin = Seconds(2);
constexpr int64_t kRestPerLeafTime = 100;

absl::Status ScrubberStops() { return absl::UnavailableError("this node is shutting down"); }

}  // namespace

Scrubber::Scrubber(ScrubbedStore store, Clock& clock, Options options)
    : store_(std::move(store)),
      clock_(clock),
      options_(std::move(options)),
      saved_(LoadScrubState(store_.directory)),
      state_(saved_.value_or(ScrubState{.rests_since_ms = clock.Read().wall_ms})),
      healed_seen_(store_.damage.healed()) {
  if (state_.damaged) state_.place = ScrubPlace();
  Publish();
}

void Scrubber::Start() {
  thread_ = std::thread([this] { Loop(); });
}

void Scrubber::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
  }
  if (thread_.joinable()) thread_.join();
  EndUnwanted();
}

void Scrubber::Verify(Done done, std::function<absl::Status()> go_on) {
  absl::Status refusal = ScrubberStops();
  {
    const absl::MutexLock lock(&mutex_);
    if (!stopping_ && waiting_.size() < kWaitingMax)
      return waiting_.push_back({std::move(done), std::move(go_on)});
    if (!stopping_)
      refusal = absl::ResourceExhaustedError("too many verifications wait at this node: let those end first");
  }
  done(refusal);
}

uint64_t Scrubber::overdue_ms() const {
  const uint64_t now_ms = clock_.Read().wall_ms;
  return now_ms - std::min<uint64_t>(now_ms, due_ms_);
}

void Scrubber::Loop() {
  NameThisThread("scrub");
  const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return stopping_ || !waiting_.empty(); };
  for (;;) {
    Request request;
    {
      const absl::MutexLock lock(&mutex_);
      mutex_.AwaitWithTimeout(absl::Condition(&woken), options_.looks_every);
      if (stopping_) break;
      if (!waiting_.empty()) {
        request = std::move(waiting_.front());
        waiting_.pop_front();
      }
    }
    BeginIfDue();
    if (request.done) {
      Answer(request);
    } else if (state_.place && clock_.Read().steady >= retry_at_) {
      GoOn();
    } else {
      RecountLastCompared();
    }
    Save();
  }
  BeginIfDue();  // so that the next start knows of rows that were healed just now
  Save();
}

// Damage takes this node out of service, and with it whoever still waits. So the caller hears of it at once,
// and in the place of "shutting down".
void Scrubber::Answer(Request& request) {
  const auto tell = [&](absl::StatusOr<Verifier::Findings> answer) {
    if (request.done) std::exchange(request.done, nullptr)(std::move(answer));
  };
  Scrub scrub(store_, {});
  const absl::Status status = scrub.Run([&](uint64_t cost) {
    if (!scrub.first_error().ok()) tell(scrub.first_error());
    const absl::Status wanted = request.done ? request.go_on() : absl::OkStatus();
    return wanted.ok() ? Pace(cost) : wanted;
  });
  if (status.ok()) Ended(status);
  if (absl::IsDataLoss(status)) return tell(status);
  if (status.ok() || scrub.found().differences > 0) return tell(scrub.found());
  const absl::Status damage = store_.damage.first();
  tell(damage.ok() ? status : damage);
}

// True: it has begun one, perhaps in the place of another.
bool Scrubber::BeginIfDue() {
  const Now now = clock_.Read();
  state_.rests_since_ms = std::min(state_.rests_since_ms, now.wall_ms);  // the clock may have been far ahead
  Publish();
  const uint64_t healed = store_.damage.healed();
  const bool to_correct = !store_.damage.obstacle().empty() && store_.damage.TakeWrongSums();
  // The sums may still count other lost rows, and hide them from anti-entropy.
  if (healed != healed_seen_ && !for_healed_ && now.steady >= healed_at_) {
    healed_seen_ = healed;
    for_healed_ = true;
  } else if (!to_correct && (state_.place || now.wall_ms < due_ms_)) {
    return false;
  }
  state_.place = ScrubPlace();
  spdlog::info("this node begins a scrub: it recomputes its Merkle hashes, and reads all its files");
  return true;
}

void Scrubber::GoOn() {
  Scrub scrub(store_, *state_.place);
  const absl::Status status = scrub.Run([&](uint64_t cost) {
    state_.place = scrub.place();
    return PaceOrYield(cost);
  });
  if (status.ok() || absl::IsDataLoss(status)) return Ended(status);
  if (absl::IsCancelled(status)) return;
  spdlog::warn("the scrub is held up, and tries again in a minute: {}", std::string(status.message()));
  retry_at_ = clock_.Read().steady + kScrubRetriedAfter;
}

// If the sums of a leaf differ and its rows are equal, anti-entropy reads them on both sides in every round.
// So a sample of what it reads soon finds that leaf. Writes in flight make sums differ, too, so the sample is
// small.
void Scrubber::RecountLastCompared() {
  const Instant begun = clock_.Read().steady;
  if (begun < leaf_at_) return;
  const std::string row_key = store_.disk.TakeLastCompared();
  ByteReader in(row_key);
  const ScrubPlace leaf = {in.Fixed32(), MerkleTree::LeafOf(in.Fixed64())};
  if (!in.ok()) return;
  Scrub(store_, leaf).RecountLeaf([this](uint64_t cost) { return PaceOrYield(cost); }).IgnoreError();
  const Instant now = clock_.Read().steady;
  leaf_at_ = now + std::max(kRestAfterLeafMin, (now - begun) * kRestPerLeafTime);
}

void Scrubber::Ended(const absl::Status& status) {
  const Now now = clock_.Read();
  if (std::exchange(for_healed_, false)) healed_at_ = now.steady + kRestAfterHealed;
  state_.place.reset();
  state_.rests_since_ms = now.wall_ms;
  if (status.ok() && store_.damage.first().ok()) {
    state_.completed_ms = now.wall_ms;
    spdlog::info("the scrub has ended, and found no damage");
  }
  Save();
  Publish();
}

absl::Status Scrubber::Pace(uint64_t cost) {
  cost_ += cost;
  const Duration pause = TimeAtRate(cost, std::max(options_.spend(cost), Headroom::kRateMin));
  if (clock_.Read().steady >= save_at_) Save();
  EndUnwanted();
  const absl::MutexLock lock(&mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(&stopping_), absl::FromChrono(pause));
  return stopping_ ? ScrubberStops() : absl::OkStatus();
}

absl::Status Scrubber::PaceOrYield(uint64_t cost) {
  const bool goes_on = Pace(cost).ok() && !BeginIfDue();
  const absl::MutexLock lock(&mutex_);
  return goes_on && waiting_.empty() ? absl::OkStatus() : absl::CancelledError("other work goes first");
}

void Scrubber::EndUnwanted() {
  std::vector<std::pair<Done, absl::Status>> ended;
  {
    const absl::MutexLock lock(&mutex_);
    waiting_.remove_if([&ended, stopping = stopping_](const Request& request) {
      const absl::Status wanted = stopping ? ScrubberStops() : request.go_on();
      if (!wanted.ok()) ended.emplace_back(request.done, wanted);
      return !wanted.ok();
    });
  }
  for (const auto& [done, why] : ended) done(why);
}

// If this fails, the next start only repeats some work.
void Scrubber::Save() {
  save_at_ = clock_.Read().steady + kScrubSavedEvery;
  state_.damaged = !store_.damage.first().ok();
  if (saved_ != state_ && store_.engine.CheckPlace().ok() && SaveScrubState(store_.directory, state_))
    saved_ = state_;
}

void Scrubber::Publish() {
  due_ms_ = options_.interval_ms == 0 ? UINT64_MAX : state_.DueMs(options_.interval_ms, options_.spread);
  completed_ms_ = state_.completed_ms;
}

}  // namespace gyre
