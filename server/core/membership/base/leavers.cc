// Leavers: who is a member no more, and may still hold what nobody else has.
#include "server/core/membership/base/leavers.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace gyre {

void Leavers::Remember(const std::vector<StoredLeaver>& leavers) {
  for (const StoredLeaver& each : leavers) leavers_[each.node].done = each.done;
}

// nullptr when there are too many.
Leavers::Leaver* Leavers::Note(Micros now, NodeId node) {
  if (const auto known = leavers_.find(node); known != leavers_.end()) return &known->second;
  if (leavers_.size() >= kMax) {
    const auto done = std::ranges::find_if(leavers_, [](const auto& entry) { return entry.second.done; });
    if (done == leavers_.end()) return nullptr;
    leavers_.erase(done);
  }
  changed_ = true;
  return &leavers_.emplace(node, Leaver{.heard_at = now}).first->second;
}

void Leavers::Left(Micros now, NodeId node) { Note(now, node); }

void Leavers::Heard(Micros now, NodeId node, bool dropping) {
  Leaver* const leaver = Note(now, node);
  if (leaver == nullptr) return;
  leaver->heard_at = now;
  if (std::exchange(leaver->dropping, dropping) && !dropping) HandedOver(now, node);
}

void Leavers::HandedOver(Micros now, NodeId node) {
  Leaver* const leaver = Note(now, node);
  if (leaver == nullptr || std::exchange(leaver->done, true)) return;
  leaver->heard_at = now;
  changed_ = true;
}

void Leavers::Tick(Micros now) {
  for (auto leaver = leavers_.begin(); leaver != leavers_.end();) {
    if (!leaver->second.heard_at) leaver->second.heard_at = now;
    const bool forgotten = now - *leaver->second.heard_at >= kPatience;
    leaver = forgotten ? leavers_.erase(leaver) : std::next(leaver);
    changed_ |= forgotten;
  }
}

std::vector<NodeId> Leavers::leaving() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, leaver] : leavers_) {
    if (!leaver.done) nodes.push_back(node);
  }
  return nodes;
}

std::vector<NodeId> Leavers::NextToTell() {
  std::vector<NodeId> told;
  auto next = leavers_.upper_bound(told_);
  for (size_t looked_at = 0; looked_at < leavers_.size() && told.size() < kToldMax; ++looked_at, ++next) {
    if (next == leavers_.end()) next = leavers_.begin();
    if (next->second.done) told.push_back(next->first);
  }
  if (!told.empty()) told_ = told.back();
  return told;
}

std::vector<StoredLeaver> Leavers::stored() const {
  std::vector<StoredLeaver> stored;
  stored.reserve(leavers_.size());
  for (const auto& [node, leaver] : leavers_) stored.push_back({node, leaver.done});
  return stored;
}

}  // namespace gyre
