// Writes to a socket that does not block, and waits for room in it.
#include "client/gateways/base/response_stream.h"

#include <cerrno>
#include <sys/socket.h>

#include "client/gateways/base/strings.h"

namespace gyre::gateway {

using Clock = std::chrono::steady_clock;

ResponseStream::ResponseStream(Caller caller, std::string_view headers)
    : caller_(caller), unsent_(Join("HTTP/1.1 200 OK\r\nConnection: close\r\n", headers, "\r\n")) {}

bool ResponseStream::Send(int patience_ms) {
  written_at_ = Clock::now();
  std::string_view rest = unsent_;
  while (!rest.empty()) {
    const ssize_t sent = send(caller_.socket, rest.data(), rest.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    pollfd room = {.fd = caller_.socket, .events = POLLOUT, .revents = 0};
    if (sent > 0) {
      rest.remove_prefix(static_cast<size_t>(sent));
    } else if (errno != EAGAIN || poll(&room, 1, patience_ms) == 0) {
      break;
    }
  }
  std::string(rest).swap(unsent_);
  return unsent_.empty();
}

bool ResponseStream::Write(std::string_view text) {
  const absl::MutexLock lock(&mutex_);
  unsent_ += text;
  return Send(std::chrono::milliseconds(kPatience).count());
}

void ResponseStream::WriteIfIdle(std::chrono::seconds time, std::string_view text) {
  if (!mutex_.TryLock()) return;
  if (written_at_ != Clock::time_point() && Clock::now() - written_at_ >= time) {
    if (unsent_.empty()) unsent_ = text;
    Send(/*patience_ms=*/0);
  }
  mutex_.Unlock();
}

bool ResponseStream::has_begun() const {
  const absl::MutexLock lock(&mutex_);
  return written_at_ != Clock::time_point();
}

}  // namespace gyre::gateway
