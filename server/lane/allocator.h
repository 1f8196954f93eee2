// The settings of jemalloc in a program that runs lanes, which gives them as `malloc_conf`.
#pragma once

namespace gyre {

// Large pages, kept for a while: page faults are dear on virtual machines.
inline constexpr char kAllocatorSettings[] =
    "thp:always,metadata_thp:always,dirty_decay_ms:30000,muzzy_decay_ms:30000,narenas:4";

}  // namespace gyre
