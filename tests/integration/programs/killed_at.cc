// For LD_PRELOAD: the process gets SIGKILL when it syncs a file or sends on a socket for the KILLED_AT-th
// time. So a seed chooses a step of its work, however fast the machine is.
// If it lives, it prints the number of those steps on stderr.
#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

std::atomic<long> steps_so_far = 0;

void CountTowardsKill() {
  if (++steps_so_far == std::strtol(std::getenv("KILLED_AT"), nullptr, 10)) kill(getpid(), SIGKILL);
}

[[gnu::destructor]] void TellSteps() { std::fprintf(stderr, "%ld\n", steps_so_far.load()); }

}  // namespace

extern "C" int fsync(int file) {
  CountTowardsKill();
  return static_cast<int>(syscall(SYS_fsync, file));
}

extern "C" ssize_t send(int socket, const void* bytes, size_t size, int flags) {
  CountTowardsKill();
  return sendto(socket, bytes, size, flags, nullptr, 0);
}

extern "C" ssize_t sendmsg(int socket, const msghdr* message, int flags) {
  CountTowardsKill();
  return syscall(SYS_sendmsg, socket, message, flags);
}
