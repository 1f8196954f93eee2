// The bytes of what membership persists.
#include "server/core/membership/base/codec.h"

#include <absl/status/status.h>
#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "server/core/layout/layout_codec.h"
#include "server/core/membership/base/address_book.h"
#include "server/core/membership/base/formation.h"
#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr uint8_t kMembershipFormat = 1;
constexpr uint8_t kMembershipFormat2 = 2;  // of what holds such a layout, and of nothing else
constexpr uint8_t kMembershipFormat3 = 3;  // the same
constexpr uint8_t kMembershipFormat4 = 4;  // the same
constexpr uint8_t kMembershipFormat5 = 5;  // of whatever names a region
enum class Kind : uint8_t {
  kLayout = 1,
  kPromise,
  kAcceptor,
  kNodes,
  kRound,
  kOther,
  kSteps,
  kAbstention,
  kLeavers,
  kTakeOver,
  kVersions,
  kNames,
  kMachines
};
constexpr size_t kStepBytes = 8 + 1;                     // node, step
constexpr size_t kLeaverBytes = 8 + 1;                   // node, done
constexpr size_t kNodeBytesMin = 8 + 1 + 1 + 1 + 1 + 1;  // id, three texts, weight, generation

uint8_t FormatOf(const Layout& layout) {
  if (!layout.regions.empty()) return kMembershipFormat5;
  if (layout.keyspaces_changed) return kMembershipFormat4;
  if (NeedsFormat3(layout)) return kMembershipFormat3;
  return NeedsFormat2(layout) ? kMembershipFormat2 : kMembershipFormat;
}
uint8_t FormatOf(const AcceptorState& state) {
  return state.accepted ? FormatOf(*state.accepted) : kMembershipFormat;
}
uint8_t FormatOf(const StoredOther& other) {
  return other.other ? FormatOf(*other.other) : kMembershipFormat;
}
uint8_t FormatOf(const control::FormationPromise& promise) {
  return promise.nodes.empty() || promise.nodes.front().region.empty() ? kMembershipFormat
                                                                       : kMembershipFormat5;
}
uint8_t FormatOf(const auto& /*without_layout*/) { return kMembershipFormat; }

template <typename WriteBody>
std::string Encode(Kind kind, WriteBody write, uint8_t format = kMembershipFormat) {
  ByteWriter out(0);
  out.Byte(format);
  out.Byte(static_cast<uint8_t>(kind));
  write(out);
  return out.Finish();
}

// `read` makes its reader fail when the bytes are not what they should be.
template <typename Value, typename ReadBody>
absl::StatusOr<Value> Decode(Kind kind, const std::string& what, std::string_view bytes, ReadBody read) {
  if (!CheckAndStrip(bytes)) return absl::DataLossError(what + " fails its checksum; restore the store");
  ByteReader in(bytes);
  const uint8_t format = in.Byte();
  if (in.ok() && format > kMembershipFormat5) {
    return absl::UnimplementedError(what + " has format " + std::to_string(format) +
                                    ", which is of a later version; run that version");
  }
  if (in.Byte() != static_cast<uint8_t>(kind)) in.Fail();
  Value value = read(in);
  if (!in.AtEnd() || format != FormatOf(value))
    return absl::DataLossError(what + " is garbled; restore the store");
  return value;
}

void WriteNodes(ByteWriter& out, const std::vector<NodeInfoValue>& nodes) {
  out.Varint(nodes.size());
  for (const NodeInfoValue& node : nodes) {
    out.Fixed64(node.id.value);
    out.LengthPrefixed(node.address);
    out.LengthPrefixed(node.peer_address);
    out.LengthPrefixed(node.zone);
    out.Varint(node.weight);
    out.Varint(node.generation);
  }
}

NodeInfoValue ReadNode(ByteReader& in) {
  NodeInfoValue node;
  node.id = NodeId{in.Fixed64()};
  node.address = std::string(in.LengthPrefixed());
  node.peer_address = std::string(in.LengthPrefixed());
  node.zone = std::string(in.LengthPrefixed());
  const uint64_t weight = in.Varint();
  if (weight > std::numeric_limits<uint32_t>::max()) in.Fail();
  node.weight = static_cast<uint32_t>(weight);
  node.generation = in.Varint();
  if (!IsUsable(node)) in.Fail();
  return node;
}

std::vector<NodeInfoValue> ReadNodes(ByteReader& in) {
  std::vector<NodeInfoValue> nodes;
  const size_t count = in.Count(kNodeBytesMin);
  if (count > AddressBook::kEntriesMax) in.Fail();
  for (size_t i = 0; i < count && in.ok(); ++i) {
    NodeInfoValue node = ReadNode(in);
    if (!nodes.empty() && nodes.back().id >= node.id) in.Fail();
    nodes.push_back(std::move(node));
  }
  return nodes;
}

void WriteBallot(ByteWriter& out, const Ballot& ballot) {
  out.Varint(ballot.round);
  out.Fixed64(ballot.node.value);
}

Ballot ReadBallot(ByteReader& in) {
  Ballot ballot;
  ballot.round = in.Varint();
  ballot.node = NodeId{in.Fixed64()};
  return ballot;
}

AcceptorState ReadAcceptor(ByteReader& in) {
  AcceptorState state;
  state.base.epoch = in.Varint();
  state.base.digest = in.Fixed64();
  state.promised = ReadBallot(in);
  state.accepted_ballot = ReadBallot(in);
  const bool none_accepted = state.accepted_ballot == Ballot{};
  if (state.accepted_ballot > state.promised || (state.accepted_ballot.round == 0 && !none_accepted))
    in.Fail();
  if (!none_accepted) state.accepted = ReadLayout(in);
  return state;
}

using TextsByNode = std::map<NodeId, std::string>;

std::string EncodeTexts(Kind kind, const TextsByNode& texts) {
  return Encode(kind, [&](ByteWriter& out) {
    out.Varint(texts.size());
    for (const auto& [node, text] : texts) {
      out.Fixed64(node.value);
      out.LengthPrefixed(text);
    }
  });
}

TextsByNode ReadTexts(ByteReader& in) {
  TextsByNode texts;
  const size_t count = in.Count(8 + 1);
  if (count > AddressBook::kEntriesMax) in.Fail();
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const NodeId node{in.Fixed64()};
    const std::string_view text = in.LengthPrefixed();
    if (!node || (i > 0 && texts.rbegin()->first >= node)) in.Fail();
    if (text.size() > NodeInfoValue::kTextBytesMax) in.Fail();
    texts.emplace(node, text);
  }
  return texts;
}

}  // namespace

std::string EncodeLayout(const Layout& layout) {
  return Encode(Kind::kLayout, [&](ByteWriter& out) { WriteLayout(out, layout); }, FormatOf(layout));
}

absl::StatusOr<Layout> DecodeLayout(std::string_view bytes) {
  return Decode<Layout>(Kind::kLayout, "the stored layout", bytes, ReadLayout);
}

std::string EncodePromise(const control::FormationPromise& promise) {
  return Encode(
      Kind::kPromise,
      [&](ByteWriter& out) {
        WriteNodes(out, promise.nodes);
        if (FormatOf(promise) == kMembershipFormat5) out.LengthPrefixed(promise.nodes.front().region);
      },
      FormatOf(promise));
}

absl::StatusOr<control::FormationPromise> DecodePromise(std::string_view bytes) {
  return Decode<control::FormationPromise>(
      Kind::kPromise, "the stored promise to form a cluster", bytes, [](ByteReader& in) {
        control::FormationPromise promise;
        promise.nodes = ReadNodes(in);
        if (in.ok() && in.left() > 0) {
          const std::string_view region = in.LengthPrefixed();
          if (!CheckRegionName(region).ok()) in.Fail();
          for (NodeInfoValue& node : promise.nodes) node.region = in.ok() ? region : "";
        }
        promise.bootstrap_expect = static_cast<int>(promise.nodes.size());
        if (!IsWellFormed(promise)) in.Fail();
        return promise;
      });
}

std::string EncodeAcceptor(const AcceptorState& state) {
  return Encode(
      Kind::kAcceptor,
      [&](ByteWriter& out) {
        out.Varint(state.base.epoch);
        out.Fixed64(state.base.digest);
        WriteBallot(out, state.promised);
        WriteBallot(out, state.accepted_ballot);
        if (state.accepted) WriteLayout(out, *state.accepted);
      },
      FormatOf(state));
}

absl::StatusOr<AcceptorState> DecodeAcceptor(std::string_view bytes) {
  return Decode<AcceptorState>(Kind::kAcceptor, "the stored vote about the next layout", bytes, ReadAcceptor);
}

std::string EncodeNodes(const std::vector<NodeInfoValue>& nodes) {
  return Encode(Kind::kNodes, [&](ByteWriter& out) { WriteNodes(out, nodes); });
}

absl::StatusOr<std::vector<NodeInfoValue>> DecodeNodes(std::string_view bytes) {
  return Decode<std::vector<NodeInfoValue>>(Kind::kNodes, "the stored list of nodes", bytes, ReadNodes);
}

std::string EncodeVersions(const std::map<NodeId, std::string>& versions) {
  return EncodeTexts(Kind::kVersions, versions);
}

absl::StatusOr<std::map<NodeId, std::string>> DecodeVersions(std::string_view bytes) {
  return Decode<TextsByNode>(Kind::kVersions, "the stored list of versions", bytes, ReadTexts);
}

std::string EncodeNames(const std::map<NodeId, std::string>& names) {
  return EncodeTexts(Kind::kNames, names);
}

absl::StatusOr<std::map<NodeId, std::string>> DecodeNames(std::string_view bytes) {
  return Decode<TextsByNode>(Kind::kNames, "the stored list of names", bytes, ReadTexts);
}

std::string EncodeMachines(const std::map<NodeId, std::string>& machines) {
  return EncodeTexts(Kind::kMachines, machines);
}

absl::StatusOr<std::map<NodeId, std::string>> DecodeMachines(std::string_view bytes) {
  return Decode<TextsByNode>(Kind::kMachines, "the stored list of machines", bytes, ReadTexts);
}

std::string EncodeOther(const StoredOther& other) {
  return Encode(
      Kind::kOther,
      [&](ByteWriter& out) {
        out.Varint(other.epoch);
        if (other.other) WriteLayout(out, *other.other);
      },
      FormatOf(other));
}

absl::StatusOr<StoredOther> DecodeOther(std::string_view bytes) {
  return Decode<StoredOther>(Kind::kOther, "the stored layout of before", bytes, [](ByteReader& in) {
    StoredOther other = {.epoch = in.Varint(), .other = std::nullopt};
    if (in.ok() && in.left() > 0) other.other = ReadLayout(in);
    if (other.other && other.other->epoch + 1 != other.epoch) in.Fail();
    return other;
  });
}

std::string EncodeSteps(const StoredSteps& steps) {
  return Encode(Kind::kSteps, [&](ByteWriter& out) {
    out.Varint(steps.epoch);
    out.Varint(steps.steps.size());
    for (const control::MemberStep& each : steps.steps) {
      out.Fixed64(each.node.value);
      out.Byte(static_cast<uint8_t>(each.step));
    }
  });
}

absl::StatusOr<StoredSteps> DecodeSteps(std::string_view bytes) {
  return Decode<StoredSteps>(Kind::kSteps, "the stored steps of a movement", bytes, [](ByteReader& in) {
    StoredSteps steps = {.epoch = in.Varint(), .steps = {}};
    const size_t count = in.Count(kStepBytes);
    if (count > control::kStepsMax) in.Fail();
    for (size_t i = 0; i < count && in.ok(); ++i) {
      const NodeId node{in.Fixed64()};
      const uint8_t step = in.Byte();
      if (!node || (i > 0 && steps.steps.back().node >= node)) in.Fail();
      if (step > static_cast<uint8_t>(MoveStep::kDone)) in.Fail();
      steps.steps.push_back({node, static_cast<MoveStep>(step)});
    }
    return steps;
  });
}

std::string EncodeAbstention(const Abstention& abstention) {
  return Encode(Kind::kAbstention, [&](ByteWriter& out) {
    out.Varint(abstention.through);
    out.Byte(abstention.known ? 1 : 0);
  });
}

absl::StatusOr<Abstention> DecodeAbstention(std::string_view bytes) {
  return Decode<Abstention>(Kind::kAbstention, "what was stored about votes", bytes, [](ByteReader& in) {
    Abstention abstention = {.through = in.Varint()};
    const uint8_t known = in.Byte();
    abstention.known = known == 1;
    if (known > 1) in.Fail();
    return abstention;
  });
}

std::string EncodeLeavers(const std::vector<StoredLeaver>& leavers) {
  return Encode(Kind::kLeavers, [&](ByteWriter& out) {
    out.Varint(leavers.size());
    for (const StoredLeaver& each : leavers) {
      out.Fixed64(each.node.value);
      out.Byte(each.done ? 1 : 0);
    }
  });
}

absl::StatusOr<std::vector<StoredLeaver>> DecodeLeavers(std::string_view bytes) {
  return Decode<std::vector<StoredLeaver>>(
      Kind::kLeavers, "the stored list of nodes that have left", bytes, [](ByteReader& in) {
        std::vector<StoredLeaver> leavers;
        const size_t count = in.Count(kLeaverBytes);
        if (count > kStoredLeaversMax) in.Fail();
        for (size_t i = 0; i < count && in.ok(); ++i) {
          const NodeId node{in.Fixed64()};
          const uint8_t done = in.Byte();
          if (!node || (i > 0 && leavers.back().node >= node) || done > 1) in.Fail();
          leavers.push_back({node, done == 1});
        }
        return leavers;
      });
}

std::string EncodeTakeOver(const control::TakeOverProposal& promised) {
  return Encode(Kind::kTakeOver, [&](ByteWriter& out) {
    WriteBallot(out, promised.ballot);
    out.Fixed64(promised.cluster_id);
    out.Varint(promised.kept.size());
    for (const NodeId node : promised.kept) out.Fixed64(node.value);
  });
}

absl::StatusOr<control::TakeOverProposal> DecodeTakeOver(std::string_view bytes) {
  return Decode<control::TakeOverProposal>(Kind::kTakeOver, "the stored promise of a take-over", bytes,
                                           [](ByteReader& in) {
                                             control::TakeOverProposal promised;
                                             promised.ballot = ReadBallot(in);
                                             promised.cluster_id = in.Fixed64();
                                             for (size_t left = in.Count(8); left > 0 && in.ok(); --left)
                                               promised.kept.push_back(NodeId{in.Fixed64()});
                                             if (!IsWellFormed(promised)) in.Fail();
                                             return promised;
                                           });
}

bool IsWellFormed(const control::TakeOverProposal& proposal) {
  const std::vector<NodeId>& kept = proposal.kept;
  return proposal.ballot.round > 0 && proposal.cluster_id != 0 && kept.size() <= control::kStepsMax &&
         std::ranges::adjacent_find(kept, std::greater_equal<>()) == kept.end() &&
         std::ranges::binary_search(kept, proposal.ballot.node);
}

std::string EncodeRound(uint64_t round) {
  return Encode(Kind::kRound, [&](ByteWriter& out) { out.Varint(round); });
}

absl::StatusOr<uint64_t> DecodeRound(std::string_view bytes) {
  return Decode<uint64_t>(Kind::kRound, "the stored ballot number", bytes,
                          [](ByteReader& in) { return in.Varint(); });
}

}  // namespace gyre
