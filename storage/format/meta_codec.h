// The bytes of the small facts a node keeps beside its rows.
#pragma once

#include <absl/status/statusor.h>
#include <string>
#include <string_view>

#include "storage/causal/actor_clock.h"
#include "storage/causal/stable_cut.h"

namespace gyre {

// Keys of Table::kMeta.
constexpr std::string_view kMetaActor = "actor";  // ActorState
constexpr std::string_view kMetaOwner = "owner";  // the node id (8 bytes, big-endian) the store belongs to
constexpr std::string_view kMetaFilling =
    "filling";  // there while the node fills a store that was lost; empty, or kDamageAccepted
// The value of kMetaFilling in a store that was rebuilt with an operator's consent. 0.4 ignores the value.
constexpr std::string_view kDamageAccepted = "damage-accepted";
constexpr std::string_view kMetaRebuilt =
    "rebuilt";  // when the store was made from a damaged one: milliseconds since 1970 (8 bytes, big-endian)
constexpr std::string_view kMetaMembership =
    "cluster/";  // prefix: what server/core/membership/membership persists
inline std::string MembershipKey(std::string_view name) { return std::string(kMetaMembership).append(name); }

constexpr std::string_view kMetaStableCut = "stable-cut";    // CutMarks: confirmed and cut
constexpr std::string_view kMetaCutOfAll = "cut-of-all";     // CutMarks: all and excused; 0.2 ignores it
constexpr std::string_view kMetaVouchedCut = "vouched-cut";  // CutMarks: vouched; 0.3 ignores it
constexpr std::string_view kMetaMoves = "moves";      // MoveState (server/core/movement/movement_task.h)
constexpr std::string_view kMetaRefill = "refill";    // the same, of a new store that fills; 0.2 ignores it
constexpr std::string_view kMetaOrphans = "orphans";  // server/core/replica/orphans.h; 0.3 ignores it
constexpr std::string_view kMetaVoter = "voter";      // VoterState (register_codec.h)

std::string EncodeActorState(const ActorState& state);
absl::StatusOr<ActorState> DecodeActorState(std::string_view bytes);
std::string EncodeCutMarks(const CutMarks& marks);
absl::StatusOr<CutMarks> DecodeCutMarks(std::string_view bytes);
// The same for the other numbers of CutMarks. Each decoder leaves those that it does not read at 0.
std::string EncodeCutOfAll(const CutMarks& marks);
absl::StatusOr<CutMarks> DecodeCutOfAll(std::string_view bytes);
std::string EncodeVouchedCut(const CutMarks& marks);
absl::StatusOr<CutMarks> DecodeVouchedCut(std::string_view bytes);

}  // namespace gyre
