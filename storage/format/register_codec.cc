// Registers and a node's votes as bytes.
#include "storage/format/register_codec.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr uint8_t kRegisterFormat = 1;
constexpr uint8_t kVoterStateFormat = 1;
constexpr uint8_t kByRetryBit = 0x80;
constexpr size_t kRememberedBytesMin = 16 + 1 + 1 + 8 + 1;

// When the stable cut may take the row; 0: never.
uint64_t RowExpiry(const Register& state) {
  if (state.version != 0 && state.expires_ms == 0) return 0;
  uint64_t stamp_ms = state.forgotten_ms;
  for (const RememberedWrite& write : state.remembered) stamp_ms = std::max(stamp_ms, write.stamp_ms);
  return std::max(state.expires_ms, stamp_ms + Register::kRememberedMs);
}

RememberedWrite ReadRemembered(ByteReader& in) {
  RememberedWrite write = {.id = {in.Fixed64(), in.Fixed64()}, .stamp_ms = in.Varint()};
  const uint8_t flags = in.Byte();
  write.by_retry = (flags & kByRetryBit) != 0;
  write.outcome = {static_cast<WriteOutcome::Kind>(flags & ~kByRetryBit), in.Fixed64(),
                   static_cast<int64_t>(in.Varint())};
  if (write.outcome.kind > WriteOutcome::Kind::kPartitionFull) in.Fail();
  return write;
}

absl::StatusOr<std::optional<Register>> RegisterOf(const Record& record) {
  if (record.versions.empty()) return std::nullopt;
  ByteReader in(record.versions.back().value);
  if (in.Byte() != kRegisterFormat) in.Fail();
  Register state;
  state.version = in.Fixed64();
  state.expires_ms = in.Varint();
  state.forgotten_ms = in.Varint();
  state.forgotten_retry_ms = in.Varint();
  state.remembered.resize(in.Count(kRememberedBytesMin));
  for (RememberedWrite& write : state.remembered) write = ReadRemembered(in);
  state.value = in.LengthPrefixed();
  if (!in.AtEnd() || state.version > kBallotMax.bits()) {
    return absl::DataLossError(
        "The row is not a valid linearizable value; it must be repaired from another replica.");
  }
  return state;
}

}  // namespace

RecordBytes EncodeRegister(const Register& state, Timestamp ballot) {
  ByteWriter out(48 * (1 + state.remembered.size()) + state.value.size());
  out.Byte(kRegisterFormat);
  out.Fixed64(state.version);
  out.Varint(state.expires_ms);
  out.Varint(state.forgotten_ms);
  out.Varint(state.forgotten_retry_ms);
  out.Varint(state.remembered.size());
  for (const RememberedWrite& write : state.remembered) {
    out.Fixed64(write.id.high);
    out.Fixed64(write.id.low);
    out.Varint(write.stamp_ms);
    out.Byte(static_cast<uint8_t>(write.outcome.kind) | (write.by_retry ? kByRetryBit : 0));
    out.Fixed64(write.outcome.version);
    out.Varint(static_cast<uint64_t>(write.outcome.sum));
  }
  out.LengthPrefixed(state.value);
  Record record;
  record.seen.Add({kRegisterActor, ballot});
  record.versions.push_back(
      {.dot = {kRegisterActor, ballot}, .expires_ms = RowExpiry(state), .value = out.Take()});
  return std::make_shared<const std::string>(EncodeRecord(record));
}

absl::StatusOr<std::optional<Register>> DecodeRegister(const RecordBytes& row) {
  if (row == nullptr) return std::nullopt;
  const absl::StatusOr<Record> record = DecodeRecord(*row);
  return record.ok() ? RegisterOf(*record) : record.status();
}

absl::StatusOr<Record> ShownRecord(const Record& stored) {
  absl::StatusOr<std::optional<Register>> found = RegisterOf(stored);
  if (!found.ok()) return found.status();
  Register state = std::move(*found).value_or(Register{});
  Record shown;
  if (state.version == 0) return shown;
  const Dot dot = {kRegisterActor, Timestamp(state.version)};
  shown.seen.Add(dot);
  shown.versions.push_back({.dot = dot, .expires_ms = state.expires_ms, .value = std::move(state.value)});
  return shown;
}

std::string EncodeVoterState(const VoterState& state) {
  ByteWriter out(32 + 16 * state.heard.size());
  out.Byte(kVoterStateFormat);
  out.Byte(state.forgot ? 1 : 0);
  out.Fixed64(state.reach.bits());
  out.Varint(state.heard.size());
  for (const auto& [node, reach] : state.heard) {
    out.Fixed64(node);
    out.Fixed64(reach.bits());
  }
  return out.Finish();
}

absl::StatusOr<VoterState> DecodeVoterState(std::string_view bytes) {
  absl::Status garbled = absl::DataLossError(
      "This node's stored Paxos state is corrupt; remove its store and let it refill from the others.");
  if (!CheckAndStrip(bytes)) return garbled;
  ByteReader in(bytes);
  const uint8_t format = in.Byte();
  if (format > kVoterStateFormat) {
    return absl::UnimplementedError("This node's stored Paxos state has format " + std::to_string(format) +
                                    ", which a later version wrote; start that version instead.");
  }
  const uint8_t forgot = in.Byte();
  VoterState state = {.reach = Timestamp(in.Fixed64()), .forgot = forgot == 1};
  for (size_t left = in.Count(16); left > 0; --left) {
    const uint64_t node = in.Fixed64();
    if (!state.heard.empty() && node <= state.heard.rbegin()->first) in.Fail();
    state.heard[node] = Timestamp(in.Fixed64());
  }
  if (format != kVoterStateFormat || forgot > 1 || state.reach > kTimestampMax || !in.AtEnd()) return garbled;
  return state;
}

}  // namespace gyre
