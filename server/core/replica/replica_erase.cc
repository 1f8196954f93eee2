// The door through which rows are erased. docs/design/deletes.md has the proof that each cause needs.
#include <cassert>
#include <utility>

#include "server/core/replica/replica.h"
#include "storage/format/row_key.h"

namespace gyre {

void Replica::Erase(const Turn& turn, EraseRow asked) {
  RowTable::Entry* const row = rows_.Find(asked.row_key);
  if (row == nullptr) {
    const std::string wanted = asked.row_key;
    return rows_.Park(wanted, std::move(asked), turn.out);
  }
  const auto answer = [&](RowErased::Outcome outcome) {
    erased_.push_back({asked.cause, asked.op, outcome});
  };
  // The proof was about the ranges that this node held then. It may be a replica of the row by now.
  if (asked.state_version != state_.version()) return answer(RowErased::kFailed);
  RecordBytes remains = Remains(turn, asked, row->latest);
  if (remains == row->latest)
    return answer(row->commits_pending > 0 ? RowErased::kFailed : RowErased::kNothingToErase);
  Commit(turn, {.op = asked.op,
                .row_key = std::move(asked.row_key),
                .after = std::move(remains),
                .cause = asked.cause,
                .row = row});
}

RecordBytes Replica::Remains(const Turn& turn, const EraseRow& asked, const RecordBytes& row) const {
  switch (asked.cause) {
    case RowCause::kCollected:
      return row_cuts().WithoutCollectible(turn, asked.row_key, row);
    case RowCause::kDelivered:
      assert(IsHintKey(asked.row_key));
      return nullptr;
    case RowCause::kHandedOver:
      assert(!turn.layouts.moving());
      [[fallthrough]];
    case RowCause::kCleared:
      return nullptr;
    case RowCause::kVetted: {
      RowKeyParts parts;
      ParseRowKey(asked.row_key, parts);
      const KeyspaceSpec* const keyspace = turn.view()->Keyspace(parts.keyspace);
      if (keyspace == nullptr || !state_.MayHoldDeletedValue(asked.row_key)) return row;
      return row_cuts().WithoutCollectible(turn, asked.row_key,
                                           VerifiedRow(row, asked.full, keyspace->conflict).value_or(row));
    }
    case RowCause::kWritten:
    case RowCause::kMerged:
    case RowCause::kStreamed:
      break;
  }
  assert(false);
  return row;
}

}  // namespace gyre
