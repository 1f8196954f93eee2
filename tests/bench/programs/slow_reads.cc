// For LD_PRELOAD: makes each pread take as long as on a network disk, where many go at once.
//
// The file that SLOW_READS_FILE names holds the delay in microseconds, as four bytes. It is looked at for
// each read, so a benchmark can warm the caches first.
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

const std::atomic<uint32_t>& DelayMicros() {
  static const void* const kMapped = [] {
    const char* const path = std::getenv("SLOW_READS_FILE");
    const void* const mapped = mmap(nullptr, sizeof(uint32_t), PROT_READ, MAP_SHARED,
                                    path == nullptr ? -1 : open(path, O_RDONLY | O_CLOEXEC), 0);
    if (mapped == MAP_FAILED) std::abort();
    return mapped;
  }();
  return *static_cast<const std::atomic<uint32_t>*>(kMapped);
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming, readability-inconsistent-declaration-parameter-name): libc's
extern "C" ssize_t pread(int file, void* to, size_t bytes, off_t at) {
  if (const uint32_t delay = DelayMicros().load(); delay > 0) usleep(delay);
  return syscall(SYS_pread64, file, to, bytes, at);
}
extern "C" ssize_t pread64(int file, void* to, size_t bytes, off64_t at) {
  return pread(file, to, bytes, at);
}
// NOLINTEND(readability-identifier-naming, readability-inconsistent-declaration-parameter-name)
