// Moves all timed waits of Abseil in this program to the steady clock.
//
// Debian 12's Abseil turns each timeout into a time of day, and asks the kernel to sleep until then. If the
// clock is stepped back by an hour, the thread sleeps an hour longer. Avoiding those waits in our own code
// would not be enough: gRPC's timers use them, too, for deadlines, pings and reconnects.
//
// Abseil reaches the kernel through syscall(2). So this file defines that function, changes the one kind of
// call, and passes everything on to the C library.
#include <array>
#include <atomic>
#include <cstdarg>
#include <ctime>
#include <dlfcn.h>
#include <linux/futex.h>
#include <sys/syscall.h>

#include "storage/time/wall_deadlines.h"

// jemalloc calls syscall while it starts, and the dlsym of an older glibc would allocate.
#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 34 && defined(__LP64__)

namespace gyre {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

microseconds MicrosOfTimespec(const timespec& time) {
  constexpr time_t kNever = time_t{1} << 40;
  return seconds(std::min(time.tv_sec, kNever)) + microseconds(time.tv_nsec / 1000);
}

microseconds MicrosOfClock(clockid_t clock) {
  timespec now = {};
  clock_gettime(clock, &now);
  return MicrosOfTimespec(now);
}

timespec OnSteadyClock(const timespec& deadline) {
  constinit thread_local WallDeadlines deadlines;
  const microseconds wall = MicrosOfClock(CLOCK_REALTIME);
  const microseconds at =
      deadlines.ToSteady(MicrosOfTimespec(deadline), wall, MicrosOfClock(CLOCK_MONOTONIC));
  return {.tv_sec = at / seconds(1), .tv_nsec = (at % seconds(1)).count() * 1000};
}

}  // namespace
}  // namespace gyre

// It reads six arguments, however many were passed. So does the C library.
extern "C" [[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  using Syscall = long (*)(long, ...);
  // Not initialised by a call, because the guard of such a static waits through this function.
  static constinit std::atomic<Syscall> next = nullptr;
  if (next == nullptr) next = reinterpret_cast<Syscall>(dlsym(RTLD_NEXT, "syscall"));

  va_list list;
  va_start(list, number);
  std::array<void*, 6> words = {};
  for (void*& word : words) word = va_arg(list, void*);
  va_end(list);

  auto operation = reinterpret_cast<long>(words[1]);
  timespec deadline = {};
  if (number == SYS_futex && words[3] != nullptr &&
      static_cast<int>(operation) == (FUTEX_WAIT_BITSET_PRIVATE | FUTEX_CLOCK_REALTIME)) {
    operation = FUTEX_WAIT_BITSET_PRIVATE;
    deadline = gyre::OnSteadyClock(*static_cast<const timespec*>(words[3]));
    words[3] = &deadline;
  }
  return next.load()(number, words[0], operation, words[2], words[3], words[4], words[5]);
}

#endif
