// Messages of peers: those that are taken say the same when they are sent again.
#include <optional>

#include "server/rpc/peer/convert_peer.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/placed.h"

namespace gyre {
namespace {

// What it means, without what means nothing: fields of later versions, no time at all, and the id of no
// write. Of a reply to a forwarded call only what a write has is of use.
std::string Meaning(v1::PeerMessage message) {
  message.DiscardUnknownFields();
  if (message.has_forward()) {
    v1::ForwardCall& call = *message.mutable_forward();
    call.set_timeout_ms(std::max(call.timeout_ms(), 1u));
    if (call.has_put() && call.put().write_id() == std::string(16, '\0'))
      call.mutable_put()->clear_write_id();
  }
  if (message.has_compare_sums() && message.compare_sums().blocks().empty())
    message.mutable_compare_sums()->clear_blocks_begin();
  // Without witnesses, a store describes no attempt.
  if (message.has_store() && message.store().witnesses() == 0) {
    message.mutable_store()->clear_write_id_high();
    message.mutable_store()->clear_write_id_low();
    message.mutable_store()->clear_limit_ms();
  }
  // An unknown room is read as that of a put.
  if (message.has_propose() && message.propose().room() != static_cast<uint32_t>(peer::Room::kDeletes))
    message.mutable_propose()->clear_room();
  // The answer to a ping travels as that of a comparison, and says nothing.
  if (message.has_compare_sums_reply() && KindOf(message.op()) == OpKind::kCall)
    message.mutable_compare_sums_reply()->Clear();
  return message.SerializeAsString();
}

std::optional<std::string> Normal(const std::string& bytes) {
  v1::PeerMessage wire;
  if (!wire.ParseFromString(bytes)) return std::nullopt;
  absl::StatusOr<Message> message = ToMessage(v1::PeerMessage(wire));
  if (!message.ok()) return std::nullopt;
  assert(WireBytes(*message) > 0);
  v1::PeerMessage again;
  FromMessage(*std::move(message), again);
  assert(wire.has_forward_reply() || Meaning(again) == Meaning(wire));
  return again.SerializeAsString();
}

}  // namespace
}  // namespace gyre

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace gyre;
  fuzz::Stable(fuzz::Text(data, size), Normal);
  v1::PeerMessage placed;
  if (!placed.ParseFromArray(data, static_cast<int>(size))) return 0;
  fuzz::Place(placed);
  Normal(placed.SerializeAsString());
  return 0;
}
