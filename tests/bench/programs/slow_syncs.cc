// For LD_PRELOAD: delays each fsync and fdatasync by 400 ms while the file named by SLOW_SYNCS_FILE exists.
// While that named by HUNG_SYNCS_FILE exists, they wait for its removal, but at most for a minute.
#include <cstdlib>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

int SlowSync(long call, int file) {
  static const char* const kPath = std::getenv("SLOW_SYNCS_FILE");
  if (kPath != nullptr && access(kPath, F_OK) == 0) usleep(400'000);
  static const char* const kHungPath = std::getenv("HUNG_SYNCS_FILE");
  for (int i = 0; i < 6000 && kHungPath != nullptr && access(kHungPath, F_OK) == 0; ++i) usleep(10'000);
  return static_cast<int>(syscall(call, file));
}

}  // namespace

extern "C" int fsync(int file) { return SlowSync(SYS_fsync, file); }
extern "C" int fdatasync(int file) { return SlowSync(SYS_fdatasync, file); }
