# The build, which is also the diagram: one target per folder, and NEEDS is the folder's whole list of friends.
cmake_minimum_required(VERSION 4.4)
project(gyre VERSION 0.9.0 LANGUAGES CXX)

include(CMakeDependentOption)
option(GYRE_BUILD_SERVER "Build gyred and the command line gyre beside the SDK" ${PROJECT_IS_TOP_LEVEL})
cmake_dependent_option(GYRE_BUILD_TESTS "Build tests and benchmarks" ${PROJECT_IS_TOP_LEVEL} GYRE_BUILD_SERVER OFF)

include(deploy/cmake/compiler.cmake)
include(deploy/cmake/libraries.cmake)
include(deploy/cmake/optimisation.cmake)
include(deploy/cmake/folders.cmake)
include(deploy/cmake/pieces.cmake)
include(deploy/cmake/tests.cmake)
if(GYRE_SANITIZE STREQUAL thread)
  gyre_tell_of_locks()
endif()

gyre_folder(ring      ring                  NEEDS absl::status absl::statusor PkgConfig::xxhash)
gyre_protocol(kv      proto/kv.proto)
gyre_protocol(proto   proto/admin.proto     NEEDS gyre_kv)
gyre_folder(tls       proto/support/tls     NEEDS absl::status absl::statusor OpenSSL::Crypto)
gyre_folder(input     proto/support/input   NEEDS absl::status absl::statusor)
gyre_folder(client    client/sdk            WITH base transport transport/cluster transport/failover watch calls lock collections admin testing
                                            NEEDS gyre_proto gyre_tls gyre_input gyre_ring absl::flat_hash_set absl::synchronization)
set_target_properties(gyre_client PROPERTIES CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)
include(deploy/cmake/sdk.cmake)
if(NOT GYRE_BUILD_SERVER)
  return()
endif()

gyre_folder(encoding  proto/support/text    NEEDS absl::status absl::statusor Iconv::Iconv gyre_utfcpp)
gyre_folder(balance   ring/balance          NEEDS gyre_ring)
gyre_folder(causal    storage/causal        NEEDS absl::inlined_vector)
gyre_folder(format    storage/format        NEEDS gyre_causal absl::status absl::statusor PkgConfig::xxhash OpenSSL::Crypto)
gyre_folder(files     storage/files)
gyre_folder(storage   storage               WITH counts merkle rescue rocks rocks/compaction rocks/salvage store
                                            NEEDS gyre_format gyre_files absl::btree absl::flat_hash_map absl::synchronization RocksDB::rocksdb
                                                  absl::strings PkgConfig::isal)
set(GYRE_ROCKSDB_CRC _ZN7rocksdb6crc32c6ExtendEjPKcm)  # storage/rocks/rocks_checksum.cc has ours
target_link_options(gyre_storage INTERFACE LINKER:--wrap=${GYRE_ROCKSDB_CRC},--undefined=__wrap_${GYRE_ROCKSDB_CRC})
gyre_folder(core      server/core DEEP      NEEDS gyre_balance gyre_format absl::flat_hash_map absl::flat_hash_set absl::strings)
gyre_folder(lane      server/lane           NEEDS gyre_core gyre_storage absl::synchronization Threads::Threads)
gyre_protocol(health  proto/health.proto)
gyre_protocol(peer    proto/peer.proto      NEEDS gyre_proto gyre_health)
gyre_folder(http      proto/support/http    NEEDS absl::statusor absl::synchronization httplib::httplib Threads::Threads)
gyre_folder(numbers   proto/support/numbers NEEDS absl::strings absl::str_format)
gyre_folder(console   client/console        NEEDS gyre_proto gyre_ring gyre_numbers absl::synchronization OpenSSL::Crypto
                                                  nlohmann_json::nlohmann_json)
gyre_embed(gyre_console client/console/page)
gyre_folder(security  server/security       NEEDS gyre_tls gyre_ring absl::synchronization absl::time spdlog::spdlog Threads::Threads
                                                  nlohmann_json::nlohmann_json)
gyre_folder(entry     server/entry          NEEDS gyre_lane gyre_security)
gyre_folder(rpc       server/rpc DEEP       NEEDS gyre_entry gyre_encoding gyre_proto gyre_peer gRPC::grpc++_reflection spdlog::spdlog)
gyre_folder(server    server                WITH settings datadir observe
                                            NEEDS gyre_rpc gyre_proto gyre_input spdlog::spdlog tomlplusplus::tomlplusplus
                                                  prometheus-cpp::core gyre_http gyre_console)
gyre_folder(aws       client/common/aws     NEEDS gyre_format)
gyre_folder(text      client/common/text    NEEDS gyre_encoding absl::strings ZLIB::ZLIB)
gyre_folder(notation  client/common/notation NEEDS gyre_client gyre_encoding gyre_numbers absl::strings nlohmann_json::nlohmann_json)
gyre_folder(dynamodb_format client/common/dynamodb/format NEEDS gyre_format absl::strings)
gyre_folder(dynamodb_description client/common/dynamodb/description NEEDS gyre_dynamodb_format absl::time nlohmann_json::nlohmann_json)
gyre_folder(stores    client/common         WITH store s3
                                            NEEDS gyre_aws gyre_files gyre_input gyre_encoding absl::synchronization CURL::libcurl PkgConfig::pugixml
                                                  nlohmann_json::nlohmann_json)
gyre_folder(backup    client/backup         WITH encryption format prune repository restore take
                                            NEEDS gyre_client gyre_stores gyre_format gyre_dynamodb_description absl::btree
                                                  PkgConfig::sqlite3 PkgConfig::libzstd nlohmann_json::nlohmann_json)
gyre_folder(cli       client/cli DEEP       NEEDS gyre_backup gyre_notation gyre_text gyre_peer absl::str_format PkgConfig::libedit ZLIB::ZLIB
                                                  tomlplusplus::tomlplusplus gyre_http gyre_console gyre_numbers CLI11::CLI11 OpenSSL::SSL)
if(NOT CMAKE_UNITY_BUILD)  # a unity build reads these headers once anyway
  target_precompile_headers(gyre_cli PRIVATE <CLI/CLI.hpp> <nlohmann/json.hpp> <absl/status/statusor.h>)
endif()
if(NOT CMAKE_UNITY_BUILD OR core IN_LIST GYRE_SHARED_FOLDERS)
  target_precompile_headers(gyre_core PRIVATE <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h> <absl/status/statusor.h>
                                              <algorithm> <deque> <map> <set> <variant>)
endif()

# An object, because no code of ours calls it, and the linker would leave it in an archive.
add_library(gyre_steady_waits OBJECT storage/time/steady_waits.cc)
target_include_directories(gyre_steady_waits PRIVATE ${PROJECT_SOURCE_DIR})

gyre_program(gyred    server/main.cc        NEEDS gyre_server gyre_steady_waits ${GYRE_ALLOCATOR})
gyre_program(gyre     client/cli/main.cc    NEEDS gyre_cli gyre_steady_waits ${GYRE_ALLOCATOR})
gyre_link_first(gyred gyre_node_piece gyre_request_piece gyre_storage gyre_formats_piece gyre_common_piece gyre_peer gyre_kv)
gyre_link_first(gyre  gyre_client gyre_formats_piece gyre_common_piece gyre_kv)

if(GYRE_BUILD_DYNAMODB OR GYRE_BUILD_HTTP)
  gyre_folder(gateway client/gateways/base NEEDS gyre_client gyre_encoding Boost::headers absl::strings absl::synchronization absl::time
                                                 OpenSSL::SSL absl::flat_hash_map ZLIB::ZLIB spdlog::spdlog CLI11::CLI11 prometheus-cpp::core)
  gyre_build_fast(gyre_gateway)
endif()

if(GYRE_BUILD_HTTP)
  gyre_folder(http_gateway client/gateways/http NEEDS gyre_gateway gyre_notation absl::flat_hash_map absl::hash)
  gyre_program(gyre-http   client/gateways/http/main.cc NEEDS gyre_http_gateway gyre_steady_waits ${GYRE_ALLOCATOR})
  gyre_build_fast(gyre_http_gateway gyre-http)
endif()

if(GYRE_BUILD_DYNAMODB)
  gyre_folder(dynamodb_item     client/gateways/dynamodb/item     WITH ../expression ../statement
                                                                  NEEDS gyre_dynamodb_format gyre_gateway absl::flat_hash_set)
  gyre_folder(dynamodb_rows     client/gateways/dynamodb/rows     WITH ../table ../protocol ../jobs
                                                                  NEEDS gyre_dynamodb_item gyre_dynamodb_description gyre_client absl::synchronization)
  gyre_folder(dynamodb_api      client/gateways/dynamodb/api DEEP NEEDS gyre_dynamodb_rows prometheus-cpp::core)
  gyre_folder(dynamodb_http     client/gateways/dynamodb/http     NEEDS gyre_dynamodb_api gyre_aws OpenSSL::SSL ZLIB::ZLIB)
  gyre_folder(dynamodb_dump     client/gateways/dynamodb/dump     NEEDS gyre_dynamodb_item absl::time)
  gyre_folder(dynamodb_transfer client/gateways/dynamodb/transfer NEEDS gyre_dynamodb_dump gyre_dynamodb_api gyre_stores gyre_text
                                                                        OpenSSL::Crypto ZLIB::ZLIB)
  gyre_folder(dynamodb          client/gateways/dynamodb          NEEDS gyre_dynamodb_http gyre_dynamodb_transfer spdlog::spdlog CLI11::CLI11)
  gyre_program(gyre-dynamodb    client/gateways/dynamodb/main.cc  NEEDS gyre_dynamodb gyre_steady_waits ${GYRE_ALLOCATOR})
  gyre_build_fast(gyre_dynamodb_rows gyre_dynamodb_api gyre_dynamodb_http gyre_dynamodb_dump gyre_dynamodb_transfer
                  gyre_dynamodb gyre-dynamodb)
endif()

gyre_cold(gyred gyre gyre_proto gyre_health gyre_console gyre_http gyre_numbers gyre_text gyre_stores gyre_backup gyre_cli)
gyre_build_fast(gyre_dynamodb_description gyre_notation)
gyre_without_exceptions(gyre_balance gyre_core gyre_lane gyre_entry)
if(RocksDB_VERSION VERSION_LESS 10.1)  # later headers contain code that throws
  gyre_without_exceptions(gyre_storage)
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(deploy/cmake/packages.cmake)
endif()
if(tests IN_LIST gyre_buildable)
  set(CTEST_RESOURCE_SPEC_FILE ${PROJECT_SOURCE_DIR}/tests/integration/ports.json)
  enable_testing()
  add_subdirectory(tests)
endif()
