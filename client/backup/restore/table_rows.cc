// A row in an unknown format stays as it is.
#include "client/backup/restore/table_rows.h"

#include "client/common/dynamodb/description/names.h"
#include "client/common/dynamodb/format/transaction_record.h"

namespace gyre::backup {
namespace {

void LeaveBareItem(const std::set<dynamodb::LockOwner>& committed, Record& record) {
  if (record.versions.empty()) return;
  auto& version = record.versions.front();
  std::optional<dynamodb::Row> found = dynamodb::DecodeRow(version.value);
  if (!found) return;
  version.value = std::move(found->item);
  if (found->lock) {
    auto& side = committed.contains(found->lock->owner) ? found->lock->new_side : found->lock->old_side;
    version.value = std::move(side.item);
    version.expires_ms = side.expires_at_ms;
  }
  if (version.value.empty()) record.versions.clear();
}

bool IsGatewayKey(const std::string& key) {
  return key.starts_with(dynamodb::kTablesPartition) || key.starts_with(dynamodb::kStreamsPartition) ||
         key.starts_with(dynamodb::kRecordsPrefix);
}

}  // namespace

TableRows::Rule TableRows::Amend(MergedRow& row) const {
  const auto found = rules.find(row.keyspace->id);
  if (found == rules.end()) return {};
  const Rule& rule = found->second;
  if (rule.kind == Kind::kCatalog && IsGatewayKey(row.key)) row.record.versions.clear();
  if (rule.kind == Kind::kItems) LeaveBareItem(committed, row.record);
  return rule;
}

void InterpretLiveItem(const RestoreWriter::Version& saved, std::vector<Value>& found) {
  const std::optional<dynamodb::Row> row =
      found.empty() ? std::nullopt : dynamodb::DecodeRow(found.front().bytes);
  if (!row || row->lock) return;
  if (row->item.empty()) found.clear();
  if (dynamodb::HaveSameAttributes(row->item, saved.bytes))
    found = {{.bytes = saved.bytes, .expires_at_ms = saved.expires_at_ms}};
}

}  // namespace gyre::backup
