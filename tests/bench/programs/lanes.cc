// Three lanes that take turns on one thread, with a disk and a network that cost nothing. 100,000 keys, all
// in the row cache; values of 100 bytes; 1,024 calls at a time, all at the first lane.
//
// Usage: tests/bench/lanes [RUNS]      medians of 7 by default
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <random>

#include "server/lane/allocator.h"
#include "server/lane/lane.h"

namespace gyre {
namespace {

constexpr uint64_t kKeys = 100'000;
constexpr uint64_t kInFlight = 1024;
constexpr uint64_t kCalls = 100 * kInFlight;

double NowMicros() {
  return std::chrono::duration<double, std::micro>(std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

struct BareNode final : Clock, Network, Disk, SlowWatch {
  explicit BareNode(uint64_t number)
      : id{number},
        lane({.self = id}, ActorClock(number, std::nullopt), {*this, *this, *this, stats, *this}) {}

  Now Read() override {
    const auto micros = static_cast<int64_t>(NowMicros());
    return {{micros}, static_cast<uint64_t>(micros / 1000)};
  }
  void Send(NodeId to, LayoutMark, std::vector<Message> batch) override {
    sent.emplace_back(to, std::move(batch));
  }
  void Reply(std::vector<Outbox::Reply> given) override { replies = std::move(given); }
  void WantLayout(NodeId) override {}
  std::optional<absl::StatusOr<RecordBytes>> ReadCachedRow(const std::string&) override {
    return RecordBytes();
  }
  void ReadRows(std::vector<std::string>) override {}
  void RowsTaken(size_t) override {}
  void ReadPage(PageRequest request) override {
    inbox.push_back(PageRead{std::move(request), {.complete = true}});
  }
  void ReadSums(SumRequest) override {}
  void Commit(Batch batch) override {
    inbox.push_back(Committed{{}, std::move(batch.rows), batch.actor, batch.cuts});
  }
  void Took(std::vector<SlowWork>) override {}

  const NodeId id;
  LaneStats stats;
  Lane lane;
  std::vector<Input> inbox;
  std::vector<std::pair<NodeId, std::vector<Message>>> sent;
  std::vector<Outbox::Reply> replies;
  double busy_micros = 0;
};

class BareCluster {
 public:
  BareCluster() {
    const auto view = *MakeView(FirstLayout({{NodeId{1}}, {NodeId{2}}, {NodeId{3}}}));
    for (BareNode& node : nodes_) {
      node.inbox.push_back(NewLayouts{{view}});
      for (const BareNode& peer : nodes_) {
        if (&peer != &node) node.inbox.push_back(PeerUp{peer.id});
      }
    }
    for (int warming = 0; warming < 4; ++warming) Run(Operation::kPut);
  }

  // Microseconds a call: of the coordinator, and of one other that is asked.
  std::array<double, 2> Run(Operation operation) {
    for (BareNode& node : nodes_) node.busy_micros = 0;
    for (uint64_t asked = answered_ = 0; answered_ < kCalls;) {
      const Micros deadline = nodes_[0].Read().steady + Seconds(5);
      for (; asked < std::min(kCalls, answered_ + kInFlight); ++asked)
        nodes_[0].inbox.push_back(ClientCall{{asked}, AnyCall(operation), deadline});
      for (BareNode& node : nodes_) Turn(node);
    }
    const double others =
        (nodes_[1].busy_micros + nodes_[2].busy_micros) / (operation == Operation::kPut ? 2 : 1);
    return {nodes_[0].busy_micros / kCalls, others / kCalls};
  }

 private:
  Call AnyCall(Operation operation) {
    std::string key = "bench-" + std::to_string(100'000'000 + random_() % kKeys);
    if (operation == Operation::kGet) return GetCall{.key = std::move(key)};
    return PutCall{.key = std::move(key), .value = std::string(100, 'v'), .write_id = {random_(), random_()}};
  }

  void Turn(BareNode& node) {
    inputs_.swap(node.inbox);
    const double begun = NowMicros();
    node.lane.Turn(inputs_);
    node.busy_micros += NowMicros() - begun;
    for (auto& [to, batch] : std::exchange(node.sent, {})) Deliver(node, nodes_[to.value - 1], batch);
    for (const Outbox::Reply& reply : std::exchange(node.replies, {})) {
      ++answered_;
      if (reply.result.status.ok()) continue;
      std::fprintf(stderr, "lanes: a call failed: %s\n", reply.result.status.ToString().c_str());
      std::abort();
    }
  }

  // As a link does: the receiver has bytes of its own.
  static void Deliver(const BareNode& from, BareNode& to, std::vector<Message>& batch) {
    const auto copy = [](auto* body) {
      if (body != nullptr && body->record) body->record = std::make_shared<const std::string>(*body->record);
    };
    const LayoutMark layout = from.lane.node().mark();
    Confirmations stored = {from.id, layout};
    for (Message& message : batch) {
      if (IsPlainConfirmation(message)) {
        stored.ops.push_back(message.op);
        continue;
      }
      copy(std::get_if<peer::StoreRow>(&message.body));
      copy(std::get_if<peer::FetchReply>(&message.body));
      to.inbox.push_back(FromPeer{from.id, layout, std::move(message)});
    }
    to.inbox.push_back(std::move(stored));
  }

  std::array<BareNode, 3> nodes_ = {BareNode(1), BareNode(2), BareNode(3)};
  std::vector<Input> inputs_;
  std::mt19937_64 random_{1};
  uint64_t answered_ = 0;
};

}  // namespace
}  // namespace gyre

extern "C" const char* malloc_conf;
const char* malloc_conf = gyre::kAllocatorSettings;

int main(int argc, char** argv) {
  using namespace gyre;
  const long runs = argc > 1 ? std::strtol(argv[1], nullptr, 10) : 7;
  if (runs < 1) return std::fputs("usage: lanes [RUNS]\n", stderr), 2;
  constexpr std::array kNames = {"us a put, coordinator", "us a put, replica", "us a get, coordinator",
                                 "us a get, replica", "times the puts with two threads"};
  std::array<std::vector<double>, kNames.size()> figures;
  BareCluster one;
  BareCluster other;
  for (long run = 0; run < runs; ++run) {
    const auto get = one.Run(Operation::kGet);
    const double begun = NowMicros();
    const auto put = one.Run(Operation::kPut);
    const double alone = NowMicros() - begun;
    auto beside = std::async(std::launch::async, [&] { other.Run(Operation::kPut); });
    one.Run(Operation::kPut);
    beside.get();
    const std::array found = {put[0], put[1], get[0], get[1], 2 * alone / (NowMicros() - begun - alone)};
    for (size_t i = 0; i < found.size(); ++i) figures[i].push_back(found[i]);
  }
  for (size_t i = 0; i < figures.size(); ++i) {
    std::ranges::sort(figures[i]);
    std::printf("%.2f (%.2f-%.2f) %s\n", figures[i][figures[i].size() / 2], figures[i].front(),
                figures[i].back(), kNames[i]);
  }
}
