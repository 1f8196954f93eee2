// For LD_PRELOAD: makes one call of a listener fail, when a test asks for it by a file.
//
// The file FAULTS/accept-ERRNO fails the next accept with that errno. FAULTS/poll fails the next poll of a
// gRPC port's thread. Each file is removed when it has been used.
#include <array>
#include <cerrno>
#include <cstdlib>
#include <dlfcn.h>
#include <string>
#include <string_view>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

struct pollfd;

namespace {

bool TakeFault(const std::string& name) {
  const char* const directory = std::getenv("FAULTS");
  return directory != nullptr && unlink((directory + ("/" + name)).c_str()) == 0;
}

}  // namespace

extern "C" int accept4(int listener, sockaddr* address, socklen_t* length, int flags) {
  static const auto real = reinterpret_cast<decltype(&accept4)>(dlsym(RTLD_NEXT, "accept4"));
  for (const int error : {ENFILE, ENOMEM, EPROTO, ECONNABORTED}) {
    if (!TakeFault("accept-" + std::to_string(error))) continue;
    errno = error;
    return -1;
  }
  return real(listener, address, length, flags);
}

extern "C" int accept(int listener, sockaddr* address, socklen_t* length) {
  return accept4(listener, address, length, 0);
}

extern "C" int poll(pollfd* files, unsigned long count, int timeout_ms) {
  static const auto real = reinterpret_cast<decltype(&poll)>(dlsym(RTLD_NEXT, "poll"));
  std::array<char, 16> thread{};
  prctl(PR_GET_NAME, thread.data());
  if (std::string_view(thread.data()) != "accept" || !TakeFault("poll"))
    return real(files, count, timeout_ms);
  errno = ENOMEM;
  return -1;
}
