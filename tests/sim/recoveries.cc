// Rounds of troubles, each with the calm after it.
#include "tests/sim/recoveries.h"

#include <algorithm>

#include "tests/sim/any_command.h"
#include "tests/sim/operator.h"
#include "tests/sim/regions/local_calls.h"
#include "tests/sim/resting_keys.h"
#include "tests/sim/troubles.h"
#include "tests/sim/watch/watchers.h"

namespace gyre::sim {
namespace {

class Recoveries {
 public:
  Recoveries(World& world, const Options& options)
      : world_(world), cluster_(world, options.nodes, options.without) {}

  // The death of newcomers does harm only if they were all replicas of a range. That is rare, so it may get
  // a further round. So may changes of keyspaces during a rebalance.
  void Play(bool newcomers_die_last, bool keyspaces_change_last) {
    constexpr int kRounds = 3;
    cluster_.Heal();
    Wait(Seconds(2));
    keys_.PutNew(200);
    Wait(Seconds(1));
    keys_.PutAgain(40);
    Wait(Seconds(1));
    Judge();
    if (world_.regions()) {
      Round(DrawTroublesOfRegions);
      Round(DrawTroubles);
      Round(DrawTroublesOfRegions);
      return JudgeLocalCalls(world_, cluster_);
    }
    for (int round = 0; round < kRounds; ++round) Round(DrawTroubles);
    if (newcomers_die_last) Round(DrawDeathOfNewcomers);
    if (keyspaces_change_last) Round(DrawKeyspacesInRebalance);
    // Changed keyspaces may ask for more answers than a small cluster can give.
    if (!keyspaces_change_last) Round(DrawShrinkingBelowN);
  }

 private:
  using Loss = Cluster::Loss;
  using Change = AnyCommand::Change;
  using Draw = std::vector<Trouble> (*)(Random&);

  void Wait(Duration time) { world_.RunUntil(world_.now() + time); }

  void Round(Draw draw) {
    if (!world_.ok()) return;
    cluster_.CopyDisks();
    DeleteAndRest();
    Troubles(draw);
    if (world_.ok()) Calm();
    if (world_.ok()) Judge();
  }

  void Troubles(Draw draw) {
    Random& random = world_.random();
    cluster_.BeginTroubles();
    if (random.Chance(0.05)) cluster_.RunOldVersion(*cluster_.Members().front());
    cluster_.ledger().Expect(Ledger::Reads::kOldValues);
    veterans_ = cluster_.Members();
    for (const Trouble trouble : draw(random)) {
      if (!world_.ok()) return;
      world_.Trace("trouble", [&] { return kTroubleNames[static_cast<size_t>(trouble)]; });
      Cause(trouble);
      keys_.PutNew(3);
      keys_.DeleteSome(2);
      keys_.GetSome(5);
      Wait(random.Skewed(Duration(0), Seconds(6)));
    }
  }

  void Cause(Trouble trouble) {
    switch (trouble) {
      case Trouble::kStopMember:
        return StopMember();
      case Trouble::kStopNewcomers:
        return EndNewcomers(/*for_good=*/false);
      case Trouble::kStartMembers:
        return Start(veterans_);
      case Trouble::kStartAll:
        return Start(cluster_.Living());
      case Trouble::kKillMember:
        return Inflict(Loss::kDeath);
      case Trouble::kKillNewcomers:
        return EndNewcomers(/*for_good=*/true);
      case Trouble::kLoseDisk:
        return Inflict(Loss::kStore);
      case Trouble::kOlderCopy:
        return Inflict(Loss::kOlderCopy);
      case Trouble::kSilentLoss:
        return LoseSilently();
      case Trouble::kRot:
        return Rot();
      case Trouble::kOneWayCut:
        return CutOneWay();
      case Trouble::kAnyRebalance:
        return command_.RebalanceAnyhow();
      case Trouble::kAdd:
        return command_.Rebalance(Change::kAdd);
      case Trouble::kReplaceOne:
        return command_.Rebalance(Change::kReplaceOne);
      case Trouble::kReplaceRunning:
        return command_.Rebalance(Change::kReplaceRunning);
      case Trouble::kRemoveGivenUp:
        return command_.Rebalance(Change::kRemoveGivenUp);
      case Trouble::kPauseMoves:
        return command_.PauseMoves(true);
      case Trouble::kFinishMoves:
        return FinishMoves();
      case Trouble::kAbort:
        return command_.Abort();
      case Trouble::kGiveUp:
        Wait(kSuspected);
        return command_.GiveUp();
      case Trouble::kTakeOver:
        return command_.TakeOver();
      case Trouble::kKeyspace:
        return command_.CreateOrDropKeyspace();
      case Trouble::kFollowAdvice:
        return FollowAdvice();
      case Trouble::kPuts:
        keys_.PutNew(30);
        return keys_.PutAgain(40);
      case Trouble::kGets:
        return keys_.GetSome(100);
      case Trouble::kDeleteAndRest:
        return DeleteAndRest();
      case Trouble::kCreateKeyspace:
        if (const std::optional<std::string> name = command_.CreateKeyspace()) keys_.Use(*name);
        return;
      case Trouble::kSetKeyspace:
        return command_.SetKeyspace();
      case Trouble::kDropKeyspace:
        return command_.DropKeyspace(keys_.Abandon());
      case Trouble::kResumeMoves:
        return command_.PauseMoves(false);
      case Trouble::kRaiseN:
        return RaiseN();
      case Trouble::kShrink:
        return Shrink(std::nullopt);
      case Trouble::kShrinkOntoEmpty:
        return Shrink(Loss::kStore);
      case Trouble::kShrinkOntoCopy:
        return Shrink(Loss::kOlderCopy);
      case Trouble::kStayerLosesDisk:
        return StayerLosesDisk();
      case Trouble::kCutOffRegion:
        join_regions_ = cluster_.CutOffRegion();
        return;
      case Trouble::kJoinRegions:
        return join_regions_();
      case Trouble::kKillRegion:
        cluster_.KillRegion();
        return;
      case Trouble::kRegroup:
        return command_.Rebalance(Change::kReplicas);
    }
  }

  void StopMember() {
    const std::vector<SimNode*> victims = cluster_.Victims();
    if (!victims.empty()) cluster_.Halt(*victims.front());
    Wait(Millis(500));
  }

  void Start(const std::vector<SimNode*>& nodes) {
    for (SimNode* node : nodes) cluster_.Resume(*node);
  }

  // If a newcomer has not fetched its rows, the old placement still holds, and all of them may go.
  void EndNewcomers(bool for_good) {
    const auto is_veteran = [&](SimNode* node) { return std::ranges::count(veterans_, node) > 0; };
    std::vector<SimNode*> victims = cluster_.Members();
    std::erase_if(victims, [&](SimNode* node) { return is_veteran(node) || !node->alive(); });
    const bool early = command_.paused() && std::ranges::all_of(victims, [&](SimNode* node) {
                         const Node& core = node->lane().node();
                         return core.layouts().Joins(node->id()) && !core.rebalance().synced();
                       });
    if (!early) {
      victims = cluster_.Victims();
      std::erase_if(victims, is_veteran);
    }
    for (SimNode* node : victims) for_good ? cluster_.Inflict(Loss::kDeath, *node) : cluster_.Halt(*node);
  }

  // A node that is stopped comes first.
  void Inflict(Loss loss) {
    std::vector<SimNode*> victims = cluster_.Victims();
    if (world_.random().Chance(0.7))
      std::ranges::stable_partition(victims, [](const SimNode* node) { return !node->alive(); });
    if (!victims.empty()) cluster_.Inflict(loss, *victims.front());
  }

  // The worst moment is a power cut while the node's cut is ahead of the others.
  void LoseSilently() {
    SimNode* node = cluster_.AnyRunningMember();
    const auto one_is_ahead = [&] {
      std::vector<SimNode*> members = cluster_.Members();
      std::erase_if(members, [&](SimNode* each) { return !each->alive() || cluster_.IsGone(each->id()); });
      if (members.empty()) return false;
      const auto cut_of = [](const SimNode* each) { return each->lane().node().replica().cuts().cut; };
      const auto [behind, ahead] = std::ranges::minmax(members, {}, cut_of);
      node = ahead;
      return cut_of(ahead) > cut_of(behind);
    };
    const bool power_cut = world_.random().Chance(0.6) && world_.Await(one_is_ahead, Seconds(12), Millis(5));
    if (node == nullptr || node->rotten()) return;
    for (SimNode* each : power_cut ? cluster_.Living() : std::vector<SimNode*>()) cluster_.Halt(*each);
    cluster_.LoseRowsSilently(*node);
    if (power_cut) Start(cluster_.Living());
    Wait(Millis(150));  // until it takes calls
  }

  void Rot() {
    SimNode* const node = cluster_.AnyRunningMember();
    if (node == nullptr) return;
    cluster_.RotBlock(*node);
  }

  void CutOneWay() {
    SimNode* const from = cluster_.AnyRunningMember();
    SimNode* const to = cluster_.AnyRunningMember();
    if (from == to) return;
    cluster_.CutOneWay(*from, *to);
    const uint64_t lives = from->life() + to->life();
    Wait(kSuspected);
    if (!from->alive() || !to->alive() || from->life() + to->life() != lives) return;
    const Layouts& layouts = cluster_.Control(*from).layouts();
    if (!layouts.HasMember(to->id()) || layouts.GaveUp(to->id())) return;
    if (PlanGiveUp(layouts, {to->id()}, cluster_.StatisticsAt(*from)).ok())
      world_.Violated(from->name() + " would give up " + to->name() + ", whose heartbeats it hears");
  }

  // Afterwards every member holds every key, so the members that stay in a smaller cluster gain no range.
  void RaiseN() {
    keys_.Abandon(kRegisters);
    command_.DropKeyspace(kRegisters);
    command_.RaiseN();
    world_.Await([&] { return cluster_.Unsettled().empty(); }, Seconds(20), Millis(500));
  }

  // To one or two members. The plan is given while the first of them recovers from `loss`.
  void Shrink(std::optional<Loss> loss) {
    stayers_ = cluster_.Victims();
    std::erase_if(stayers_, [](const SimNode* node) { return !node->alive(); });
    if (stayers_.empty()) return;
    stayers_.resize(std::min<size_t>(stayers_.size(), world_.random().Chance(0.7) ? 1 : 2));
    if (loss) {
      command_.LimitMoves(1000);  // So few keys would be refilled at once.
      cluster_.Inflict(*loss, *stayers_.front());
    }
    for (int tries = 0; tries < 10 && !command_.ShrinkTo(stayers_); ++tries) Wait(Millis(500));
    // Reads could be wrong only from their switch until the others have handed over.
    for (int i = 0; i < 20; ++i) {
      keys_.GetSome(5);
      Wait(Millis(300));
    }
    command_.LimitMoves(MoveControl{}.bytes_per_second);
  }

  // Only while the others still hold the layout and all rows.
  void StayerLosesDisk() {
    if (stayers_.empty() || !stayers_.front()->alive()) return;
    if (!stayers_.front()->lane().node().rebalance().synced())
      cluster_.Inflict(Loss::kStore, *stayers_.front());
  }

  void FinishMoves() {
    command_.PauseMoves(false);
    world_.Await([&] { return cluster_.CompleteView().digest == cluster_.view().digest; }, Seconds(15),
                 Millis(100));
  }

  void FollowAdvice() {
    const Instant end = world_.now() + world_.random().Between(kSuspected, Seconds(15));
    person_.Watch(end);
    world_.RunUntil(end);
  }

  // Until all that is written by now lies below the cut of all, and is collected. False if that takes longer.
  bool AwaitCut(Duration patience) {
    const Timestamp now = Timestamp::FromMillis(static_cast<uint64_t>(world_.wall_ms()));
    const auto passed = [&](const SimNode* node) {
      return node->alive() && node->lane().node().replica().cuts().gc_watermark > now;
    };
    const bool reached =
        world_.Await([&] { return std::ranges::all_of(cluster_.Members(), passed); }, patience, Millis(500));
    Wait(Millis(500));
    return reached;
  }

  void DeleteAndRest() {
    keys_.DeleteSome(25);
    keys_.PutAgain(15);
    Wait(Seconds(1));
    AwaitCut(Seconds(40));
  }

  // From here on the operator does only what the status advises.
  void Calm() {
    cluster_.Heal();
    Wait(kSuspected);
    const auto settles = [&] {
      command_.PauseMoves(false);
      person_.Look();
      return cluster_.Unsettled().empty();
    };
    if (!world_.Await(settles, Seconds(240), Seconds(1)))
      return world_.Violated("the cluster does not recover: " + cluster_.Unsettled());
    if (!AwaitCut(Seconds(120))) return world_.Violated("the stable cut stands still");
    cluster_.CheckCopiesNoticed();
    cluster_.EndTroubles();
  }

  void Judge() {
    for (const std::string& row_key : cluster_.ledger().RowKeys()) {
      RowKeyParts parts;
      ParseRowKey(row_key, parts);
      if (cluster_.view().Keyspace(parts.keyspace) == nullptr)
        continue;  // GetAll knows whether it may be gone
      cluster_.invariants().Converged(
          row_key,
          cluster_.ReplicasOf(cluster_.view().Keyspace(parts.keyspace)->name, std::string(parts.key)));
    }
    watchers_.Judge();
    cluster_.ledger().Expect(Ledger::Reads::kBothRules);
    keys_.GetAll();
    cluster_.ledger().Expect(Ledger::Reads::kOldValues);
  }

  static constexpr Duration kSuspected = Seconds(5);  // a node that is down is taken for that by then

  World& world_;
  Cluster cluster_;
  RestingKeys keys_{world_, cluster_};
  AnyCommand command_{world_, cluster_};
  Operator person_{world_, cluster_};
  Watchers watchers_{world_, cluster_};
  // Of this round.
  std::function<void()> join_regions_;
  std::vector<SimNode*> veterans_;  // the members at its start
  std::vector<SimNode*> stayers_;   // The members that a plan of kShrink keeps.
};

}  // namespace

void PlayRecoveries(World& world, const Options& options) {
  Recoveries(world, options)
      .Play(/*newcomers_die_last=*/options.seed % 3 == 0, /*keyspaces_change_last=*/options.seed % 3 != 0);
}

}  // namespace gyre::sim
