// Channels to nodes, and calls on them.
#include "client/console/questions.h"

#include <deque>
#include <utility>

#include "proto/channel.h"

namespace gyre {
namespace {

constexpr std::chrono::seconds kQuestionPatience{1};
constexpr int kAnswerBytesMax = 64 << 20;

grpc::ClientContext* Within(std::chrono::milliseconds patience, grpc::ClientContext& context) {
  context.set_deadline(std::chrono::system_clock::now() + patience);
  return &context;
}

}  // namespace

void Questions::Use(std::shared_ptr<grpc::ChannelCredentials> credentials) {
  const absl::MutexLock lock(&mutex_);
  credentials_ = std::move(credentials);
  // One that broke would back off for long, and come back with the certificate of before.
  std::erase_if(channels_, [](const auto& each) {
    const grpc_connectivity_state state = each.second->GetState(/*try_to_connect=*/false);
    return state != GRPC_CHANNEL_READY && state != GRPC_CHANNEL_CONNECTING;
  });
}

std::unique_ptr<v1::Admin::Stub> Questions::StubOf(const std::string& address) {
  const absl::MutexLock lock(&mutex_);
  if (const auto kept = channels_.find(address); kept != channels_.end())
    return v1::Admin::NewStub(kept->second);
  const auto channel = ChannelTo(address, credentials_, {.receive_bytes_max = kAnswerBytesMax});
  if (channels_.size() < kChannelsMax) channels_[address] = channel;
  return v1::Admin::NewStub(channel);
}

grpc::Status Questions::Status(const std::string& address, bool brief, std::chrono::seconds patience,
                               v1::ClusterStatusReply& reply) {
  grpc::ClientContext context;
  v1::ClusterStatusRequest request;
  request.set_brief(brief);
  return StubOf(address)->ClusterStatus(Within(patience, context), request, &reply);
}

grpc::Status Questions::Locate(const std::string& address, const v1::LocateRequest& request,
                               v1::LocateReply& reply) {
  grpc::ClientContext context;
  return StubOf(address)->Locate(Within(kQuestionPatience, context), request, &reply);
}

void Questions::AskNodes(std::vector<OfNode>& nodes, std::chrono::milliseconds timeout) {
  grpc::CompletionQueue queue;
  std::deque<grpc::ClientContext> contexts;  // each keeps its call and its channel
  const auto context = [&] { return Within(timeout, contexts.emplace_back()); };
  for (OfNode& node : nodes) {
    const auto stub = StubOf(node.address);
    v1::NodeStatsRequest request;
    request.set_history_after_ms(node.history_after_ms);
    stub->AsyncNodeStats(context(), request, &queue)->Finish(&node.stats, &node.status, &node);
    if (node.with_moves)
      stub->AsyncMoves(context(), {}, &queue)->Finish(&node.moves, &node.moves_status, &node);
  }
  void* tag = nullptr;
  bool ok = false;
  for (size_t i = 0; i < contexts.size(); ++i) queue.Next(&tag, &ok);
}

std::vector<Questions::OfNode> QuestionsFor(const Survey& survey, std::span<const v1::Node> nodes) {
  std::vector<Questions::OfNode> asked;
  asked.reserve(nodes.size());
  for (const v1::Node& node : nodes) {
    const auto report = survey.reports.find(node.id());
    asked.push_back(
        {.id = node.id(),
         .address = node.id() == survey.status.topology().answered_by() ? survey.endpoint : node.address(),
         .history_after_ms = report == survey.reports.end() ? 0 : report->second.last_ms,
         .with_moves = !node.step().empty() || node.facts().filling()});
  }
  return asked;
}

void TakeAnswers(std::vector<Questions::OfNode> asked, int64_t now_ms, Survey& survey) {
  for (Questions::OfNode& node : asked) {
    NodeReport& report = survey.reports[node.id];
    report.asked_ms = now_ms;
    report.error = node.status.error_message();
    if (!node.status.ok() && report.error.empty())
      report.error = "gRPC status " + std::to_string(node.status.error_code());
    if (!node.stats.node().empty() && node.stats.node() != node.id)
      report.error = "another node answers there";
    if (!node.with_moves) report.moves.reset();
    if (node.moves_status.ok()) report.moves = std::move(node.moves);
    if (report.error.empty()) survey.TakeStats(node.id, std::move(node.stats), now_ms);
  }
}

}  // namespace gyre
