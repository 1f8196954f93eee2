// The wire format has no field for a VoteResult, but borrows status codes.
#pragma once

#include <utility>

#include "server/core/message/message.h"

namespace gyre {

inline constexpr std::pair<peer::VoteResult, absl::StatusCode> kVoteCodes[] = {
    {peer::VoteResult::kGranted, absl::StatusCode::kOk},
    {peer::VoteResult::kOutbid, absl::StatusCode::kAlreadyExists},
    {peer::VoteResult::kAbstains, absl::StatusCode::kUnauthenticated},
    {peer::VoteResult::kNoRoom, absl::StatusCode::kPermissionDenied},
    {peer::VoteResult::kOtherLayout, kWrongLayout},
    {peer::VoteResult::kBusy, absl::StatusCode::kResourceExhausted},
};

inline absl::StatusCode WireCodeOf(const peer::Vote& vote) {
  for (const auto& [result, code] : kVoteCodes) {
    if (result == vote.result) return code;
  }
  return vote.error;
}

inline peer::VoteResult VoteResultOf(absl::StatusCode wire_code) {
  for (const auto& [result, code] : kVoteCodes) {
    if (code == wire_code) return result;
  }
  return peer::VoteResult::kFailed;
}

}  // namespace gyre
