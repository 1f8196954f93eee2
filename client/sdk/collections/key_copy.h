// The keys that a watch has reported, without those that have expired. It has no clock and no lock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

// During a listing the old keys stay readable, and each is replaced when it is reported again.
class KeyCopy {
 public:
  static constexpr uint64_t kBytesPerValue = 256;  // besides its key and its bytes

  explicit KeyCopy(uint64_t bytes_max) : bytes_max_(bytes_max) {}
  KeyCopy(const KeyCopy&) = delete;
  KeyCopy& operator=(const KeyCopy&) = delete;

  void BeginListing();
  // Erases the keys that were not set since BeginListing.
  void EndListing();
  // Without siblings, it erases the key. Returns false, and changes nothing, if they do not fit.
  bool Set(const std::string& key, std::vector<Value> siblings);
  void DropExpired(uint64_t now_ms);

  std::optional<std::string> Get(std::string_view key) const;
  std::map<std::string, std::string> All() const;
  // How often the result of All has changed.
  uint64_t changes() const { return changes_; }
  // The latest expiry of a value that was dropped since BeginListing; 0: none.
  uint64_t dropped_until_ms() const { return dropped_until_ms_; }

 private:
  struct Entry {
    std::vector<Value> siblings;  // All are kept, because an earlier one shows when the last has expired.
    uint64_t listing = 0;
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  void Replace(std::string key, Entry entry);
  Entries::iterator Erase(Entries::iterator at);
  uint64_t& BytesOfListing(const Entry& entry) { return entry.listing == listing_ ? bytes_ : old_bytes_; }

  const uint64_t bytes_max_;
  Entries entries_;
  std::set<std::pair<uint64_t, std::string_view>> expiries_;  // The keys point into entries_.
  uint64_t listing_ = 0;
  uint64_t bytes_ = 0;
  // Keys of earlier listings count apart. Otherwise deleted keys could keep a listing from ever ending.
  uint64_t old_bytes_ = 0;
  uint64_t changes_ = 0;
  uint64_t dropped_until_ms_ = 0;
};

}  // namespace sdk_v1
}  // namespace gyre
