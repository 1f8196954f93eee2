// Tasks of a movement, and the bytes of their progress.
#include "server/core/movement/movement_task.h"

#include <absl/status/status.h>
#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "ring/ring_diff.h"
#include "server/core/layout/needed.h"
#include "storage/format/bytes.h"

namespace gyre {
namespace {

constexpr uint8_t kMoveStateFormat = 1;
constexpr size_t kProgressBytesMin = 1 + 8 + 1 + 1 + 1 + 1;

bool ReadBool(ByteReader& in) {
  const uint8_t value = in.Byte();
  if (value > 1) in.Fail();
  return value == 1;
}

// The range in pieces that do not wrap.
std::vector<TokenRange> Unwrapped(const TokenRange& range) {
  if (range.begin == kLastToken || range.begin < range.end) return {range};
  if (range.begin == range.end) return {kWholeRing};
  return {{kLastToken, range.end}, {range.begin, kLastToken}};
}

void AddTasks(const Layouts& layouts, NodeId self, const KeyspaceSpec& keyspace, const RingChange& change,
              Resize resize, std::vector<MoveTask>& tasks) {
  const bool was = IsAmong(change.before, self);
  MoveTask task = {.keyspace = keyspace.id, .stays = was, .shrinks = resize == Resize::kFewerHolders};
  task.regroups = resize == Resize::kRegrouped;
  task.orphan = std::ranges::all_of(change.before, [&](NodeId node) {
    return layouts.other->layout.GaveUp(node) || std::ranges::binary_search(layouts.view->layout.lost, node);
  });
  for (const NodeId node : change.before) {
    if (node != self && !layouts.GaveUp(node) && !std::ranges::binary_search(layouts.view->layout.lost, node))
      task.before.push_back(node);
  }
  for (const Replacement& each : change.replacements) {
    if (each.newcomer == self && !task.shrinks && !task.regroups) task.leaver = each.leaver;
  }
  for (const TokenRange& piece : Unwrapped(change)) {
    task.range = piece;
    task.span = SpansOf(keyspace.id, piece).front();
    tasks.push_back(task);
  }
}

}  // namespace

std::vector<MoveTask> MoveTasksOf(const Layouts& layouts, NodeId self) {
  std::vector<MoveTask> tasks;
  if (layouts.view->layout.abort) return tasks;                          // what it goes back to is complete
  std::map<std::pair<Copies, Copies>, std::vector<RingChange>> changes;  // before and after
  for (const KeyspaceSpec& keyspace : layouts.view->layout.keyspaces) {
    const KeyspaceSpec* const before = layouts.other->Keyspace(keyspace.id);
    if (before == nullptr) continue;
    const auto [known, is_new] = changes.try_emplace({before->copies(), keyspace.copies()});
    if (is_new)
      known->second = DiffRings(layouts.other->ReplicationOf(*before), layouts.view->ReplicationOf(keyspace));
    const Resize resize = ResizeOf(*layouts.other, *layouts.view, keyspace.id);
    for (const RingChange& change : known->second) {
      if (!IsAmong(change.after, self)) continue;
      if (!IsAmong(change.before, self) || resize != Resize::kNone)
        AddTasks(layouts, self, keyspace, change, resize, tasks);
    }
  }
  std::ranges::sort(tasks, {}, [](const MoveTask& task) { return task.span.begin; });
  return tasks;
}

void RestoreByPlace(const std::vector<MoveProgress>& saved, const MoveProgress& otherwise,
                    std::vector<MoveTask>& tasks) {
  const auto begin_of = [](const MoveTask& task) -> const std::string& { return task.span.begin; };
  for (MoveTask& task : tasks) task.progress = otherwise;
  for (const MoveProgress& each : saved) {
    const auto behind = std::ranges::upper_bound(tasks, each.after, {}, begin_of);
    if (behind != tasks.begin() && each.after < std::prev(behind)->span.end)
      std::prev(behind)->progress = each;
  }
}

double MoveTask::FractionDone() const {
  if (progress.done || progress.fetched) return 1;
  RowKeyParts parts;
  if (!ParseRowKey(progress.after, parts)) return 0;
  const double width = static_cast<double>(range.width());
  return static_cast<double>(parts.token - range.begin.value) / width;
}

std::string EncodeMoveState(const MoveState& state) {
  ByteWriter out(64 + state.progress.size() * 64);
  out.Byte(kMoveStateFormat);
  out.Varint(state.fence);
  out.Fixed64(state.digest);
  out.Byte(state.ready ? 1 : 0);
  out.Byte(state.control.paused ? 1 : 0);
  out.Varint(state.control.bytes_per_second);
  out.Varint(state.progress.size());
  for (const MoveProgress& each : state.progress) {
    out.LengthPrefixed(each.after);
    out.Fixed64(each.source.value);
    out.Byte(static_cast<uint8_t>((each.fetched ? 1 : 0) | (each.mixed ? 2 : 0) | (each.done ? 4 : 0)));
    out.Varint(each.compared.size());
    for (const NodeId node : each.compared) out.Fixed64(node.value);
    out.Varint(each.keys);
    out.Varint(each.bytes);
  }
  return out.Finish();
}

absl::StatusOr<MoveState> DecodeMoveState(std::string_view bytes) {
  const absl::Status garbled = absl::DataLossError(
      "the stored progress of a rebalance is garbled; restore the store, or wipe the node");
  if (!CheckAndStrip(bytes)) return garbled;
  ByteReader in(bytes);
  const uint8_t format = in.Byte();
  if (in.ok() && format > kMoveStateFormat) {
    return absl::UnimplementedError("the stored progress of a rebalance has format " +
                                    std::to_string(format) +
                                    ", which is of a later version; run that version");
  }
  if (format != kMoveStateFormat) return garbled;
  MoveState state;
  state.fence = in.Varint();
  state.digest = in.Fixed64();
  state.ready = ReadBool(in);
  state.control.paused = ReadBool(in);
  state.control.bytes_per_second = in.Varint();
  for (size_t left = in.Count(kProgressBytesMin); left > 0 && in.ok(); --left) {
    MoveProgress each;
    each.after = std::string(in.LengthPrefixed());
    if (each.after.size() > kRowKeyBytesMax) in.Fail();
    each.source = NodeId{in.Fixed64()};
    const uint8_t flags = in.Byte();
    if (flags > 7) in.Fail();
    each.fetched = (flags & 1) != 0;
    each.mixed = (flags & 2) != 0;
    each.done = (flags & 4) != 0;
    for (size_t nodes = in.Count(8); nodes > 0 && in.ok(); --nodes)
      each.compared.push_back(NodeId{in.Fixed64()});
    each.keys = in.Varint();
    each.bytes = in.Varint();
    state.progress.push_back(std::move(each));
  }
  if (!in.AtEnd()) return garbled;
  return state;
}

}  // namespace gyre
