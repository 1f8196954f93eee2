// What a client tells of its calls, for a program's metrics, logs and traces.
#pragma once

#include <absl/status/status.h>
#include <chrono>
#include <cstdint>
#include <string_view>

#include "gyre/export.h"

namespace gyre {
inline namespace sdk_v1 {

/// The end of one call, or of one attempt at it. The views are valid until the observer returns.
struct CallEvent {
  std::string_view kind = {};  ///< "put", "get", "delete", "add", "scan" or "range", as in the nodes' metrics
  std::string_view keyspace = {};
  std::string_view node = {};  ///< HOST:PORT that was asked; of a call, the last one. Empty if there was none
  std::chrono::nanoseconds time = {};  ///< from its start to its end
  absl::Status status = {};
  uint32_t attempts = 0;  ///< made for the call so far, this one included
  /// Set if the node found the call slow (log.slow_request_ms): the value of `request` in that node's log.
  std::string_view slow_request = {};
};

/// Is told of each call of a client, and of each attempt. Give it to Options::observer.
///
/// Each page of a scan is a call. So is each key of GetMany, and each read and write of Update and of a Lock.
/// A call that the client itself refuses, such as one with a timeout of 0, is not told.
///
/// Threads: the methods run as callbacks do, on several threads at once, and must not block.
class GYRE_EXPORT Observer {
 public:
  virtual ~Observer() = default;
  /// A node has answered, or will not.
  virtual void OnAttempt(const CallEvent& /*attempt*/) {}
  /// The call has its result, which the program is given next.
  virtual void OnCall(const CallEvent& /*call*/) {}
};

}  // namespace sdk_v1
}  // namespace gyre
