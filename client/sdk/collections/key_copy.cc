// Keeps the entries, their sizes and the order of their expiries in step.
#include "client/sdk/collections/key_copy.h"

#include <algorithm>
#include <iterator>

namespace gyre {
inline namespace sdk_v1 {
namespace {

uint64_t BytesInCopy(const std::string& key, const std::vector<Value>& siblings) {
  uint64_t bytes = siblings.empty() ? 0 : key.size();
  for (const Value& value : siblings) bytes += value.bytes.size() + KeyCopy::kBytesPerValue;
  return bytes;
}

}  // namespace

void KeyCopy::BeginListing() {
  // Listings that break off could pile up keys without end.
  if (old_bytes_ + bytes_ > bytes_max_) EndListing();
  ++listing_;
  old_bytes_ += std::exchange(bytes_, 0);
  dropped_until_ms_ = 0;
}

void KeyCopy::EndListing() {
  if (old_bytes_ > 0) ++changes_;
  for (auto at = entries_.begin(); at != entries_.end();)
    at = at->second.listing == listing_ ? std::next(at) : Erase(at);
}

bool KeyCopy::Set(const std::string& key, std::vector<Value> siblings) {
  const auto before = entries_.find(key);
  const bool counted = before != entries_.end() && before->second.listing == listing_;
  const uint64_t freed = counted ? BytesInCopy(key, before->second.siblings) : 0;
  if (bytes_ - freed + BytesInCopy(key, siblings) > bytes_max_) return false;
  Replace(key, {std::move(siblings), listing_});
  return true;
}

void KeyCopy::DropExpired(uint64_t now_ms) {
  while (!expiries_.empty() && expiries_.begin()->first <= now_ms) {
    const uint64_t expiry_ms = expiries_.begin()->first;
    const auto at = entries_.find(expiries_.begin()->second);
    Entry rest = at->second;
    std::erase_if(rest.siblings, [&](const Value& value) { return value.expires_at_ms == expiry_ms; });
    dropped_until_ms_ = std::max(dropped_until_ms_, expiry_ms);
    Replace(at->first, std::move(rest));
  }
}

void KeyCopy::Replace(std::string key, Entry entry) {
  const auto before = entries_.find(key);
  const bool was_there = before != entries_.end();
  const bool is_there = !entry.siblings.empty();
  if (was_there != is_there ||
      (is_there && before->second.siblings.back().bytes != entry.siblings.back().bytes))
    ++changes_;
  if (was_there) Erase(before);
  if (!is_there) return;
  BytesOfListing(entry) += BytesInCopy(key, entry.siblings);
  const auto at = entries_.emplace(std::move(key), std::move(entry)).first;
  for (const Value& value : at->second.siblings) {
    if (value.expires_at_ms != 0) expiries_.emplace(value.expires_at_ms, at->first);
  }
}

KeyCopy::Entries::iterator KeyCopy::Erase(Entries::iterator at) {
  for (const Value& value : at->second.siblings) expiries_.erase({value.expires_at_ms, at->first});
  BytesOfListing(at->second) -= BytesInCopy(at->first, at->second.siblings);
  return entries_.erase(at);
}

std::optional<std::string> KeyCopy::Get(std::string_view key) const {
  const auto at = entries_.find(key);
  return at == entries_.end() ? std::nullopt : std::optional(at->second.siblings.back().bytes);
}

std::map<std::string, std::string> KeyCopy::All() const {
  std::map<std::string, std::string> all;
  for (const auto& [key, entry] : entries_) all.emplace_hint(all.end(), key, entry.siblings.back().bytes);
  return all;
}

}  // namespace sdk_v1
}  // namespace gyre
