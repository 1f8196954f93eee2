// Stands before Abseil's header of this name.
#pragma once

#include <cstdint>

// That of Debian 12 uses uintptr_t without including its declaration.
#include_next <absl/container/internal/container_memory.h>
