// The settings of jemalloc in a program that runs lanes, which gives them as `malloc_conf`.
#pragma once

namespace gyre {

// Freed pages are kept for a while, because page faults are expensive on virtual machines.
//
// Huge pages are off. When jemalloc has returned part of one, the kernel's khugepaged fills it up again. A
// node's memory would then grow towards all the address space that it has ever used.
inline constexpr char kAllocatorSettings[] = "thp:never,dirty_decay_ms:30000,muzzy_decay_ms:30000,narenas:4";

}  // namespace gyre
