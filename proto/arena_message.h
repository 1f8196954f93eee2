// A protobuf message whose parts lie together in memory.
#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/stubs/common.h>

namespace gyre {

// To fill it, to parse it and to let go of it takes no allocation for each of its parts. For what is sent and
// received in batches. Not thread-safe. Strings may be moved out of it; messages moved out of it are copied.
template <typename M>
class ArenaMessage {
 public:
  ArenaMessage() : arena_(Options()) { Clear(); }
  M& operator*() const { return *message_; }
  M* operator->() const { return message_; }
  M* get() const { return message_; }
  // Makes it empty, and lets go of its memory.
  void Clear() {
    arena_.Reset();
#if GOOGLE_PROTOBUF_VERSION >= 5026000
    message_ = google::protobuf::Arena::Create<M>(&arena_);
#else  // Create would put the message's parts on the heap
    message_ = google::protobuf::Arena::CreateMessage<M>(&arena_);
#endif
  }

 private:
  static google::protobuf::ArenaOptions Options() {
    google::protobuf::ArenaOptions options;
    options.max_block_size = 64 << 10;
    return options;
  }

  google::protobuf::Arena arena_;
  M* message_ = nullptr;
};

}  // namespace gyre
