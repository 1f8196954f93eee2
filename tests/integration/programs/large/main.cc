// Answers the console as a node among 1,000 with 100 keyspaces would: gyred's own code on a made-up state.
//
// Usage: large_cluster PORT PORT_OF_THE_OTHERS HTTP_PORT. Three nodes of one zone are down.
#include <cmath>
#include <cstdio>
#include <grpcpp/grpcpp.h>
#include <string>

#include "client/console/console.h"
#include "proto/kv.grpc.pb.h"
#include "server/lane/lane_thread.h"
#include "server/observe/call_meter.h"
#include "server/observe/recorder.h"
#include "server/rpc/admin/cluster_status.h"

namespace gyre {
namespace {

constexpr uint64_t kNodes = 1000;
constexpr uint32_t kKeyspaces = 100;

class LargeCluster : public v1::Admin::Service {
 public:
  explicit LargeCluster(const std::string& port_of_others) {
    Layout layout = {.cluster_id = 7, .epoch = 1};
    NodeFactsValue facts = {
        .keys = 30'000'000, .bytes = uint64_t{9} << 30, .layout_epoch = 1, .version = "0.2.0"};
    for (uint32_t id = 1; id <= kKeyspaces; ++id) {
      layout.keyspaces.push_back({.id = id, .name = id == 1 ? "default" : "tenant-" + std::to_string(id)});
      facts.rows[id] = {.rows = 300'000, .bytes = 90'000'000};
    }
    layout.keyspaces.back().name = "<b>x</b>";  // which no real node would let pass
    ClusterState::Known known;
    for (uint64_t id = 1; id <= kNodes; ++id) {
      Member& member =
          layout.members.emplace_back(Member{.id = NodeId{id}, .zone = "zone-" + std::to_string(id % 5)});
      for (uint64_t i = 0; i < 128; ++i) member.tokens.push_back(TokenOf(std::to_string(id << 8 | i)));
      std::ranges::sort(member.tokens);
      const std::string address =
          "127.0." + std::to_string(id / 250) + "." + std::to_string(1 + id % 250) + ":" + port_of_others;
      known[member.id] = {.id = member.id, .address = address, .peer_address = address, .facts = facts};
    }
    state_.SetLayouts({.view = *MakeView(std::move(layout))});
    state_.SetKnown(std::move(known));
    LiveAnHour();
  }

  grpc::Status ClusterStatus(grpc::ServerContext*, const v1::ClusterStatusRequest* request,
                             v1::ClusterStatusReply* reply) override {
    const auto liveness = [](NodeId node) {
      return Liveness{node.value % 300 == 0 ? Liveness::State::kDown : Liveness::State::kUp, Seconds(1800)};
    };
    FillClusterStatus({NodeId{1}, clock_, state_, lane_, liveness}, *reply, request->brief());
    return grpc::Status::OK;
  }

  grpc::Status NodeStats(grpc::ServerContext*, const v1::NodeStatsRequest* request,
                         v1::NodeStatsReply* reply) override {
    for (const auto& [name, value] : metrics_.Values()) (*reply->mutable_counters())[name] = value;
    recorder_.Tell(*request, clock_.Read(), *reply);
    return grpc::Status::OK;
  }

  std::shared_ptr<const ClusterState::Known> known() const { return state_.known(); }

 private:
  // With some bad minutes in its middle.
  void LiveAnHour() {
    metrics_.AddGauge("gyre_disk_free_bytes", "").Set(int64_t{200} << 30);
    const Now end = clock_.Read();
    for (int64_t ago = 3600; ago >= 0; ago -= 10) {
      const Now now = {end.steady - Seconds(ago), end.wall_ms - static_cast<uint64_t>(ago) * 1000};
      const bool bad = ago <= 1800 && ago > 1600;
      std::vector<Outbox::Reply> replies(
          static_cast<size_t>(300 + 80 * std::sin(static_cast<double>(ago) / 300)));
      for (uint32_t i = 0; i < replies.size(); ++i) {
        replies[i] = {.result = {bad && i % 10 == 0 ? absl::UnavailableError("") : absl::OkStatus()},
                      .operation = i % 4 == 0 ? Operation::kPut : Operation::kGet,
                      .arrived = now.steady - Duration(int64_t{i} * i / (bad ? 2 : 20)),
                      .keyspace = 1 + i % kKeyspaces};
      }
      meter_.Note(replies, now.steady);
      recorder_.Look(metrics_, now);
    }
  }

  MachineClock clock_;
  ClusterState state_;
  LaneStats lane_;
  Metrics metrics_;
  CallMeter meter_{metrics_, state_};
  Recorder recorder_;
};

}  // namespace
}  // namespace gyre

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  const std::string port = argv[1];
  gyre::LargeCluster cluster(argv[2]);
  grpc::ServerBuilder builder;
  builder.RegisterService(&cluster).AddListeningPort("127.0.0.1:" + port, grpc::InsecureServerCredentials());
  for (const auto& [id, node] : *cluster.known()) {
    if (port == argv[2]) builder.AddListeningPort(node.address, grpc::InsecureServerCredentials());
  }
  struct : gyre::v1::Kv::Service {  // `gyre` looks by this whether a node is there
    grpc::Status Topology(grpc::ServerContext*, const gyre::v1::TopologyRequest*,
                          gyre::v1::TopologyReply*) override {
      return grpc::Status::OK;
    }
  } kv;
  const auto server = builder.RegisterService(&kv).BuildAndStart();
  const auto console = gyre::Console::Make({.endpoints = {"127.0.0.1:" + port}});
  const auto http = gyre::HttpListener::Start(
      "127.0.0.1", static_cast<uint16_t>(std::stoi(argv[3])),
      [&](const gyre::HttpRequest& request) { return console->Serve(request); },
      [](const std::string& sentence) { std::fprintf(stderr, "%s\n", sentence.c_str()); });
  if (server == nullptr || !http.ok()) return 1;
  std::puts("serving");
  std::fflush(stdout);
  server->Wait();
}
