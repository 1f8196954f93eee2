// Which keys and partitions clients ask for.
#include "server/entry/rpc_counters.h"

#include "server/core/base/overloaded.h"
#include "server/core/coordinator/call_checks.h"

namespace gyre {

void RpcCounters::NoteKeys(const Call& call, const ClusterState& state, Instant now) {
  hot_keys.Note(call, now);
  large_keys.Note(call, now);
  if (!hot_partitions.Samples()) return;
  const std::shared_ptr<const View> view = state.view();
  const auto note = [&](const std::string& name, std::string_view key) {
    const KeyspaceSpec* const keyspace = view == nullptr ? nullptr : KeyspaceOfCall(*view, name);
    if (keyspace == nullptr || key.size() > kKeyBytesMax) return;
    hot_partitions.Add(keyspace->name, std::string(keyspace->partition.PartitionOf(key)));
  };
  std::visit(Overloaded{[&](const ScanCall& scan) { note(scan.keyspace, scan.beginning()); },
                        [](const ChangesCall&) {}, [](const PutPageCall&) {},  // new keys are not hot
                        [&](const auto& one) { note(one.keyspace, one.key); }},
             call);
}

}  // namespace gyre
