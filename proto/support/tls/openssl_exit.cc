// Keeps OpenSSL from registering its exit handler.
#include "proto/support/tls/openssl_exit.h"

#include <openssl/crypto.h>

namespace gyre {

// If this fails, the first real use of OpenSSL fails too, and reports it.
void SkipOpenSslCleanupAtExit() { OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

}  // namespace gyre
