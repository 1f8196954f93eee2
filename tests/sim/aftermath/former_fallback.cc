// Both replicas of some keys die, and fallbacks acknowledge `milk`. An operator removes the dead nodes, so
// that the fallbacks become replicas. Meanwhile a writer that has not seen `milk` puts `tea`. `milk` is on
// living disks all the time, and must be a sibling in the end.
#include <algorithm>

#include "tests/sim/aftermath/aftermath.h"

namespace gyre::sim {
namespace {

class FallbackRace {
 public:
  explicit FallbackRace(CalmCluster& cluster) : cluster_(cluster) {}

  void Play() {
    // Without the keyspaces that would lose keys or their majority.
    Change(LayoutChange::Drop{"locks"});
    Change(LayoutChange::Drop{"single"});
    Change(LayoutChange::Create{{.name = kKeyspace, .n = 2}});
    cluster_.Run(Seconds(1));
    if (!world_.ok()) return;
    ChooseKeys();
    for (const NodeId node : dead_) cluster_.Kill(node.value - 1);
    cluster_.Run(Seconds(4));
    for (Cart& cart : carts_) cart.has_milk = cluster_.Ask(AnySurvivor(), PutOf(cart, "milk")).status.ok();

    DelayHints();
    RemoveDeadNodes();
    for (const Cart& cart : carts_) {
      world_.In(random_.Skewed(Millis(1), kRace), [this, &cart] {
        cluster_.Send(AnySurvivor(), PutOf(cart, "tea"), [](const CallResult&) {});
      });
    }
    cluster_.Run(kRace + Seconds(3));
    cluster_.loses = nullptr;
    if (!cluster_.RunUntil([this] { return HasSettled(); }, Seconds(120)))
      return world_.Violated("the hints or the rebalance have not ended after the removal of two nodes");
    for (const Cart& cart : carts_) Judge(cart);
  }

 private:
  static constexpr char kKeyspace[] = "pairs";
  static constexpr size_t kCarts = 60;
  static constexpr Duration kRace = Seconds(3);

  struct Cart {
    std::string key;
    std::string context;    // from before both puts
    bool has_milk = false;  // That put was acknowledged.
  };

  static PutCall PutOf(const Cart& cart, const std::string& value) {
    return {.keyspace = kKeyspace, .key = cart.key, .value = value, .context = cart.context};
  }

  bool Survives(size_t node) const { return std::ranges::count(dead_, NodeId{node + 1}) == 0; }
  size_t AnySurvivor() {
    size_t node = cluster_.AnyNode();
    while (!Survives(node)) node = (node + 1) % cluster_.size();
    return node;
  }

  void Change(LayoutChange::What what) {
    if (const absl::Status status = cluster_.Change(AnySurvivor(), std::move(what)); !status.ok())
      world_.Violated("a change of the layout fails: " + status.ToString());
  }

  // The replicas of the first key will die. All other keys have the same ones.
  void ChooseKeys() {
    const std::shared_ptr<const View> view = cluster_.control(0).layouts().view;
    for (uint64_t number = random_.Below(1'000'000); carts_.size() < kCarts; ++number) {
      const std::string key = std::to_string(number);
      const ReplicaSet replicas = ReplicaSet::Of(*view, *view->Keyspace(kKeyspace), TokenOf(key));
      if (dead_.empty()) dead_.assign(replicas.ids().begin(), replicas.ids().end());
      if (!std::ranges::is_permutation(dead_, replicas.ids())) continue;
      carts_.push_back({key, GetFromAll(cluster_, kKeyspace, key).context});
    }
    std::ranges::sort(dead_);
  }

  // As if the hints stood behind many others.
  void DelayHints() {
    cluster_.loses = [this, until = world_.now() + random_.Between({}, kRace)](size_t, size_t,
                                                                               const Message& message) {
      return world_.now() < until && KindOf(message.op) == OpKind::kHandoff;
    };
  }

  void RemoveDeadNodes() {
    const std::shared_ptr<const View> base = cluster_.control(AnySurvivor()).layouts().view;
    MemberChanges changes;
    changes.remove = changes.lost = dead_;
    Change(LayoutChange::Members{changes, base->digest, 0, base->layout.epoch});
  }

  bool HasSettled() const {
    for (size_t node = 0; node < cluster_.size(); ++node) {
      if (!Survives(node)) continue;
      if (cluster_.core(node).layouts().moving() || !cluster_.core(node).replica().holds_no_hints())
        return false;
    }
    return true;
  }

  void Judge(const Cart& cart) {
    const CallResult got = cluster_.Ask(
        AnySurvivor(), GetCall{.keyspace = kKeyspace, .key = cart.key, .r = {{ReplicaCount::How::kAll}}});
    if (!got.status.ok()) return world_.Violated("a get of " + cart.key + " fails: " + got.status.ToString());
    const std::vector<ReadValue>& values = std::get<GetResult>(got.result).values;
    if (!cart.has_milk) return;
    if (std::ranges::count(values, "milk", &ReadValue::value) == 0)
      world_.Violated("key " + cart.key + " has lost a value that fallbacks had acknowledged");
    if (values.size() > 1) world_.Add(Count::kFallbackSiblings);
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  Random& random_ = world_.random();
  std::vector<NodeId> dead_;
  std::vector<Cart> carts_;
};

}  // namespace

void PlayFormerFallback(CalmCluster& cluster) { FallbackRace(cluster).Play(); }

}  // namespace gyre::sim
