// The control loop of a simulated node.
#include "tests/sim/world/control.h"

#include <cassert>
#include <utility>

#include "server/core/membership/base/codec.h"
#include "server/lane/control_thread.h"
#include "storage/format/meta_codec.h"

namespace gyre::sim {
namespace {

constexpr Duration kPersistAgain = Millis(200);

}  // namespace

void SimControl::Form(SimNode& node, const Layout& first) {
  const EngineWrite facts[] = {
      {Table::kMeta, MembershipKey("layout"), std::make_shared<const std::string>(EncodeLayout(first))},
      {Table::kMeta, StrictDefault::Key(), std::make_shared<const std::string>(EncodeRound(1))}};
  const absl::Status formed = node.engine().Apply(facts, Durability::kDisk, "");
  assert(formed.ok());
  (void)formed;
  node.SetClusterId(first.cluster_id);
}

bool SimControl::Start(const std::vector<std::string>& seeds) {
  assert(!running());
  ++life_;
  absl::StatusOr<std::map<std::string, std::string>> persisted = ControlThread::Load(node_.engine());
  assert(persisted.ok());
  Membership::Config config;
  config.self = {.id = node_.id(),
                 .address = "client-" + AddressOf(node_),
                 .peer_address = AddressOf(node_),
                 .zone = "",
                 .generation = static_cast<uint64_t>(world_.now().time_since_epoch().count())};
  config.self.machine = machine_;
  config.self.region = node_.region();
  config.seeds = seeds;
  config.bootstrap_expect = 1000;  // no cluster forms by itself
  config.random_seed = world_.random().Next();
  config.store = node_.stores_lost();
  config.cluster_id = node_.cluster_id();
  config.filling = node_.DurablyFills();
  config.restarted = !persisted->empty();
  absl::Status status;
  membership_.emplace(std::move(config), *persisted, &status);
  assert(status.ok());
  if (!membership_->removed().empty()) {
    membership_.reset();
    return false;
  }
  node_.Start(membership_->layouts());
  WakeAt(world_.now());
  return true;
}

void SimControl::Stop() {
  ++life_;
  membership_.reset();
  inbox_.clear();
  out_ = {};
  blocked_ = false;
  notice_ = {};
  obstacle_ = {};
  damage_accepted_ = false;
  rebuilds_next_ = false;
  wake_.reset();
  for (auto& [ticket, done] : std::exchange(waiting_, {})) done(absl::UnknownError("the node crashed"));
}

void SimControl::Receive(control::Message message) {
  if (!running()) return;
  inbox_.push_back([this, message = std::move(message)](Now now, MembershipOutbox& out) {
    membership_->Step(now, message, out);
  });
  WakeAt(world_.now());
}

void SimControl::WantLayout(NodeId from) {
  if (!running()) return;
  inbox_.push_back([this, from](Now now, MembershipOutbox& out) { membership_->WantLayout(now, from, out); });
  WakeAt(world_.now());
}

void SimControl::Change(LayoutChange::What what, Duration timeout, Done done) {
  if (!running()) return done(absl::UnavailableError("connection refused"));
  const uint64_t ticket = next_ticket_++;
  waiting_[ticket] = std::move(done);
  inbox_.push_back([this, ticket, timeout, what = std::move(what)](Now now, MembershipOutbox& out) {
    // A real node always waits so. Here that matters only where a layout is slower than a node's start.
    const bool until_known = world_.regions() && std::holds_alternative<LayoutChange::GiveUp>(what);
    membership_->Change(now, {ticket, now.steady + timeout, what, until_known}, out);
  });
  WakeAt(world_.now());
}

void SimControl::WakeAt(Instant when) {
  if (wake_ && *wake_ <= when) return;
  wake_ = when;
  world_.At(when, [this, when, life = life_] {
    if (life == life_ && wake_ == when) Turn();
  });
}

NodeFactsValue SimControl::Facts() const {
  const Node& core = node_.lane().node();
  NodeFactsValue facts = {.filling = core.replica().refilling(),
                          .abstains = core.voter_recovery().abstains(),
                          .closed = core.voter_recovery().closed(),
                          .version = version_};
  if (node_.Steady() >= membership_->next_deadline()) facts.rows = rows_;  // only a round tells them
  facts.rebuild_obstacle = obstacle_.why;
  facts.rebuild_awaits_consent = obstacle_.awaits_consent;
  facts.rebuilds_next = rebuilds_next_;
  facts.awaited_rebuilds = core.awaited_rebuilds();
  return facts;
}

// As StoreWatch does it.
void SimControl::WatchStore() {
  watch_at_ = world_.now() + Millis(500);
  const ClusterStatistics statistics = host_.StatisticsAt(node_);
  obstacle_ = ClusterObstacleToRebuild(node_.id(), layouts(), statistics,
                                       node_.lane().node().steps().hands_over, damage_accepted_);
  if (obstacle_.ends_consent()) damage_accepted_ = false;
  rebuilds_next_ = obstacle_.empty();
  if (!obstacle_.empty()) world_.Trace(node_.name(), [&] { return "does not rebuild: " + obstacle_.why; });
  if (!notice_.HasRunOut(node_.Steady(), rebuilds_next_, layouts())) return;
  host_.Rebuilds(node_, std::ranges::any_of(statistics, [&](const auto& each) {
                   return IsAmong(each.second.awaited_rebuilds, node_.id());
                 }));
}

void SimControl::Turn() {
  wake_.reset();
  if (node_.paused()) return WakeAt(node_.paused_until());
  if (blocked_ && !Persist()) return WakeAt(world_.now() + kPersistAgain);
  if (world_.recoveries() && node_.rotten() && world_.now() >= watch_at_) WatchStore();
  const auto each = [&](const auto& step) {
    membership_->SetLaneSteps(node_.lane().node().steps());
    membership_->SetFacts(Facts());
    step(node_.Time(), out_);
    return Persist();
  };
  while (!inbox_.empty()) {
    const auto step = std::move(inbox_.front());
    inbox_.pop_front();
    if (!each(step)) return WakeAt(world_.now() + kPersistAgain);
    if (!running()) return;
  }
  if (!each([&](Now now, MembershipOutbox& out) { membership_->Tick(now, out); })) {
    return WakeAt(world_.now() + kPersistAgain);
  }
  if (!running()) return;
  const Duration next = membership_->next_deadline() - node_.Steady();
  WakeAt(world_.now() + std::max(next, Millis(1)));
}

// A decision that is not durable is not told. False: it could not be made so.
bool SimControl::Persist() {
  if (!out_.persists.empty()) {
    std::vector<EngineWrite> writes;
    for (const auto& persist : out_.persists) {
      writes.push_back({Table::kMeta, persist.key, std::make_shared<const std::string>(persist.value)});
    }
    blocked_ = !node_.store().Commit({}, writes, Durability::kDisk).ok();
    if (blocked_) return false;
  }
  MembershipOutbox out = std::exchange(out_, {});
  Carry(out);
  return true;
}

void SimControl::Carry(MembershipOutbox& out) {
  for (const std::string& sentence : out.log) world_.Trace(node_.name(), [&] { return sentence; });
  for (const std::string& sentence : out.warnings) world_.Trace(node_.name(), [&] { return sentence; });
  if (out.new_layouts) {
    node_.SetClusterId(out.new_layouts->view->layout.cluster_id);
    node_.Push(NewLayouts{*out.new_layouts});
  }
  if (!out.older_copy.empty()) {
    world_.Trace(node_.name(), [&] { return "is an older copy: " + out.older_copy; });
    host_.OlderCopy(node_);
  }
  for (auto& send : out.sends) host_.Told(node_, send.to_address, std::move(send.message));
  for (const auto& answer : out.answers) {
    const auto waiting = waiting_.find(answer.ticket);
    if (waiting == waiting_.end()) continue;
    const Done done = std::move(waiting->second);
    waiting_.erase(waiting);
    done(answer.status);
  }
  if (!out.removed.empty()) {
    host_.Removed(node_);
  } else if (membership_->may_be_stopped()) {
    host_.MayBeStopped(node_);
  }
}

}  // namespace gyre::sim
