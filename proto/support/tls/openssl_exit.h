// Keeps OpenSSL usable while the process exits.
//
// By default, OpenSSL frees its global state in an exit handler. gRPC's threads outlive their channels, and
// can still be using OpenSSL at that time, which crashes the process.
#pragma once

namespace gyre {

// Disables that handler. It has no effect if the process has already used OpenSSL. It may be called
// repeatedly, from any thread. Our programs call it through openssl_preinit.h.
void SkipOpenSslCleanupAtExit();

}  // namespace gyre
