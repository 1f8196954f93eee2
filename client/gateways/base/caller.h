// The client that waits for the response to a request.
#pragma once

#include <poll.h>

namespace gyre::gateway {

// The server keeps the socket open until the request is answered. Any thread may use it until then.
struct Caller {
  int socket = -1;  // -1: the work has no client, so nobody can leave

  // What to pass to poll. Any event means that the client has closed the connection, or its sending side.
  pollfd AsPolled() const { return {.fd = socket, .events = POLLRDHUP, .revents = 0}; }
  bool HasLeft() const {
    pollfd polled = AsPolled();
    return poll(&polled, 1, /*timeout=*/0) > 0;
  }
};

inline constexpr char kCallerHasLeft[] =
    "the client closed the connection before its write was started, so nothing was changed. Keep it open "
    "until the response arrives";

}  // namespace gyre::gateway
