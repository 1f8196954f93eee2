// One disk is full or hung, and then another node restarts, perhaps without its store.
//
// Some values are large, and the impaired node coordinates their deletes just as its disk fails. Every budget
// that only a finished sync releases is then exhausted. Nothing repairs that disk, but the other replicas are
// a majority. So after a bounded time, every call must succeed, and no acknowledged value may be missing.
#include <absl/strings/str_cat.h>
#include <map>
#include <string>
#include <utility>

#include "tests/sim/impaired/impaired.h"

namespace gyre::sim {
namespace {

constexpr Duration kTimeToRecover = Seconds(40);
constexpr int kLargeValues = 36;  // of a megabyte, which is more than the ReplaceGate lets through

class TwoFaults {
 public:
  explicit TwoFaults(CalmCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

  void Play() {
    const bool has_large_values = world_.random().Chance(0.3);
    const std::string large(1'000'000, 'x');
    for (int i = 0; has_large_values && i < kLargeValues; ++i)
      cluster_.Ask(sick_, PutCall{.key = absl::StrCat("large-", i), .value = large});
    PutSome();

    ImpairDisk();
    for (int i = 0; has_large_values && i < kLargeValues; ++i)
      cluster_.Send(sick_, DeleteCall{.key = absl::StrCat("large-", i)}, [](const CallResult&) {});
    cluster_.Run(world_.random().Skewed(Millis(1), Seconds(3)));
    PutSome();

    StrikeAnotherNode();
    cluster_.Run(kTimeToRecover);
    must_succeed_ = true;
    for (const auto& [name, value] : values_) {
      const CallResult result = Ask(GetCall{.keyspace = name.first, .key = name.second});
      const auto* const found = std::get_if<GetResult>(&result.result);
      if (world_.ok() && (found == nullptr || found->values.size() != 1 || found->values[0].value != value))
        world_.Violated(absl::StrCat(story_, ". Then ", name.first, "/", name.second, " is not ", value));
    }
    PutSome();
    if (has_large_values) Ask(PutCall{.keyspace = "locks", .key = "large", .value = large});
  }

 private:
  void ImpairDisk() {
    SimNode& node = cluster_.node(sick_);
    if (world_.random().Chance(0.5)) {
      node.StallDiskUntil(world_.now() + Seconds(3600));
      story_ = node.name() + " has a hung disk";
    } else {
      node.FillDisk(static_cast<StoreHealth::Takes>(world_.random().Below(5)));
      story_ = node.name() + " has a full disk";
    }
  }

  void StrikeAnotherNode() {
    const size_t other = (sick_ + 1 + world_.random().Below(cluster_.size() - 1)) % cluster_.size();
    if (world_.random().Chance(0.7)) {
      cluster_.ReplaceDisk(other);
      story_ += ", and " + cluster_.node(other).name() + " has lost its store";
    } else {
      cluster_.Kill(other);
      cluster_.Run(world_.random().Skewed(Millis(1), Seconds(10)));
      cluster_.Start(other);
      story_ += ", and " + cluster_.node(other).name() + " has restarted";
    }
  }

  // A key whose put has failed may have either value, and is not checked.
  void PutSome() {
    for (int i = 0; i < 60 && world_.ok(); ++i) {
      const std::string keyspace = kImpairedKeyspaces[world_.random().Below(kImpairedKeyspaces.size())];
      const std::string key = std::to_string(world_.random().Below(50));
      const std::string value = std::to_string(world_.now().time_since_epoch().count());
      values_.erase({keyspace, key});
      if (Ask(PutCall{.keyspace = keyspace, .key = key, .value = value}).status.ok())
        values_[{keyspace, key}] = value;
    }
  }

  CallResult Ask(Call call) {
    const size_t node = cluster_.AnyNode();
    CallResult result = cluster_.Ask(node, std::move(call));
    if (!must_succeed_ || !world_.ok()) return result;
    world_.Add(Count::kCallsDue);
    if (!result.status.ok()) {
      world_.Violated(absl::StrCat(story_, ". Then a call through ", cluster_.node(node).name(),
                                   " fails: ", result.status.ToString()));
    }
    return result;
  }

  CalmCluster& cluster_;
  World& world_;
  const size_t sick_ = cluster_.AnyNode();
  std::string story_;
  bool must_succeed_ = false;
  std::map<std::pair<std::string, std::string>, std::string> values_;  // by keyspace and key
};

}  // namespace

void PlayTwoFaults(CalmCluster& cluster) { TwoFaults(cluster).Play(); }

}  // namespace gyre::sim
