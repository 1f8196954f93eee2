// Taking, renewing and releasing a lock.
//
// The key's value is unique to one Acquire. A write whose answer is lost may still have happened, and then
// its own writer is refused by it. So each refusal is followed by a read: a key that holds our value is ours.
#include "client/sdk/lock/holding.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <unistd.h>
#include <utility>

#include "client/sdk/base/callbacks.h"
#include "client/sdk/calls/call.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kSafeTimeMin{1000};
constexpr milliseconds kLockTtlMax = std::chrono::hours(24);
constexpr size_t kHolderBytesMax = 256;
constexpr int kDeleteTries = 3;  // each refusal is by a renewal that was still on its way

milliseconds RenewalPause(Connection& connection) { return milliseconds(50 + connection.Random() % 200); }

std::string UniqueValue(const std::string& holder, Connection& connection) {
  char host[kHolderBytesMax] = {};
  gethostname(host, sizeof host - 1);  // where it fails, the name is empty
  return absl::StrCat(holder.empty() ? absl::StrCat(host, ":", getpid()) : holder, " ",
                      absl::Hex(connection.Random(), absl::kZeroPad16),
                      absl::Hex(connection.Random(), absl::kZeroPad16));
}

absl::Status NoLongerOwn() {
  return absl::AbortedError("the lock was lost: somebody else has deleted or replaced its key");
}

absl::Status CheckLockOptions(const LockOptions& options, milliseconds drift) {
  if (options.holder.size() > kHolderBytesMax)
    return absl::InvalidArgumentError("the holder of a lock may have at most 256 bytes");
  if (options.ttl < 2 * drift + kSafeTimeMin || options.ttl > kLockTtlMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the ttl of the lock is ", options.ttl.count(), " ms; it must be from ",
        (2 * drift + kSafeTimeMin).count(),
        " ms to a day. A key may expire early by twice the nodes' limits.clock_drift_ms, which is ",
        drift.count()));
  }
  const milliseconds notice_max = (options.ttl - 2 * drift) / 2;
  if (options.notice && (*options.notice < milliseconds(0) || *options.notice > notice_max)) {
    return absl::InvalidArgumentError(absl::StrCat("the notice of the lock is ", options.notice->count(),
                                                   " ms; with this ttl it must be from 0 to ",
                                                   notice_max.count()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status HeldByAnother(const GetResult& found) {
  const Value& value = found.values.front();
  absl::Status held = absl::AbortedError(absl::StrCat(
      "the lock is held by \"", absl::Utf8SafeCHexEscape(value.bytes.substr(0, 2 * kHolderBytesMax)), "\"",
      value.expires_at_ms == 0 ? "; that value never expires, so it must be deleted" : ""));
  held.SetPayload(kVersionPayload, absl::Cord(std::to_string(value.version)));
  return held;
}

LockHolding::LockHolding(Client client, std::shared_ptr<Connection> connection, std::string key,
                         LockOptions options)
    : client_(std::move(client)),
      connection_(std::move(connection)),
      key_(std::move(key)),
      options_(std::move(options)),
      value_(UniqueValue(options_.holder, *connection_)) {}

absl::Status LockHolding::CheckOptions() {
  const milliseconds drift = connection_->ClockDrift();
  if (absl::Status status = CheckLockOptions(options_, drift); !status.ok()) return status;
  safe_time_ = options_.ttl - 2 * drift;
  notice_ = options_.notice.value_or(safe_time_ / 4);
  return absl::OkStatus();
}

absl::Status LockHolding::Take(uint64_t version) {
  taken_at_ = connection_->Now();
  const absl::StatusOr<PutResult> put = client_.Put(key_, value_, OfWrite(version));
  may_have_written_ = may_have_written_ || put.ok() || OutcomeUnknown(put.status());
  if (VersionFound(put.status())) {
    const std::optional<GetResult> winner = ValueFound(put.status());
    if (winner && winner->found()) return HeldByAnother(*winner);
  }
  if (put.ok()) token_ = put->version;
  return put.status();
}

absl::Status LockHolding::Keep() {
  if (connection_->Now() >= taken_at_ + safe_time_ / 2)
    return absl::UnavailableError("writing the lock's key took too long");
  {
    const std::lock_guard lock(mutex_);
    Extend(taken_at_, token_);
  }
  Plan(taken_at_);
  return absl::OkStatus();
}

void LockHolding::Abandon() {
  if (may_have_written_) DeleteOwn(std::nullopt).IgnoreError();
}

bool LockHolding::held() const {
  const std::lock_guard lock(mutex_);
  return IsHeld();
}

TimePoint LockHolding::safe_until() const {
  const std::lock_guard lock(mutex_);
  return safe_until_;
}

absl::Status LockHolding::Release(bool waits) {
  // The lock stays with the parent. One of its threads may have held mutex_ when this child was forked.
  if (absl::Status status = InItsProcess(forks_); !status.ok()) return status;
  const std::shared_ptr<LockHolding> self = shared_from_this();  // who is told may destroy the Lock
  uint64_t version = 0;
  absl::Status before;
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(released_, true)) return absl::OkStatus();
    if (!IsHeld()) before = ended_.ok() ? RanOut() : ended_;
    ended_.Update(absl::CancelledError("the lock was released"));
    safe_until_ = std::min(safe_until_, connection_->Now());
    version = version_;
  }
  TellLost();
  if (!waits) {
    StartDelete(version, kDeleteTries);
    return before;
  }
  before.Update(DeleteOwn(version));
  return before;
}

// REQUIRES: mutex_ is held. The time counts from before the put, which the nodes may have stamped at once.
void LockHolding::Extend(TimePoint begun, uint64_t version) {
  version_ = version;
  safe_until_ = begun + safe_time_;
  last_write_took_ = connection_->Now() - begun;
}

void LockHolding::Plan(TimePoint begun) {
  At(begun + safe_time_ - notice_, &LockHolding::LoseIfLate);
  At(begun + safe_time_ / 3, &LockHolding::Renew);
}

void LockHolding::At(TimePoint time, void (LockHolding::*step)()) {
  connection_->RunAt(time, [weak = weak_from_this(), step](Wake wake) {
    const std::shared_ptr<LockHolding> self = weak.lock();
    if (self != nullptr && wake == Wake::kTime) (*self.*step)();
  });
}

// A node that has lost its peers still answers pings, so a call stays with it for a second. A short lock
// cannot wait that long. Its renewal therefore gets a short timeout first, and is then retried under the same
// write id. By then the client avoids that node.
void LockHolding::Renew() {
  constexpr milliseconds kPatienceMin{100};
  const TimePoint begun = connection_->Now();
  PutOptions renewal;
  TimePoint::duration patience;
  {
    const std::lock_guard lock(mutex_);
    if (!IsHeld()) return;
    renewal = OfWrite(version_);
    patience = std::max<TimePoint::duration>(
        {(safe_until_ - notice_ - begun) / 3, 4 * last_write_took_, kPatienceMin});
  }
  // The timeout decides how soon a call leaves a hung node, and a later answer would be of no use anyway.
  renewal.timeout = std::min(kLockCallTimeout, safe_time_);
  const auto done = [self = shared_from_this(), begun](const absl::StatusOr<PutResult>& put) {
    self->Renewed(begun, put);
  };
  if (patience >= kLockCallTimeout / 3) return client_.AsyncPut(key_, value_, renewal, done);

  renewal.write_id = NewWriteId(*connection_);
  PutOptions retry = renewal;
  retry.may_have_been_sent = true;
  retry.first_sent_at_ms = connection_->Stamp();
  renewal.timeout = std::chrono::ceil<milliseconds>(patience);
  client_.AsyncPut(
      key_, value_, renewal, [self = shared_from_this(), retry, done](const absl::StatusOr<PutResult>& put) {
        const bool may_succeed = OutcomeUnknown(put.status()) || absl::IsUnavailable(put.status());
        if (!may_succeed || !self->held()) return done(put);
        self->client_.AsyncPut(self->key_, self->value_, retry, done);
      });
}

void LockHolding::Renewed(TimePoint begun, const absl::StatusOr<PutResult>& put) {
  if (VersionFound(put.status())) {
    return client_.AsyncGet(key_, OfRead(),
                            [self = shared_from_this()](const absl::StatusOr<GetResult>& found) {
                              self->ReadAfterRefusal(found);
                            });
  }
  if (!put.ok()) return RenewLater(put.status());
  {
    const std::lock_guard lock(mutex_);
    if (!IsHeld()) return;  // too late: the holder may have seen that it is lost
    Extend(begun, put->version);
    last_failure_ = absl::OkStatus();
  }
  Plan(begun);
}

void LockHolding::ReadAfterRefusal(const absl::StatusOr<GetResult>& found) {
  if (!found.ok()) return RenewLater(found.status());
  const bool own = IsOwn(*found);
  {
    const std::lock_guard lock(mutex_);
    if (!IsHeld()) return;
    if (own) {
      version_ = found->version();  // it is not known when that was written, so no time is gained
    } else {
      ended_ = NoLongerOwn();
      safe_until_ = connection_->Now();
    }
  }
  own ? Renew() : TellLost();
}

void LockHolding::RenewLater(const absl::Status& failure) {
  {
    const std::lock_guard lock(mutex_);
    last_failure_ = failure;
  }
  At(connection_->Now() + RenewalPause(*connection_), &LockHolding::Renew);
}

void LockHolding::LoseIfLate() {
  {
    const std::lock_guard lock(mutex_);
    if (IsHeld()) return;
    ended_.Update(RanOut());
  }
  TellLost();
}

void LockHolding::TellLost() {
  const InCallback in_callback;
  lost_.request_stop();
}

// `version`: what the key should have; unset, it is read first.
absl::Status LockHolding::DeleteOwn(std::optional<uint64_t> version) {
  absl::Status status;
  for (int i = 0; i < kDeleteTries; ++i) {
    if (!version) {
      const absl::StatusOr<GetResult> found = client_.Get(key_, OfRead());
      if (!found.ok()) return found.status();
      if (!IsOwn(*found)) return NoLongerOwn();
      version = found->version();
    }
    status = client_.Delete(key_, OfDelete(*std::exchange(version, std::nullopt))).status();
    if (!VersionFound(status)) break;
  }
  return status;
}

// The same, where nobody may wait.
void LockHolding::StartDelete(uint64_t version, int tries) {
  DeleteOptions options = OfDelete(version);
  options.tell_value_found = true;
  client_.AsyncDelete(key_, options,
                      [self = shared_from_this(), tries](const absl::StatusOr<DeleteResult>& deleted) {
                        const std::optional<GetResult> found = ValueFound(deleted.status());
                        if (tries > 1 && found && self->IsOwn(*found))
                          self->StartDelete(found->version(), tries - 1);
                      });
}

// REQUIRES, these two: mutex_ is held.
bool LockHolding::IsHeld() const { return ended_.ok() && connection_->Now() < safe_until_ - notice_; }

absl::Status LockHolding::RanOut() const {
  return absl::AbortedError(absl::StrCat(
      "the lock was lost, because it was not renewed in time: ",
      last_failure_.ok() ? "this process was paused, or no node answered" : last_failure_.message()));
}

GetOptions LockHolding::OfRead() const {
  return {.keyspace = options_.keyspace, .timeout = kLockCallTimeout};
}

PutOptions LockHolding::OfWrite(uint64_t version) const {
  return {.keyspace = options_.keyspace,
          .ttl = options_.ttl,
          .timeout = kLockCallTimeout,
          .if_version = version,
          .tell_value_found = version == 0};
}

DeleteOptions LockHolding::OfDelete(uint64_t version) const {
  return {.keyspace = options_.keyspace, .timeout = kLockCallTimeout, .if_version = version};
}

}  // namespace sdk_v1
}  // namespace gyre
