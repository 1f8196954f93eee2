// What a watcher has told of each key, so that it leaves out an event that would repeat the last.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>

#include "gyre/types.h"

namespace gyre {
inline namespace sdk_v1 {

// It keeps hashes, so it takes about 3 MiB however long the keys are. Not thread-safe.
class ToldKeys {
 public:
  static constexpr size_t kKeysMax = 65536;  // then the first ones are forgotten

  // `complete`: the program holds no key but those that it will be told.
  explicit ToldKeys(bool complete) : complete_(complete) {}

  // Notes the state. False if the program is known to have it. `may_hold_others`: it may still go by
  // its copy from before a reset.
  bool IsNews(const std::string& key, const GetResult& state, bool may_hold_others = false);

 private:
  bool complete_;
  std::unordered_map<uint64_t, uint64_t> states_;  // 0: absent
  std::deque<uint64_t> in_order_;
};

}  // namespace sdk_v1
}  // namespace gyre
