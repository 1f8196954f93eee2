// Compares the store and the settings with each new layout.
#include "server/core/membership/lifecycle/store_check.h"

#include <algorithm>
#include <utility>

#include "ring/shell_word.h"

namespace gyre {

void StoreCheck::Check() {
  if (known_.lane.epoch != 0 && !known_.lane.filling) filling_ = false;
  if (known_.lane.epoch != 0 && !known_.lane.unchecked) unchecked_ = false;
  if (known_.lane.older_copy)
    older_copy_ = "another member knows of a later state of this node than its store has";
  if (!known_.view()) return;
  const std::shared_ptr<const View>& reads = known_.layouts().reads();
  if (known_.moves.fetched() && !held_.empty()) held_.push_back(known_.view());
  if (std::exchange(checked_stamp_, known_.layouts().stamp) != known_.layouts().stamp) {
    const auto lacks = [&](const std::shared_ptr<const View>& held) {
      return held != reads &&
             std::ranges::binary_search(GainersOf(*held, *reads, /*comparing=*/false), known_.self());
    };
    if (!filling_ && !held_.empty() && !known_.layouts().GaveUp(known_.self()) &&
        std::ranges::all_of(held_, lacks)) {
      older_copy_ = "the layout of epoch " + std::to_string(reads->layout.epoch) +
                    " gives this node rows that this store never fetched";
    }
  }
  // Writes reach the layout before until it retires, and an abort may lead back to it.
  const std::shared_ptr<const View>& other = known_.layouts().other;
  const bool forward = other != nullptr && !known_.view()->layout.abort;
  const bool had_other =
      forward && !filling_ && (held_.empty() || std::ranges::count(held_, other->digest, &View::digest) > 0);
  held_.assign({reads});
  if (forward && known_.layouts().reads_other && known_.moves.fetched()) held_.push_back(known_.view());
  if (forward && !known_.layouts().reads_other && had_other) held_.push_back(other);
}

void StoreCheck::WarnOfIgnoredSettings(MembershipOutbox& out) {
  const int index = known_.view() ? known_.view()->ring.IndexOf(known_.self()) : -1;
  if (index < 0 || std::exchange(settings_compared_, true)) return;
  const Member& member = known_.view()->ring.members()[static_cast<size_t>(index)];
  const auto compare = [&](const std::string& name, const std::string& setting, const std::string& actual) {
    if (setting == actual) return;
    out.warnings.push_back("The setting node." + name + " is '" + setting +
                           "', but this node is a member with the " + name + " '" + actual +
                           "'. The setting counts only when a node joins. To change the " + name +
                           ", apply this plan: gyre cluster plan --" + name + " " + ToString(known_.self()) +
                           "=" + AsShellWord(setting) + " --out plan.json. Otherwise correct the setting.");
  };
  compare("zone", known_.book.self().zone, member.zone);
  compare("weight", std::to_string(known_.book.self().weight), std::to_string(member.weight));
  const std::string& setting = known_.book.self().region;
  if (setting.empty() || setting == member.region) return;
  const std::string actual(RegionOrDefault(member.region));
  out.warnings.push_back(
      "The setting node.region is '" + setting + "', but this node is a member in the region '" + actual +
      "'. A member never changes its region: correct the setting, or remove the node and add a new one." +
      (actual == kDefaultRegion
           ? " To rename the whole region, apply this plan: gyre cluster plan --name-region " + setting +
                 " --out plan.json"
           : ""));
}

}  // namespace gyre
