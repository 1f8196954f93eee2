// Gives each address an id and a rank.
#include "client/transport/cluster/address_book.h"

#include <algorithm>

#include "ring/rendezvous.h"

namespace gyre {
inline namespace sdk_v1 {

PeerId AddressBook::Intern(const std::string& address) {
  if (const auto known = ids_.find(address); known != ids_.end()) return known->second;
  if (size() >= 2 * Ring::kMembersMax) return kNoPeer;
  const auto id = static_cast<PeerId>(size());
  entries_.push_back({address, PlaceInRound(TokenOf(address).value, machine_)});
  avoid_until_.emplace_back();
  ids_.emplace(address, id);
  return id;
}

void AddressBook::Avoid(PeerId id, TimePoint until) {
  avoid_until_[id] = std::max(until, entries_[id].stalled_until);
}

}  // namespace sdk_v1
}  // namespace gyre
