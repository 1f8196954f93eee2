// A queue of keys, and the bytes of a position.
#include "server/core/watch/change_list.h"

#include <algorithm>
#include <cassert>

#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr uint8_t kPositionFormat = 1;

}  // namespace

std::string EncodePosition(const ListPosition& position) {
  ByteWriter out(1 + sizeof position);
  out.Byte(kPositionFormat);
  out.Fixed64(position.list);
  out.Fixed64(position.entry);
  return out.Take();
}

std::optional<ListPosition> DecodePosition(std::string_view bytes) {
  ByteReader in(bytes);
  if (in.Byte() != kPositionFormat) return std::nullopt;
  const ListPosition position = {.list = in.Fixed64(), .entry = in.Fixed64()};
  return in.AtEnd() ? std::optional(position) : std::nullopt;
}

void ChangeList::Add(std::string_view key) {
  keys_.insert(keys_.end(), key.begin(), key.end());
  edges_.push_back(edges_.back() + static_cast<uint32_t>(key.size()));
}

void ChangeList::DropOldest() {
  assert(first() < end());
  keys_.erase(keys_.begin(), keys_.begin() + (edges_[1] - edges_[0]));
  edges_.pop_front();
  ++first_;
}

std::optional<std::string> ChangeList::KeyWith(std::string_view prefix, uint64_t entry) const {
  assert(first() <= entry);
  assert(entry < end());
  const uint32_t edge = edges_[entry - first_];
  const uint32_t size = edges_[entry - first_ + 1] - edge;
  const auto key = keys_.begin() + (edge - edges_.front());
  if (size < prefix.size() || !std::equal(prefix.begin(), prefix.end(), key)) return std::nullopt;
  return std::string(key, key + size);
}

}  // namespace gyre
