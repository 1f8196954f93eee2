// Waits for former members until they have handed over their rows.
#include "server/core/membership/lifecycle/former_members.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace gyre {
namespace {

constexpr Duration kAddressExpiry = Seconds(60);
constexpr Duration kTurnedBackPatience = Seconds(10);

}  // namespace

absl::Status FormerMembers::Load(const Persisted& persisted) {
  absl::Status status =
      LoadOne(persisted, "leavers", DecodeLeavers, [&](const std::vector<StoredLeaver>& stored) {
        for (const StoredLeaver& each : stored)
          entries_[each.node].stage = each.done ? Stage::kHandedOver : Stage::kAwaited;
        return true;
      });
  if (known_.view()) StopAwaitingTheDead();
  return status;
}

void FormerMembers::StopAwaitingTheDead() {
  for (const NodeId node : known_.view()->layout.given_up) must_persist_ |= entries_.erase(node) > 0;
}

// At the limit, a node that has handed over makes room. Returns nullptr if there is none.
FormerMembers::Entry* FormerMembers::Remember(Now now, NodeId node) {
  if (const auto found = entries_.find(node); found != entries_.end()) return &found->second;
  if (entries_.size() >= kStoredLeaversMax) {
    const auto done =
        std::ranges::find(entries_, Stage::kHandedOver, [](const auto& each) { return each.second.stage; });
    if (done == entries_.end()) return nullptr;
    entries_.erase(done);
  }
  must_persist_ = true;
  return &entries_.emplace(node, Entry{.heard_at = now.steady}).first->second;
}

void FormerMembers::OnLayoutsChanged(Now now) {
  const Layout& layout = known_.view()->layout;
  const auto is_other_former_member = [&](NodeId node) {
    return node != known_.self() && known_.layouts().IsFormerMember(node);
  };
  StopAwaitingTheDead();
  for (const NodeId node : layout.given_up) {
    if (is_other_former_member(node)) known_.book.Forget(node);
  }
  for (const NodeId node : layout.removed) {
    if (!is_other_former_member(node) || !known_.book.nodes().contains(node)) continue;
    // The operator has accepted the loss of its data, so it is awaited only if it returns.
    if (std::ranges::binary_search(layout.lost, node)) {
      known_.book.Forget(node);
    } else {
      Remember(now, node);
    }
  }
}

void FormerMembers::OnHello(Now now, const control::Hello& hello) {
  const Layouts& layouts = known_.layouts();
  const NodeId sender = hello.known.front().id;
  if (Entry* const entry = layouts.IsFormerMember(sender) ? Remember(now, sender) : nullptr)
    entry->heard_at = now.steady;
  const size_t told = std::min(hello.handed_over.size(), control::Hello::kHandedOverMax);
  for (size_t i = 0; i < told; ++i) {
    const NodeId node = hello.handed_over[i];
    if (node != known_.self() && layouts.IsFormerMember(node) && !layouts.GaveUp(node))
      OnHandedOver(now, node);
  }
}

void FormerMembers::OnHandedOver(Now now, NodeId node) {
  Entry* const entry = Remember(now, node);
  if (entry == nullptr || entry->stage == Stage::kHandedOver) return;
  entry->stage = Stage::kHandedOver;
  entry->heard_at = now.steady;
  must_persist_ = true;
}

void FormerMembers::Round(Now now, MembershipOutbox& out) {
  if (known_.view()) {
    ForgetTheSilent(now);
    ExpireAddresses(now);
    FindTurnedBack(now);
  }
  if (!std::exchange(must_persist_, false)) return;
  assert(entries_.size() <= kStoredLeaversMax);
  std::vector<StoredLeaver> stored;
  stored.reserve(entries_.size());
  for (const auto& [node, entry] : entries_) stored.push_back({node, entry.stage == Stage::kHandedOver});
  out.persists.push_back({MembershipKey("leavers"), EncodeLeavers(stored)});
}

void FormerMembers::ForgetTheSilent(Now now) {
  for (auto& [node, entry] : entries_) entry.heard_at = entry.heard_at.value_or(now.steady);
  must_persist_ |= std::erase_if(entries_, [&](const auto& each) {
                     return now.steady - each.second.heard_at.value_or(now.steady) >= kPatience;
                   }) > 0;
}

// Gossip about a former member is ignored, so only its own hellos keep it in the address book.
void FormerMembers::ExpireAddresses(Now now) {
  std::vector<NodeId> silent;
  for (const auto& [id, info] : known_.book.nodes()) {
    if (id == known_.self() || !known_.layouts().IsFormerMember(id)) continue;
    const std::optional<Instant> heard = known_.book.last_heard(id);
    if (!heard || now.steady - *heard >= kAddressExpiry) silent.push_back(id);
  }
  for (const NodeId node : silent) {
    const auto entry = entries_.find(node);
    const bool is_awaited = entry != entries_.end() && entry->second.stage == Stage::kAwaited;
    is_awaited ? known_.book.ForgetFacts(node) : known_.book.Forget(node);
  }
}

void FormerMembers::FindTurnedBack(Now now) {
  turned_back_.clear();
  for (const auto& [id, info] : known_.book.nodes()) {
    if (!info.facts.dropping || !known_.layouts().IsOutsider(id) || known_.layouts().GaveUp(id)) continue;
    const std::optional<Instant> heard = known_.book.last_heard(id);
    if (heard && now.steady - *heard < kTurnedBackPatience) turned_back_.push_back(id);
  }
}

std::vector<NodeId> FormerMembers::awaited() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, entry] : entries_) {
    if (entry.stage == Stage::kAwaited) nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeId> FormerMembers::NextToTell() {
  std::vector<NodeId> told;
  auto next = entries_.upper_bound(last_told_);
  for (size_t i = 0; i < entries_.size() && told.size() < control::Hello::kHandedOverMax; ++i, ++next) {
    if (next == entries_.end()) next = entries_.begin();
    if (next->second.stage == Stage::kHandedOver) told.push_back(next->first);
  }
  if (!told.empty()) last_told_ = told.back();
  return told;
}

}  // namespace gyre
