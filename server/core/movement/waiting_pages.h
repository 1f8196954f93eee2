// Peers' requests for pages of a transfer, which wait until this node's pace lets it give them.
//
// Each node limits what it takes. But many may take from one node that leaves, and its clients would notice.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include "server/core/message/message.h"

namespace gyre {

class WaitingPages {
 public:
  static constexpr size_t kOfOneNodeMax = 16;

  // A stream asks for one page at a time. So an earlier request with the same end was given up by its sender,
  // and this one takes its place. REQUIRES: `request` holds a FetchPage.
  void Add(FromPeer request) {
    const auto end_of = [](const FromPeer& each) -> const std::string& {
      return std::get<peer::FetchPage>(each.message.body).end;
    };
    auto earlier = std::ranges::find_if(waiting_, [&](const FromPeer& each) {
      return each.from == request.from && end_of(each) == end_of(request);
    });
    const auto of_node = std::ranges::count(waiting_, request.from, &FromPeer::from);
    if (earlier == waiting_.end() && std::cmp_greater_equal(of_node, kOfOneNodeMax))
      earlier = std::ranges::find(waiting_, request.from, &FromPeer::from);
    if (earlier == waiting_.end()) {
      waiting_.push_back(std::move(request));
    } else {
      *earlier = std::move(request);
    }
  }

  bool empty() const { return waiting_.empty(); }
  // The one that has waited longest. REQUIRES: not empty.
  FromPeer Take() {
    FromPeer request = std::move(waiting_.front());
    waiting_.pop_front();
    return request;
  }

  void PeerLost(NodeId node) {
    std::erase_if(waiting_, [&](const FromPeer& waiting) { return waiting.from == node; });
  }

 private:
  std::deque<FromPeer> waiting_;
};

}  // namespace gyre
