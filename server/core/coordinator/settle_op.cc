// One get for each unsettled row of a page.
#include "server/core/coordinator/settle_op.h"

#include "server/core/coordinator/read_op.h"
#include "storage/format/row_key.h"

namespace gyre {

void SettleOp::Begin(const Turn& turn, OpEnv& env, const Origin& origin, ScanOp::Progress&& scan) {
  const Instant deadline = scan.deadline;
  env.ops.Add<SettleOp>(env.ops.NewId(), deadline, env, origin, std::move(scan)).Advance(turn);
}

void SettleOp::Advance(const Turn& turn) {
  for (; next_place_ < rows().size() && gets_ < kGetsAtOnceMax; ++next_place_) {
    const ScanRow& row = rows()[next_place_];
    if (!row.values.empty()) continue;
    ++gets_;
    ReadOp::Begin(turn, env(), {.settles_for = id(), .place = next_place_},
                  {.keyspace = scan_.call.keyspace, .key = row.key}, scan_.deadline);
  }
  if (gets_ > 0) return;
  std::erase_if(rows(), [](const ScanRow& row) { return row.values.empty(); });
  Reply(turn, {.result = std::move(scan_.page.result())});
  End();
}

void SettleOp::OnRowSettled(const Turn& turn, uint32_t place, CallResult&& result) {
  --gets_;
  if (place >= rows().size()) return Advance(turn);
  if (!result.status.ok()) {
    if (place == 0) return Fail(turn, std::move(result.status));
    EndPageBefore(place);
    return Advance(turn);
  }
  GetResult& got = std::get<GetResult>(result.result);
  for (ReadValue& value : got.values) {
    if (scan_.call.keys_only) value.value.clear();
    value_bytes_ += value.value.size();
  }
  rows()[place].values = std::move(got.values);
  rows()[place].context = std::move(got.context);
  // The values may have grown since the page was read.
  if (place > 0 && value_bytes_ > size_t{2} * peer::FetchPage::kBytesMax) EndPageBefore(place);
  Advance(turn);
}

void SettleOp::EndPageBefore(uint32_t place) {
  rows().resize(place);
  const KeyspaceSpec& keyspace = *scan_.keyspace;
  const std::string& last = rows().back().key;
  scan_.page.result().next_cursor = MakeRowKey(keyspace.id, keyspace.partition.TokenOf(last).value, last);
}

void SettleOp::Describe(SlowCall& slow) const {
  slow.keyspace = scan_.call.keyspace;
  slow.key = scan_.call.beginning();
}

}  // namespace gyre
