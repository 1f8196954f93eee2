// Jobs for the commit thread that follow from a layout.
#include "server/keyspace_chores.h"

#include <spdlog/spdlog.h>

#include "server/node_facts.h"

namespace gyre {

// Also of what was dropped while this node was away, or shortly before it died. Some rows at a time: what
// came meanwhile goes first.
void KeyspaceChores::EraseDropped(const Layouts& layouts) {
  erasing_ = true;
  disk_.Start([this, layouts](Store& store) {
    for (const uint32_t keyspace : store.keyspaces()) {
      if (!layouts.HasDropped(keyspace)) continue;
      // A drop writes deletions, and must not outrun the compactions that turn them into free space.
      const Engine::Space space = disk_.MeasureSpace();
      const bool is_full = space.free_bytes < space.budget.deletes;
      const absl::Status status = store.DropSome(keyspace).status();
      if (status.ok() && !is_full) return EraseDropped(layouts);
      if (status.ok() || absl::IsResourceExhausted(status)) break;
      return spdlog::error("{}: rows of keyspaces that were dropped stay until the next start",
                           std::string(status.message()));
    }
    erasing_ = false;
  });
}

void KeyspaceChores::CountPartitions(const std::shared_ptr<const View>& view) {
  const RowTotals limits = {rows_max_, bytes_max_};
  if (view == counted_.first && limits == counted_.second) return;
  counted_ = {view, limits};
  disk_.Start([view, limits](Store& store) {
    for (const KeyspaceSpec& keyspace : view->layout.keyspaces) {
      if (keyspace.partition) store.CountPartitions(keyspace.id, limits);
    }
  });
}

}  // namespace gyre
