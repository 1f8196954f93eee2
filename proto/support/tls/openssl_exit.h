// Keeps OpenSSL usable while the process exits.
//
// By default, OpenSSL frees its global state in an exit handler. gRPC's threads outlive their channels, and
// can still be using OpenSSL at that time, which crashes the process.
#pragma once

namespace gyre {

// For the SDK: disables that handler. It has no effect if the process has already used OpenSSL. It may be
// called repeatedly, from any thread.
void SkipOpenSslCleanupAtExit();

// For our programs, in which cpp-httplib initialises OpenSSL before `main`. Call it once, at the start of
// `main`. An exit then runs only the handlers and destructors that are registered after this call, and
// flushes the C streams. It does nothing under AddressSanitizer, whose leak check is an earlier handler.
void SkipEarlierExitHandlers();

}  // namespace gyre
