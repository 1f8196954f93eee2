// README.md has the format.
#include "client/common/dynamodb/format/transaction_record.h"

#include <absl/strings/escaping.h>
#include <utility>

#include "client/common/dynamodb/format/bytes.h"

namespace gyre::dynamodb {
namespace {

constexpr char kRecordFormat = 1;

}  // namespace

std::string RecordKeyOf(const LockOwner& owner) {
  return kRecordsPrefix + absl::BytesToHexString(owner.token);
}

std::string EncodeTransactionRecord(const TransactionRecord& record) {
  std::string out = {kRecordFormat, static_cast<char>(record.state)};
  out += record.owner.attempt;
  AppendCount(record.begun_ms, out);
  out += record.request_hash;
  for (const TransactionRecord::Target& target : record.targets) {
    AppendBytes(target.table_name, out);
    AppendBytes(target.table_id, out);
    AppendBytes(target.row_key, out);
  }
  return out;
}

std::optional<TransactionRecord> DecodeTransactionRecord(std::string_view key, std::string_view value) {
  if (!key.starts_with(kRecordsPrefix)) return std::nullopt;
  TransactionRecord record;
  record.owner.token = absl::HexStringToBytes(std::string(key.substr(sizeof kRecordsPrefix - 1)));
  ByteReader in(value);
  in.Expect(in.Byte() == kRecordFormat && RecordKeyOf(record.owner) == key);
  record.state = ReadEnum(in, TransactionRecord::State::kFinished);
  record.owner.attempt = in.Bytes(LockOwner::kBytes);
  record.begun_ms = in.Varint();
  record.request_hash = in.Bytes(TransactionRecord::kHashBytes);
  while (in.has_more())
    record.targets.push_back({std::string(in.LengthPrefixed()), std::string(in.LengthPrefixed()),
                              std::string(in.LengthPrefixed())});
  return in.ok() ? std::optional(std::move(record)) : std::nullopt;
}

}  // namespace gyre::dynamodb
