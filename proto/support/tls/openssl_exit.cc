// Two ways to keep OpenSSL's exit handler from running.
#include "proto/support/tls/openssl_exit.h"

#include <cstdio>
#include <cstdlib>
#include <openssl/crypto.h>

namespace gyre {

// If this fails, the first real use of OpenSSL fails too, and reports it.
void SkipOpenSslCleanupAtExit() { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

void SkipEarlierExitHandlers() {
#ifdef __has_feature
#if __has_feature(address_sanitizer)
  return;
#endif
#endif
  const auto end = [](int code, void*) {
    std::fflush(nullptr);
    std::_Exit(code);
  };
  on_exit(end, nullptr);
}

}  // namespace gyre
