// The server `gyred`. This file is compiled by itself, so it includes no large header.
#include "proto/support/standard_files.h"
#include "proto/support/tls/openssl_preinit.h"
#include "server/lane/allocator.h"
#include "server/process.h"

extern "C" const char* malloc_conf;
const char* malloc_conf = gyre::kAllocatorSettings;

int main(int argc, char** argv) { return gyre::RunProcess(argc, argv); }
