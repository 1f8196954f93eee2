// A response without a length, which its own thread writes straight to the caller's socket. Plain HTTP only.
//
// It has no buffer. A slow reader makes Write wait, and so slows down whatever produces the text.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <chrono>
#include <string>
#include <string_view>

#include "client/gateways/base/caller.h"

namespace gyre::gateway {

// The request must stay unanswered while this is used. If anything was written, answer it with
// HttpResponse::was_streamed. Threads: any.
class ResponseStream {
 public:
  // A reader that takes nothing for this long is given up.
  static constexpr std::chrono::seconds kPatience{10};

  // `headers` are lines, each with its CRLF. They are sent with the first text.
  ResponseStream(Caller caller, std::string_view headers);

  // Returns false if the caller has left, or was given up.
  bool Write(std::string_view text);
  // Writes `text` if the response has begun, and nothing was written for `time`. Never waits.
  void WriteIfIdle(std::chrono::seconds time, std::string_view text);
  bool has_begun() const;

 private:
  bool Send(int patience_ms) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Caller caller_;
  mutable absl::Mutex mutex_;
  std::string unsent_ ABSL_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point written_at_ ABSL_GUARDED_BY(mutex_);  // 0: never
};

}  // namespace gyre::gateway
