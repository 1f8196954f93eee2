// Calls beside a node that has just begun to hang, and that the others still take for up.
#include "tests/sim/sdk/any_client.h"

namespace gyre::sim {
namespace {

class HungNode {
 public:
  explicit HungNode(CalmCluster& cluster) : cluster_(cluster) {}

  void Play() {
    if (random_.Chance(0.5)) HaveOutages();
    // A node takes part in short rounds only after some ordinary ones.
    for (int round = 0; round < 8; ++round) {
      for (size_t node = 0; node < cluster_.size(); ++node)
        cluster_.Ask(node, LinearizablePut("warm-" + std::to_string(node) + "-" + std::to_string(round)));
    }
    cluster_.node(hung_).PauseUntil(world_.now() + Seconds(5) + DrawUpToAnHour(random_));
    // These all begin at once, before any node has noticed the hang.
    for (int i = 0; i < 10; ++i) {
      const std::string key = "job-" + std::to_string(i);
      for (const size_t node : {Healthy(1), Healthy(2)})
        Send("the contested put of " + key, node, LinearizablePut(key));
      const char* const keyspace = kAnyClientKeyspaces[random_.Below(2)];
      Send("the get of " + key, Healthy(1 + random_.Below(2)), GetCall{.keyspace = keyspace, .key = key});
    }
    Send("a scan", Healthy(1), ScanCall{.keyspace = "default", .limit = 1});
    for (int i = 0; i < 4; ++i) WriteThroughHungNode("token-" + std::to_string(i));
    if (!cluster_.RunUntil([&] { return unanswered_ == 0; }, Seconds(2)) && world_.ok())
      world_.Violated(std::to_string(unanswered_) +
                      " calls through healthy nodes still wait after two seconds");
  }

 private:
  size_t Healthy(size_t number) const { return (hung_ + number) % cluster_.size(); }

  // Afterwards these nodes expect hints.
  void HaveOutages() {
    for (size_t number = 1; number < cluster_.size(); ++number) {
      cluster_.node(Healthy(number)).PauseUntil(world_.now() + Seconds(3));
      cluster_.Run(Millis(3500));
    }
  }

  // As a plain gRPC client sends it, with or without what a retry needs.
  PutCall LinearizablePut(const std::string& key) {
    PutCall put = {.keyspace = "locks", .key = key, .value = "taken"};
    if (random_.Chance(0.3)) return put;
    put.write_id = {random_.Next(), random_.Next()};
    put.stamp_ms = static_cast<uint64_t>(world_.wall_ms());
    return put;
  }

  void Send(const std::string& name, size_t node, Call call) {
    const Duration timeout = DrawUpToAnHour(random_);
    ++unanswered_;
    const auto done = [this, name, timeout, begun = world_.now()](const CallResult& result) {
      --unanswered_;
      ExpectPrompt(world_, name, timeout, result.status, world_.now() - begun);
    };
    cluster_.Send(node, std::move(call), done, timeout);
  }

  void WriteThroughHungNode(const std::string& key) {
    SdkClient::Settings settings = DrawClient(cluster_, key);
    settings.preferred = hung_;
    SdkClient client(cluster_, settings);
    const SdkClient::Outcome outcome =
        random_.Chance(0.5) ? client.Put("secret", std::nullopt) : client.Delete(std::nullopt);
    ExpectPrompt(world_,
                 "the write of " + settings.keyspace + "/" + key + " by a client whose clock is off by " +
                     std::to_string(WholeMillis(settings.clock_error)) + " ms,",
                 settings.timeout, outcome.status, outcome.took);
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  Random& random_ = world_.random();
  const size_t hung_ = cluster_.AnyNode();
  int unanswered_ = 0;
};

}  // namespace

void PlayHungNode(CalmCluster& cluster) { HungNode(cluster).Play(); }

}  // namespace gyre::sim
