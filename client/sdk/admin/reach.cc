// Finds the endpoint that an operator's call goes to.
#include <algorithm>
#include <deque>
#include <utility>

#include "client/sdk/admin/admin_stubs.h"
#include "client/sdk/admin/unreached.h"
#include "client/sdk/base/callbacks.h"
#include "client/sdk/base/credentials.h"
#include "client/sdk/base/endpoint.h"
#include "client/sdk/transport/cluster/cluster_map.h"
#include "client/sdk/transport/supported_node.h"
#include "gyre/admin.h"
#include "proto/channel.h"

namespace gyre {
inline namespace sdk_v1 {
namespace {

constexpr std::chrono::milliseconds kNextEndpointAfter{1000};
// A call that reads a whole store may have a timeout of hours, which is not meant for its first answer.
constexpr std::chrono::milliseconds kReachMax = std::chrono::minutes(1);
constexpr int kAnswerBytesMax = 32 << 20;
constexpr int kAdminPingTimeoutMs = 10'000;

// Topology requests to several endpoints, which may overlap. The destructor cancels those that are pending.
class EndpointProbes {
 public:
  using WallTime = std::chrono::system_clock::time_point;
  struct Probe {
    std::string endpoint;
    Credentials credentials;
    std::shared_ptr<grpc::Channel> channel;
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<v1::TopologyReply>> call;
    v1::TopologyReply reply;
    grpc::Status status;
  };

  ~EndpointProbes() {
    for (Probe& probe : probes_) probe.context.TryCancel();
    while (pending_ > 0) Next(WallTime::max());
  }

  void Start(const std::string& endpoint, const Credentials& credentials, WallTime deadline) {
    Probe& probe = probes_.emplace_back();
    probe.endpoint = endpoint;
    probe.credentials = ForOneNode(credentials);
    probe.channel = ChannelTo(endpoint, probe.credentials.channel,
                              {.receive_bytes_max = kAnswerBytesMax,
                               .keepalive_timeout_ms = kAdminPingTimeoutMs,
                               .connect_ms = static_cast<int>(kReachMax.count())});
    probe.context.set_deadline(deadline);
    probe.call = v1::Kv::NewStub(probe.channel)->AsyncTopology(&probe.context, {}, &queue_);
    probe.call->Finish(&probe.reply, &probe.status, &probe);
    ++pending_;
  }

  // The next probe that ends, or nullptr if none does before `until`.
  Probe* Next(WallTime until) {
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, until) != grpc::CompletionQueue::GOT_EVENT) return nullptr;
    --pending_;
    return static_cast<Probe*>(tag);
  }
  size_t pending() const { return pending_; }

 private:
  grpc::CompletionQueue queue_;
  std::deque<Probe> probes_;
  size_t pending_ = 0;
};

// False for a node that has joined no cluster.
bool SeesMostMembers(const v1::Topology& topology) {
  int balance = 0;
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    if (node.member() && !node.given_up()) balance += node.state() == v1::Node::UP ? 1 : -1;
  }
  return balance > 0;
}

// Which failure is reported: a node that is too old, or else a silent one, or else one that refuses.
int WeightOf(const absl::Status& failure) {
  if (absl::IsFailedPrecondition(failure)) return 2;
  return absl::IsDeadlineExceeded(failure) ? 1 : 0;
}

}  // namespace

// Endpoints are tried in order. The next one is asked after a failure, or after a second or a quarter of the
// time left, whichever is less. The earlier ones may then still answer, so neither a hung nor a distant node
// makes a call fail.
absl::StatusOr<std::unique_ptr<AdminClient::Stubs>> AdminClient::Reach(Prefer prefer) {
  if (absl::Status status = MayBlock(); !status.ok()) return status;
  const auto deadline = std::chrono::system_clock::now() + timeout_;
  absl::Status failure = absl::UnavailableError("there is no node to ask: give at least one endpoint");
  std::vector<std::string> endpoints;
  for (const std::string& endpoint : endpoints_) {
    if (endpoint.empty()) {  // of a NodeStatus
      failure = absl::UnavailableError("the address of the node is not known yet: ask again in some seconds");
      continue;
    }
    absl::StatusOr<std::string> read = ReadEndpoint(endpoint);
    if (!read.ok()) return read.status();
    endpoints.push_back(*std::move(read));
  }
  const auto credentials = MakeCredentials(tls_);
  if (!credentials.ok()) return credentials.status();

  EndpointProbes probes;
  std::unique_ptr<Stubs> last_resort;  // the first node that answered, although it is not preferred
  for (size_t next = 0; next < endpoints.size() || probes.pending() > 0; ++next) {
    const auto now = std::chrono::system_clock::now();
    if (next < endpoints.size())
      probes.Start(endpoints[next], *credentials, std::min(deadline, now + kReachMax));
    const bool more = next + 1 < endpoints.size();
    const auto move_on_at = std::min(now + (deadline - now) / 4, now + kNextEndpointAfter);
    EndpointProbes::Probe* const probe =
        probes.Next(more || last_resort != nullptr ? move_on_at : EndpointProbes::WallTime::max());
    if (probe == nullptr && !more) break;
    if (probe == nullptr) continue;
    const absl::Status why = probe->status.ok()
                                 ? CheckNodeIsSupported(probe->reply.topology(), probe->endpoint)
                                 : NotReached(probe->endpoint, probe->credentials, probe->status);
    if (why.ok()) {
      auto stubs = std::make_unique<Stubs>(Stubs{probe->channel, v1::Kv::NewStub(probe->channel),
                                                 v1::Admin::NewStub(probe->channel), deadline,
                                                 std::move(probe->reply), probe->endpoint});
      const v1::Topology& topology = stubs->reached.topology();
      // A stale endpoint may lead to another cluster, whose keyspaces are not meant.
      const uint64_t cluster = last_resort == nullptr ? 0 : last_resort->reached.topology().cluster_id();
      if (cluster != 0 && cluster != topology.cluster_id()) continue;
      if (prefer == Prefer::kFirst || SeesMostMembers(topology)) return stubs;
      if (last_resort == nullptr) last_resort = std::move(stubs);
      continue;
    }
    if (WeightOf(why) >= WeightOf(failure)) failure = why;
  }
  if (last_resort != nullptr) return last_resort;
  return AsUnreached(failure);
}

}  // namespace sdk_v1
}  // namespace gyre
