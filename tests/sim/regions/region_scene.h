// A calm cluster with regions, 60 ms apart, for tests that direct each step. Nodes are counted from 0.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/format/row_key.h"
#include "tests/sim/regions/region_layout.h"
#include "tests/sim/world/calm_cluster.h"

namespace gyre::sim {

inline KeyspaceSpec Carts(std::string_view copies, bool local_quorums = true) {
  return {.name = "carts",
          .strict = true,
          .regions = ParseCopies(copies).value(),
          .local_quorums = local_quorums};
}

// Its calls are about the key "cart" of the keyspace "carts".
class RegionScene {
 public:
  RegionScene(std::string_view members, const std::vector<KeyspaceSpec>& keyspaces)
      : cluster(RegionLayout(ParseCopies(members).value(), keyspaces)),
        row_key_(MakeRowKey(cluster.control(0).layouts().view->Keyspace("carts")->id, TokenOf("cart").value,
                            "cart")) {
    cluster.sites().SetDelay(Millis(30));
    cluster.Run(Seconds(3));
  }

  absl::Status Put(size_t node, const std::string& value) {
    return cluster.Ask(node, PutCall{"carts", "cart", value}).status;
  }
  absl::Status Delete(size_t node) { return cluster.Ask(node, DeleteCall{"carts", "cart"}).status; }
  // The newest value, "nothing", or "fails".
  std::string Get(size_t node, ReplicaCount::How r = ReplicaCount::How::kQuorum) {
    const CallResult result = cluster.Ask(node, GetCall{"carts", "cart", ReplicaCount{r}});
    if (!result.status.ok()) return "fails";
    const std::vector<ReadValue>& values = std::get<GetResult>(result.result).values;
    return values.empty() ? "nothing" : values.back().value;
  }
  // Whether some get through that node finds nothing, within that time. Gets may fail.
  bool EverMisses(size_t node, Duration time) {
    return cluster.RunUntil([&] { return Get(node) == "nothing"; }, time);
  }
  // The nodes whose disks have a row of the key, also a tombstone.
  std::set<size_t> Holders() {
    std::set<size_t> holders;
    for (size_t node = 0; node < cluster.size(); ++node) {
      if (cluster.node(node).Durable(row_key_) != nullptr) holders.insert(node);
    }
    return holders;
  }

  // Loses each message that would carry the row from these nodes to another. So no hint or anti-entropy
  // covers up a wrong rule, and a get through another node succeeds only if it does without these.
  void Confine(std::set<size_t> nodes) {
    cluster.loses = [this, nodes = std::move(nodes)](size_t from, size_t to, const Message& message) {
      return nodes.contains(from) && !nodes.contains(to) && CarriesRow(message);
    };
  }
  void Release() { cluster.loses = nullptr; }

  absl::Status Apply(const MemberChanges& changes) {
    const View& base = *cluster.control(0).layouts().view;
    return cluster.Change(0, LayoutChange::Members{changes, base.digest, 0, base.layout.epoch});
  }
  [[nodiscard]] bool RebalanceEnds() {
    const bool ended = cluster.RunUntil([&] { return !cluster.control(0).layouts().moving(); }, Seconds(90));
    cluster.Run(Seconds(3));
    return ended;
  }

  CalmCluster cluster;

 private:
  bool CarriesRow(const Message& message) const {
    const auto carries = [&](const auto& body) {
      if constexpr (requires { body.record_bytes(); }) {
        return body.record_bytes() > 0;
      } else if constexpr (requires { body.record; }) {
        return body.record != nullptr;
      } else if constexpr (requires { body.rows.front().record; }) {
        return std::ranges::count(body.rows, row_key_, &Row::row_key) > 0;
      } else {
        return false;
      }
    };
    return std::visit(carries, message.body);
  }

  const std::string row_key_;
};

}  // namespace gyre::sim
