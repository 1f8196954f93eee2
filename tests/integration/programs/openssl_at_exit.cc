// Preloaded into a program, it says on stderr whether OpenSSL is still usable after the exit handlers.
#include <cstdio>
#include <openssl/crypto.h>

namespace {

// The destructors of libraries run after every handler that was registered from `main`, or by libcrypto.
[[gnu::destructor]] void TellStateOfOpenSsl() {
  std::fputs(OPENSSL_init_crypto(0, nullptr) == 1 ? "OpenSSL is usable\n" : "OpenSSL was torn down\n",
             stderr);
}

}  // namespace
