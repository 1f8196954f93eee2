// The addresses that a client has heard of, and how each has served it lately.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/transport/cluster/lineage.h"
#include "client/transport/cluster/routing.h"

namespace gyre {
inline namespace sdk_v1 {

// Ids count from 0, and stay valid. NOT thread-safe.
class AddressBook {
 public:
  struct Entry {
    std::string address;
    uint64_t rank = 0;            // For FavourAtHome.
    Lineage::Origin origin = {};  // From the last topology that it sent.
    TimePoint stalled_until = {};
  };

  // Clients with the same `machine` rank the nodes alike.
  explicit AddressBook(std::string_view machine) : machine_(TokenOf(machine).value) {}

  // kNoPeer if there are too many.
  PeerId Intern(const std::string& address);
  size_t size() const { return entries_.size(); }
  Entry& operator[](PeerId id) { return entries_[id]; }
  const Entry& operator[](PeerId id) const { return entries_[id]; }

  // A time in the past ends the pause, but not that for a stall: a node is no faster because it can be
  // reached.
  void Avoid(PeerId id, TimePoint until);
  bool IsAvoided(PeerId id, TimePoint now) const { return now < avoid_until_[id]; }
  AvoidUntil health() const { return avoid_until_; }

 private:
  const uint64_t machine_;
  std::vector<Entry> entries_;
  std::vector<TimePoint> avoid_until_;
  std::map<std::string, PeerId> ids_;
};

}  // namespace sdk_v1
}  // namespace gyre
