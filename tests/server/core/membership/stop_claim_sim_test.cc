// Random claims among real Memberships, beside crashes, pauses, cut links, wrong clocks and dead claimants.
//
// The judge knows the true state, and does not use ring/stop_rule.h. At each grant, every key of the node's
// groups must have a quorum of replicas that reach each other, and that nobody was allowed to stop. A fault
// counts against that quorum unless it began after the node was asked, which no protocol could foresee.
#include <bit>

#include "tests/server/core/membership/moving_cluster.h"

namespace gyre {
namespace {

class ClaimStorm {
 public:
  struct Totals {
    int granted = 0;
    int beside_another = 0;  // grants while another one held
    int refused = 0;
    int abandoned = 0;
  };

  ClaimStorm(uint64_t seed, Totals& totals)
      : cluster_(0, seed % 4 == 0 ? 3 : static_cast<int>(3 + seed / 4 % 4)), totals_(totals) {
    cluster_.random().seed(seed);
    if (seed % 4 == 0) AddTheWest();
    if (seed % 4 == 1) BeginReplacement();
    if (seed % 4 == 2) KeepFiveCopies();
    cluster_.Run(Seconds(1));
    machines_.resize(static_cast<size_t>(cluster_.size()));
    cluster_.passes = std::bind_front(&ClaimStorm::Passes, this);
  }

  void Play() {
    cluster_.faults() = {.loss = cluster_.Chance(.5) ? .1 : 0,
                         .duplicate = .1,
                         .delay_max = Millis(cluster_.Chance(.3) ? 600 : 30)};
    for (int step = 0; step < 200; ++step) {
      cluster_.wall_error_ms = int64_t{Below(7200) - 3600} * 1000;
      const bool all_at_once = cluster_.Chance(.02);
      for (int i = 0; i < cluster_.size(); ++i) {
        Operate(i);
        if (all_at_once || cluster_.Chance(.08)) Claim(i);
      }
      Disturb();
      Pass(Millis(100));
    }
    // No claim is left behind, and of all that ask at once the first gets its turn.
    cuts_.clear();
    for (int i = 0; i < cluster_.size(); ++i) {
      if (machines_[i].signalled) End(i);
      machines_[i] = {};
    }
    cluster_.Heal();
    cluster_.Run(kPauseMax + kLasts + Seconds(3));
    for (int i = 0; i < cluster_.size(); ++i) Claim(i);
    Pass(Seconds(1));
    EXPECT_TRUE(MayBeGone(0));
  }

 private:
  static constexpr Duration kLasts = Seconds(3);
  static constexpr Duration kUsable = Millis(1500);  // of that; the command keeps a margin, too
  static constexpr Duration kPauseMax = Seconds(4);
  static constexpr Duration kCutNoticed = Millis(500);

  struct Machine {
    uint64_t ticket = 0;  // of the claim that waits
    Instant asked_at;
    Instant granted_until;
    std::optional<Instant> signal_at;
    bool signalled = false;  // until it is started again
    int stop_steps = 0;      // that it has run since the signal
    Instant faulty_since;    // if it is down or paused
  };

  int Below(int limit) { return static_cast<int>(cluster_.random()() % static_cast<uint64_t>(limit)); }
  bool Runs(int i) { return cluster_.up(i) && cluster_.node(i).paused_until < cluster_.now(); }
  bool MayBeGone(int i) { return machines_[i].signalled || cluster_.now() < machines_[i].granted_until; }
  bool WasCutBy(Instant time, int a, int b) const {
    const auto since = [&](int from, int to) {
      return cuts_.contains({from, to}) && cuts_.at({from, to}) <= time;
    };
    return since(a, b) || since(b, a);
  }

  int StartStranger(const std::string& region) {
    const int i = cluster_.Add(cluster_.members_, {"a0"});
    cluster_.node(i).config.self.region = region;
    cluster_.Start(i);
    return i;
  }
  void Change(auto what) { ASSERT_EQ(cluster_.Apply(0, std::move(what)), absl::OkStatus()); }
  void AddTheWest() {
    MemberChanges changes;
    for (int i = 0; i < 3; ++i)
      changes.add.push_back({.node = IdOf(StartStranger("west")), .region = "west"});
    cluster_.Run(Seconds(2));
    Change(changes);
    ASSERT_TRUE(cluster_.RunUntil(Seconds(20), [&] { return cluster_.Finished(); }));
    Change(LayoutChange::Create{
        {.name = "carts", .regions = {{"default", 3}, {"west", 3}}, .local_quorums = cluster_.Chance(.7)}});
  }
  void BeginReplacement() {
    const int newcomer = StartStranger("");
    cluster_.Run(Seconds(2));
    cluster_.Allow(MoveStep::kAck);
    Change(Moving::Replacing(1, newcomer));
  }
  void KeepFiveCopies() {
    Change(LayoutChange::Create{{.name = "wide", .n = 5}});
    Change(LayoutChange::Set{.name = "default",
                             .r = ReplicaCount{ReplicaCount::How::kOne},
                             .w = ReplicaCount{ReplicaCount::How::kOne}});
  }

  bool Passes(int from, int to, const control::Message& message) {
    if (std::holds_alternative<control::StopQuestion>(message.body)) {
      Presence presence = {.serves = machines_[to].stop_steps < 3};
      for (int i = 0; i < cluster_.size(); ++i) {
        if (!cluster_.up(i) || WasCutBy(cluster_.now() - kCutNoticed, to, i))
          presence.unlinked.push_back(IdOf(i));
      }
      cluster_[to].SetPresence(std::move(presence));
    }
    return !cuts_.contains({from, to});
  }

  void Claim(int i) {
    if (!Runs(i) || machines_[i].ticket != 0 || MayBeGone(i)) return;
    machines_[i].asked_at = cluster_.now();
    machines_[i].ticket =
        cluster_.AskAboutStop(i, {.holder = "claim-" + std::to_string(++claims_), .lasts = kLasts});
    TakeAnswers();
  }

  // A process takes a moment to notice its signal, and then drains for longer than its claim lasts.
  void Operate(int i) {
    Machine& machine = machines_[i];
    if (!cluster_.up(i)) {
      if (cluster_.node(i).paused_until >= cluster_.now() || !cluster_.Chance(.15)) return;
      machine = {};
      return cluster_.Start(i);
    }
    if (machine.signal_at && *machine.signal_at <= cluster_.now()) machine.signalled = true;
    if (machine.signalled && Runs(i) && ++machine.stop_steps > 3 && cluster_.Chance(.1)) End(i);
  }

  void End(int i) {
    if (Runs(i)) machines_[i].faulty_since = cluster_.now();
    machines_[i].ticket = 0;
    cluster_.Crash(i);
  }

  void Disturb() {
    const int a = Below(cluster_.size());
    const int b = Below(cluster_.size());
    std::erase_if(cuts_, [&](const auto&) { return cluster_.Chance(.04); });
    if (a != b && cluster_.Chance(.02)) {
      cuts_.insert({{a, b}, cluster_.now()});
      if (cluster_.Chance(.5)) cuts_.insert({{b, a}, cluster_.now()});
    }
    if (cluster_.Chance(.01)) End(a);
    if (Runs(b) && cluster_.Chance(MayBeGone(b) ? .05 : .005)) {
      machines_[b].faulty_since = cluster_.now();
      cluster_.Pause(b, cluster_.now() + kPauseMax - Millis(Below(2000)));
    }
  }

  void Pass(Duration time) {
    const Instant end = cluster_.now() + time;
    cluster_.RunUntil(time, [&] {
      TakeAnswers();
      return false;
    });
    cluster_.Run(end - cluster_.now());
  }

  void TakeAnswers() {
    if (std::exchange(answers_seen_, cluster_.answers().size()) == cluster_.answers().size()) return;
    for (int i = 0; i < cluster_.size(); ++i) {
      const absl::Status* const answer = cluster_.AnswerTo(machines_[i].ticket);
      if (answer == nullptr) continue;
      machines_[i].ticket = 0;
      if (answer->ok()) Granted(i);
      ++(answer->ok() ? totals_.granted : totals_.refused);
    }
  }

  void Granted(int claimant) {
    bool beside_another = false;
    for (int i = 0; i < cluster_.size(); ++i) beside_another |= MayBeGone(i);
    totals_.beside_another += beside_another ? 1 : 0;
    machines_[claimant].granted_until = cluster_.now() + kUsable;
    if (cluster_.Chance(.25)) {
      ++totals_.abandoned;
    } else {
      machines_[claimant].signal_at = cluster_.now() + Millis(Below(1400));
    }
    const Layouts& layouts = cluster_[claimant].layouts();
    for (const View* view : {layouts.view.get(), layouts.other.get()}) {
      if (view == nullptr) continue;
      for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
        for (const Replication& group : view->ReplicationOf(keyspace).Groups()) {
          for (const ReplicaRange& range : group.RangesOf(IdOf(claimant))) {
            ASSERT_GE(MostThatServe(group.NodesOf(range.members), machines_[claimant].asked_at),
                      group.QuorumSize(Replication::Need::kWrite))
                << "the stop of node " << claimant + 1 << " takes a quorum from " << keyspace.name;
          }
        }
      }
    }
  }

  size_t MostThatServe(const std::vector<NodeId>& replicas, Instant asked_at) {
    std::vector<int> left;
    for (const NodeId node : replicas) {
      const int i = static_cast<int>(node.value) - 1;
      const bool faulty = !cluster_.up(i) || cluster_.node(i).paused_until > cluster_.now();
      if (!MayBeGone(i) && !(faulty && machines_[i].faulty_since <= asked_at)) left.push_back(i);
    }
    int most = 0;
    for (unsigned some = 0; some < 1u << left.size(); ++some) {
      bool linked = true;
      for (size_t a = 0; a < left.size(); ++a) {
        for (size_t b = 0; b < a; ++b)
          linked &= (some >> a & some >> b & 1) == 0 || !WasCutBy(asked_at - kCutNoticed, left[a], left[b]);
      }
      if (linked) most = std::max(most, std::popcount(some));
    }
    return static_cast<size_t>(most);
  }

  Moving cluster_;
  Totals& totals_;
  std::vector<Machine> machines_;
  std::map<std::pair<int, int>, Instant> cuts_;  // by sender and receiver: since when
  int claims_ = 0;
  size_t answers_seen_ = 0;
};

TEST(StopClaimSimTest, NoGrantedStopTakesAQuorumAway) {
  ClaimStorm::Totals totals;
  for (uint64_t seed = 1; seed <= 500; ++seed) {
    ClaimStorm(seed, totals).Play();
    ASSERT_FALSE(HasFailure()) << "seed " << seed;
  }
  std::cout << totals.granted << " granted, " << totals.beside_another << " of them beside another and "
            << totals.abandoned << " abandoned; " << totals.refused << " refused\n";
  // A protocol that refuses nearly everything would be safe, too.
  EXPECT_GT(totals.granted, 1500);
  EXPECT_GT(totals.beside_another, 200);
}

}  // namespace
}  // namespace gyre
