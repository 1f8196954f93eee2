// Causal contexts as the opaque bytes that clients hold.
#include "storage/format/context_codec.h"

#include <absl/status/status.h>
#include <cassert>

#include "storage/format/bytes.h"
#include "storage/format/failure_reason.h"
#include "storage/format/row_key.h"
#include "storage/format/xxh3.h"

namespace gyre {
namespace {

constexpr uint8_t kContextFormat = 1;
constexpr uint8_t kHasOwn = 1;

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
  const size_t own_bytes = context.own ? 8 + VarintBytes(context.own->dot.actor.incarnation) + 8 + 16 : 0;
  ByteWriter out(2 + 8 + VectorBytes(context.seen) + own_bytes + kChecksumBytes);
  out.Byte(kContextFormat);
  out.Byte(context.own ? kHasOwn : 0);
  out.Fixed64(Binding(keyspace, key));
  out.Vector(context.seen);
  if (context.own) WriteOwn(out, *context.own);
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
  if (binding != Binding(keyspace, key)) {
    return WithFailureReason(absl::InvalidArgumentError("The causal context was made for another key or "
                                                        "keyspace; pass the one that was returned for this "
                                                        "key."),
                             FailureReason::kForeignContext);
  }
  return context;
}

}  // namespace gyre
