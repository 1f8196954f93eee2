// Fronts over a cluster in memory, in simulated time. A seed decides how long each call takes, and what goes
// wrong with it.
#pragma once

#include <deque>
#include <map>
#include <random>

#include "client/gateways/dynamodb/protocol/admission.h"
#include "client/gateways/dynamodb/rows/item_writer.h"
#include "client/sdk/testing/memory_keyspace.h"
#include "gyre/connection.h"

namespace gyre::dynamodb {

using namespace std::chrono_literals;

// What happens to one call.
struct Mishap {
  enum class Kind : uint8_t {
    kNone,
    kFrontDies,  // before it
    kRefused,
    // Writes whose outcome is unknown.
    kUnknownDone,
    kUnknownLater,
    kUnknownNever,
  };
  Kind kind = Kind::kNone;
  std::chrono::microseconds stall = {};  // before it is carried out
};

class World {
 public:
  struct Front {
    explicit Front(World& world)
        : cluster{.client = Client(std::make_shared<Link>(world, *this), {}),
                  .after = std::bind_front(&World::After, &world),
                  .now = [&world] { return world.now_; },
                  .random = std::ref(world.random_)} {}

    Cluster cluster;
    Catalog catalog{cluster};
    ItemWriter writer{cluster, catalog};
    Tables tables{cluster, catalog, writer};
    Admission admission{64 << 20};
    std::function<Mishap()> mishap = [] { return Mishap(); };
    std::chrono::microseconds latency = 1ms;  // at most
    // Its tasks run on to their ends, but their calls have no effect.
    bool is_dead = false;
  };

  explicit World(uint64_t seed) : random_(seed) {}

  Front& AddFront() { return fronts_.emplace_back(*this); }
  void AddKeyspace(const std::string& name, const std::string& partition_until) {
    keyspaces_.try_emplace(name,
                           testing::InMemory::Keyspace{.name = name,
                                                       .conflict = testing::InMemory::Conflict::kLinearizable,
                                                       .partition_until = partition_until});
  }

  // Until nothing is left to do. False if that never comes.
  bool Run() {
    for (int steps = 0; !events_.empty() && steps < 1'000'000; ++steps) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
    return events_.empty();
  }

  // These take no time, and meet no fault.
  AttemptResult CarryOut(const Request& request) {
    return std::visit([&](const auto& each) { return keyspaces_.at(each.keyspace).Answer(each, now_ms()); },
                      request);
  }
  GetResult Peek(const std::string& keyspace, const std::string& key) {
    return std::get<GetResult>(CarryOut(GetRequest{keyspace, key}).reply);
  }
  void Poke(const std::string& keyspace, const std::string& key, const std::string& value) {
    CarryOut(PutRequest{.keyspace = keyspace, .key = key, .value = value, .write_id = std::string(16, 'w')});
  }

  uint64_t now_ms() const { return 1'800'000'000'000 + static_cast<uint64_t>(now_.time_since_epoch() / 1ms); }
  uint64_t Below(uint64_t bound) { return random_() % bound; }
  template <typename T>
  T Pick(std::initializer_list<T> choices) {
    return choices.begin()[Below(choices.size())];
  }

  std::function<void()> after_write = [] {};
  // Sees each call when it is sent. What it returns is added to the call's stall.
  std::function<std::chrono::microseconds(const Front&, const Request&)> on_call;
  std::string full_key;  // This key lies in a full partition.

 private:
  struct Link final : Connection {
    Link(World& of_world, Front& of_front) : world(of_world), front(of_front) {}
    std::optional<PeerId> Pick(const Request&, std::span<const PeerId>) override { return 0; }
    void Send(PeerId, std::shared_ptr<Exchange> exchange, SendOptions) override {
      world.Send(front, exchange);
    }
    TimePoint Now() override { return world.now_; }
    void RunAt(TimePoint time, std::function<void(Wake)> task) override {
      world.events_.emplace(time, std::bind_front(task, Wake::kTime));
    }
    uint64_t Random() override { return world.random_(); }
    void Shutdown() override {}

    World& world;
    Front& front;
  };

  void After(std::chrono::microseconds time, std::function<void()> task) {
    events_.emplace(now_ + time, std::move(task));
  }

  void Send(Front& front, const std::shared_ptr<Exchange>& exchange) {
    using enum Mishap::Kind;
    const Request& request = exchange->request();
    const bool is_write =
        std::holds_alternative<PutRequest>(request) || std::holds_alternative<DeleteRequest>(request);
    Mishap mishap = front.mishap();
    if (on_call) mishap.stall += on_call(front, request);
    front.is_dead |= mishap.kind == kFrontDies;
    const auto there = std::chrono::microseconds(1 + Below(static_cast<uint64_t>(front.latency.count())));
    const auto back = std::chrono::microseconds(Below(static_cast<uint64_t>(front.latency.count()) / 4));
    // The SDK takes a refusal as the last word, and does not try again.
    const auto fail = [&](const absl::Status& status) {
      After(there + back, [=] { exchange->Done({.status = status, .refusal = AttemptResult::Refusal()}); });
    };
    const auto land = [=, this] {
      AttemptResult result = CarryOut(request);
      if (is_write && result.status.ok()) after_write();
      return result;
    };
    if (front.is_dead || mishap.kind == kRefused) return fail(absl::ResourceExhaustedError("refused"));
    if (const auto* const put = std::get_if<PutRequest>(&request);
        put != nullptr && put->key == full_key && put->if_version == 0U && !put->beyond_partition_limit)
      return fail(WithReason(absl::ResourceExhaustedError("full"), Reason::kPartitionFull));
    if (mishap.kind == kNone || !is_write)
      return After(mishap.stall + there,
                   [=, this] { After(back, std::bind_front(&Exchange::Done, exchange, land())); });
    if (mishap.kind != kUnknownNever)
      After(mishap.kind == kUnknownDone ? there : mishap.stall + 5 * there, land);
    fail(absl::UnknownError("lost"));
  }

  std::mt19937_64 random_;
  Instant now_;
  std::multimap<Instant, std::function<void()>> events_;
  std::map<std::string, testing::MemoryKeyspace> keyspaces_;
  std::deque<Front> fronts_;
};

}  // namespace gyre::dynamodb
