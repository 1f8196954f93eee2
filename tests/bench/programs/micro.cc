// What the parts of a request cost by themselves, on one core.
//
// Usage: tests/bench/micro [flags of Google Benchmark, as --benchmark_filter=Record]
#include <benchmark/benchmark.h>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "ring/balance/allocator.h"
#include "ring/ring.h"
#include "server/core/layout/replica_set.h"
#include "server/core/node.h"
#include "storage/format/record_codec.h"
#include "storage/format/row_key.h"
#include "storage/merkle/merkle.h"

namespace gyre {
namespace {

constexpr NodeId kSelf{1};
constexpr uint64_t kWallMs = 1'700'000'000'000;
constexpr size_t kTokensPerMember = 16;

std::shared_ptr<const View> ViewOf(int64_t nodes) {
  Layout layout = FirstLayout({{kSelf}});
  layout.members.clear();
  layout.voters.clear();
  for (uint64_t id = 1; id <= static_cast<uint64_t>(nodes); ++id) {
    layout.members.push_back({.id = NodeId{id}, .tokens = HashedTokens(NodeId{id}, kTokensPerMember)});
    layout.voters.push_back(NodeId{id});
  }
  return *MakeView(std::move(layout));
}

std::vector<std::string> Keys(size_t count) {
  std::vector<std::string> keys;
  for (size_t i = 0; i < count; ++i) keys.push_back("key-" + std::to_string(i));
  return keys;
}

std::string RowKeyOf(const std::string& key) { return MakeRowKey(1, TokenOf(key).value, key); }

Record RecordOf(int siblings, size_t value_bytes) {
  Record record;
  for (int i = 0; i < siblings; ++i) {
    const Dot dot = {.actor = {.node = static_cast<uint64_t>(i + 1), .incarnation = 1},
                     .counter = CounterOfMillis(kWallMs + static_cast<uint64_t>(i))};
    ApplyPut(record,
             {.dot = dot, .write_id = {1, static_cast<uint64_t>(i)}, .value = std::string(value_bytes, 'v')},
             nullptr, ConflictRule::kSiblings);
  }
  return record;
}

// The token of a key, its arc, and who holds it.
void BM_PreferenceList(benchmark::State& state) {
  const std::shared_ptr<const View> view = ViewOf(state.range(0));
  const KeyspaceSpec& keyspace = view->layout.keyspaces.front();
  const std::vector<std::string> keys = Keys(4096);
  size_t next = 0;
  for (auto _ : state) {
    const ReplicaSet replicas = ReplicaSet::Of(*view, keyspace, TokenOf(keys[next++ % keys.size()]));
    benchmark::DoNotOptimize(replicas);
  }
}
BENCHMARK(BM_PreferenceList)->Arg(3)->Arg(100)->Arg(1000);

void BM_RecordEncode(benchmark::State& state) {
  const Record record = RecordOf(static_cast<int>(state.range(0)), 100);
  for (auto _ : state) benchmark::DoNotOptimize(EncodeRecord(record));
}
BENCHMARK(BM_RecordEncode)->Arg(1)->Arg(20);

void BM_RecordDecode(benchmark::State& state) {
  const std::string bytes = EncodeRecord(RecordOf(static_cast<int>(state.range(0)), 100));
  for (auto _ : state) benchmark::DoNotOptimize(DecodeRecord(bytes));
}
BENCHMARK(BM_RecordDecode)->Arg(1)->Arg(20);

// A replica's record with one sibling less, and the one that its coordinator sends.
void BM_RecordMerge(benchmark::State& state) {
  const int siblings = static_cast<int>(state.range(0));
  const auto ours = std::make_shared<const std::string>(EncodeRecord(RecordOf(siblings - 1, 100)));
  const auto theirs = std::make_shared<const std::string>(EncodeRecord(RecordOf(siblings, 100)));
  for (auto _ : state) benchmark::DoNotOptimize(MergeBytes(ours, theirs, ConflictRule::kSiblings));
}
BENCHMARK(BM_RecordMerge)->Arg(1)->Arg(2)->Arg(20);

void BM_RowHash(benchmark::State& state) {
  const std::string row_key = RowKeyOf("key");
  const std::string record = EncodeRecord(RecordOf(1, static_cast<size_t>(state.range(0))));
  for (auto _ : state) benchmark::DoNotOptimize(HashRow(row_key, record));
}
BENCHMARK(BM_RowHash)->Arg(100)->Arg(1000);

void BM_MerkleUpdate(benchmark::State& state) {
  MerkleTree tree;
  const std::string row_key = RowKeyOf("key");
  const std::string record = EncodeRecord(RecordOf(1, 100));
  std::mt19937 random(1);
  for (auto _ : state) tree.Add(random() % kMerkleLeaves, HashRow(row_key, record));
}
BENCHMARK(BM_MerkleUpdate);

// A node of three on a disk and a network that cost nothing: what its core does for each call.
class Driven {
 public:
  Driven() : node_({.self = kSelf}, ActorClock(kSelf.value, std::nullopt)) {
    Step(NewLayouts{{ViewOf(3)}});
    Step(PeerUp{NodeId{2}});
    Step(PeerUp{NodeId{3}});
    node_.Tick(now_, out_);
    Settle();
  }

  // Every call is answered when this returns, and confirmed by the other two.
  void Calls(std::vector<Call> calls) {
    for (Call& call : calls) Step(ClientCall{{1}, std::move(call), now_.steady + Seconds(1)});
    Settle();
  }
  size_t Answered() { return std::exchange(answered_, 0); }

 private:
  void Step(Input input) { node_.Step(now_, std::move(input), out_); }

  void Settle() {
    while (!out_.sends.empty() || !out_.reads.empty() || !out_.commits.empty() || out_.actor) {
      for (const std::string& row_key : std::exchange(out_.reads, {})) Step(RowRead{row_key, RecordBytes()});
      for (Outbox::Send& send : std::exchange(out_.sends, {})) Deliver(std::move(send));
      if (out_.commits.empty() && !out_.actor) continue;
      Step(Committed{
          absl::OkStatus(), std::exchange(out_.commits, {}), std::exchange(out_.actor, std::nullopt), {}});
    }
    answered_ += std::exchange(out_.replies, {}).size();
  }

  void Deliver(Outbox::Send send) {
    Message& message = send.message;
    if (send.to == kSelf) return Step(FromPeer{kSelf, node_.mark(), std::move(message)});
    if (std::holds_alternative<peer::StoreRow>(message.body)) {
      Step(FromPeer{send.to, node_.mark(), {message.op, peer::StoreReply{}}});
    } else if (std::holds_alternative<peer::FetchRow>(message.body)) {
      Step(FromPeer{send.to, node_.mark(), {message.op, peer::FetchReply{}}});
    } else if (auto* cut = std::get_if<peer::Heartbeat>(&message.body)) {
      Step(FromPeer{send.to, node_.mark(), {message.op, *cut}});
    }
  }

  Now now_ = {.steady = Seconds(1), .wall_ms = kWallMs};
  Node node_;
  Outbox out_;
  size_t answered_ = 0;
};

// A turn of so many puts that this node coordinates: encoding and merging, its own store, the answers of the
// others.
void BM_TurnOfPuts(benchmark::State& state) {
  const std::vector<std::string> keys = Keys(static_cast<size_t>(state.range(0)));
  const std::string value(100, 'v');
  Driven node;
  uint64_t write = 0;
  size_t answered = 0;
  for (auto _ : state) {
    std::vector<Call> calls;
    for (const std::string& key : keys) {
      calls.push_back(PutCall{.key = key, .value = value, .write_id = {1, ++write}});
    }
    node.Calls(std::move(calls));
    answered += node.Answered();
  }
  state.SetItemsProcessed(static_cast<int64_t>(answered));
}
BENCHMARK(BM_TurnOfPuts)->Arg(64);

void BM_TurnOfGets(benchmark::State& state) {
  const std::vector<std::string> keys = Keys(static_cast<size_t>(state.range(0)));
  Driven node;
  size_t answered = 0;
  for (auto _ : state) {
    std::vector<Call> calls;
    for (const std::string& key : keys) calls.push_back(GetCall{.key = key});
    node.Calls(std::move(calls));
    answered += node.Answered();
  }
  state.SetItemsProcessed(static_cast<int64_t>(answered));
}
BENCHMARK(BM_TurnOfGets)->Arg(64);

}  // namespace
}  // namespace gyre

BENCHMARK_MAIN();
