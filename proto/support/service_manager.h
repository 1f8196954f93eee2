// Reports to systemd, by the datagrams that sd_notify(3) specifies.
//
// This needs no libsystemd, so a program that was built without it still works under the units of deploy/.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace gyre {

// Sends `state`, such as "READY=1". Does nothing unless a service manager has asked for reports. Waits at
// most five seconds for room in the manager's queue. Returns whether it was sent. Thread-safe.
inline bool NotifyServiceManager(std::string_view state) {
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable != nullptr ? variable : "";
  sockaddr_un address = {.sun_family = AF_UNIX};
  if (path.empty() || path.size() >= sizeof address.sun_path) return false;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // a name in the abstract namespace

  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return false;
  const timeval timeout = {.tv_sec = 5};
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const ssize_t sent =
      sendto(fd, state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<sockaddr*>(&address),
             static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
  close(fd);
  return sent >= 0;
}

// Whether the service manager expects "WATCHDOG=1" from this process at regular times.
inline bool ServiceManagerWatches() {
  const char* const watched = std::getenv("WATCHDOG_PID");
  return std::getenv("WATCHDOG_USEC") != nullptr &&
         (watched == nullptr || watched == std::to_string(getpid()));
}

}  // namespace gyre
