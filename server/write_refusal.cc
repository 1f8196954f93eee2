// Nodes whose disks take no writes: how they say so, and how clients are told which they are.
#include "server/write_refusal.h"

#include <algorithm>

namespace gyre {
namespace {

// Of a write whose replicas refused, or perhaps did.
bool MayBeARefusal(const Outbox::Reply& reply) {
  if (reply.operation != Operation::kPut && reply.operation != Operation::kDelete &&
      reply.operation != Operation::kAdd)
    return false;
  const absl::StatusCode code = reply.result.status.code();
  return code == absl::StatusCode::kUnknown || code == absl::StatusCode::kUnavailable;
}

}  // namespace

std::string RefusalOf(const absl::Status& health) { return FitForGossip(std::string(health.message())); }

std::string FitForGossip(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
  // A long path takes the middle; the system's own words stand near the end.
  constexpr size_t kMax = NodeInfoValue::kTextBytesMax;
  constexpr size_t kBegin = 100;
  constexpr std::string_view kCut = "...";
  if (text.size() <= kMax) return text;
  return text.substr(0, kBegin) + std::string(kCut) +
         text.substr(text.size() - (kMax - kBegin - kCut.size()));
}

void NameWhoRefuses(const ClusterState::Known& known, Outbox::Reply& reply) {
  if (!MayBeARefusal(reply)) return;
  std::string text(reply.result.status.message());
  int left = 3;  // All nodes of a large cluster may be full, and gRPC limits the size of an error.
  for (const auto& [node, info] : known) {
    const std::string who = "node " + ToString(node) + " refuses writes";
    if (info.facts.refuses_writes.empty() || text.contains(who)) continue;
    text += "; " + who + ": " + info.facts.refuses_writes;
    if (--left == 0) break;
  }
  absl::Status named(reply.result.status.code(), text);
  reply.result.status.ForEachPayload(
      [&](absl::string_view type, const absl::Cord& payload) { named.SetPayload(type, payload); });
  reply.result.status = std::move(named);
}

}  // namespace gyre
