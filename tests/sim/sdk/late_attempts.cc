// Attempts that arrive after their retry and a later write were acknowledged.
#include <algorithm>

#include "tests/sim/sdk/any_client.h"

namespace gyre::sim {
namespace {

class LateAttempts {
 public:
  explicit LateAttempts(CalmCluster& cluster) : cluster_(cluster) {}

  void Play() {
    constexpr int kKeys = 12;
    for (int key = 0; key < kKeys && world_.ok(); ++key)
      WriteKey("held-" + std::to_string(key), Delay::kConnection);
    // Either stops the stable cut for as long as it lasts, and so hides the faults that need a collection.
    if (random_.Chance(0.4)) WriteKey("stuck", random_.Chance(0.5) ? Delay::kPause : Delay::kPeerLinks);
    world_.RunUntil(all_arrived_ + Seconds(15));
    for (const Expected& each : expected_) Check(each);
  }

 private:
  enum class Delay : uint8_t { kConnection, kPause, kPeerLinks };
  struct Expected {
    std::string keyspace;
    std::string key;
    std::vector<std::string> values;
  };

  void WriteKey(const std::string& key, Delay how) {
    const SdkClient::Settings settings = DrawClient(cluster_, key);
    SdkClient::Settings of_other = settings;
    of_other.preferred = (settings.preferred + 1) % cluster_.size();
    of_other.timeout = Seconds(5);
    SdkClient writer(cluster_, settings);
    SdkClient other(cluster_, of_other);
    // If the other client does this, the delayed write is the writer's first call.
    const SdkClient::Outcome first = (random_.Chance(0.3) ? other : writer).Put("first", std::nullopt);
    if (!first.status.ok())
      return ExpectPrompt(world_, "the first put", settings.timeout, first.status, first.took);

    Begin(how, writer, settings.preferred);
    const std::optional<std::string> context = MaybeContext(first);
    const SdkClient::Outcome late =
        random_.Chance(0.7) ? writer.Put("late", context) : writer.Delete(context);
    // A node without its peers still answers pings, and so keeps a call for a third of its timeout.
    if (how != Delay::kPeerLinks)
      ExpectPrompt(world_, "the delayed write of " + settings.keyspace + "/" + key, settings.timeout,
                   late.status, late.took);
    if (!late.status.ok()) return;  // It may still take effect.

    const SdkClient::Outcome read = other.Get();
    if (!read.status.ok()) return ExpectPrompt(world_, "the get", of_other.timeout, read.status, read.took);
    const bool deletes = random_.Chance(0.6);
    const SdkClient::Outcome last =
        deletes ? other.Delete(MaybeContext(read)) : other.Put("last", MaybeContext(read));
    if (!last.status.ok())
      return ExpectPrompt(world_, "the last write", of_other.timeout, last.status, last.took);
    expected_.push_back(
        {settings.keyspace, key, deletes ? std::vector<std::string>() : std::vector<std::string>{"last"}});
    if (late.attempts > 1) world_.Add(Count::kLateAttempts);
  }

  std::optional<std::string> MaybeContext(const SdkClient::Outcome& seen) {
    return random_.Chance(0.6) ? std::optional(seen.context) : std::nullopt;
  }

  void Begin(Delay how, SdkClient& writer, size_t node) {
    const Duration delay = DrawUpToAnHour(random_);
    const Instant end = world_.now() + delay;
    all_arrived_ = std::max(all_arrived_, end);
    switch (how) {
      case Delay::kConnection:
        return writer.HoldConnection(node, delay);
      case Delay::kPause:
        return cluster_.node(node).PauseUntil(end);
      case Delay::kPeerLinks:
        cluster_.delays = [&world = world_, node, end](size_t from, size_t) {
          return from == node ? std::max(end - world.now(), Duration(0)) : Duration(0);
        };
    }
  }

  void Check(const Expected& expected) {
    if (!world_.ok()) return;
    GetCall get = {.keyspace = expected.keyspace, .key = expected.key};
    if (expected.keyspace != "locks") get.r = {ReplicaCount::How::kAll};
    const CallResult read = cluster_.Ask(cluster_.AnyNode(), get);
    if (!read.status.ok()) return world_.Violated("the last get has failed: " + read.status.ToString());
    std::vector<std::string> values;
    for (const ReadValue& each : std::get<GetResult>(read.result).values) values.push_back(each.value);
    if (values == expected.values) return;
    std::string found;
    for (const std::string& value : values) found += " " + value;
    world_.Violated("a late attempt has undone the last write of " + expected.keyspace + "/" + expected.key +
                    ", which now has:" + (found.empty() ? " no value" : found));
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  Random& random_ = world_.random();
  Instant all_arrived_;
  std::vector<Expected> expected_;
};

}  // namespace

void PlayLateAttempts(CalmCluster& cluster) { LateAttempts(cluster).Play(); }

}  // namespace gyre::sim
