// xxHash, by the widest vector instructions that the processor has, where the library was built to choose at
// run time. The hashes are the same; it matters for large values.
#pragma once

#define XXH_STATIC_LINKING_ONLY  // for a state on the stack
#include <xxhash.h>              // IWYU pragma: export

#if defined(__x86_64__) && __has_include(<xxh_x86dispatch.h>)
#include <xxh_x86dispatch.h>  // IWYU pragma: export
#endif
