// The keys of one keyspace that this node has changed lately, in that order.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace gyre {

// Where a watcher goes on: at the entry with this number, in the list with this id.
struct ListPosition {
  uint64_t list = 0;
  uint64_t entry = 0;
};
std::string EncodePosition(const ListPosition& position);
// nullopt for what EncodePosition does not write.
std::optional<ListPosition> DecodePosition(std::string_view bytes);

// Entries are numbered from 0, and keep their numbers. It must stay below 4 GiB. Not thread-safe.
class ChangeList {
 public:
  void Add(std::string_view key);
  // REQUIRES: first() < end().
  void DropOldest();

  uint64_t first() const { return first_; }
  uint64_t end() const { return first_ + edges_.size() - 1; }
  size_t bytes() const { return keys_.size() + sizeof(uint32_t) * (edges_.size() - 1); }

  // The key of an entry, if it begins with `prefix`. REQUIRES: first() <= entry < end().
  std::optional<std::string> KeyWith(std::string_view prefix, uint64_t entry) const;

 private:
  uint64_t first_ = 0;
  std::deque<char> keys_;  // without gaps, because a string for each would double the memory
  std::deque<uint32_t> edges_ = {
      0};  // where each begins, and the last ends: in bytes ever added, modulo 2^32
};

}  // namespace gyre
