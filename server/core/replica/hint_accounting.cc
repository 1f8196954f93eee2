// The counts of hints, and their limit.
#include "server/core/replica/hint_accounting.h"

#include <algorithm>
#include <cassert>

#include "storage/format/row_key.h"

namespace gyre {
namespace {

// A hint counts with the hinted row's key and its record.
uint64_t BytesOfHint(const std::string& hint_key, const RecordBytes& record) {
  return record ? HintedRowKey(hint_key).size() + record->size() : 0;
}

}  // namespace

bool HintAccounting::Admit(const Turn& turn, const std::string& hint_key, const RecordBytes& before,
                           const RecordBytes& after, bool disk_refuses_hints) {
  const uint64_t bytes = BytesOfHint(hint_key, after);
  const uint64_t now = BytesOfHint(hint_key, before);
  if (bytes <= now) return true;
  NodeId target;
  std::string_view row_key;
  ParseHintKey(hint_key, target.value, row_key);
  const uint64_t limit = turn.IsFar(target) ? bytes_max_ / 2 : bytes_max_;
  // Hints that are not synced yet count too, or a burst of them could exceed the limit.
  if (!disk_refuses_hints && bytes_ + committing_bytes_ + (bytes - now) <= limit) return true;
  ++refused_;
  return false;
}

void HintAccounting::OnCommitBegun(const RowCommit& change) {
  ++commits_;
  committing_bytes_ += BytesOfHint(change.row_key, change.after);
}

void HintAccounting::OnCommitEnded(const RowCommit& change, bool ok) {
  assert(commits_ > 0);
  --commits_;
  committing_bytes_ -= BytesOfHint(change.row_key, change.after);
  if (ok) Count(change.row_key, change.before, change.after);
}

void HintAccounting::Count(const std::string& hint_key, const RecordBytes& before, const RecordBytes& after) {
  uint64_t node = 0;
  std::string_view row_key;
  if (!ParseHintKey(hint_key, node, row_key)) return;
  ++changes_;
  HintCount& count = by_node_[NodeId{node}];
  const auto add = [&](uint64_t& to, uint64_t plus, uint64_t minus) {
    to = to + plus - std::min(to + plus, minus);
  };
  const uint64_t plus = BytesOfHint(hint_key, after);
  const uint64_t minus = BytesOfHint(hint_key, before);
  const auto is_data = [](const RecordBytes& record) { return record && !IsEmptyRecord(record) ? 1 : 0; };
  add(count.hints, after ? 1 : 0, before ? 1 : 0);
  add(count.data, is_data(after), is_data(before));
  add(data_hints_, is_data(after), is_data(before));
  add(count.bytes, plus, minus);
  add(bytes_, plus, minus);
  if (count.hints == 0) by_node_.erase(NodeId{node});
  if (after == nullptr) ++delivered_[NodeId{node}];
}

void HintAccounting::OnNoneOnDisk(NodeId node) {
  const auto count = by_node_.find(node);
  if (count == by_node_.end()) return;
  bytes_ -= std::min(bytes_, count->second.bytes);
  data_hints_ -= std::min(data_hints_, count->second.data);
  by_node_.erase(count);
}

}  // namespace gyre
