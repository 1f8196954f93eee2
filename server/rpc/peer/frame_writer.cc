// Fields of protobuf may come in any order, and those that are repeated in several runs.
#include "server/rpc/peer/frame_writer.h"

#include <algorithm>
#include <cassert>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <utility>
#include <vector>

#include "server/rpc/peer/convert_peer.h"

namespace gyre {
namespace {

using Coded = google::protobuf::io::CodedOutputStream;
using Wire = google::protobuf::internal::WireFormatLite;

constexpr size_t kFieldHeadsBytesMax = 64;

// Of a field with a number below 16, and so many bytes.
size_t NestedBytes(size_t bytes) { return 1 + Coded::VarintSize64(bytes) + bytes; }

uint8_t* BeginNested(int field, size_t bytes, uint8_t* at) {
  return Coded::WriteVarint64ToArray(bytes,
                                     Wire::WriteTagToArray(field, Wire::WIRETYPE_LENGTH_DELIMITED, at));
}

// All of a v1::PeerMessage that comes before the bytes of its body.
uint8_t* BeginMessage(OpId op, int body_field, size_t body_bytes, uint8_t* at) {
  const size_t field_bytes =
      Wire::TagSize(body_field, Wire::TYPE_MESSAGE) + Wire::LengthDelimitedSize(body_bytes);
  at = BeginNested(v1::Frame::kMessagesFieldNumber, 1 + Coded::VarintSize64(op) + field_bytes, at);
  at = Wire::WriteUInt64ToArray(v1::PeerMessage::kOpFieldNumber, op, at);
  return BeginNested(body_field, body_bytes, at);
}

void AppendHeads(const uint8_t* begin, const uint8_t* end, std::string& bytes) {
  bytes.append(reinterpret_cast<const char*>(begin), static_cast<size_t>(end - begin));
}

void AppendField(int field, const std::string& value, std::string& bytes) {
  uint8_t heads[kFieldHeadsBytesMax];
  AppendHeads(heads, BeginNested(field, value.size(), heads), bytes);
  bytes += value;
}

// The numeric fields of a store that a client waits for.
uint8_t* WriteNumbers(const peer::StoreRow& store, uint8_t* at) {
  using Store = v1::StoreRow;
  at = Wire::WriteFixed64ToArray(Store::kCutFieldNumber, store.cut.bits(), at);
  if (store.check != peer::OrderCheck::kNone)
    at = Wire::WriteEnumToArray(Store::kCheckFieldNumber, static_cast<int>(store.check), at);
  const peer::Attempt& attempt = store.attempt;
  if (attempt.witnesses == 0) return at;
  at = Wire::WriteUInt32ToArray(Store::kWitnessesFieldNumber, attempt.witnesses, at);
  at = Wire::WriteFixed64ToArray(Store::kWriteIdHighFieldNumber, attempt.write_id.high, at);
  at = Wire::WriteFixed64ToArray(Store::kWriteIdLowFieldNumber, attempt.write_id.low, at);
  return Wire::WriteUInt64ToArray(Store::kLimitMsFieldNumber, attempt.limit_ms, at);
}

size_t RowBytes(const Row& row) {
  assert(row.record != nullptr);  // the receiver would refuse the page
  return NestedBytes(row.row_key.size()) + NestedBytes(row.record->size());
}

void AppendRows(int field, const std::vector<Row>& rows, std::string& bytes) {
  uint8_t heads[kFieldHeadsBytesMax];
  for (const Row& row : rows) {
    AppendHeads(heads, BeginNested(field, RowBytes(row), heads), bytes);
    AppendField(v1::Row::kRowKeyFieldNumber, row.row_key, bytes);
    AppendField(v1::Row::kRecordFieldNumber, *row.record, bytes);
  }
}

}  // namespace

void FrameWriter::Add(Message&& message) {
  if (auto* const page = std::get_if<peer::FetchPageReply>(&message.body))
    return AddPage(message.op, std::move(*page));
  if (const auto* const page = std::get_if<peer::StorePage>(&message.body))
    return AddStorePage(message.op, *page);
  const auto* const store = std::get_if<peer::StoreRow>(&message.body);
  if (store == nullptr || store->record == nullptr || store->hint_for || store->repair ||
      store->return_more) {
    return FromMessage(std::move(message), *head_->add_messages());
  }
  AddStore(message.op, *store);
}

// So that the messages keep their order.
void FrameWriter::WriteEarlierMessages() {
  for (const v1::PeerMessage& before : head_->messages()) {
    uint8_t heads[kFieldHeadsBytesMax];
    AppendHeads(heads, BeginNested(v1::Frame::kMessagesFieldNumber, before.ByteSizeLong(), heads), bytes_);
    (void)before.AppendToString(&bytes_);
  }
  head_->clear_messages();
}

void FrameWriter::AddStore(OpId op, const peer::StoreRow& store) {
  WriteEarlierMessages();
  uint8_t numbers[kFieldHeadsBytesMax];
  const uint8_t* const numbers_end = WriteNumbers(store, numbers);
  const size_t store_bytes = static_cast<size_t>(numbers_end - numbers) + NestedBytes(store.row_key.size()) +
                             NestedBytes(store.record->size());
  uint8_t heads[2 * kFieldHeadsBytesMax];
  uint8_t* at = BeginMessage(op, v1::PeerMessage::kStoreFieldNumber, store_bytes, heads);
  at = std::copy<const uint8_t*>(numbers, numbers_end, at);
  AppendHeads(heads, BeginNested(v1::StoreRow::kRowKeyFieldNumber, store.row_key.size(), at), bytes_);
  bytes_ += store.row_key;
  AppendField(v1::StoreRow::kRecordFieldNumber, *store.record, bytes_);
}

void FrameWriter::AddStorePage(OpId op, const peer::StorePage& page) {
  WriteEarlierMessages();
  size_t page_bytes = 1 + sizeof page.cut;
  for (const Row& row : page.rows) page_bytes += NestedBytes(RowBytes(row));
  uint8_t heads[kFieldHeadsBytesMax];
  uint8_t* const at = BeginMessage(op, v1::PeerMessage::kStorePageFieldNumber, page_bytes, heads);
  AppendHeads(heads, Wire::WriteFixed64ToArray(v1::StorePage::kCutFieldNumber, page.cut.bits(), at), bytes_);
  AppendRows(v1::StorePage::kRowsFieldNumber, page.rows, bytes_);
}

// Only the rows are written by hand. Protobuf writes the page's other fields in front of them.
void FrameWriter::AddPage(OpId op, peer::FetchPageReply&& page) {
  WriteEarlierMessages();
  const std::vector<Row> rows = std::exchange(page.rows, {});
  v1::PeerMessage without_rows;
  FromMessage({op, std::move(page)}, without_rows);
  size_t page_bytes = without_rows.fetch_page_reply().ByteSizeLong();
  for (const Row& row : rows) page_bytes += NestedBytes(RowBytes(row));
  Reserve(2 * kFieldHeadsBytesMax + page_bytes);

  uint8_t heads[kFieldHeadsBytesMax];
  AppendHeads(heads, BeginMessage(op, v1::PeerMessage::kFetchPageReplyFieldNumber, page_bytes, heads),
              bytes_);
  (void)without_rows.fetch_page_reply().AppendToString(&bytes_);
  AppendRows(v1::FetchPageReply::kRowsFieldNumber, rows, bytes_);
}

grpc::ByteBuffer FrameWriter::Finish() {
  (void)head_->AppendToString(&bytes_);
  auto* const owned = new std::string(std::move(bytes_));  // by the slice
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* bytes) { delete static_cast<std::string*>(bytes); }, owned);
  return {&slice, 1};
}

}  // namespace gyre
