// Causal contexts as the opaque bytes that clients hold.
#include "storage/format/context_codec.h"

#include <absl/status/status.h>
#include <cassert>
#include <utility>

#include "storage/format/bytes.h"
#include "storage/format/failure_reason.h"
#include "storage/format/row_key.h"
#include "storage/format/xxh3.h"

namespace gyre {
namespace {

constexpr uint8_t kContextFormat = 1;
constexpr uint8_t kHasOwn = 1;
// An expiry is encoded as an own write that the vector covers anyway, with this mark and the time as its
// write id. So the context keeps its meaning at a node of 0.8.
constexpr uint64_t kExpiryMark = 0x7365'7269'7078'6500;

std::optional<NamedWrite> OwnOrExpiryOf(const CausalContext& context) {
  if (context.own || context.expires_ms == 0 || context.seen.empty()) return context.own;
  return NamedWrite{context.seen.Highest(), {kExpiryMark, context.expires_ms}};
}

// Of the keyspace and key, which clients know: it stops mistakes, not malice.
uint64_t Binding(uint32_t keyspace, std::string_view key) {
  return XXH3_64bits_withSeed(key.data(), key.size(), keyspace);
}

void WriteOwn(ByteWriter& out, const NamedWrite& own) {
  const Dot& dot = own.dot;
  out.Fixed64(dot.actor.node);
  out.Varint(dot.actor.incarnation);
  out.Fixed64(dot.counter.bits());
  out.Fixed64(own.write_id.high);
  out.Fixed64(own.write_id.low);
}

NamedWrite ReadOwn(ByteReader& in) {
  NamedWrite own;
  Dot& dot = own.dot;
  dot.actor.node = in.Fixed64();
  const uint64_t incarnation = in.Varint();
  if (incarnation > UINT32_MAX) in.Fail();
  dot.actor.incarnation = static_cast<uint32_t>(incarnation);
  dot.counter = in.Counter();
  own.write_id.high = in.Fixed64();
  own.write_id.low = in.Fixed64();
  return own;
}

absl::Status Garbled() {
  return absl::InvalidArgumentError(
      "The causal context is garbled; pass it back exactly as a read or write returned it, or read again.");
}

}  // namespace

std::string EncodeContext(const CausalContext& context, uint32_t keyspace, std::string_view key) {
  const std::optional<NamedWrite> own = OwnOrExpiryOf(context);
  const size_t own_bytes = own ? 8 + VarintBytes(own->dot.actor.incarnation) + 8 + 16 : 0;
  ByteWriter out(2 + 8 + VectorBytes(context.seen) + own_bytes + kChecksumBytes);
  out.Byte(kContextFormat);
  out.Byte(own ? kHasOwn : 0);
  out.Fixed64(Binding(keyspace, key));
  out.Vector(context.seen);
  if (own) WriteOwn(out, *own);
  return out.Finish();
}

absl::StatusOr<CausalContext> DecodeContext(std::string_view bytes, uint32_t keyspace, std::string_view key) {
  if (bytes.size() > kContextBytesMax) {
    return absl::InvalidArgumentError("The causal context has " + std::to_string(bytes.size()) +
                                      " bytes, more than the limit of " + std::to_string(kContextBytesMax) +
                                      "; pass back what a read or write returned.");
  }
  if (!CheckAndStrip(bytes)) return Garbled();
  ByteReader in(bytes);
  const uint8_t format = in.Byte();
  const uint8_t flags = in.Byte();
  if (!in.ok() || format != kContextFormat || (flags & ~kHasOwn) != 0) return Garbled();
  const uint64_t binding = in.Fixed64();
  CausalContext context;
  context.seen = in.Vector();
  if (flags == kHasOwn) context.own = ReadOwn(in);
  if (!in.AtEnd()) return Garbled();
  if (context.own && context.own->write_id.high == kExpiryMark && context.own->write_id.low != 0 &&
      !context.seen.empty() && context.own->dot == context.seen.Highest()) {
    context.expires_ms = std::exchange(context.own, std::nullopt)->write_id.low;
  }
  if (binding != Binding(keyspace, key)) {
    return WithFailureReason(absl::InvalidArgumentError("The causal context was made for another key or "
                                                        "keyspace; pass the one that was returned for this "
                                                        "key."),
                             FailureReason::kForeignContext);
  }
  return context;
}

}  // namespace gyre
