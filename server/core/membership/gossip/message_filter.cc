// Judges a message by its sender and its cluster.
#include "server/core/membership/gossip/message_filter.h"

#include <algorithm>
#include <string>
#include <variant>

namespace gyre {

bool MessageFilter::Admit(Now now, const control::Message& message, MembershipOutbox& out) {
  const NodeInfoValue& me = known_.book.self();
  if (!message.from || message.from_address.empty()) return false;
  if (message.from == me.id) {
    // From our own address it is what we sent to a seed that is this node under another name.
    if (message.from_address != me.peer_address) {
      post_.WarnOncePerMinute(now, message.from,
                              "Dropped a message from " + message.from_address +
                                  ", whose sender says that it is this node (" + ToString(me.id) +
                                  "): if it goes on, two processes have the same data; stop one of them.",
                              out);
    }
    return false;
  }
  const bool ours = message.cluster_id == 0 || bootstrap_.cluster_id() == 0 ||
                    message.cluster_id == bootstrap_.cluster_id();
  if (known_.layouts().GaveUp(message.from)) {
    post_.WarnOncePerMinute(
        now, message.from,
        "Dropped a message from node " + ToString(message.from) + " at " + message.from_address +
            ", which was given up and still runs. Stop it permanently, but keep its data "
            "directory, which may hold the only copy of some writes: see docs/operating/recovery.md.",
        out);
    // It ends when it sees that.
    if (std::holds_alternative<control::Hello>(message.body))
      post_.Send({message.from, message.from_address}, known_.Push(), out);
    return false;
  }
  if (Shuns(message)) return false;
  return ours || AdmitOtherCluster(now, message, out);
}

// While it is undecided whether the sender is given up, it must not bring a layout or a vote that the
// decision has not taken into account.
bool MessageFilter::Shuns(const control::Message& message) const {
  if (std::holds_alternative<control::TakeOverProposal>(message.body)) return false;
  const auto* const push = std::get_if<control::LayoutPush>(&message.body);
  if (push != nullptr && take_over_.Outlived(message.from, push->layout)) return false;
  if (take_over_.under_way()) return !take_over_.Keeps(message.from);
  return votes_.accepted() && votes_.accepted()->GaveUp(message.from);
}

// For a message of another cluster. A larger cluster has hardly formed by mistake, so there the sender must
// know another node at this address. The copy of a disk in a recovery drill knows this very node.
bool MessageFilter::MistakesThisNode(const control::Message& message) const {
  const auto* const hello = std::get_if<control::Hello>(&message.body);
  if (hello == nullptr || !known_.view()) return false;
  return known_.view()->layout.members.size() == 1 ||
         std::ranges::any_of(hello->known, [&](const NodeInfoValue& info) {
           return info.peer_address == known_.book.self().peer_address && info.id != known_.self();
         });
}

// A node that has not heard of a take-over yet follows it, unless it is on the lost side.
bool MessageFilter::AdmitOtherCluster(Now now, const control::Message& message, MembershipOutbox& out) {
  if (known_.view() && known_.view()->layout.Succeeds(message.cluster_id)) {
    if (std::holds_alternative<control::Hello>(message.body))
      post_.Send({message.from, message.from_address}, known_.Push(), out);
    return false;
  }
  const std::string dropped = "Dropped a message from node " + ToString(message.from) + " at " +
                              message.from_address + ": it belongs to cluster " +
                              ToString(Token{message.cluster_id});
  const auto* const push = std::get_if<control::LayoutPush>(&message.body);
  if (push != nullptr && push->layout.Succeeds(bootstrap_.cluster_id())) {
    if (!push->layout.GaveUp(known_.self()) && push->layout.epoch > known_.epoch()) return true;
    if (lost_side_.IsOfCopy(now, push->layout)) {
      post_.WarnOncePerMinute(
          now, message.from,
          dropped +
              ", which comes from a take-over whose kept nodes are still heard in this cluster. If that was "
              "a drill on a copy of a disk, block the copy's traffic.",
          out);
      return false;
    }
    lost_side_.HeardOfTakeOver(push->layout, out);
    post_.WarnOncePerMinute(
        now, known_.self(),
        dropped +
            ", which has taken this cluster over without this node. What clients write here "
            "never gets there: see docs/operating/recovery.md.",
        out);
    return false;
  }
  if (take_over_.under_way() && message.cluster_id == take_over_.cluster_id())
    return false;  // its layout is on its way
  // This node has lost its store, and its identity file may predate a take-over that has kept it. Only the
  // sender's layout can tell. A node that the take-over has declared dead gets no answer.
  if (!known_.view() && !bootstrap_.has_promised() && std::holds_alternative<control::Hello>(message.body))
    post_.Send({message.from, message.from_address}, control::LayoutWanted{}, out);
  if (MistakesThisNode(message)) wanted_until_ = now.steady + Seconds(60);
  post_.WarnOncePerMinute(
      now, message.from,
      dropped + ", this node " +
          (known_.view() || !bootstrap_.has_promised() ? "to " : "has promised to form ") +
          ToString(Token{bootstrap_.cluster_id()}) +
          "; check the seeds of both. If one has taken the other's cluster over, keep both data "
          "directories: see docs/operating/recovery.md.",
      out);
  return false;
}

}  // namespace gyre
