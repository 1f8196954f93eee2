// The address book.
#include "server/core/membership/base/address_book.h"

#include <algorithm>
#include <cassert>
#include <tuple>
#include <utility>

#include "ring/node_names.h"

namespace gyre {
namespace {

bool SamePlace(const NodeInfoValue& a, const NodeInfoValue& b) {
  return std::tie(a.address, a.peer_address, a.zone, a.weight) ==
         std::tie(b.address, b.peer_address, b.zone, b.weight);
}

bool IsNewer(const NodeInfoValue& a, const NodeInfoValue& b) {
  return std::tie(a.generation, a.heartbeat) > std::tie(b.generation, b.heartbeat);
}

// Each node passes news on to 15 others. Then about one in a million has to wait for the regular turn.
constexpr int kNewsRounds = 5;
constexpr Duration kSilentAfter = Seconds(10);

// All of a node's facts but the numbers that change with every write.
auto StateOf(const NodeInfoValue& info) {
  const NodeFactsValue& f = info.facts;
  return std::tuple_cat(
      std::tuple(f.hints_for.empty(), f.unequal_ranges == 0),
      std::tie(info.generation, f.filling, f.dropping, f.refuses_writes, f.compactions_stopped, f.abstains,
               f.closed, f.layout_epoch, f.version, f.layout_vote_lost, f.damaged, f.damage,
               f.rebuild_obstacle, f.rebuild_awaits_consent, f.scrubbed_ms, f.cut_from, f.awaited_rebuilds,
               f.rebuilds_next, f.last_backup_ms, f.stop_claimed_by, f.sloppy_is_chosen));
}

// A node that has missed such news might rebuild its own store at the wrong time.
bool Recovers(const NodeFactsValue& facts) {
  return facts.filling || facts.abstains || facts.layout_vote_lost || facts.rebuilds_next ||
         !facts.awaited_rebuilds.empty();
}

}  // namespace

bool IsUsable(const NodeInfoValue& info) {
  const auto fits = [](const std::string& text) { return text.size() <= NodeInfoValue::kTextBytesMax; };
  return info.id && !info.peer_address.empty() && fits(info.peer_address) && fits(info.address) &&
         fits(info.zone) && (info.region.empty() || CheckRegionName(info.region).ok()) &&
         fits(info.facts.version) && fits(info.facts.refuses_writes) && fits(info.machine.name) &&
         fits(info.facts.damage) && fits(info.facts.rebuild_obstacle) && fits(info.facts.stop_claimed_by);
}

AddressBook::AddressBook(NodeInfoValue self) : self_(self.id) {
  assert(IsUsable(self));
  nodes_.emplace(self_, std::move(self));
}

void AddressBook::Remember(const std::vector<NodeInfoValue>& nodes) {
  changed_ = true;  // at least this life's own generation is new
  for (const NodeInfoValue& info : nodes) {
    if (info.id == self_) {
      NodeInfoValue& self = nodes_.at(self_);
      self.generation = std::max(self.generation, info.generation + 1);
    } else if (!full()) {
      nodes_.emplace(info.id, info);
    }
  }
}

void AddressBook::RememberVersion(NodeId node, const std::string& version) {
  const auto known = nodes_.find(node);
  if (node == self_ || known == nodes_.end() || version.empty() || !known->second.facts.version.empty())
    return;
  known->second.facts.version = version;
  changed_ = true;
}

void AddressBook::RememberName(NodeId node, const std::string& name) {
  const auto known = nodes_.find(node);
  if (node == self_ || known == nodes_.end() || !known->second.name.empty() || !IsNodeName(name)) return;
  known->second.name = name;
  changed_ = true;
}

void AddressBook::SetMachine(NodeInfoValue& node, const MachineLabel& machine) {
  if (node.machine == machine) return;
  node.machine = machine;
  changed_ = true;
  ++machine_changes_;
}

// A1 and A2 ran on one machine, and A1 comes back with another boot id. A2 is then presumed to have that id,
// too, or the two would count as two machines until A2's gossip arrives. If A1 has moved instead, A2's next
// hellos correct that.
void AddressBook::FollowReboot(const MachineLabel& before, const MachineLabel& after) {
  if (!before.changes_at_boot() || !after.changes_at_boot() || before.name == self().machine.name) return;
  for (auto& [id, node] : nodes_) {
    if (node.machine.name == before.name) SetMachine(node, after);
  }
}

void AddressBook::RememberMachines(const std::map<NodeId, std::string>& names) {
  for (const auto& [id, name] : names) {
    const auto known = nodes_.find(id);
    if (id == self_ || known == nodes_.end()) continue;
    SetMachine(known->second, {name});
  }
  if (const auto own = names.find(self_); own != names.end()) FollowReboot({own->second}, self().machine);
}

void AddressBook::HeardOfMachine(const NodeInfoValue& sender) {
  const auto known = nodes_.find(sender.id);
  if (sender.id == self_ || known == nodes_.end() || !IsUsable(sender)) return;
  if (std::exchange(machine_told_[sender.id], sender.generation) != sender.generation)
    FollowReboot(MachineLabel(known->second.machine), sender.machine);
  SetMachine(known->second, sender.machine);
}

// Makes `info` the only one at its peer address. False when somebody else has the better claim to it.
bool AddressBook::ClearAddress(const NodeInfoValue& info) {
  const auto at_address = [&](const auto& entry) {
    return entry.first != info.id && entry.second.peer_address == info.peer_address;
  };
  const auto other = std::ranges::find_if(nodes_, at_address);
  if (other == nodes_.end()) return true;
  const auto claim = [](const NodeInfoValue& node) { return std::tie(node.generation, node.id); };
  if (other->first == self_ || claim(other->second) > claim(info)) return false;
  heard_.erase(other->first);
  news_.erase(other->first);
  machine_told_.erase(other->first);
  nodes_.erase(other);
  return true;
}

void AddressBook::Merge(Instant now, const NodeInfoValue& info, bool forming, bool stale_counts) {
  if (!IsUsable(info) || info.id == self_) return;
  RememberVersion(info.id, info.facts.version);  // An old store has none for a member that is down.
  const auto known = nodes_.find(info.id);
  const bool same_process = known != nodes_.end() && known->second.generation == info.generation;
  // The last word of a member that is down may come first without its counts, and then with them.
  if (same_process && known->second.facts.rows.empty() && !info.facts.rows.empty()) {
    known->second.facts.rows = info.facts.rows;
    known->second.facts.partitions = info.facts.partitions;
  }
  if (known == nodes_.end() ? full() : !IsNewer(info, known->second)) return;
  if (forming && !ClearAddress(info)) return;
  const auto [entry, added] = nodes_.try_emplace(info.id);
  std::string name = IsNodeName(info.name) ? info.name : "";
  changed_ |= added || !SamePlace(entry->second, info) || info.facts.version != entry->second.facts.version ||
              name != entry->second.name;
  if (StateOf(entry->second) != StateOf(info)) news_[info.id] = kNewsRounds;
  // A relayed boot id may be out of date, and would then separate the node from the others on its machine.
  const bool rebooted = entry->second.machine.changes_at_boot() && info.machine.changes_at_boot();
  if (!same_process && !rebooted) SetMachine(entry->second, info.machine);
  MachineLabel machine = std::move(entry->second.machine);
  NodeFactsValue before = std::exchange(entry->second, info).facts;
  entry->second.machine = std::move(machine);
  if (stale_counts && !before.rows.empty()) {
    entry->second.facts.rows = std::move(before.rows);
    entry->second.facts.partitions = std::move(before.partitions);
  }
  entry->second.name = std::move(name);
  heard_[info.id] = now;
}

void AddressBook::Forget(NodeId node) {
  assert(node != self_);
  changed_ |= nodes_.erase(node) > 0;
  heard_.erase(node);
  news_.erase(node);
  machine_told_.erase(node);
}

void AddressBook::ForgetFacts(NodeId node) {
  assert(node != self_);
  NodeFactsValue& facts = nodes_.at(node).facts;
  changed_ |= !facts.version.empty();
  facts = {.hints_for = std::move(facts.hints_for)};
}

void AddressBook::Beat(Instant now, const NodeFactsValue& facts) {
  NodeInfoValue& self = nodes_.at(self_);
  ++self.heartbeat;
  self.facts = facts;
  heard_[self_] = now;
}

std::optional<Instant> AddressBook::last_heard(NodeId node) const {
  const auto heard = heard_.find(node);
  return heard == heard_.end() ? std::nullopt : std::optional(heard->second);
}

const std::string* AddressBook::PeerAddressOf(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second.peer_address;
}

std::vector<NodeInfoValue> AddressBook::NextToTell(size_t count) {
  std::vector<NodeInfoValue> told = {self()};
  auto next = nodes_.upper_bound(told_);
  for (size_t looked_at = 0; looked_at < nodes_.size() && told.size() < count; ++looked_at, ++next) {
    if (next == nodes_.end()) next = nodes_.begin();
    told_ = next->first;
    if (told_ != self_) told.push_back(next->second);
  }
  return told;
}

std::vector<NodeInfoValue> AddressBook::NextNews(Instant now, const Ring& members, size_t count) {
  std::vector<NodeInfoValue> told;
  auto next = nodes_.upper_bound(news_told_);
  for (size_t looked_at = 0; looked_at < nodes_.size() && told.size() < count; ++looked_at, ++next) {
    if (next == nodes_.end()) next = nodes_.begin();
    const auto& [id, info] = *next;
    news_told_ = id;
    if (const auto news = news_.find(id); news != news_.end()) {
      if (--news->second == 0) news_.erase(news);
      told.push_back(info);
    } else if (id != self_ && (Recovers(info.facts) || members.IndexOf(id) < 0)) {
      const std::optional<Instant> heard = last_heard(id);
      if (heard && now - *heard < kSilentAfter) told.push_back(info);
    }
  }
  return told;
}

bool AddressBook::TakeChanged() { return std::exchange(changed_, false); }

}  // namespace gyre
