# The build, which is also the diagram: one target per folder, and NEEDS is the folder's whole list of friends.
cmake_minimum_required(VERSION 3.25)
project(gyre VERSION 0.2.0 LANGUAGES CXX)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Protocol asserts stay on in every build: an assert is our bug, and a wrong answer costs more than a restart.
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
# g++ 12 misreads moves of std::variant at -O2 as uses of uninitialised memory.
# Designated initialisers leave out what has a default, on purpose.
add_compile_options(-Wall -Wextra -Werror -Wno-missing-field-initializers
                    # Nobody replaces our functions at run time, so the compiler may inline them although they are
                    # fit for the SDK's shared library.
                    -fno-semantic-interposition -fno-plt
                    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>
                    # libstdc++'s stable_sort calls what it deprecates itself; the libraries, of g++, have the names of
                    # templates that clang gave until 17.
                    $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>
                    $<$<CXX_COMPILER_ID:Clang>:-fclang-abi-compat=17>
                    # Locks that an annotation asks for and the code does not take; g++ does not know of them.
                    $<$<CXX_COMPILER_ID:Clang>:-Wthread-safety>)
set(GYRE_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")
if(GYRE_SANITIZE)
  # What one finds ends the program, so that a test fails by it.
  add_compile_options(-fsanitize=${GYRE_SANITIZE} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  if(GYRE_SANITIZE MATCHES address)
    add_compile_definitions(GRPC_ASAN_SUPPRESSED)
  endif()
  add_link_options(-fsanitize=${GYRE_SANITIZE})
endif()
option(GYRE_FUZZ "Make fuzzers of tests/fuzz, with clang" OFF)
if(GYRE_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Protobuf REQUIRED)
find_package(gRPC CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(RocksDB CONFIG REQUIRED)
find_package(spdlog REQUIRED)
find_package(ZLIB REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)
pkg_check_modules(isal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(libedit REQUIRED IMPORTED_TARGET libedit)
pkg_check_modules(libsystemd REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
# Small allocations are a quarter of what a request costs with glibc's allocator; sanitizers bring their own.
set(GYRE_ALLOCATOR "")
if(NOT GYRE_SANITIZE)
  set(GYRE_ALLOCATOR PkgConfig::jemalloc)
endif()

include(deploy/cmake/folders.cmake)
if(GYRE_SANITIZE STREQUAL thread)
  gyre_tell_of_locks()
endif()

gyre_folder(ring      ring                  NEEDS absl::status absl::statusor PkgConfig::xxhash)
gyre_folder(causal    storage/causal        NEEDS absl::inlined_vector)
gyre_folder(format    storage/format        NEEDS gyre_causal absl::status absl::statusor PkgConfig::xxhash OpenSSL::Crypto)
gyre_folder(storage   storage               NEEDS gyre_format absl::flat_hash_map absl::synchronization RocksDB::rocksdb PkgConfig::isal)
set(GYRE_ROCKSDB_CRC _ZN7rocksdb6crc32c6ExtendEjPKcm)  # storage/rocks_checksum.cc has ours
target_link_options(gyre_storage INTERFACE LINKER:--wrap=${GYRE_ROCKSDB_CRC},--undefined=__wrap_${GYRE_ROCKSDB_CRC})
gyre_folder(core      server/core DEEP      NEEDS gyre_ring gyre_format absl::flat_hash_map absl::flat_hash_set)
gyre_folder(lane      server/lane           NEEDS gyre_core gyre_storage absl::synchronization Threads::Threads)
gyre_protos(proto     proto/kv.proto proto/admin.proto proto/peer.proto)
gyre_folder(tls       proto/tls             NEEDS absl::status absl::statusor OpenSSL::Crypto)
gyre_folder(typed     proto/typed           NEEDS absl::status absl::statusor)
gyre_folder(security  server/security       NEEDS gyre_tls gyre_ring absl::synchronization spdlog::spdlog Threads::Threads)
gyre_folder(rpc       server/rpc            NEEDS gyre_lane gyre_security gyre_proto spdlog::spdlog)
gyre_folder(server    server                NEEDS gyre_rpc gyre_typed spdlog::spdlog tomlplusplus::tomlplusplus
                                                  prometheus-cpp::core PkgConfig::httplib)
gyre_folder(client    client                NEEDS gyre_proto gyre_tls gyre_typed gyre_ring absl::synchronization)
set_target_properties(gyre_client PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
gyre_folder(backup    client/backup         NEEDS gyre_client gyre_format)
gyre_folder(cli       client/cli            NEEDS gyre_backup PkgConfig::libedit ZLIB::ZLIB csv
                                                  tomlplusplus::tomlplusplus)
target_precompile_headers(gyre_cli PRIVATE <CLI/CLI.hpp> <nlohmann/json.hpp> <absl/status/statusor.h>)  # a quarter of its time

gyre_program(gyred    server/main.cc        NEEDS gyre_server PkgConfig::libsystemd ${GYRE_ALLOCATOR})
gyre_program(gyre     client/cli/main.cc    NEEDS gyre_cli ${GYRE_ALLOCATOR})

include(deploy/cmake/sdk.cmake)
include(deploy/cmake/packages.cmake)

enable_testing()
add_subdirectory(tests)
