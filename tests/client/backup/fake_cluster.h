// A cluster in memory, with one node in each region, on which the real Take runs.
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
  std::vector<std::string> regions = {""};
  std::vector<std::string> read;  // With two regions: the nodes in the order in which they were read.

  explicit FakeCluster(uint64_t id) : id_(id) {}

  absl::StatusOr<TakeResult> BackUp(ObjectStore& store, const TakeOptions& options = {}) {
    return Take(store, *this, *Status(), options);
  }

  absl::StatusOr<ClusterInfo> Status() override {
    ClusterInfo cluster = {.cluster_id = id_, .active_layouts = 1};
    std::vector<CopiesInRegion> copies;
    for (uint64_t i = 1; i <= regions.size(); ++i) {
      const std::string& region = regions[i - 1];
      cluster.nodes.push_back({.id = ToHex(i), .weight = 1, .member = true, .tokens = {i}, .region = region});
      if (!region.empty()) copies.push_back({cluster.regions.emplace_back(region), 1});
    }
    for (const auto& [id, each] : keyspaces)
      cluster.keyspaces.push_back(
          {.id = id, .name = each.name, .n = 1, .copies = copies, .local_quorums = copies.size() > 1});
    return cluster;
  }
  uint64_t NowMs() const override { return now_ms; }
  absl::StatusOr<std::unique_ptr<NodeBackup>> Connect(const NodeStatus& node,
                                                      uint32_t /*chunk_rows*/) override {
    auto stream = std::make_unique<Stream>();
    if (regions.size() == 2) stream->read = &read;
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
      if (chunks.empty()) {
        if (read != nullptr) read->push_back(snapshot.node);
        return false;
      }
      chunk = {.sha256 = Sha256(chunks.front()), .content = chunks.front()};
      chunks.pop_front();
      return true;
    }
    const std::vector<BackupMismatch>& mismatches() const override { return none; }
    void Cancel() override {}

    std::vector<std::string>* read = nullptr;
    BackupHead snapshot;
    std::deque<std::string> chunks;
    std::vector<BackupMismatch> none;
  };

  uint64_t id_;
};

}  // namespace gyre::backup
