// A line is the text "waiting:", and the names of the waiters, each after a space.
#include "client/calls/lock_line.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <algorithm>
#include <utility>

#include "client/base/callbacks.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr char kLineStart[] = "waiting: ";
constexpr std::chrono::hours kLineTtl{24};  // for one whose last waiter has died
constexpr std::chrono::milliseconds kLineTimeout{1000};
constexpr std::chrono::seconds kPlaceTrusted{5};

// None for a value that is no line.
std::vector<std::string> WaitersIn(const std::string& value) {
  if (!value.starts_with(kLineStart)) return {};
  return absl::StrSplit(value.substr(sizeof kLineStart - 1), ' ');
}

}  // namespace

LockLine::LockLine(Client client, std::string keyspace, const std::string& lock_key, uint64_t name)
    : client_(std::move(client)),
      keyspace_(std::move(keyspace)),
      key_(kPrefix + lock_key),
      name_(absl::StrCat(absl::Hex(name, absl::kZeroPad16))) {}

bool LockLine::IsMyTurn(TimePoint now, const std::stop_token& stop) {
  const auto line = AwaitRead<absl::StatusOr<GetResult>>(stop, [&](auto done) {
    client_.AsyncGet(key_, {.keyspace = keyspace_, .timeout = kLineTimeout}, std::move(done));
  });
  Names ahead = line.ok() && line->found() ? WaitersIn(line->values.front().bytes) : Names();
  const auto own = std::ranges::find(ahead, name_);
  if (own == ahead.end()) join_at_ = now;
  ahead.erase(own, ahead.end());
  const bool same_first = !ahead.empty() && !ahead_.empty() && ahead.front() == ahead_.front();
  if (!free_since_ || !same_first) free_since_ = now;
  if (!same_first) free_before_ = {};
  ahead_ = std::move(ahead);
  waited_out_ =
      free_before_ + now - *free_since_ >= kTurn * static_cast<int>(std::min(ahead_.size(), kTurnsMax));
  return waited_out_ && !stop.stop_requested();
}

void LockLine::Join(TimePoint now, const std::stop_token& stop) {
  if (now < join_at_) return;
  may_have_joined_ = true;
  const auto join = [&](Names& names) {
    if (names.size() < kWaitersMax && std::ranges::count(names, name_) == 0) names.push_back(name_);
  };
  if (Change(join, stop).ok()) join_at_ = now + kPlaceTrusted;
}

void LockLine::Leave(bool taken) {
  if (!std::exchange(may_have_joined_, false)) return;
  Names leaving = taken && waited_out_ ? ahead_ : Names();
  // Its wait was shorter than their turns. If all waits are, a dead waiter would delay each of them for ever.
  if (taken && free_since_ && !ahead_.empty()) leaving.push_back(ahead_.front());
  leaving.push_back(name_);
  const auto leaves = [&](const std::string& name) { return std::ranges::count(leaving, name) > 0; };
  Change([&](Names& names) { std::erase_if(names, leaves); }, {}).IgnoreError();
}

absl::Status LockLine::Change(const std::function<void(Names&)>& change, const std::stop_token& stop) {
  const auto resolve =
      [&](const std::vector<std::string>& values) -> absl::StatusOr<std::optional<std::string>> {
    const Names before = values.empty() ? Names() : WaitersIn(values.front());
    const bool is_foreign = !values.empty() && before.empty();
    Names names = before;
    change(names);
    if (is_foreign || names == before) return absl::AlreadyExistsError("nothing is to be written");
    if (names.empty()) return std::nullopt;
    return kLineStart + absl::StrJoin(names, " ");
  };
  const absl::Status status = client_.Update(
      key_, resolve, {.keyspace = keyspace_, .ttl = kLineTtl, .timeout = kLineTimeout, .stop = stop});
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

}  // namespace sdk_v1
}  // namespace gyre
