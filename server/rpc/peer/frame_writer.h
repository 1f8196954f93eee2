// The bytes of one v1::Frame, as its messages come. The records of puts and of pages are copied once, into
// these bytes. Going through a protobuf message would copy them twice, and allocate for each.
#pragma once

#include <cstdint>
#include <grpcpp/support/byte_buffer.h>
#include <string>

#include "proto/arena_message.h"
#include "proto/peer.pb.h"
#include "server/core/message/message.h"

namespace gyre {

// Not thread-safe.
class FrameWriter {
 public:
  // All fields but the messages.
  v1::Frame& head() { return *head_; }
  // Room for so many bytes more.
  void Reserve(size_t bytes) { bytes_.reserve(bytes_.size() + bytes); }
  void Add(Message&& message);
  // Once, at the end.
  grpc::ByteBuffer Finish();

 private:
  void WriteEarlierMessages();
  void AddStore(OpId op, const peer::StoreRow& store);
  void AddStorePage(OpId op, const peer::StorePage& page);
  void AddPage(OpId op, peer::FetchPageReply&& page);

  ArenaMessage<v1::Frame> head_;  // and the messages since the last store or page
  std::string bytes_;
};

}  // namespace gyre
