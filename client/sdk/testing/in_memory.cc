// The connections to a cluster in memory, and its faults.
#include "gyre/testing/in_memory.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <utility>

#include "client/sdk/testing/memory_changes.h"
#include "client/sdk/testing/memory_keyspace.h"
#include "client/sdk/testing/test_clock.h"
#include "ring/rules.h"

namespace gyre {
inline namespace sdk_v1 {
namespace testing {
namespace {

constexpr size_t kWritesRemembered = 65536;

absl::Status NoSuchKeyspace(const std::string& name) {
  return WithReason(
      absl::InvalidArgumentError("keyspace \"" + name + "\" does not exist; create it with CreateKeyspace"),
      Reason::kNoSuchKeyspace);
}

absl::Status FaultOfTest() { return absl::UnavailableError("the test has asked for this fault"); }

// A callback may start the next call, whose callback starts another, a million times. So an attempt that is
// made within an answer waits until that answer has been given.
void RunWithoutNesting(std::function<void()> attempt) {
  thread_local std::deque<std::function<void()>>* waiting = nullptr;
  if (waiting != nullptr) return waiting->push_back(std::move(attempt));
  std::deque<std::function<void()>> attempts;
  attempts.push_back(std::move(attempt));
  waiting = &attempts;
  for (; !attempts.empty(); attempts.pop_front()) attempts.front()();
  waiting = nullptr;
}

}  // namespace

struct InMemory::State {
  uint64_t NowMs() const {
    return static_cast<uint64_t>((start + clock.advanced()).time_since_epoch() /
                                 std::chrono::milliseconds(1));
  }

  AttemptResult Attempt(const Request& request) {
    const std::lock_guard lock(mutex);
    if (faults_left == 0 || (fails && !fails(request))) return CarryOut(request);
    if (faults_left != kAlways) --faults_left;
    if (fault == Fault::kAnswerLost) CarryOut(request);
    const Fate fate = fault == Fault::kUnreachable      ? Fate::kNotSent
                      : fault == Fault::kTooFewReplicas ? Fate::kAnswered
                                                        : Fate::kLost;
    return {.fate = fate, .status = FaultOfTest()};
  }

  AttemptResult CarryOut(const Request& request) {
    return std::visit(
        [&](const auto& each) -> AttemptResult {
          const auto keyspace = keyspaces.find(each.keyspace.empty() ? "default" : each.keyspace);
          if (keyspace == keyspaces.end()) return {.status = NoSuchKeyspace(each.keyspace)};
          if constexpr (requires { each.write_id; }) {
            return Once(each.keyspace + '/' + each.key + each.write_id, [&] {
              AttemptResult result = keyspace->second.Answer(each, NowMs());
              const auto watched = changes.find(keyspace->first);
              if (result.status.ok() && watched != changes.end()) watched->second.Changed(each.key);
              return result;
            });
          } else {
            return keyspace->second.Answer(each, NowMs());
          }
        },
        request);
  }

  absl::StatusOr<KeyspaceRules> RulesOf(const std::string& name) {
    const std::lock_guard lock(mutex);
    if (faults_left == kAlways && !fails && fault != Fault::kTooFewReplicas) return FaultOfTest();
    const auto keyspace = keyspaces.find(name);
    if (keyspace == keyspaces.end()) return NoSuchKeyspace(name);
    return keyspace->second.Rules();
  }

  // A retry of a write that was done gets the first answer.
  AttemptResult Once(const std::string& write, const std::function<AttemptResult()>& carry_out) {
    if (const auto known = done.find(write); known != done.end()) return {.reply = known->second};
    AttemptResult result = carry_out();
    if (!result.status.ok()) return result;
    done_in_order.push_back(done.emplace(write, result.reply).first);
    if (done_in_order.size() > kWritesRemembered) {
      done.erase(done_in_order.front());
      done_in_order.pop_front();
    }
    return result;
  }

  const std::chrono::system_clock::time_point start = std::chrono::system_clock::now();
  TestClock clock;

  std::mutex mutex;  // guards what follows
  std::map<std::string, MemoryKeyspace> keyspaces;
  std::map<std::string, MemoryChanges> changes;  // of those that were ever watched
  std::map<std::string, Reply> done;
  std::deque<std::map<std::string, Reply>::iterator> done_in_order;
  Fault fault = Fault::kUnreachable;
  uint64_t faults_left = 0;
  std::function<bool(const Request&)> fails;
  std::mt19937_64 random;  // the same numbers in each run
};

// To one node, number 0.
class InMemory::Link final : public Connection {
 public:
  explicit Link(std::shared_ptr<State> state) : state_(std::move(state)) {}

  std::optional<PeerId> Pick(const Request&, std::span<const PeerId> avoid) override {
    return avoid.empty() ? std::optional<PeerId>(0) : std::nullopt;
  }
  std::string AddressOf(PeerId) override { return "in-memory"; }
  void Send(PeerId, std::shared_ptr<Exchange> exchange, SendOptions) override {
    RunWithoutNesting([this, exchange = std::move(exchange)] {  // the exchange keeps this alive
      if (shut_down_)
        return exchange->Done({Fate::kNotSent, absl::CancelledError("the client was destroyed")});
      exchange->Done(state_->Attempt(exchange->request()));
    });
  }
  void AskChanges(const ChangesRequest& request, const MemoryChanges::Done& done) override {
    const std::string keyspace = request.keyspace.empty() ? "default" : request.keyspace;
    std::optional<uint64_t> waiting;
    {
      const std::lock_guard lock(state_->mutex);
      if (state_->faults_left == kAlways && !state_->fails) return done(FaultOfTest());
      if (!state_->keyspaces.contains(keyspace)) return done(NoSuchKeyspace(keyspace));
      waiting = state_->changes[keyspace].Ask(request, done);
    }
    if (!waiting) return;
    RunAt(Now() + request.wait, [state = state_, keyspace, number = *waiting](Wake) {
      const std::lock_guard lock(state->mutex);
      state->changes[keyspace].EndWait(number);
    });
  }
  void AskRules(PeerId, const std::string& name,
                const std::function<void(absl::StatusOr<KeyspaceRules>)>& done) override {
    done(state_->RulesOf(name));
  }

  TimePoint Now() override { return state_->clock.Now(); }
  void RunAt(TimePoint time, std::function<void(Wake)> task) override {
    state_->clock.RunAt(owner_, time, std::move(task));
  }
  uint64_t Random() override {
    const std::lock_guard lock(state_->mutex);
    return state_->random();
  }
  void Shutdown() override {
    shut_down_ = true;
    state_->clock.Stop(owner_);
  }

  bool IsLinearizable(const std::string& name) override {
    const std::lock_guard lock(state_->mutex);
    const auto keyspace = state_->keyspaces.find(name);
    return keyspace != state_->keyspaces.end() && keyspace->second.linearizable();
  }
  uint64_t Stamp() override { return state_->NowMs(); }
  uint64_t NodeTimeAt(TimePoint) override { return UINT64_MAX; }  // the stamp is exact here

 private:
  const std::shared_ptr<State> state_;
  TestClock::Owner owner_;
  std::atomic<bool> shut_down_ = false;
};

InMemory::InMemory() : state_(std::make_shared<State>()) {
  CreateKeyspace({.name = "default"}).IgnoreError();
}

absl::Status InMemory::CreateKeyspace(const Keyspace& keyspace) {
  if (keyspace.ttl.count() < 0) return absl::InvalidArgumentError("ttl cannot be negative");
  absl::Status status =
      rules::CheckKeyspace(keyspace.name, {keyspace.partition_until, keyspace.partition_bytes},
                           static_cast<uint64_t>(keyspace.ttl.count()));
  if (!status.ok()) return status;
  const std::lock_guard lock(state_->mutex);
  if (state_->keyspaces.size() >= rules::kKeyspacesMax && !state_->keyspaces.contains(keyspace.name))
    return absl::ResourceExhaustedError("a cluster has at most " + std::to_string(rules::kKeyspacesMax) +
                                        " keyspaces");
  if (state_->keyspaces.try_emplace(keyspace.name, keyspace).second) return absl::OkStatus();
  return absl::AlreadyExistsError("keyspace \"" + keyspace.name + "\" exists already");
}

Client InMemory::Connect(const Options& options) { return {std::make_shared<Link>(state_), options}; }

uint64_t InMemory::now_ms() const { return state_->NowMs(); }

void InMemory::Advance(std::chrono::milliseconds time) {
  state_->clock.Advance(std::max(time, std::chrono::milliseconds(0)));
}

void InMemory::Fail(Fault fault, uint64_t attempts, std::function<bool(const Request&)> which) {
  const std::lock_guard lock(state_->mutex);
  state_->fault = fault;
  state_->faults_left = attempts;
  state_->fails = std::move(which);
}

void InMemory::Mend() { Fail(Fault::kUnreachable, 0); }

}  // namespace testing
}  // namespace sdk_v1
}  // namespace gyre
