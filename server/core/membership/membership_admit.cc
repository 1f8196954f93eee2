// Membership: whose messages are taken in.
#include <algorithm>
#include <utility>

#include "server/core/membership/membership.h"

namespace gyre {
namespace {

constexpr Micros kMinute = Seconds(60);
constexpr size_t kSaidMax = 1024;  // senders that the log may be told about in one minute

}  // namespace

// Whether a message may be taken in at all.
bool Membership::Admit(Now now, const control::Message& message, MembershipOutbox& out) {
  const NodeInfoValue& me = book_.self();
  if (!message.from || message.from_address.empty()) return false;
  if (message.from == me.id) {
    // From our own address it is what we sent to a seed that is this node under another name.
    if (message.from_address != me.peer_address) {
      WarnOncePerMinute(now, message.from,
                        "Dropped a message from " + message.from_address +
                            ", whose sender says that it is this node (" + ToString(me.id) +
                            "): if it goes on, two processes have the same data; stop one of them.",
                        out);
    }
    return false;
  }
  const bool ours = message.cluster_id == 0 || cluster_id() == 0 || message.cluster_id == cluster_id();
  if (layouts().GaveUp(message.from)) {
    WarnOncePerMinute(
        now, message.from,
        "Dropped a message of node " + ToString(message.from) + " at " + message.from_address +
            ", which was given up and still runs: stop it for good, and remove its data directory.",
        out);
    // It ends when it sees that. The lost side of a take-over only warns, because it might be the larger one.
    if (std::holds_alternative<control::Hello>(message.body))
      SendTo({message.from, message.from_address}, MakePush(), out);
    return false;
  }
  if (Shuns(message)) return false;
  return ours || AdmitOtherCluster(now, message, out);
}

// While it is undecided whether the sender is given up, it must not bring a layout or a vote that the
// decision has not taken into account.
bool Membership::Shuns(const control::Message& message) const {
  if (std::holds_alternative<control::TakeOverProposal>(message.body)) return false;
  const auto* const push = std::get_if<control::LayoutPush>(&message.body);
  if (push != nullptr && OutlivesPromise(message.from, push->layout)) return false;
  if (taking_over()) return !std::ranges::binary_search(take_over_->kept, message.from);
  return acceptor_.accepted && acceptor_.accepted->GaveUp(message.from);
}

// A node that has not heard of a take-over yet follows it, unless it is on the lost side.
bool Membership::AdmitOtherCluster(Now now, const control::Message& message, MembershipOutbox& out) {
  if (view() && view()->layout.Succeeds(message.cluster_id)) {
    if (std::holds_alternative<control::Hello>(message.body))
      SendTo({message.from, message.from_address}, MakePush(), out);
    return false;
  }
  const std::string dropped = "Dropped a message of node " + ToString(message.from) + " at " +
                              message.from_address + ": it belongs to cluster " +
                              ToString(Token{message.cluster_id});
  const auto* const push = std::get_if<control::LayoutPush>(&message.body);
  if (push != nullptr && push->layout.Succeeds(cluster_id())) {
    if (!push->layout.GaveUp(self()) && push->layout.epoch > epoch()) return true;
    WarnOncePerMinute(now, self(),
                      dropped +
                          ", which has taken this cluster over without this node. What clients write here "
                          "never gets there: stop this node for good, and remove its data directory.",
                      out);
    return false;
  }
  if (taking_over() && message.cluster_id == take_over_->cluster_id)
    return false;  // its layout is on its way
  WarnOncePerMinute(
      now, message.from,
      dropped + ", this node " + (view() || formation_.cluster_id() == 0 ? "to " : "has promised to form ") +
          ToString(Token{cluster_id()}) +
          "; check the seeds of both, or remove the data directory of the one that is wrong here.",
      out);
  return false;
}

void Membership::WarnOncePerMinute(Now now, NodeId sender, std::string sentence, MembershipOutbox& out) {
  if (said_at_.size() >= kSaidMax) {
    absl::erase_if(said_at_, [&](const auto& said) { return now.steady - said.second >= kMinute; });
    if (said_at_.size() >= kSaidMax) return;
  }
  const auto [said, first] = said_at_.try_emplace(sender, now.steady);
  if (!first && now.steady - said->second < kMinute) return;
  said->second = now.steady;
  out.warnings.push_back(std::move(sentence));
}

}  // namespace gyre
