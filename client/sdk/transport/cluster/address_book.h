// The addresses that a client has heard of.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/sdk/transport/cluster/lineage.h"
#include "client/sdk/transport/cluster/routing.h"
#include "ring/rendezvous.h"

namespace gyre {
inline namespace sdk_v1 {

// Ids count from 0, and stay valid. NOT thread-safe.
class AddressBook {
 public:
  struct Entry {
    std::string address;
    uint64_t favour = 0;          // For FavourAtHome.
    Lineage::Origin origin = {};  // From the last topology that it sent.
  };

  // Clients with the same `machine` favour the same nodes.
  explicit AddressBook(std::string_view machine) : machine_(TokenOf(machine).value) {}

  // kNoPeer if there are too many.
  PeerId Intern(const std::string& address) {
    if (const auto known = ids_.find(address); known != ids_.end()) return known->second;
    if (size() >= NodeHealth::kNodesMax) return kNoPeer;
    entries_.push_back({address, PlaceInRound(TokenOf(address).value, machine_)});
    return ids_[address] = static_cast<PeerId>(size() - 1);
  }
  size_t size() const { return entries_.size(); }
  Entry& operator[](PeerId id) { return entries_[id]; }
  const Entry& operator[](PeerId id) const { return entries_[id]; }

 private:
  const uint64_t machine_;
  std::vector<Entry> entries_;
  std::map<std::string, PeerId> ids_;
};

}  // namespace sdk_v1
}  // namespace gyre
