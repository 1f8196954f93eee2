// Whether answers fit one serial order that respects real time. It knows only requests, answers and their
// times.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace gyre::dynamodb {

// An item is the names of the writes that made it. It is empty if there is none.
using Contents = std::map<char, std::string>;
inline constexpr char kFirst[] = "0";  // what the items are at the start; only this expires

enum class Deed : uint8_t {
  kGet,
  kIsAbsent,
  kIsFirst,
  kIsChanged,
  kAppend,
  kInsert,
  kTake,
  kExpire,
  kPut,
  kDelete
};

inline bool Allows(Deed deed, const std::string& item) {
  using enum Deed;
  if (deed == kIsAbsent || deed == kInsert) return item.empty();
  if (deed == kIsFirst || deed == kExpire) return item == kFirst;
  return deed == kIsChanged ? item != kFirst : deed != kTake || !item.empty();
}

inline std::string ResultOf(Deed deed, const std::string& item, char name) {
  using enum Deed;
  return deed < kAppend                    ? item
         : deed == kAppend                 ? item + name
         : deed == kInsert || deed == kPut ? std::string(1, name)
                                           : "";
}

struct Asked {
  enum class Answer : uint8_t { kUnknown, kNoEffect, kDone, kFalseCondition, kRepeated };

  char name = 0;  // also the token of a transaction
  std::map<char, Deed> deeds;
  bool is_transaction = false;
  Answer answer = Answer::kUnknown;
  Contents seen = {};
  uint64_t begun = 0;
  uint64_t ended = UINT64_MAX;  // without an answer it may take effect at any later time, or never
};

class SerialOrder {
 public:
  // Of at most 64 requests.
  static bool Exists(std::vector<Asked> history, const Contents& start) {
    std::erase_if(history, [](const Asked& each) { return each.answer == Asked::Answer::kNoEffect; });
    return SerialOrder(std::move(history)).GoesOn(0, start);
  }

 private:
  explicit SerialOrder(std::vector<Asked> history) : history_(std::move(history)) {}

  // A token that has committed is kept among the items.
  static bool Fits(const Asked& asked, Contents& items) {
    using enum Asked::Answer;
    if (items.contains(asked.name)) return asked.answer == kRepeated;
    for (const auto& [key, deed] : asked.deeds) {
      if (!Allows(deed, items[key])) return asked.answer == kFalseCondition;
    }
    if (asked.answer != kUnknown && (asked.answer != kDone || !std::ranges::includes(items, asked.seen)))
      return false;
    for (const auto& [key, deed] : asked.deeds) items[key] = ResultOf(deed, items[key], asked.name);
    if (asked.is_transaction) items[asked.name] = "committed";
    return true;
  }

  bool GoesOn(uint64_t placed, const Contents& items) {
    uint64_t first_end = UINT64_MAX;
    for (size_t i = 0; i < history_.size(); ++i) {
      if ((placed >> i & 1) == 0) first_end = std::min(first_end, history_[i].ended);
    }
    if (first_end == UINT64_MAX) return true;
    if (!tried_.emplace(placed, items).second) return false;
    for (size_t i = 0; i < history_.size(); ++i) {
      if ((placed >> i & 1) != 0 || history_[i].begun > first_end) continue;
      Contents after = items;
      if (Fits(history_[i], after) && GoesOn(placed | uint64_t{1} << i, after)) return true;
    }
    return false;
  }

  const std::vector<Asked> history_;
  std::set<std::pair<uint64_t, Contents>> tried_;
};

}  // namespace gyre::dynamodb
