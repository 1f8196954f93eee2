// Addresses messages, and counts warnings.
#include "server/core/membership/base/post.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/layout/layout_line.h"

namespace gyre {
namespace {

constexpr Duration kMinute = Seconds(60);
constexpr size_t kSaidMax = 1024;  // senders that the log may be told about in one minute

}  // namespace

void ControlPost::Send(control::Peer to, control::Body body, MembershipOutbox& out) {
  if (to.id == known_.self()) {
    to_self_.push_back(std::move(body));
    return;
  }
  out.sends.push_back({to.address,
                       {.cluster_id = known_.view() ? known_.view()->layout.cluster_id : 0,
                        .from = known_.self(),
                        .from_address = known_.book.self().peer_address,
                        .body = std::move(body)}});
}

void ControlPost::Send(NodeId to, control::Body body, MembershipOutbox& out) {
  if (const std::string* const address = known_.book.PeerAddressOf(to))
    Send({to, *address}, std::move(body), out);
}

void ControlPost::SendToAllOthers(const control::Body& body, MembershipOutbox& out) {
  for (const auto& [id, info] : known_.book.nodes()) {
    if (id != known_.self()) Send({id, info.peer_address}, body, out);
  }
}

void ControlPost::AnnounceLayout(MembershipOutbox& out) {
  const Layout& layout = known_.view()->layout;
  const std::vector<NodeId> participants = ParticipantsOf(layout, known_.other());
  const control::Body push = known_.Push();
  for (const auto& [id, info] : known_.book.nodes()) {
    const bool belongs =
        layout.former_ids.empty() ? !layout.GaveUp(id) : std::ranges::binary_search(participants, id);
    if (belongs && id != known_.self()) Send({id, info.peer_address}, push, out);
  }
}

control::Body ControlPost::TakeOwn() {
  control::Body body = std::move(to_self_.front());
  to_self_.pop_front();
  return body;
}

void ControlPost::WarnOncePerMinute(Now now, NodeId about, std::string sentence, MembershipOutbox& out) {
  if (said_at_.size() >= kSaidMax) {
    absl::erase_if(said_at_, [&](const auto& said) { return now.steady - said.second >= kMinute; });
    if (said_at_.size() >= kSaidMax) return;
  }
  const auto [said, first] = said_at_.try_emplace(about, now.steady);
  if (!first && now.steady - said->second < kMinute) return;
  said->second = now.steady;
  out.warnings.push_back(std::move(sentence));
}

}  // namespace gyre
