// Threads that each take the next node whose turn has come.
#include "client/backup/take/fetch_all.h"

#include <absl/synchronization/mutex.h>
#include <algorithm>

#include "client/backup/take/coverage.h"
#include "client/common/store/side_by_side.h"

namespace gyre::backup {
namespace {

class Turns {
 public:
  struct Turn {
    std::unique_ptr<NodeBackup> stream;
    Coverage::Sample sample;
    bool is_near = false;
  };
  Turns(std::vector<Turn> waiting, uint64_t rows, const Progress& progress)
      : progress_(progress),
        rows_expected_(rows),
        near_left_(std::ranges::count_if(waiting, &Turn::is_near)),
        waiting_(std::move(waiting)) {}

  // Waits for the turn of any node. REQUIRES: one is left.
  Turn Begin() {
    const absl::MutexLock lock(&mutex_);
    for (;; one_ended_.Wait(&mutex_)) {
      for (auto next = waiting_.begin(); next != waiting_.end(); ++next) {
        if (!next->is_near && near_left_ > 0) continue;
        if (!MayBeginReading(next->sample, begun_, ended_)) continue;
        Turn turn = std::move(*next);
        waiting_.erase(next);
        begun_ |= turn.sample;
        return turn;
      }
    }
  }
  bool CountRows(uint64_t rows) {
    const absl::MutexLock lock(&mutex_);
    rows_ += rows;
    progress_("fetching rows", rows_, std::max(rows_, rows_expected_));
    return fetched_.ok();
  }
  absl::Status End(const Turn& turn, absl::StatusOr<FetchedNode> node) {
    const absl::MutexLock lock(&mutex_);
    ended_ |= turn.sample;
    // Distant replicas take turns, too, because they may hold keyspaces that the near ones lack.
    if (turn.is_near && --near_left_ == 0) begun_ = ended_ = {};
    one_ended_.SignalAll();
    if (fetched_.ok() && !node.ok()) fetched_ = node.status();
    if (fetched_.ok()) fetched_->push_back(*std::move(node));
    return fetched_.status();
  }
  absl::StatusOr<std::vector<FetchedNode>> TakeResult() {
    const absl::MutexLock lock(&mutex_);
    return std::move(fetched_);
  }

 private:
  const Progress& progress_;
  const uint64_t rows_expected_;
  absl::Mutex mutex_;
  absl::CondVar one_ended_;
  size_t near_left_ ABSL_GUARDED_BY(mutex_);
  std::vector<Turn> waiting_ ABSL_GUARDED_BY(mutex_);
  Coverage::Sample begun_ ABSL_GUARDED_BY(mutex_);
  Coverage::Sample ended_ ABSL_GUARDED_BY(mutex_);
  uint64_t rows_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::StatusOr<std::vector<FetchedNode>> fetched_ ABSL_GUARDED_BY(mutex_) = std::vector<FetchedNode>();
};

}  // namespace

absl::StatusOr<std::vector<FetchedNode>> FetchAll(NodeStreams streams, const ClusterInfo& cluster,
                                                  const Manifest& manifest, ChunkIndex& index,
                                                  const TakeOptions& options) {
  const Coverage coverage(cluster);
  uint64_t rows = 0;
  for (const NodeStatus& node : cluster.nodes) rows += streams.contains(node.id) ? node.keys : 0;
  std::vector<Turns::Turn> waiting;
  for (auto& [id, stream] : streams) {
    const auto node = std::ranges::find(cluster.nodes, id, &NodeStatus::id);
    const bool is_near = node != cluster.nodes.end() && node->region == options.cluster.region;
    waiting.push_back({std::move(stream), coverage.SampleOf(id), is_near});
  }
  Turns turns(std::move(waiting), rows, options.progress);
  const FetchInto into = {.manifest = manifest,
                          .index = index,
                          .shares_sums = !options.verify,
                          .on_chunk = std::bind_front(&Turns::CountRows, &turns)};
  const auto fetch_one = [&](size_t /*nth*/) {
    const Turns::Turn turn = turns.Begin();
    return turns.End(turn, FetchNode(into, *turn.stream, coverage.RowsOf(turn.stream->head().node)));
  };
  SideBySide(streams.size(), fetch_one).IgnoreError();  // the result has the first failure
  return turns.TakeResult();
}

}  // namespace gyre::backup
