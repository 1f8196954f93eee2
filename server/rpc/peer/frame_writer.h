// The bytes of one v1::Frame, as its messages come. The record of a put is copied once, into these; by way of
// a message of protobuf it would be twice, beside four allocations.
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
  void AddStore(OpId op, const peer::StoreRow& store);

  ArenaMessage<v1::Frame> head_;  // and the messages since the last store
  std::string bytes_;
};

}  // namespace gyre
