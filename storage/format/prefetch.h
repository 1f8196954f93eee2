// Memory that is about to be read, brought near while other work goes on.
#pragma once

#include <cstddef>

namespace gyre {

// Asks for what lies there, if there is something, and does not wait. For many places at a time: their ways
// from memory overlap.
inline void Prefetch(const void* begin, size_t bytes) {
  if (begin == nullptr || bytes == 0) return;
  constexpr size_t kLine = 64;
  for (size_t at = 0; at < bytes; at += kLine) __builtin_prefetch(static_cast<const char*>(begin) + at);
  __builtin_prefetch(static_cast<const char*>(begin) + bytes - 1);  // one line more, unless it is aligned
  asm volatile("");  // or g++ takes this function for one without effect, and leaves out its calls
}

}  // namespace gyre
