// Asks each endpoint for its region, because the address may be a forwarded port that no topology lists.
#include "client/cli/region_endpoints.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <algorithm>
#include <future>
#include <set>

#include "client/sdk/base/credentials.h"
#include "client/sdk/transport/cluster/cluster_map.h"
#include "proto/channel.h"
#include "proto/kv.grpc.pb.h"
#include "ring/regions.h"
#include "ring/shell_word.h"

namespace gyre::cli {
namespace {

absl::StatusOr<v1::Topology> TopologyAtEndpoint(const std::string& endpoint, const Credentials& credentials,
                                                std::chrono::milliseconds timeout) {
  const auto stub =
      v1::Kv::NewStub(ChannelTo(endpoint, credentials.channel, {.receive_bytes_max = 32 << 20}));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::min(timeout, std::chrono::milliseconds(1000)));
  v1::TopologyReply reply;
  const grpc::Status status = stub->Topology(&context, {}, &reply);
  if (!status.ok()) return NotReached(endpoint, credentials, status);
  return reply.topology();
}

std::string HowToAskRegion(const v1::Topology& topology, const std::string& region) {
  constexpr size_t kListedMax = 3;
  std::set<std::string> regions;
  std::vector<std::string> addresses;
  for (const v1::Node& node : NodesOfAllRegions(topology)) {
    if (!node.member()) continue;
    const std::string& name = *regions.emplace(RegionOrDefault(node.region())).first;
    if (name == region && !node.address().empty() && addresses.size() < kListedMax)
      addresses.push_back(node.address());
  }
  if (!addresses.empty()) return "Give --endpoints " + AsShellWord(absl::StrJoin(addresses, ","));
  if (regions.empty() || regions.contains(region)) return "Give --endpoints of that region";
  return "Give --region with one of the cluster's regions: " + absl::StrJoin(regions, ", ");
}

}  // namespace

absl::StatusOr<std::vector<std::string>> EndpointsInRegion(const Session& session) {
  const absl::StatusOr<Credentials> credentials = MakeCredentials(session.tls);
  if (!credentials.ok()) return credentials.status();
  // All are asked at once, because those behind a cut link are silent.
  std::vector<std::future<absl::StatusOr<v1::Topology>>> answers;
  answers.reserve(session.endpoints.size());
  for (const std::string& endpoint : session.endpoints) {
    answers.push_back(std::async(std::launch::async, TopologyAtEndpoint, endpoint, ForOneNode(*credentials),
                                 session.timeout));
  }
  std::vector<std::string> found;
  v1::Topology elsewhere;
  absl::Status failure;
  for (size_t i = 0; i < answers.size(); ++i) {
    absl::StatusOr<v1::Topology> topology = answers[i].get();
    if (!topology.ok()) {
      failure.Update(topology.status());
    } else if (RegionOrDefault(topology->region()) == session.region) {
      found.push_back(session.endpoints[i]);
    } else {
      elsewhere = *std::move(topology);
    }
  }
  if (!found.empty()) return found;
  const std::string advice = HowToAskRegion(elsewhere, session.region);
  if (failure.ok())
    return absl::InvalidArgumentError("no endpoint is in region " + session.region + ". " + advice);
  return absl::Status(failure.code(), absl::StrCat("no endpoint answers from region ", session.region, ": ",
                                                   failure.message(), ". ", advice,
                                                   ". If that region is down, name another with --region"));
}

}  // namespace gyre::cli
