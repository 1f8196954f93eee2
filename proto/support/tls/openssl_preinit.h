// Disables OpenSSL's exit handler (openssl_exit.h) in a program that includes this file beside its `main`.
//
// A call from `main` would come too late, because a constructor in cpp-httplib's shared library initialises
// OpenSSL. The dynamic linker runs `.preinit_array` before any such constructor. Only an executable may have
// that section. All other exit handlers still run, and sanitizers and profilers report from them.
#pragma once

#include <unistd.h>

#include "proto/support/tls/openssl_exit.h"

namespace gyre {

// The C library has not set `environ` yet. OpenSSL's first allocation starts the allocator, which would then
// miss its settings, such as MALLOC_CONF.
inline void PreinitOpenSsl(int /*argc*/, char** /*argv*/, char** environment) {
  if (environ == nullptr) environ = environment;
  SkipOpenSslCleanupAtExit();
}

[[gnu::used, gnu::section(".preinit_array")]] static void (*preinit_openssl)(int, char**,
                                                                             char**) = PreinitOpenSsl;

}  // namespace gyre
