// Flushes the nodes that a thread has queued calls for, when its outermost cork ends.
#include "client/sdk/transport/cork.h"

#include <algorithm>

#include "client/sdk/transport/peer.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

// Why thread_local: only the calls that this very thread makes are known to be followed by the flush at its
// end.
thread_local Cork* cork_of_thread = nullptr;

}  // namespace

Cork::Cork() : outermost_(cork_of_thread == nullptr) {
  if (outermost_) cork_of_thread = this;
}

Cork::~Cork() {
  if (!outermost_) return;
  cork_of_thread = nullptr;
  for (const std::shared_ptr<Peer>& peer : peers_) peer->Flush();
}

bool Cork::Defer(const std::shared_ptr<Peer>& peer) {
  if (cork_of_thread == nullptr) return false;
  std::vector<std::shared_ptr<Peer>>& peers = cork_of_thread->peers_;
  if (std::find(peers.begin(), peers.end(), peer) == peers.end()) peers.push_back(peer);
  return true;
}

bool Cork::Active() { return cork_of_thread != nullptr; }

}  // namespace sdk_v1
}  // namespace gyre
