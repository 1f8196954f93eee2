// Probes and windows of the links.
#include "server/core/message/links.h"

#include <algorithm>

namespace gyre {
namespace {

// A probe's operation is the time at which it was sent, so unanswered probes take no memory.
void SendProbe(Instant now, NodeId node, Outbox& out) {
  out.sends.emplace_back(node, OfKind(OpKind::kHandoff, static_cast<OpId>(now.time_since_epoch().count())),
                         peer::CompareSums{});
}

}  // namespace

bool Links::IsLost(Instant now, NodeId node, Instant sent_at, Outbox& out) {
  Link& link = links_[node];
  if (sent_at < link.drained_before || now >= sent_at + kSilenceMax) return true;
  if (now < link.next_probe_at) return false;
  link.next_probe_at = now + kProbeEvery;
  SendProbe(now, node, out);
  return false;
}

void Links::ProbeAnswered(Instant now, NodeId node, OpId op) {
  const Instant sent_at(Duration(static_cast<int64_t>(op - OfKind(OpKind::kHandoff, 0))));
  if (sent_at > now) return;  // It was sent before this machine's last boot.
  Link& link = links_[node];
  if (link.pace) link.pace->ProbeAnswered(now, sent_at);
  if (link.first) {
    if (sent_at < link.first->answered_at + kTimeToWork) return;
    link.drained_before = link.first->sent_at;
  }
  link.first = {sent_at, now};
}

LinkPace& Links::PaceOf(Instant now, NodeId node, Outbox& out) {
  std::optional<LinkPace>& pace = links_[node].pace;
  if (!pace) pace.emplace();
  if (pace->Advance(now)) SendProbe(now, node, out);
  return *pace;
}

bool Links::IsBacklogged(Instant now, NodeId node) const {
  const auto link = links_.find(node);
  return link != links_.end() && link->second.pace && link->second.pace->IsBacklogged(now);
}

size_t Links::Window(NodeId node) const {
  const auto link = links_.find(node);
  return link == links_.end() ? kWindowFirst : link->second.window;
}

void Links::Answered(NodeId node, size_t bytes, Duration took) {
  size_t& window = links_[node].window;
  window = std::clamp(took < kLate ? window + bytes : window - std::min(window, bytes) / 2, kWindowMin,
                      kWindowMax);
}

}  // namespace gyre
