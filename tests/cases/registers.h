// One linearizable key on a scripted cluster. A test may be a proposer itself, and hold messages back.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/cases/scripted_cluster.h"

namespace gyre::cases {

// Also an offer.
inline bool IsAccept(const Message& message) {
  const auto* const asked = std::get_if<peer::Propose>(&message.body);
  return asked != nullptr && asked->record_bytes() > 0;
}

struct Registers {
  static constexpr OpId kOwnOp = 77;

  // One node more, `spare`, is no member.
  explicit Registers(int n = 3)
      : cluster({.nodes = n + 1,
                 .members = n,
                 .keyspaces = {{.name = "r", .n = n, .conflict = ConflictRule::kLinearizable}}}),
        spare(static_cast<size_t>(n)) {
    cluster.SetFilter([this](size_t from, size_t to, const Message& message) {
      if (message.op == kOwnOp) answer = message;
      if (!hold || !hold(from, to, message)) return true;
      held.emplace_back(to, FromPeer{cluster.node(from).id(), cluster.core(from).mark(), message});
      return false;
    });
  }

  static PutCall PutOf(std::string value) { return {.keyspace = "r", .key = "k", .value = std::move(value)}; }
  PutCall AddOf(uint64_t id) {
    return {.keyspace = "r", .key = "k", .write_id = {1, id}, .delta = 1, .stamp_ms = NowMs()};
  }
  uint64_t Put(size_t node, std::string value) {
    return std::get<WriteResult>(cluster.Ask(node, PutOf(std::move(value))).result).version;
  }
  // The value, "absent", or the code of the error.
  std::string Get(size_t node) {
    const CallResult result = cluster.Ask(node, GetCall{.keyspace = "r", .key = "k"});
    if (!result.status.ok()) return absl::StatusCodeToString(result.status.code());
    const auto& values = std::get<GetResult>(result.result).values;
    return values.empty() ? "absent" : values.front().value;
  }
  // Its status goes to `late`.
  void PutLater(size_t node, std::string value) {
    cluster.AskLater(
        node, PutOf(std::move(value)), [this](const CallResult& result) { late = result.status; },
        Seconds(60));
  }

  uint64_t NowMs() { return cluster.node(spare).Time().wall_ms; }
  Timestamp BallotIn(uint64_t seconds) { return Timestamp::FromMillis(NowMs() + 1000 * seconds); }
  peer::Vote Ask(size_t node, peer::Propose::Request request, std::optional<LayoutMark> mark = {}) {
    answer = {};
    cluster.node(node).Push(FromPeer{cluster.node(node == c ? b : c).id(),
                                     mark.value_or(cluster.core(node).mark()),
                                     {kOwnOp, peer::Propose{row_key, std::move(request)}}});
    EXPECT_TRUE(cluster.RunUntil([&] { return answer.op == kOwnOp; }));
    const auto* const stored = std::get_if<peer::StoreReply>(&answer.body);
    return stored == nullptr ? std::get<peer::Vote>(answer.body) : peer::Vote::Of(stored->code);
  }
  bool Promises(size_t node, Timestamp ballot) {
    return Ask(node, peer::Prepare{.ballot = ballot}).result == peer::VoteResult::kGranted;
  }
  bool Accepts(size_t node, Timestamp ballot, std::string value) {
    const Register state = {.version = FirstVersionOf(ballot), .value = std::move(value)};
    return Ask(node, peer::Accept{.record = EncodeRegister(state, ballot)}).result ==
           peer::VoteResult::kGranted;
  }

  void Release() {
    for (auto& [to, input] : std::exchange(held, {})) cluster.node(to).Push(std::move(input));
  }
  void Restart(size_t node) {
    cluster.Kill(node);
    cluster.Start(node);
    cluster.Run(Millis(50));
  }
  void LoseStore(size_t node) {
    cluster.node(node).LoseDisk();
    cluster.Start(node);
    cluster.Run(Millis(50));
  }
  void CutOff(size_t node) {
    cluster.Part({node});
    cluster.Run(Millis(50));
  }
  bool GetsVote(size_t node) {
    return cluster.RunUntil([&] { return !cluster.core(node).voter_recovery().abstains(); }, Seconds(30));
  }

  ScriptedCluster cluster;
  const size_t spare;
  const std::string row_key = cluster.RowKeyOf("k", "r");
  const std::vector<size_t> replicas = cluster.ReplicasOf("k", "r");
  const size_t a = replicas[0];  // which coordinates
  const size_t b = replicas[1];
  const size_t c = replicas[2];
  ScriptedCluster::Filter hold;  // true: it waits for Release
  std::vector<std::pair<size_t, FromPeer>> held;
  Message answer;
  std::optional<absl::Status> late;
};

}  // namespace gyre::cases
