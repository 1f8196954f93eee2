// Digests and NodeVerify. Both read rows on the commit thread, and a large store has many. So they work in
// short steps with commits in between, and stop when their caller has gone or the node shuts down.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "ring/replication.h"
#include "server/rpc/admin/admin_service.h"
#include "server/rpc/base/status.h"

namespace gyre {

struct AdminService::Digesting {
  static constexpr uint64_t kRowsPerStep = 4096;  // some milliseconds

  struct Range {
    uint32_t keyspace = 0;
    v1::Digest* digest = nullptr;      // in the reply
    std::optional<RangeSum> sum = {};  // once it is begun
  };

  // A range whose leaves are being recounted gets no sum.
  absl::Status Step(Store& store) {
    for (uint64_t budget = kRowsPerStep; budget > 0 && next < ranges.size(); ++next) {
      Range& range = ranges[next];
      if (!range.sum) {
        auto begun = store.SumWithoutEdges(range.keyspace, range.digest->begin(), range.digest->end());
        if (absl::IsUnavailable(begun.status())) continue;
        if (!begun.ok()) return begun.status();
        range.sum = *std::move(begun);
      }
      if (absl::Status status = AddEdges(store.blocks(), *range.sum, budget); !status.ok()) return status;
      if (!range.sum->edges.empty()) break;
      range.digest->set_sum(ToString(range.sum->inner));
    }
    return absl::OkStatus();
  }

  const grpc::CallbackServerContext* context = nullptr;
  grpc::ServerUnaryReactor* reactor = nullptr;
  std::vector<Range> ranges;
  size_t next = 0;
};

absl::Status AdminService::StillWanted(const grpc::CallbackServerContext& context) const {
  if (ending_) return ShutsDown();
  return context.IsCancelled() ? absl::CancelledError("the caller no longer waits") : absl::OkStatus();
}

grpc::ServerUnaryReactor* AdminService::Digests(grpc::CallbackServerContext* context,
                                                const v1::DigestsRequest* request, v1::DigestsReply* reply) {
  const std::shared_ptr<const View> view = backend_.state.view();
  if (view == nullptr) return Finished(context, NotFormed());
  reply->set_node(ToString(backend_.self));
  const auto digesting = std::make_shared<Digesting>();
  digesting->context = context;
  digesting->reactor = context->DefaultReactor();
  for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
    if (!request->keyspace().empty() && request->keyspace() != keyspace.name) continue;
    for (const ReplicaRange& range : view->ReplicationOf(keyspace).RangesOf(backend_.self)) {
      v1::Digest* const digest = reply->add_digests();
      digest->set_keyspace(keyspace.name);
      digest->set_begin(range.begin.value);
      digest->set_end(range.end.value);
      digesting->ranges.push_back({keyspace.id, digest});
    }
  }
  QueueStep(digesting);
  return digesting->reactor;
}

void AdminService::QueueStep(const std::shared_ptr<Digesting>& digesting) {
  const auto step = [this, digesting](Store& store) {
    absl::Status status = StillWanted(*digesting->context);
    if (status.ok()) status = digesting->Step(store);
    if (status.ok() && digesting->next < digesting->ranges.size()) return QueueStep(digesting);
    digesting->reactor->Finish(ToGrpc(status));
  };
  if (!backend_.disk.Start(step)) digesting->reactor->Finish(ToGrpc(ShutsDown()));
}

grpc::ServerUnaryReactor* AdminService::NodeVerify(grpc::CallbackServerContext* context,
                                                   const v1::NodeVerifyRequest*, v1::NodeVerifyReply* reply) {
  reply->set_node(ToString(backend_.self));
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const auto answer = [reactor, reply](const absl::StatusOr<Verifier::Findings>& verified) {
    if (verified.ok()) {
      reply->set_leaves(verified->leaves);
      reply->set_rows(verified->rows);
      reply->set_differences(verified->differences);
    }
    reactor->Finish(ToGrpc(verified.status()));
  };
  backend_.verify(answer, [this, context] { return StillWanted(*context); });
  return reactor;
}

}  // namespace gyre
