// The operators' calls for nodes that never return.
#include <algorithm>

#include "client/sdk/admin/admin_stubs.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

// A node takes up to 10 seconds to get the decision recorded, and then says how it went.
std::chrono::system_clock::time_point DecisionDeadline() {
  return std::chrono::system_clock::now() + std::chrono::seconds(15);
}

absl::StatusOr<GiveUpResult> GiveUpResultOf(const absl::StatusOr<v1::GiveUpReply>& reply) {
  if (!reply.ok()) return reply.status();
  return GiveUpResult{.given_up = {reply->given_up().begin(), reply->given_up().end()},
                      .kept = {reply->kept().begin(), reply->kept().end()},
                      .loss = {reply->loss().begin(), reply->loss().end()},
                      .warnings = {reply->warnings().begin(), reply->warnings().end()},
                      .layout_epoch = reply->layout_epoch(),
                      .cluster_id = reply->cluster_id()};
}

}  // namespace

absl::StatusOr<GiveUpResult> AdminClient::GiveUp(const std::vector<std::string>& nodes, Deciding deciding) {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  v1::GiveUpRequest request;
  for (const std::string& node : nodes) request.add_nodes(node);
  request.set_apply(deciding == Deciding::kApply);
  if (request.apply()) (*stubs)->deadline = std::max((*stubs)->deadline, DecisionDeadline());
  return GiveUpResultOf((*stubs)->Call(&v1::Admin::Stub::GiveUp, request));
}

absl::StatusOr<GiveUpResult> AdminClient::TakeOver(const std::vector<std::string>& keep, Deciding deciding) {
  const auto stubs = Reach();
  if (!stubs.ok()) return stubs.status();
  v1::TakeOverRequest request;
  for (const std::string& node : keep) request.add_keep(node);
  request.set_apply(deciding == Deciding::kApply);
  if (request.apply()) (*stubs)->deadline = std::max((*stubs)->deadline, DecisionDeadline());
  return GiveUpResultOf((*stubs)->Call(&v1::Admin::Stub::TakeOver, request));
}

}  // namespace sdk_v1
}  // namespace gyre
