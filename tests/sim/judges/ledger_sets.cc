// A member is present exactly if it has an add that no remove has seen. Rule 2 covers the members that are
// present. Rule 1 lets any write take a value away, so for an absent member this file demands the remove.
#include <algorithm>

#include "tests/server/core/describe.h"
#include "tests/sim/cluster.h"
#include "tests/sim/judges/ledger.h"

namespace gyre::sim {

void Ledger::RemoveAsked(Entry& entry, const CausalContext& context) {
  for (auto& [text, add] : entry.values) {
    if (std::ranges::any_of(add.dots, [&](const Dot& dot) { return context.Covers(dot); }))
      add.seen_by_remove = true;
  }
}

// If a coordinator makes two adds in one turn, the ledger may see the second one's record first.
void Ledger::NoteLaterAdds(const Entry& entry, const Dot& dot, Value& add) {
  const auto is_later = [&](const Dot& other) {
    return (other.actor == dot.actor || IsPlain(other.actor)) && other > dot;
  };
  for (const auto& [text, other] : entry.values) {
    if (std::ranges::any_of(other.dots, is_later)) add.replaced_by.insert(text);
  }
}

// A later add that has replaced this one stands for it.
bool Ledger::MayBeAbsent(Entry& entry, const std::string& add) {
  std::vector<std::string> line = {add};
  std::optional<Excuse> excuse;
  for (size_t i = 0; i < line.size(); ++i) {
    const Value& value = entry.values.at(line[i]);
    if (value.seen_by_remove) return true;
    if (!excuse) excuse = value.may_vanish;
    // This add has replaced the earlier one only in its coordinator's memory. The ledger stopped following
    // the earlier one then, so it has not noticed if that went with a disk.
    const bool on_no_disk = !value.acknowledged && !value.replaced && value.holders.empty();
    if (!excuse && on_no_disk && cluster_.ever_lost()) excuse = Excuse::kEveryCopyLost;
    for (const std::string& later : value.replaced_by) {
      if (std::ranges::count(line, later) == 0) line.push_back(later);
    }
  }
  if (excuse) CountExcuse(entry, *excuse);
  return excuse.has_value();
}

void Ledger::JudgeMember(Entry& entry, bool present) {
  world_.Add(present ? Count::kMembersPresent : Count::kMembersAbsent);
  for (const auto& [text, add] : entry.values) {
    if (present || !add.acknowledged || MayBeAbsent(entry, text)) continue;
    return world_.Violated("the member " + DescribeRowKey(entry.row_key) +
                           " is absent, but no remove has seen its add " + text);
  }
}

}  // namespace gyre::sim
