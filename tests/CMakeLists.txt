# The tests mirror the tree; what a test may link is what the folder it tests may link.
add_custom_target(gyre_basic_tests)  # what tests/run builds without --all

# The usual linker takes seconds for each of these programs, and there are dozens.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=mold GYRE_MOLD_LINKS)
if(GYRE_MOLD_LINKS)
  add_link_options(-fuse-ld=mold)
endif()

add_library(gyre_describe STATIC server/core/describe.cc)
target_link_libraries(gyre_describe PUBLIC gyre_core)
gyre_cold(gyre_describe)

# The model of the engine, with faults on demand.
add_library(gyre_memory_engine STATIC storage/memory_engine.cc)
target_link_libraries(gyre_memory_engine PUBLIC gyre_storage)

# Tests that take large samples are no basic tests.
gyre_tests(.               BASIC)
gyre_tests(ring            BASIC NEEDS gyre_balance)
gyre_tests(storage/causal  BASIC NEEDS gyre_causal rapidcheck)
gyre_tests(storage/format  BASIC NEEDS gyre_format rapidcheck)
gyre_tests(storage/files   BASIC NEEDS gyre_files)
gyre_tests(storage/time)
gyre_tests(storage         BASIC NEEDS gyre_memory_engine WITH rocks
                           EXCEPT rocks_scrub_test rocks_status_test  # these two need a real disk, and root
                                  rocks_sweeper_test salvage_rot_test store_fire_test)
gyre_tests(server/core     BASIC NEEDS gyre_core gyre_describe DEEP EXCEPT failure_detector_test membership_sim_test)
gyre_tests(server/lane           NEEDS gyre_lane gyre_describe gyre_memory_engine)
gyre_tests(proto/support/tls   BASIC NEEDS gyre_tls)
gyre_tests(proto/support/input BASIC NEEDS gyre_input)
gyre_tests(proto/support/text    NEEDS gyre_encoding)
gyre_tests(server/security       NEEDS gyre_security)
gyre_tests(server/entry          NEEDS gyre_entry gyre_memory_engine)
gyre_tests(server/rpc            NEEDS gyre_rpc gyre_memory_engine)
gyre_tests(server                NEEDS gyre_server gyre_describe)
gyre_tests(client/sdk      BASIC NEEDS gyre_client EXCEPT dead_connection_test)
gyre_test_load(dead_connection_test 1)  # it only waits
gyre_tests(client/sdk/testing    NEEDS gyre_client)
gyre_tests(client/common         NEEDS gyre_stores)
gyre_tests(client/console        NEEDS gyre_console)
gyre_tests(client/backup         NEEDS gyre_backup)
# The linker keeps the first copy of a template. With the tests' unoptimised JSON parser, 400 nights take three times as long.
gyre_link_first(tests_client_backup gyre_tools_piece)
gyre_tests(client/cli            NEEDS gyre_cli)
if(GYRE_BUILD_DYNAMODB)
  gyre_tests(client/gateways/dynamodb NEEDS gyre_dynamodb)
endif()
if(GYRE_BUILD_HTTP)
  gyre_tests(client/gateways/http NEEDS gyre_client gyre_http_gateway)
endif()
add_subdirectory(sim)
add_subdirectory(cases)
add_subdirectory(fuzz)
add_subdirectory(bench)
add_subdirectory(mutants)
add_subdirectory(integration)
