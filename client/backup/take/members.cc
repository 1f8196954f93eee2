// Reaches the members through AdminClient.
#include "client/backup/take/members.h"

#include "client/sdk/admin/cluster_clock.h"

namespace gyre::backup {
namespace {

class RemoteMembers final : public Members {
 public:
  explicit RemoteMembers(ClusterAccess access) : access_(std::move(access)) {}

  absl::StatusOr<ClusterInfo> Status() override {
    absl::StatusOr<ClusterInfo> cluster = access_.Status();
    if (!cluster.ok()) return cluster;
    clock_ = ClusterClock::Ask(access_.Admin());
    if (!clock_.ok()) return clock_.status();
    return cluster;
  }
  uint64_t NowMs() const override { return clock_->NowMs(); }
  absl::StatusOr<std::unique_ptr<NodeBackup>> Connect(const NodeStatus& node, uint32_t chunk_rows) override {
    return access_.AdminOf(node).Backup(chunk_rows);
  }
  void NoteBackup(const NodeStatus& node, std::chrono::milliseconds age) override {
    access_.AdminOf(node).NoteBackup(age).IgnoreError();
  }

 private:
  const ClusterAccess access_;
  absl::StatusOr<ClusterClock> clock_;
};

}  // namespace

std::unique_ptr<Members> MembersAt(ClusterAccess access, const ClusterInfo& cluster) {
  for (const NodeStatus& node : cluster.nodes) {
    if (node.member && node.state == "up") access.endpoints.push_back(node.address);
  }
  return std::make_unique<RemoteMembers>(std::move(access));
}

}  // namespace gyre::backup
