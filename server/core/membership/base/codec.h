// The bytes of what membership persists. Each value carries its format, its kind and a checksum.
#pragma once

#include <absl/status/statusor.h>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/core/layout/layout.h"
#include "server/core/membership/base/messages.h"
#include "server/core/membership/base/paxos.h"
#include "storage/format/meta_codec.h"

namespace gyre {

// Decoders are strict: DATA_LOSS for anything that the encoder does not write, UNIMPLEMENTED for a format of
// a later version. They never allocate more than a small multiple of what they are given.
std::string EncodeLayout(const Layout& layout);
absl::StatusOr<Layout> DecodeLayout(std::string_view bytes);

std::string EncodePromise(const control::FormationPromise& promise);
absl::StatusOr<control::FormationPromise> DecodePromise(std::string_view bytes);

std::string EncodeAcceptor(const AcceptorState& state);
absl::StatusOr<AcceptorState> DecodeAcceptor(std::string_view bytes);

// Without heartbeats and facts, which mean nothing in a later life. REQUIRES: sorted by id.
std::string EncodeNodes(const std::vector<NodeInfoValue>& nodes);
absl::StatusOr<std::vector<NodeInfoValue>> DecodeNodes(std::string_view bytes);

// The version that each node had last. Apart from the list of nodes, so that 0.3 still reads that.
std::string EncodeVersions(const std::map<NodeId, std::string>& versions);
absl::StatusOr<std::map<NodeId, std::string>> DecodeVersions(std::string_view bytes);
// The name that each node had last. It has a key of its own, too, which 0.4 ignores.
std::string EncodeNames(const std::map<NodeId, std::string>& names);
absl::StatusOr<std::map<NodeId, std::string>> DecodeNames(std::string_view bytes);
// The same for the names of their machines.
std::string EncodeMachines(const std::map<NodeId, std::string>& machines);
absl::StatusOr<std::map<NodeId, std::string>> DecodeMachines(std::string_view bytes);

// The layout that is active during the movement which the layout of `epoch` began, if one still is.
struct StoredOther {
  uint64_t epoch = 0;
  std::optional<Layout> other;
  bool operator==(const StoredOther&) const = default;
};
std::string EncodeOther(const StoredOther& other);
absl::StatusOr<StoredOther> DecodeOther(std::string_view bytes);

// How far the members are with the layout of `epoch`, without the stores that they took their steps with.
// REQUIRES: sorted by node.
struct StoredSteps {
  uint64_t epoch = 0;
  std::vector<control::MemberStep> steps;
  bool operator==(const StoredSteps&) const = default;
};
std::string EncodeSteps(const StoredSteps& steps);
absl::StatusOr<StoredSteps> DecodeSteps(std::string_view bytes);

// What keeps a node that lost its store from voting.
struct Abstention {
  uint64_t through = 0;  // the epoch of the last layout about whose successor it may have voted
  bool known = false;    // that there is no later one; until then it does not vote at all
  bool operator==(const Abstention&) const = default;
};
std::string EncodeAbstention(const Abstention& abstention);
absl::StatusOr<Abstention> DecodeAbstention(std::string_view bytes);

// A former member (lifecycle/former_members.h).
struct StoredLeaver {
  NodeId node;
  bool done = false;  // It has handed over its rows.
  bool operator==(const StoredLeaver&) const = default;
};
inline constexpr size_t kStoredLeaversMax = Ring::kMembersMax;
// REQUIRES: sorted by node; at most kStoredLeaversMax.
std::string EncodeLeavers(const std::vector<StoredLeaver>& leavers);
absl::StatusOr<std::vector<StoredLeaver>> DecodeLeavers(std::string_view bytes);

// False unless it has a ballot and a cluster id, and keeps sorted nodes, the ballot's among them.
bool IsWellFormed(const control::TakeOverProposal& proposal);
// REQUIRES: well formed.
std::string EncodeTakeOver(const control::TakeOverProposal& promised);
absl::StatusOr<control::TakeOverProposal> DecodeTakeOver(std::string_view bytes);

std::string EncodeRound(uint64_t round);
absl::StatusOr<uint64_t> DecodeRound(std::string_view bytes);

// What membership has persisted in earlier lives, by key.
using Persisted = std::map<std::string, std::string>;

// Decodes what is stored under `name`, if anything is, and gives it to `take`. The decoder's error, or
// DATA_LOSS if `take` says that the value makes no sense.
template <typename Decode, typename Take>
absl::Status LoadOne(const Persisted& persisted, std::string_view name, Decode decode, Take take) {
  const auto found = persisted.find(MembershipKey(name));
  if (found == persisted.end()) return absl::OkStatus();
  auto value = decode(found->second);
  if (!value.ok()) return value.status();
  if (take(*std::move(value))) return absl::OkStatus();
  return absl::DataLossError("what is stored as '" + MembershipKey(name) +
                             "' contradicts the rest of the store; restore it");
}

}  // namespace gyre
