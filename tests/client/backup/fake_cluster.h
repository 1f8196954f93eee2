// A cluster of one node in memory, on which the real Take runs.
#pragma once

#include <deque>

#include "client/backup/take/take.h"
#include "tests/client/backup/backup_world.h"

namespace gyre::backup {

class FakeCluster final : public Members {
 public:
  struct Keyspace {
    std::string name;
    KeyRecords records;  // keys with the same first byte make one chunk
  };
  std::map<uint32_t, Keyspace> keyspaces;  // by id
  uint64_t now_ms = kNow;

  explicit FakeCluster(uint64_t id) : id_(id) {}

  absl::StatusOr<TakeResult> BackUp(ObjectStore& store, const TakeOptions& options = {}) {
    return Take(store, *this, *Status(), options);
  }

  absl::StatusOr<ClusterInfo> Status() override {
    ClusterInfo cluster = {.cluster_id = id_, .active_layouts = 1};
    cluster.nodes.push_back({.id = HexOf(1), .weight = 1, .member = true, .tokens = {1}});
    for (const auto& [id, each] : keyspaces)
      cluster.keyspaces.push_back({.id = id, .name = each.name, .n = 1});
    return cluster;
  }
  uint64_t NowMs() const override { return now_ms; }
  absl::StatusOr<std::unique_ptr<NodeBackup>> Connect(const NodeStatus& node,
                                                      uint32_t /*chunk_rows*/) override {
    auto stream = std::make_unique<Stream>();
    stream->snapshot = {.node = node.id, .cluster_id = id_, .keyspaces = Status()->keyspaces};
    for (const auto& [id, keyspace] : keyspaces) {
      std::map<uint8_t, KeyRecords> by_token;
      for (const auto& row : keyspace.records) by_token[row.first[0]].insert(row);
      for (const auto& [token, records] : by_token) stream->chunks.push_back(ContentOf(records, id));
    }
    return stream;
  }
  void NoteBackup(const NodeStatus& /*node*/, std::chrono::milliseconds /*age*/) override {}

 private:
  struct Stream final : NodeBackup {
    void Begin(bool /*hold*/) override {}
    absl::Status AwaitHead() override { return {}; }
    const BackupHead& head() const override { return snapshot; }
    void GoOn() override {}
    bool AwaitHeld() override { return true; }
    absl::Status SkipKnown(std::span<const std::string> /*sha256*/) override { return {}; }
    absl::Status SkipUnchanged(std::span<const BackupMark> /*marks*/) override { return {}; }
    absl::StatusOr<bool> Next(BackupChunk& chunk) override {
      if (chunks.empty()) return false;
      chunk = {.sha256 = Sha256(chunks.front()), .content = chunks.front()};
      chunks.pop_front();
      return true;
    }
    const std::vector<BackupMismatch>& mismatches() const override { return none; }
    void Cancel() override {}

    BackupHead snapshot;
    std::deque<std::string> chunks;
    std::vector<BackupMismatch> none;
  };

  uint64_t id_;
};

}  // namespace gyre::backup
