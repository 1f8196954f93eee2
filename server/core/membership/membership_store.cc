// Membership: whether this node's store and settings agree with what the layout says of the node.
//
// A rebalance ends only when every member has fetched what it gains. Suppose that D fetched a range, and is
// then started from a copy of its disk that was made before. D hears that the rebalance is over, and would
// answer reads of that range with nothing. The stable cut does not show this, because it rests during a
// rebalance. So a node that is told to read a range which its store never fetched takes the store for an
// older copy, and refills.
#include <algorithm>
#include <utility>

#include "server/core/membership/membership.h"

namespace gyre {

void Membership::CheckStore() {
  if (lane_.epoch != 0 && !lane_.filling) filling_ = false;
  if (lane_.epoch != 0 && !lane_.unchecked) unchecked_ = false;
  if (lane_.older_copy)
    older_copy_ = "the other members have all held a stable cut that this store never reached";
  if (!view()) return;
  const std::shared_ptr<const View>& reads = layouts().reads();
  if (moves_.fetched() && !held_.empty()) held_.push_back(view());
  if (std::exchange(checked_stamp_, layouts().stamp) != layouts().stamp) {
    const auto lacks = [&](const std::shared_ptr<const View>& held) {
      return held != reads &&
             std::ranges::binary_search(GainersOf(*held, *reads, /*comparing=*/false), self());
    };
    if (!filling_ && !held_.empty() && !layouts().GaveUp(self()) && std::ranges::all_of(held_, lacks)) {
      older_copy_ = "the layout of epoch " + std::to_string(reads->layout.epoch) +
                    " gives this node rows that this store never fetched";
    }
  }
  // Writes reach the layout before until it retires, and an abort may lead back to it.
  const std::shared_ptr<const View>& other = layouts().other;
  const bool forward = other != nullptr && !view()->layout.abort;
  const bool had_other = !filling_ && (held_.empty() || std::ranges::find(held_, other) != held_.end());
  held_.assign({reads});
  if (forward && layouts().reads_other && moves_.fetched()) held_.push_back(view());
  if (forward && !layouts().reads_other && had_other) held_.push_back(other);
}

// Nothing of this step is stored or told, so that the next start notices the same. Callers are answered,
// because the node does not end while one waits.
bool Membership::StopsAsOlderCopy(MembershipOutbox& out) {
  if (older_copy_.empty()) return false;
  std::vector<uint64_t> tickets;
  tickets.reserve(out.answers.size() + changes_.size() + 1);
  for (const MembershipOutbox::Answer& answer : out.answers) tickets.push_back(answer.ticket);
  for (const Pending& pending : std::exchange(changes_, {})) {
    if (!pending.unasked) tickets.push_back(pending.change.ticket);
  }
  if (take_over_asked_) tickets.push_back(std::exchange(take_over_asked_, std::nullopt)->ticket);
  proposer_.reset();
  out = {};
  out.older_copy = older_copy_;
  for (const uint64_t ticket : tickets) {
    out.answers.push_back(
        {ticket,
         absl::UnknownError(
             "outcome unknown: this node is about to refill its store; read the state at another one"),
         nullptr});
  }
  return true;
}

// Once in a life. Zone and weight decide which rows a member holds, so only a plan can change them.
void Membership::WarnOfIgnoredSettings(MembershipOutbox& out) {
  const int index = view() ? view()->ring.IndexOf(self()) : -1;
  if (index < 0 || std::exchange(settings_compared_, true)) return;
  const Member& member = view()->ring.members()[static_cast<size_t>(index)];
  const auto compare = [&](const std::string& name, const std::string& setting, const std::string& actual) {
    if (setting == actual) return;
    out.warnings.push_back("The setting node." + name + " is '" + setting +
                           "', but this node is a member with the " + name + " '" + actual +
                           "'. The setting counts only when a node joins. To change the " + name +
                           ", apply this plan: gyre cluster plan --" + name + " " + ToString(self()) + "=" +
                           setting + " --out plan.json. Otherwise correct the setting.");
  };
  compare("zone", config_.self.zone, member.zone);
  compare("weight", std::to_string(config_.self.weight), std::to_string(member.weight));
}

}  // namespace gyre
