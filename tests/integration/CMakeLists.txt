# Tests of real processes: each *_test.py is one ctest entry of the same name.
#
# `basic` tests need no root and no outside tool, and tests/run runs them without --all.
set(basic backup filling handoff moves operators pause quorum sdk security siblings zones)
# `quiet` ones mostly wait, so more of them run at once.
set(quiet abandoned_writes automation clock_set_back clock_steps collect console console_figures drill dynamodb_abandoned dynamodb_import example_retries full_disks give_up handoff help http_faults http_shop idle_pollers incident leaving lock mixed_releases much_later names node_names only_replica pause quorum regions reset restore_tables rotten_files scrub sdk
    second_fault sick_node space status take_over transactions upgrade watchdog)
# `slow` ones take much processor time, so .ci/run leaves them to .ci/nightly.
set(slow backup_faults embedded http_shop rotten_levels)
set(stubs ${PROJECT_BINARY_DIR}/generated/python)
file(MAKE_DIRECTORY ${stubs})
set(made "")
set(protos "")
foreach(stem kv admin peer)
  list(APPEND protos proto/${stem}.proto)
  list(APPEND made ${stubs}/proto/${stem}_pb2.py ${stubs}/proto/${stem}_pb2_grpc.py)
endforeach()
list(TRANSFORM protos PREPEND ${PROJECT_SOURCE_DIR}/ OUTPUT_VARIABLE proto_files)
add_custom_command(
  OUTPUT ${made}
  COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} --python_out=${stubs} --grpc_out=${stubs}
          --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_python_plugin> ${protos}
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
  DEPENDS ${proto_files}
  VERBATIM)
# The example clients use the .proto files under the paths at which they are installed.
set(installed_protos ${PROJECT_BINARY_DIR}/made/gyre/v1/kv.proto ${PROJECT_BINARY_DIR}/made/gyre/v1/admin.proto)
add_custom_command(
  OUTPUT ${stubs}/gyre/v1/kv_pb2.py
  COMMAND protobuf::protoc -I ${PROJECT_BINARY_DIR}/made --python_out=${stubs} --grpc_out=${stubs}
          --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_python_plugin> ${installed_protos}
  DEPENDS ${installed_protos}
  VERBATIM)
add_custom_target(integration_stubs ALL DEPENDS ${made} ${stubs}/gyre/v1/kv_pb2.py)

# The answers of a thousand nodes, for console_test.py and tests/bench/console.
add_executable(large_cluster programs/large/main.cc)
target_link_libraries(large_cluster PRIVATE gyre_server ${GYRE_ALLOCATOR})
gyre_cold(large_cluster)
gyre_use_rpc_pch(large_cluster)

# Programs over the SDK, for sdk_test.py, watch_test.py, unnoticed_restart_test.py and tests/campaign/locks.py.
add_executable(sdk_contract programs/sdk/contract.cc)
target_link_libraries(sdk_contract PRIVATE gyre_client GTest::gmock GTest::gtest_main)
add_executable(lock_holder programs/sdk/lock_holder.cc)
target_link_libraries(lock_holder PRIVATE gyre_client)
add_executable(steady_load programs/sdk/steady_load.cc)
target_link_libraries(steady_load PRIVATE gyre_client)
add_executable(crowd programs/sdk/crowd.cc)
target_link_libraries(crowd PRIVATE gyre_client)
gyre_cold(sdk_contract lock_holder steady_load crowd)
gyre_use_rpc_pch(sdk_contract lock_holder steady_load crowd)

# Many clients of one set, for collections_test.py.
add_executable(shoppers programs/sdk/shoppers.cc)
target_link_libraries(shoppers PRIVATE gyre_client)
gyre_cold(shoppers)
gyre_use_rpc_pch(shoppers)

# The clients of tests/campaign/pauses.py, with the simulator's checker.
add_executable(pause_clients ../campaign/pause_clients.cc ../sim/judges/linearizable.cc)
target_link_libraries(pause_clients PRIVATE gyre_client)
gyre_cold(pause_clients)
gyre_use_rpc_pch(pause_clients)

# The clients of tests/campaign/plain.py and soak.py.
add_executable(plain_clients ../campaign/plain_clients.cc)
target_link_libraries(plain_clients PRIVATE gyre_client)
gyre_cold(plain_clients)

# Makes a silent loss, for backup_loss_test.py.
add_executable(erase_rows programs/erase_rows.cc)
target_link_libraries(erase_rows PRIVATE gyre_storage)

# Calls the store of backups in S3, for s3_store_test.py.
add_executable(s3_contract programs/s3_contract.cc)
target_link_libraries(s3_contract PRIVATE gyre_backup)
gyre_cold(s3_contract)

# Makes listeners fail, for accept_test.py.
add_library(failing_accept MODULE programs/failing_accept.cc)

# Kills a command at a chosen step, for backup_faults_test.py.
add_library(killed_at MODULE programs/killed_at.cc)

# Tells the state of OpenSSL at a program's end, for security_test.py.
add_library(openssl_at_exit MODULE programs/openssl_at_exit.cc)
target_link_libraries(openssl_at_exit PRIVATE OpenSSL::Crypto)

# Steps the wall clock of a process, for tests/harness/wall_clocks.py.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT GYRE_SANITIZE)
  add_library(clock_offset MODULE ../campaign/clock_offset.cc)
  target_link_libraries(clock_offset PRIVATE ${CMAKE_DL_LIBS})
endif()

file(GLOB tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/*_test.py)
foreach(test ${tests})
  get_filename_component(name ${test} NAME_WE)
  string(REGEX REPLACE "_test$" "" subject ${name})
  add_test(NAME integration_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/launch ${GYRE_PYTHON} -B ${test} --verbose)
  set_tests_properties(integration_${name} PROPERTIES
    ENVIRONMENT "GYRED=${PROJECT_BINARY_DIR}/gyred;GYRE=${PROJECT_BINARY_DIR}/gyre;TEST_STUBS=${stubs};PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/harness"
    RESOURCE_GROUPS ports:1
    COST 1000  # they begin first, and the others run beside them
    SKIP_RETURN_CODE 77
    TIMEOUT 600)
  if(NOT subject IN_LIST quiet)
    gyre_test_load(integration_${name} 3)
  endif()
  if(subject IN_LIST slow)
    set_property(TEST integration_${name} APPEND PROPERTY LABELS slow)
  endif()
  if(subject IN_LIST basic)
    gyre_basic_test(integration_${name} gyred gyre integration_stubs sdk_contract openssl_at_exit)
  endif()
endforeach()
set_tests_properties(integration_backup_test integration_documents_test integration_embedded_test integration_moves_test
                     PROPERTIES COST 2000)  # the longest begin first
set_tests_properties(integration_embedded_test PROPERTIES TIMEOUT 1100)  # its build of the SDK may take 900 s
set_tests_properties(integration_documents_test integration_local_test PROPERTIES RESOURCE_LOCK build)  # both run ninja there
