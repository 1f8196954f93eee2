// Each step asks all its nodes at once.
#include "client/backup/take/snapshots.h"

#include <absl/time/clock.h>
#include <algorithm>

#include "client/common/store/side_by_side.h"
#include "storage/time/steady_now.h"

namespace gyre::backup {
namespace {

// Adds to `streams`, and returns the failures by node.
std::map<std::string, absl::Status> ConnectAll(Members& members, const ClusterInfo& cluster,
                                               const std::set<std::string>& ids, uint32_t chunk_rows,
                                               NodeStreams& streams) {
  const std::vector<std::string> asked(ids.begin(), ids.end());
  std::vector<absl::StatusOr<std::unique_ptr<NodeBackup>>> answers(asked.size());
  const auto connect = [&](size_t i) {
    const auto node = std::ranges::find(cluster.nodes, asked[i], &NodeStatus::id);
    answers[i] = node == cluster.nodes.end() ? absl::UnavailableError("it has left the cluster")
                                             : members.Connect(*node, chunk_rows);
    return absl::OkStatus();
  };
  SideBySide(asked.size(), connect).IgnoreError();
  std::map<std::string, absl::Status> failures;
  for (size_t i = 0; i < asked.size(); ++i) {
    if (answers[i].ok()) {
      streams[asked[i]] = *std::move(answers[i]);
    } else {
      failures[asked[i]] = answers[i].status();
    }
  }
  return failures;
}

// Returns whether all nodes were still holding after the last snapshot.
absl::StatusOr<bool> BeginAll(const NodeStreams& streams, uint64_t cluster_id, bool hold) {
  for (const auto& [id, stream] : streams) stream->Begin(hold);
  for (const auto& [id, stream] : streams) {
    if (absl::Status status = stream->AwaitHead(); !status.ok()) return AboutNode(id, status);
    if (stream->head().cluster_id != cluster_id || stream->head().node != id)
      return AboutNode(id, absl::FailedPreconditionError("another node answers at its address"));
  }
  for (const auto& [id, stream] : streams) stream->GoOn();
  bool held = hold;
  for (const auto& [id, stream] : streams) held &= stream->AwaitHeld();
  return held;
}

}  // namespace

absl::StatusOr<ClusterInfo> AwaitCluster(const TakeOptions& options) {
  const absl::Time give_up =
      SteadyNow() + absl::FromChrono(options.wait.value_or(std::chrono::milliseconds()));
  for (;; absl::SleepFor(SnapshotRounds::kBetweenAttempts)) {
    absl::StatusOr<ClusterInfo> cluster = options.cluster.Status();
    if (!MeansAway(cluster.status()) || SteadyNow() >= give_up) return cluster;
  }
}

absl::StatusOr<NodeStreams> RunRound(SnapshotRounds& rounds, SnapshotRounds::Step step, Members& members,
                                     uint32_t chunk_rows, const Progress& progress) {
  const absl::Time begun = SteadyNow();
  absl::StatusOr<ClusterInfo> cluster;
  NodeStreams streams;
  while (!std::holds_alternative<SnapshotRounds::Done>(step)) {
    if (const auto* const ask = std::get_if<SnapshotRounds::AskStatus>(&step)) {
      streams.clear();
      if (ask->after > absl::ZeroDuration()) {
        progress("waiting for a member that is down or busy; seconds so far:",
                 absl::ToInt64Seconds(SteadyNow() - begun), 0);
        absl::SleepFor(ask->after);
      }
      cluster = members.Status();
      step = rounds.OnStatus(SteadyNow(), cluster);
    } else if (const auto* const connect = std::get_if<SnapshotRounds::Connect>(&step)) {
      const auto failures = ConnectAll(members, *cluster, connect->nodes, chunk_rows, streams);
      step = rounds.OnConnected(SteadyNow(), failures);
    } else {
      const absl::StatusOr<bool> held =
          BeginAll(streams, cluster->cluster_id, std::get<SnapshotRounds::Begin>(step).hold);
      step = rounds.OnBegun(SteadyNow(), held, members.NowMs());
    }
  }
  if (const absl::Status& status = std::get<SnapshotRounds::Done>(step).status; !status.ok()) return status;
  return streams;
}

}  // namespace gyre::backup
