// Preloaded into a node, its wall clock is CLOCK_OFFSET_SECONDS off; what it counts by the monotonic clock is
// not. With CLOCK_OFFSET_FILE, that file holds the seconds as a native 64-bit number, which a test may change
// at any time. With CLOCK_OFFSET_MONOTONIC set, the monotonic clocks move too, as if that time had passed.
// The offset must then never fall.
//
// Not libfaketime: that asks the allocator for memory before it is ready, and jemalloc asks it for the time
// before it is; and it leaves waits alone that end at a time of the wall clock. Nothing here allocates, and
// such waits end when they should. Linux on x86-64, for it makes system calls by itself.
#include <cerrno>
#include <cstdarg>
#include <cstdlib>
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>

namespace {

long Call(long number, long a, long b, long c = 0, long d = 0, long e = 0, long f = 0) {
  long result;
  register long r10 asm("r10") = d;
  register long r8 asm("r8") = e;
  register long r9 asm("r9") = f;
  asm volatile("syscall"
               : "=a"(result)
               : "a"(number), "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8), "r"(r9)
               : "rcx", "r11", "memory");
  if (result >= 0 || result < -4095) return result;
  errno = static_cast<int>(-result);
  return -1;
}

// nullptr: the offset is fixed.
const volatile time_t* SteppingOffset() {
  static const void* const mapped = []() -> void* {
    const char* const path = std::getenv("CLOCK_OFFSET_FILE");
    return path == nullptr
               ? nullptr
               : mmap(nullptr, sizeof(time_t), PROT_READ, MAP_SHARED, open(path, O_RDONLY | O_CLOEXEC), 0);
  }();
  if (mapped == MAP_FAILED) std::abort();
  return static_cast<const volatile time_t*>(mapped);
}

time_t Offset() {
  if (SteppingOffset() != nullptr) return *SteppingOffset();
  static const time_t offset = [] {
    const char* const text = std::getenv("CLOCK_OFFSET_SECONDS");
    return text == nullptr ? 0 : std::atol(text);
  }();
  return offset;
}

bool MovesMonotonic() {
  static const bool moves = std::getenv("CLOCK_OFFSET_MONOTONIC") != nullptr;
  return moves;
}

// A time of this process as one of the machine. Times of the monotonic clock are small.
timespec ToMachine(timespec at) {
  constexpr time_t kWall = 1'000'000'000;
  if (at.tv_sec > kWall || MovesMonotonic()) at.tv_sec -= Offset();
  return at.tv_sec < 0 ? timespec{} : at;
}

// The kernel ends such a wait when the clock shows `until`, however it was stepped meanwhile. So this looks
// at the offset again within two seconds.
long WaitForTimeOfDay(const long (&futex)[6], timespec until) {
  for (;;) {
    timespec next = {};
    Call(SYS_clock_gettime, CLOCK_REALTIME, reinterpret_cast<long>(&next));
    const timespec end = ToMachine(until);
    const bool is_last = end.tv_sec <= ++next.tv_sec;
    const long result = Call(SYS_futex, futex[0], futex[1], futex[2],
                             reinterpret_cast<long>(is_last ? &end : &next), futex[4], futex[5]);
    if (result >= 0 || errno != ETIMEDOUT || (is_last && ToMachine(until).tv_sec <= end.tv_sec))
      return result;
  }
}

bool IsWall(clockid_t clock) { return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE; }

bool IsMonotonic(clockid_t clock) {
  return clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_MONOTONIC_RAW ||
         clock == CLOCK_BOOTTIME;
}

}  // namespace

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const long result = Call(SYS_clock_gettime, clock, reinterpret_cast<long>(now));
  if (result == 0 && (IsWall(clock) || (IsMonotonic(clock) && MovesMonotonic()))) now->tv_sec += Offset();
  return static_cast<int>(result);
}

int gettimeofday(timeval* now, void*) noexcept {
  timespec precise;
  const int result = clock_gettime(CLOCK_REALTIME, &precise);
  *now = {.tv_sec = precise.tv_sec, .tv_usec = precise.tv_nsec / 1000};
  return result;
}

time_t time(time_t* out) noexcept {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (out != nullptr) *out = now.tv_sec;
  return now.tv_sec;
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* until) {
  using Wait = int (*)(pthread_cond_t*, pthread_mutex_t*, const timespec*);
  static const Wait wait = reinterpret_cast<Wait>(dlsym(RTLD_NEXT, "pthread_cond_timedwait"));
  const timespec machine = ToMachine(*until);
  return wait(condition, mutex, &machine);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* until) {
  using Wait = int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static const Wait wait = reinterpret_cast<Wait>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  const timespec machine = ToMachine(*until);
  return wait(condition, mutex, clock, &machine);
}

// Abseil's mutexes wait by the futex itself.
long syscall(long number, ...) noexcept {
  va_list list;
  va_start(list, number);
  long arguments[6];
  for (long& argument : arguments) argument = va_arg(list, long);
  va_end(list);
  if (number == SYS_futex && (arguments[1] & FUTEX_CLOCK_REALTIME) != 0 && arguments[3] != 0) {
    return WaitForTimeOfDay(arguments, *reinterpret_cast<const timespec*>(arguments[3]));
  }
  if (number == SYS_clock_gettime && MovesMonotonic())
    return clock_gettime(static_cast<clockid_t>(arguments[0]), reinterpret_cast<timespec*>(arguments[1]));
  timespec machine = {};
  if (number == SYS_futex && (static_cast<int>(arguments[1]) & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET &&
      arguments[3] != 0) {
    machine = ToMachine(*reinterpret_cast<const timespec*>(arguments[3]));
    arguments[3] = reinterpret_cast<long>(&machine);
  }
  return Call(number, arguments[0], arguments[1], arguments[2], arguments[3], arguments[4], arguments[5]);
}

}  // extern "C"
