// The bytes of a layout.
#include "server/core/layout/layout_codec.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace gyre {
namespace {

constexpr size_t kMemberBytesMin = 8 + 1 + 1 + 1;                      // id, zone length, weight, token count
constexpr size_t kKeyspaceBytesMin = 1 + 1 + 1 + 2 * (1 + 8) + 1 + 1;  // id, name length, n, r, w, rules, ttl
// The rules of a keyspace, in one byte. One that knows none but the first is written as it always was.
constexpr uint8_t kLastWriteWinsBit = 1;
constexpr uint8_t kStrictBit = 2;
constexpr uint8_t kPartitionBit = 4;  // its rule follows the ttl
constexpr uint8_t kLinearizableBit = 8;
// The byte after the losses. It is left out if it would be 0.
constexpr uint8_t kKeyspacesChangedBit = 1;
constexpr uint8_t kRegionsBit = 2;  // they follow

uint32_t Read32(ByteReader& in) {
  const uint64_t value = in.Varint();
  if (value > std::numeric_limits<uint32_t>::max()) in.Fail();
  return static_cast<uint32_t>(value);
}

void WriteMember(ByteWriter& out, const Member& member) {
  out.Fixed64(member.id.value);
  out.LengthPrefixed(member.zone);
  out.Varint(member.weight);
  out.Varint(member.tokens.size());
  for (const Token token : member.tokens) out.Fixed64(token.value);
}

Member ReadMember(ByteReader& in) {
  Member member;
  member.id = NodeId{in.Fixed64()};
  member.zone = std::string(in.LengthPrefixed());
  member.weight = Read32(in);
  const size_t tokens = in.Count(8);
  member.tokens.reserve(tokens);
  for (size_t i = 0; i < tokens; ++i) member.tokens.push_back(Token{in.Fixed64()});
  return member;
}

void WriteReplicaCount(ByteWriter& out, const ReplicaCount& need) {
  out.Byte(static_cast<uint8_t>(need.how));
  out.Fixed64(static_cast<uint64_t>(need.count));
}

ReplicaCount ReadReplicaCount(ByteReader& in) {
  const uint8_t how = in.Byte();
  if (how > static_cast<uint8_t>(ReplicaCount::How::kCount)) in.Fail();
  return {static_cast<ReplicaCount::How>(how), static_cast<int64_t>(in.Fixed64())};
}

void WriteKeyspace(ByteWriter& out, const KeyspaceSpec& keyspace) {
  out.Varint(keyspace.id);
  out.LengthPrefixed(keyspace.name);
  out.Varint(static_cast<uint32_t>(keyspace.n));
  WriteReplicaCount(out, keyspace.r);
  WriteReplicaCount(out, keyspace.w);
  out.Byte(static_cast<uint8_t>((keyspace.conflict == ConflictRule::kLastWriteWins ? kLastWriteWinsBit : 0) |
                                (keyspace.strict ? kStrictBit : 0) |
                                (keyspace.linearizable() ? kLinearizableBit : 0) |
                                (keyspace.partition ? kPartitionBit : 0)));
  out.Varint(keyspace.ttl_ms);
  if (!keyspace.partition) return;
  out.LengthPrefixed(keyspace.partition.until);
  out.Varint(keyspace.partition.bytes);
}

KeyspaceSpec ReadKeyspace(ByteReader& in) {
  KeyspaceSpec keyspace;
  keyspace.id = Read32(in);
  keyspace.name = std::string(in.LengthPrefixed());
  keyspace.n = static_cast<int>(Read32(in));
  keyspace.r = ReadReplicaCount(in);
  keyspace.w = ReadReplicaCount(in);
  const uint8_t rules = in.Byte();
  const int conflict = rules & ~(kStrictBit | kPartitionBit);
  if (conflict == kLastWriteWinsBit) {
    keyspace.conflict = ConflictRule::kLastWriteWins;
  } else if (conflict == kLinearizableBit) {
    keyspace.conflict = ConflictRule::kLinearizable;
  } else if (conflict != 0) {
    in.Fail();
  }
  keyspace.strict = (rules & kStrictBit) != 0;
  keyspace.ttl_ms = in.Varint();
  if ((rules & kPartitionBit) == 0) return keyspace;
  keyspace.partition = {.until = std::string(in.LengthPrefixed()), .bytes = Read32(in)};
  if (!keyspace.partition) in.Fail();
  return keyspace;
}

void WriteNodeIds(ByteWriter& out, const std::vector<NodeId>& nodes) {
  out.Varint(nodes.size());
  for (const NodeId node : nodes) out.Fixed64(node.value);
}

std::vector<NodeId> ReadNodeIds(ByteReader& in) {
  std::vector<NodeId> nodes;
  for (size_t left = in.Count(8); left > 0 && in.ok(); --left) nodes.push_back(NodeId{in.Fixed64()});
  return nodes;
}

void WriteRegions(ByteWriter& out, const Layout& layout) {
  const auto write_region = [&](const std::string& name) {
    out.Byte(static_cast<uint8_t>(std::ranges::find(layout.regions, name) - layout.regions.begin()));
  };
  out.Varint(layout.regions.size());
  for (const std::string& name : layout.regions) out.LengthPrefixed(name);
  for (const Member& member : layout.members) write_region(member.region);
  for (const KeyspaceSpec& keyspace : layout.keyspaces) {
    out.Byte(keyspace.local_quorums ? 1 : 0);
    out.Varint(keyspace.regions.size());
    for (const auto& [region, n] : keyspace.regions) {
      write_region(region);
      out.Byte(static_cast<uint8_t>(n));
    }
  }
}

void ReadRegions(ByteReader& in, Layout& layout) {
  const auto read_count = [&] {
    const size_t count = in.Count(2);
    if (count == 0 || count > kRegionsMax) in.Fail();
    return count;
  };
  const auto read_region = [&] {
    const size_t index = in.Byte();
    if (index >= layout.regions.size()) in.Fail();
    return in.ok() ? layout.regions[index] : std::string();
  };
  for (size_t left = read_count(); left > 0 && in.ok(); --left) {
    if (layout.regions.emplace_back(in.LengthPrefixed()).size() > kRegionNameBytesMax) in.Fail();
  }
  for (Member& member : layout.members) member.region = read_region();
  for (KeyspaceSpec& keyspace : layout.keyspaces) {
    const uint8_t local = in.Byte();
    if (local > 1) in.Fail();
    keyspace.local_quorums = local == 1;
    for (size_t left = read_count(); left > 0 && in.ok(); --left)
      keyspace.regions.push_back({read_region(), in.Byte()});
  }
}

bool SaysOfLosses(const Layout& layout) { return NeedsFormat3(layout) || !layout.regions.empty(); }

bool SaysOfMovement(const Layout& layout) {
  return layout.fence != 0 || layout.abort || !layout.lost.empty() || !layout.removed.empty() ||
         SaysOfLosses(layout);
}

void WriteLosses(ByteWriter& out, const Layout& layout) {
  WriteNodeIds(out, layout.given_up);
  out.Varint(layout.former_ids.size());
  for (const uint64_t id : layout.former_ids) out.Fixed64(id);
  out.Fixed64(layout.move_digest);
  out.Fixed64(layout.move_base_digest);
  const int flags =
      (layout.keyspaces_changed ? kKeyspacesChangedBit : 0) | (layout.regions.empty() ? 0 : kRegionsBit);
  if (flags != 0) out.Byte(static_cast<uint8_t>(flags));
  if (!layout.regions.empty()) WriteRegions(out, layout);
}

// Only layouts of formats 3 to 5 go on with this.
void ReadLosses(ByteReader& in, Layout& layout) {
  layout.given_up = ReadNodeIds(in);
  for (size_t left = in.Count(8); left > 0 && in.ok(); --left) layout.former_ids.push_back(in.Fixed64());
  layout.move_digest = in.Fixed64();
  layout.move_base_digest = in.Fixed64();
  if (in.ok() && in.left() > 0) {
    const uint8_t flags = in.Byte();
    if (flags == 0 || flags > (kKeyspacesChangedBit | kRegionsBit)) in.Fail();
    layout.keyspaces_changed = (flags & kKeyspacesChangedBit) != 0;
    if ((flags & kRegionsBit) != 0) ReadRegions(in, layout);
  }
  if (!SaysOfLosses(layout)) in.Fail();
}

// Layouts of clusters that never moved data end before this, as they always did.
void ReadMovement(ByteReader& in, Layout& layout) {
  layout.fence = in.Varint();
  const uint8_t abort = in.Byte();
  layout.abort = abort == 1;
  layout.lost = ReadNodeIds(in);
  layout.removed = ReadNodeIds(in);
  if (in.ok() && in.left() > 0) ReadLosses(in, layout);
  if (abort > 1 || !SaysOfMovement(layout)) in.Fail();
}

}  // namespace

void WriteLayout(ByteWriter& out, const Layout& layout) {
  out.Fixed64(layout.cluster_id);
  out.Varint(layout.epoch);
  out.Fixed64(layout.base_digest);
  out.Varint(layout.members.size());
  for (const Member& member : layout.members) WriteMember(out, member);
  out.Varint(layout.keyspaces.size());
  for (const KeyspaceSpec& keyspace : layout.keyspaces) WriteKeyspace(out, keyspace);
  out.Varint(layout.keyspace_ids_used);
  WriteNodeIds(out, layout.voters);
  if (!SaysOfMovement(layout)) return;
  out.Varint(layout.fence);
  out.Byte(layout.abort ? 1 : 0);
  WriteNodeIds(out, layout.lost);
  WriteNodeIds(out, layout.removed);
  if (SaysOfLosses(layout)) WriteLosses(out, layout);
}

Layout ReadLayout(ByteReader& in) {
  Layout layout;
  layout.cluster_id = in.Fixed64();
  layout.epoch = in.Varint();
  layout.base_digest = in.Fixed64();
  for (size_t left = in.Count(kMemberBytesMin); left > 0 && in.ok(); --left) {
    layout.members.push_back(ReadMember(in));
  }
  for (size_t left = in.Count(kKeyspaceBytesMin); left > 0 && in.ok(); --left) {
    layout.keyspaces.push_back(ReadKeyspace(in));
  }
  layout.keyspace_ids_used = Read32(in);
  layout.voters = ReadNodeIds(in);
  if (in.ok() && in.left() > 0) ReadMovement(in, layout);
  if (in.ok() && !CheckLayout(layout).ok()) in.Fail();
  return layout;
}

}  // namespace gyre
