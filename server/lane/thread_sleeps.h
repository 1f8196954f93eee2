// Tells whether a read has waited for the device.
#pragma once

#include <cstdint>
#include <sys/resource.h>

namespace gyre {

// How often this thread has slept so far. Losing the processor to another thread does not count.
inline int64_t SleepsOfThisThread() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

}  // namespace gyre
