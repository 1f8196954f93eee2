// When a node goes out of service for its store, and when the damaged store may go.
#include "server/store_watch.h"

#include <algorithm>
#include <spdlog/spdlog.h>
#include <utility>

#include "storage/format/meta_codec.h"
#include "storage/space_budget.h"

namespace gyre {

// Then this node ends, or begins anew: as one whose store is lost.
bool StoreWatch::StoreIsLost() {
  const absl::Status there = parts_.engine.CheckPlace();
  if (there.ok()) return false;
  const std::shared_ptr<const View> view = parts_.state.view();
  const std::string alone = view == nullptr ? "" : NoOtherReplica(*view, parts_.identity.node());
  if (!alone.empty()) {
    end_ = absl::DataLossError(std::string(there.message()) + ". This node exits, because " + alone +
                               ": put back that directory, or start again without what only this node had");
    return true;
  }
  spdlog::error(
      "{}. This node stops serving, restarts with an empty store, and refills from the other replicas",
      std::string(there.message()));
  parts_.damage.Lost();
  return true;
}

// Says once why a damaged store is not rebuilt.
bool StoreWatch::WantsNewStart() {
  if (StoreIsLost()) return end_.ok();
  if (parts_.damage.behind()) {
    spdlog::info(
        "this node restarts, and refills from the other replicas: its store may lack acknowledged writes, "
        "because it is an older copy, or another process ran with the same node id");
    return true;
  }
  const absl::Status damage = parts_.damage.first();
  if (damage.ok()) return false;
  const Layouts layouts = parts_.state.layouts();
  const Now now = parts_.clock.Read();
  // What needs an operator comes first.
  RebuildObstacle obstacle = {
      ObstacleToRebuild(parts_.opened, RoomToRebuild(parts_.identity, parts_.damage.survey()), now.wall_ms)};
  if (obstacle.empty() && DiskIsFull())
    obstacle = {"the disk is too full to take the missing rows: free some space"};
  if (obstacle.empty())
    obstacle = ClusterObstacleToRebuild(parts_.identity.node(), layouts, parts_.statistics(),
                                        parts_.lane_stats.Read().steps.hands_over, parts_.damage.accepted());
  if (parts_.damage.rebuild_barred()) {
    obstacle = {
        "a rebuild cannot get past this damage: take a backup while this node still runs, then stop it, move "
        "the subdirectory store out of its data directory or replace the disk, and start it again"};
  }
  parts_.damage.SetObstacle(obstacle);
  rebuilds_next_ = obstacle.empty() && surveyor_.HasFreshSurvey();
  if (notice_.HasRunOut(now.steady, rebuilds_next_, layouts)) {
    spdlog::error("{}: this node stops serving, rebuilds its store, and refills from any other replicas",
                  std::string(damage.message()));
    return true;
  }
  if (!obstacle.empty() && std::exchange(obstacle_, obstacle.why) != obstacle.why) {
    spdlog::error(
        "{}: the store is not rebuilt yet, because {}. Writes go on. Until the store is rebuilt, reads get "
        "slower and overwritten values keep their space",
        std::string(damage.message()), obstacle.why);
  }
  return false;
}

bool StoreWatch::DiskIsFull() const {
  return absl::IsResourceExhausted(parts_.disk.health()) &&
         parts_.disk.free_bytes() <=
             BudgetFor({.reserve_setting = std::max<uint64_t>(parts_.disk_reserve_bytes, 1),
                        .store_bytes = parts_.occupied.bytes()})
                 .puts;
}

// The damaged store is kept until this node is durably full. But it holds on to each shared file that a
// compaction replaces, and a node whose disk is full would never get that far.
void StoreWatch::LetGoOfSetAside() {
  if (!parts_.opened.set_aside) return;
  const bool full = !parts_.lane_stats.Read().filling &&
                    absl::IsNotFound(parts_.engine.Get(Table::kMeta, kMetaFilling).status()) &&
                    parts_.engine.Sync().ok();
  if (!full && !DiskIsFull()) return;
  parts_.opened.set_aside = false;
  if (absl::Status status = RemoveSetAside(parts_.identity); !status.ok()) {
    spdlog::warn("{}", std::string(status.message()));
  } else if (full) {
    spdlog::info("this node has finished its refill: the damaged store that was set aside is removed");
  } else {
    spdlog::warn(
        "the disk is full, so the damaged store that was set aside is removed early. The new store has all "
        "its readable rows");
  }
}

}  // namespace gyre
