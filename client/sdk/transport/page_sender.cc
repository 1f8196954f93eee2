// One blocking call for each page, on a thread of its own: a page costs far more than a thread.
#include "client/sdk/transport/page_sender.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/sdk/base/credentials.h"
#include "client/sdk/base/endpoint.h"
#include "client/sdk/transport/cluster/cluster_map.h"
#include "proto/arena_message.h"
#include "proto/channel.h"
#include "proto/kv.grpc.pb.h"
#include "ring/replication.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

absl::Status CallPutPage(const std::shared_ptr<v1::Kv::Stub>& stub, const std::string& keyspace,
                         const std::vector<PageSender::Put>& puts, std::chrono::milliseconds timeout) {
  if (stub == nullptr) return absl::FailedPreconditionError("no node can be asked to take the page");
  ArenaMessage<v1::PutPageRequest> request;
  request->set_keyspace(keyspace);
  for (const PageSender::Put& put : puts) {
    v1::PutPageRequest::Row& row = *request->add_rows();
    row.mutable_key()->assign(put.key);
    row.mutable_value()->assign(put.value);
    row.set_expires_at_ms(put.expires_at_ms);
    row.mutable_write_id()->assign(put.write_id);
  }
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  v1::PutReply reply;
  const grpc::Status status = stub->PutPage(&context, *request, &reply);
  return {static_cast<absl::StatusCode>(status.error_code()), status.error_message()};
}

class GrpcPageSender final : public PageSender {
 public:
  explicit GrpcPageSender(Options options) : options_(std::move(options)) {}

  void Refresh() override {
    keyspaces_.clear();
    stubs_.clear();
    const absl::StatusOr<Credentials> credentials = MakeCredentials(options_.tls);
    if (!credentials.ok()) return;
    for (const std::string& endpoint : options_.endpoints) {
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + options_.connect_timeout);
      v1::TopologyReply reply;
      const auto stub = StubTo(ReadEndpoint(endpoint).value_or(endpoint), *credentials);
      if (stub->Topology(&context, {}, &reply).ok()) return Learn(reply.topology(), *credentials);
    }
  }

  std::optional<size_t> RangeOf(const std::string& keyspace, std::string_view key) const override {
    const auto found = keyspaces_.find(keyspace);
    if (found == keyspaces_.end()) return std::nullopt;
    const auto& [partition, ranges] = found->second;
    return std::ranges::lower_bound(ranges, partition.TokenOf(key), {}, &ReplicaRange::end) - ranges.begin();
  }

  // The first replica differs from one token of the ring to the next, so all nodes share the work.
  std::future<absl::Status> Send(const std::string& keyspace, std::vector<Put> puts) override {
    const auto rank_of = [&](PeerId id) { return opinions_[id]; };
    const std::optional<PeerId> peer = routing_->Pick(keyspace, puts.front().key, rank_of, {});
    return std::async(std::launch::async, CallPutPage, peer ? stubs_[*peer] : nullptr, keyspace,
                      std::move(puts), options_.timeout);
  }

 private:
  struct Placement {
    PartitionRule partition;
    std::vector<ReplicaRange> ranges;
  };

  static std::shared_ptr<v1::Kv::Stub> StubTo(const std::string& address, const Credentials& credentials) {
    return v1::Kv::NewStub(ChannelTo(address, credentials.channel, {.retries = false}));
  }

  void Learn(const v1::Topology& topology, const Credentials& credentials) {
    if (topology.active_layouts() > 1) return;
    const auto peer_of = [&](const std::string& address) {
      stubs_.push_back(StubTo(address, credentials));
      return static_cast<PeerId>(stubs_.size() - 1);
    };
    ClusterMap map = MapOf(topology, peer_of, options_.region.empty() ? topology.region() : options_.region);
    const absl::StatusOr<Ring> ring = RingOfAllRegions(topology);
    routing_ = Routing::Build(map.serving.value_or(map.routing));
    opinions_ = map.opinions;
    if (!ring.ok() || !routing_.ok()) return;
    for (const v1::Keyspace& keyspace : topology.keyspaces()) {
      const std::string& name = keyspace.name();
      // Only a replica takes a page, and this region may have none.
      if (map.linearizable.contains(name) || map.routing.replicas[name] == 0) continue;
      keyspaces_[name] = {map.routing.partitions[name], Replication(*ring, CopiesOfWire(keyspace)).Ranges()};
    }
  }

  const Options options_;
  std::map<std::string, Placement> keyspaces_;  // those that take pages
  absl::StatusOr<Routing> routing_;
  std::map<PeerId, Rank> opinions_;
  std::vector<std::shared_ptr<v1::Kv::Stub>> stubs_;  // by PeerId
};

}  // namespace

std::unique_ptr<PageSender> MakePageSender(Options options) {
  return std::make_unique<GrpcPageSender>(std::move(options));
}

}  // namespace sdk_v1
}  // namespace gyre
