// Conditions, sums and retries.
#include "server/core/consensus/register_draft.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace gyre {
namespace {

// Where there is no row one may have been collected, with all that it remembered.
Register CollectedRegister(uint64_t cut_ms) {
  const uint64_t forgotten_ms = cut_ms - std::min(cut_ms, Register::kRememberedMs);
  return {.forgotten_ms = forgotten_ms, .forgotten_retry_ms = forgotten_ms};
}

std::optional<int64_t> NumberIn(const Register& state) {
  int64_t number = 0;
  if (state.version == 0) return number;
  const char* const end = state.value.data() + state.value.size();
  const auto [read_to, error] = std::from_chars(state.value.data(), end, number);
  if (error != std::errc() || read_to != end) return std::nullopt;
  return number;
}

// Before the condition, which a write that was done has made false itself. nullopt: certainly not done yet.
std::optional<WriteOutcome> Recall(const Register& state, const RegisterCommand& command, uint64_t now_ms,
                                   uint64_t drift_ms) {
  const auto known = std::ranges::find(state.remembered, command.id, &RememberedWrite::id);
  if (known != state.remembered.end()) return known->outcome;
  constexpr WriteOutcome kForgotten = {WriteOutcome::Kind::kForgotten};
  if (command.retry && command.stamp_ms <= state.forgotten_ms) return kForgotten;
  if (command.proposed_ms != 0 && command.proposed_ms <= state.forgotten_ms) return kForgotten;
  // Only its own retry can have been before a first attempt: so these pass however busy the key is.
  const bool overtaken = command.stamp_ms != 0 && command.stamp_ms <= state.forgotten_retry_ms;
  const bool from_future = command.stamp_ms > FreshStamp(state, now_ms) + drift_ms;
  // It would be forgotten too soon for its retries.
  const bool stale =
      !command.retry && command.stamp_ms != 0 && command.stamp_ms + Register::kRememberedMs / 2 < now_ms;
  if (overtaken || from_future || stale) return WriteOutcome{WriteOutcome::Kind::kWrongStamp};
  return std::nullopt;
}

bool FailsCondition(const Register& state, const RegisterCommand& command) {
  return command.if_version && *command.if_version != state.version;
}

bool IsOutOfBounds(int64_t sum, const RegisterCommand& command) {
  return sum < command.bounds.lowest || sum > command.bounds.highest;
}

}  // namespace

std::optional<WriteOutcome> RefusalByRead(const Register& state, const RegisterCommand& command,
                                          uint64_t now_ms, uint64_t drift_ms) {
  // A floor must get into the row, where it stops abandoned attempts.
  if (command.retry || command.proposed_ms != 0 || command.version_above != 0) return std::nullopt;
  if (HasExpired(state, now_ms) || Recall(state, command, now_ms, drift_ms)) return std::nullopt;
  if (FailsCondition(state, command)) return WriteOutcome{WriteOutcome::Kind::kNotSo, state.version};
  if (command.kind != RegisterCommand::Kind::kAdd || command.not_after_ms != 0 || state.version == 0)
    return std::nullopt;
  const std::optional<int64_t> number = NumberIn(state);
  int64_t sum = 0;
  if (!number || __builtin_add_overflow(*number, command.delta, &sum) || !IsOutOfBounds(sum, command))
    return std::nullopt;
  return WriteOutcome{WriteOutcome::Kind::kNotSo, state.version, *number};
}

RegisterDraft::RegisterDraft(std::optional<Register> base, Moment moment)
    : moment_(moment),
      state_(base ? *std::move(base) : CollectedRegister(moment.cut_ms)),
      remembered_before_(state_.remembered.size()),
      next_version_(FirstVersionOf(moment.ballot)) {
  if (HasExpired(state_, moment_.now_ms)) Erase();
}

WriteOutcome RegisterDraft::Write(RegisterCommand& command) {
  if (const std::optional<WriteOutcome> recalled = Recall(state_, command, moment_.now_ms, moment_.drift_ms))
    return *recalled;
  if (command.ttl_ms != 0) command.expires_ms = moment_.now_ms + std::exchange(command.ttl_ms, 0);
  const WriteOutcome outcome = Carry(command);
  command.made_version = outcome.version;
  command.made_expires_ms = state_.expires_ms;
  if (HasExpired(state_, moment_.now_ms)) Erase();
  // A retry that is refused is remembered, too: its first attempt must not succeed after that was told.
  if (outcome.kind != WriteOutcome::Kind::kDone && !command.retry) return outcome;
  if (command.proposed_ms == 0) {
    command.proposed_ms =
        std::max(command.stamp_ms == 0 ? moment_.now_ms : command.stamp_ms, state_.forgotten_ms + 1);
  }
  state_.remembered.push_back({command.id, command.proposed_ms, command.retry, outcome});
  return outcome;
}

WriteOutcome RegisterDraft::Carry(const RegisterCommand& command) {
  using enum WriteOutcome::Kind;
  const uint64_t found = state_.version;
  if (FailsCondition(state_, command)) return {kNotSo, found};
  if (command.not_after_ms != 0 && moment_.now_ms > command.not_after_ms)
    return {kNotSo, found, kCameTooLate};
  if (command.kind == RegisterCommand::Kind::kDelete) {
    Erase();
    return {kDone, next_version_++, found == 0 ? kDeletedNothing : 0};
  }
  if (found == 0 && !command.may_create) return {kPartitionFull};
  int64_t sum = 0;
  if (command.kind == RegisterCommand::Kind::kAdd) {
    const std::optional<int64_t> number = NumberIn(state_);
    if (!number) return {kNoNumber, found};
    if (__builtin_add_overflow(*number, command.delta, &sum)) return {kOverflow, found};
    if (IsOutOfBounds(sum, command)) return {kNotSo, found, *number};
    state_.value = std::to_string(sum);
  } else {
    state_.value = command.value;
  }
  if (found == 0 || !command.keeps_expiry) state_.expires_ms = command.expires_ms;
  state_.version = next_version_++;
  return {kDone, state_.version, sum};
}

void RegisterDraft::Erase() {
  state_.version = state_.expires_ms = 0;
  state_.value.clear();
}

Register RegisterDraft::Finish() {
  std::vector<RememberedWrite>& writes = state_.remembered;
  size_t gone = 0;
  for (; gone < remembered_before_; ++gone) {
    const RememberedWrite& write = writes[gone];
    const bool recent = write.stamp_ms + Register::kRememberedMs > moment_.now_ms;
    if (recent && writes.size() - gone <= Register::kRememberedMax) break;
    state_.forgotten_ms = std::max(state_.forgotten_ms, write.stamp_ms);
    if (write.by_retry) state_.forgotten_retry_ms = std::max(state_.forgotten_retry_ms, write.stamp_ms);
  }
  writes.erase(writes.begin(), writes.begin() + static_cast<ptrdiff_t>(gone));
  return std::move(state_);
}

}  // namespace gyre
