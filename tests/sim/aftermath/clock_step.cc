// Some clocks step by an hour or a year, and are set right again. A minute later the vectors must be small,
// later puts must win, and locks must last as long as they were asked to. docs/operating/clocks.md has the
// exceptions.
#include <cstdlib>

#include "storage/format/context_codec.h"
#include "tests/sim/aftermath/aftermath.h"

namespace gyre::sim {
namespace {

class ClockStep {
 public:
  explicit ClockStep(CalmCluster& cluster) : cluster_(cluster) {}

  void Play() {
    world_.Add(Count::kClockJumps);
    world_.Trace("clocks", [&] {
      return std::to_string(wrong_) + " step by " + std::to_string(step_ms_) + " ms for " +
             std::to_string(lasts_.count() / 1000) + " ms" + (restarts_ ? ", and one node restarts" : "");
    });
    // The last node never gets a value "earlier", so it has to stamp "later" without having seen that.
    if (cluster_.size() >= 3) {
      cluster_.loses = [last = cluster_.size() - 1](size_t, size_t to, const Message& message) {
        return to == last && Replicates(message, "earlier");
      };
    }
    for (const char* const keyspace : {"default", "locks"})
      MustPut(0, {.keyspace = keyspace, .key = "session", .value = "kept", .ttl_ms = kHourMs / 2});
    StepAndWrite();
    cluster_.Run(Seconds(60));
    if (world_.ok() && LeavesNoTrace()) JudgeTraces();
    if (random_.Chance(0.3)) Restart(cluster_.AnyNode());
    JudgeOrder();
    if (!world_.ok()) return;  // Time stands still then, so a restarted node has no layout.
    JudgeVectors();
    if (!CutIsInTheFuture()) JudgeLock();
  }

 private:
  static constexpr int64_t kHourMs = 3'600'000;

  bool is_short() const { return lasts_ <= Seconds(30); }
  bool LeavesNoTrace() const { return !restarts_ && (is_short() || wrong_ < Majority(cluster_.size())); }
  bool CutIsInTheFuture() const { return !is_short() && step_ms_ > 0 && wrong_ == cluster_.size(); }

  void MustPut(size_t node, const PutCall& put) {
    const absl::Status status = cluster_.Ask(node, put).status;
    if (!status.ok())
      world_.Violated("a put of " + put.keyspace + "/" + put.key + " fails: " + status.ToString());
  }
  void Restart(size_t node) {
    cluster_.Kill(node);
    cluster_.Start(node);
    cluster_.Run(Seconds(2));
  }
  void WriteHotKey() { MustPut(cluster_.AnyNode(), {.keyspace = "lww", .key = "hot", .value = "v"}); }
  size_t ActorsOfHotKey() {
    const uint32_t keyspace = cluster_.core(0).layouts().view->Keyspace("lww")->id;
    const std::string context = GetFromAll(cluster_, "lww", "hot").context;
    return DecodeContext(context, keyspace, "hot").value_or(CausalContext{}).seen.entries().size();
  }

  void StepAndWrite() {
    const Instant end = world_.now() + lasts_;
    for (size_t node = 0; node < wrong_; ++node) {
      cluster_.node(node).JumpWallClock(step_ms_);
      world_.At(end, [&stepped = cluster_.node(node), back = -step_ms_] { stepped.JumpWallClock(back); });
    }
    if (restarts_) Restart(0);
    if (restarts_ && random_.Chance(0.5)) Restart(0);  // Its store has seen the wrong time by now.
    while (world_.ok() && world_.now() < end) {
      WriteHotKey();
      if (LeavesNoTrace()) JudgeExpiry();
      cluster_.Run(Millis(700));
    }
    MustPut(0, {.keyspace = "lww", .key = "during", .value = "earlier"});
  }

  void JudgeExpiry() {
    for (const std::string keyspace : {"default", "locks"}) {
      if (LatestOf(GetFromAll(cluster_, keyspace, "session")) != "kept")
        world_.Violated("a value of " + keyspace + " has expired early");
    }
  }

  void JudgeTraces() {
    JudgeExpiry();
    if (ActorsOfHotKey() > cluster_.size()) world_.Violated("the step has cost a node its incarnation");
    WriteHotKey();
    JudgeTimestamp("hot");
  }

  void JudgeTimestamp(const std::string& key) {
    for (const ReadValue& value : GetFromAll(cluster_, "lww", key).values) {
      const int64_t ahead_ms = static_cast<int64_t>(value.dot.counter.millis()) - world_.wall_ms();
      if (std::abs(ahead_ms) > 1000)
        world_.Violated("a new put of " + key + " is stamped " + std::to_string(ahead_ms) + " ms ahead");
    }
  }

  void JudgeOrder() {
    MustPut(0, {.keyspace = "lww", .key = "after", .value = "earlier"});
    if (!CutIsInTheFuture()) JudgeTimestamp("after");
    cluster_.Run(Millis(500));  // Even clocks that are right differ a little.
    for (const std::string key : {"during", "after"}) {
      MustPut(cluster_.size() - 1, {.keyspace = "lww", .key = key, .value = "later"});
      if (LatestOf(GetFromAll(cluster_, "lww", key)) != "later")
        world_.Violated("a put has lost against an earlier one, which was made " + key + " the step");
    }
  }

  void JudgeVectors() {
    const size_t before = ActorsOfHotKey();
    for (int i = 0; i < 40 && world_.ok(); ++i) WriteHotKey();
    if (const size_t after = ActorsOfHotKey(); after > before + cluster_.size())
      world_.Violated("40 puts have added " + std::to_string(after - before) + " actors to a vector");
  }

  void JudgeLock() {
    MustPut(cluster_.AnyNode(),
            {.keyspace = "locks", .key = "leader", .value = "held", .ttl_ms = 5000, .if_version = 0});
    cluster_.Run(Seconds(4));
    if (LatestOf(GetFromAll(cluster_, "locks", "leader")) != "held")
      world_.Violated("a lock of 5 s has ended after 4");
    cluster_.Run(Seconds(2));
    if (LatestOf(GetFromAll(cluster_, "locks", "leader")) == "held")
      world_.Violated("a lock of 5 s is held after 6");
  }

  int64_t DrawStep() {
    const int64_t hours = random_.Chance(0.5) ? 1 : 8760;
    return (random_.Chance(0.7) ? hours : -hours) * kHourMs;
  }

  CalmCluster& cluster_;
  World& world_ = cluster_.world();
  Random& random_ = world_.random();
  // The clocks of the first so many nodes step.
  const size_t wrong_ = random_.Chance(0.3) ? cluster_.size() : 1 + random_.Below(cluster_.size());
  const int64_t step_ms_ = DrawStep();
  const Duration lasts_ = random_.Chance(0.5) ? random_.Between(Seconds(1), Seconds(30))
                                              : random_.Between(Seconds(31), Seconds(90));
  const bool restarts_ = random_.Chance(0.3);  // The first node starts again, with its wrong clock.
};

}  // namespace

void PlayClockStep(CalmCluster& cluster) { ClockStep(cluster).Play(); }

}  // namespace gyre::sim
