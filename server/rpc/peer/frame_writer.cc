// Fields of protobuf may come in any order, and those that are repeated in several runs.
#include "server/rpc/peer/frame_writer.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>
#include <utility>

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

void AppendHeads(const uint8_t* begin, const uint8_t* end, std::string& bytes) {
  bytes.append(reinterpret_cast<const char*>(begin), static_cast<size_t>(end - begin));
}

}  // namespace

void FrameWriter::Add(Message&& message) {
  const auto* const store = std::get_if<peer::StoreRow>(&message.body);
  if (store == nullptr || store->record == nullptr || store->hint_for || store->repair ||
      store->return_more) {
    return FromMessage(std::move(message), *head_->add_messages());
  }
  for (const v1::PeerMessage& before : head_->messages()) {  // they keep their order
    uint8_t heads[kFieldHeadsBytesMax];
    AppendHeads(heads, BeginNested(v1::Frame::kMessagesFieldNumber, before.ByteSizeLong(), heads), bytes_);
    before.AppendToString(&bytes_);
  }
  head_->clear_messages();
  AddStore(message.op, *store);
}

void FrameWriter::AddStore(OpId op, const peer::StoreRow& store) {
  const size_t store_bytes =
      1 + sizeof store.cut + NestedBytes(store.row_key.size()) + NestedBytes(store.record->size());
  uint8_t heads[kFieldHeadsBytesMax];
  uint8_t* at = BeginNested(v1::Frame::kMessagesFieldNumber,
                            1 + Coded::VarintSize64(op) + NestedBytes(store_bytes), heads);
  at = Wire::WriteUInt64ToArray(v1::PeerMessage::kOpFieldNumber, op, at);
  at = BeginNested(v1::PeerMessage::kStoreFieldNumber, store_bytes, at);
  at = Wire::WriteFixed64ToArray(v1::StoreRow::kCutFieldNumber, store.cut, at);
  AppendHeads(heads, BeginNested(v1::StoreRow::kRowKeyFieldNumber, store.row_key.size(), at), bytes_);
  bytes_ += store.row_key;
  AppendHeads(heads, BeginNested(v1::StoreRow::kRecordFieldNumber, store.record->size(), heads), bytes_);
  bytes_ += *store.record;
}

grpc::ByteBuffer FrameWriter::Finish() {
  head_->AppendToString(&bytes_);
  auto* const owned = new std::string(std::move(bytes_));  // by the slice
  const grpc::Slice slice(
      owned->data(), owned->size(), [](void* bytes) { delete static_cast<std::string*>(bytes); }, owned);
  return {&slice, 1};
}

}  // namespace gyre
