# Programs and ctest entries for the unit tests.

# gyre_basic_test: tests/run runs this test even without --all. The other arguments are the targets that it needs.
function(gyre_basic_test test)
  set_property(TEST ${test} APPEND PROPERTY LABELS basic)
  add_dependencies(gyre_basic_tests ${ARGN})
endfunction()

# gyre_test_load: the test keeps so many quarters of a core busy. ctest's --parallel then counts quarters, too.
function(gyre_test_load test quarters)
  set_tests_properties(${test} PROPERTIES PROCESSORS ${quarters})
endfunction()

# gyre_tests: each *_test.cc of a test folder is one ctest entry of its name, and one program. In a unity build the folder is
# one program, tests_FOLDER, of which an entry runs the suites of its file.
# With BASIC they belong to what tests/run runs without --all, apart from those that EXCEPT names.
function(gyre_tests folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "DEEP;BASIC" "" "WITH;NEEDS;EXCEPT")
  gyre_glob(sources ${arg_DEEP} tests/${folder}/*_test.cc)
  foreach(room ${arg_WITH})
    gyre_glob(more FALSE tests/${folder}/${room}/*_test.cc)
    list(APPEND sources ${more})
  endforeach()
  set(of_folder "")
  string(MAKE_C_IDENTIFIER "tests_${folder}" all)
  foreach(source ${sources})
    get_filename_component(name ${source} NAME_WE)
    file(STRINGS ${source} own_main REGEX "^int main\\(")
    if(CMAKE_UNITY_BUILD AND NOT own_main)
      list(APPEND of_folder ${source})
      gyre_suites_of(${source} suites)
      set(program ${all})
      add_test(NAME ${name} COMMAND ${all} --gtest_filter=${suites})
    else()
      gyre_test_program(${name} ${source})
      set(program ${name})
      add_test(NAME ${name} COMMAND ${name})
    endif()
    set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS ${folder})
    gyre_test_load(${name} 4)
    if(arg_BASIC AND NOT name IN_LIST arg_EXCEPT)
      gyre_basic_test(${name} ${program})
    endif()
  endforeach()
  if(of_folder)
    gyre_test_program(${all} ${of_folder})
  endif()
endfunction()

# Sets `result` to a filter for the suites that a file has; who adds one makes CMake look again.
function(gyre_suites_of source result)
  set_property(DIRECTORY ${PROJECT_SOURCE_DIR} APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  file(STRINGS ${source} tests REGEX "^(TEST|TEST_F|TEST_P|TYPED_TEST|RC_GTEST[A-Z_]*)\\(")
  list(TRANSFORM tests REPLACE "^[A-Z_]+\\(([A-Za-z0-9_]+).*" "\\1.*:*/\\1.*:\\1/*")
  list(REMOVE_DUPLICATES tests)
  if(NOT tests)
    message(FATAL_ERROR "${source} has no TEST at the begin of a line, so none of its tests would run")
  endif()
  list(JOIN tests ":" filter)
  set(${result} ${filter} PARENT_SCOPE)
endfunction()

# For gyre_tests, whose NEEDS are in arg_NEEDS.
function(gyre_test_program name)
  add_executable(${name} ${ARGN})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 30)
  target_link_libraries(${name} PRIVATE ${arg_NEEDS} GTest::gtest GTest::gmock GTest::gtest_main absl::statusor)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  target_compile_definitions(${name} PRIVATE GYRE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  gyre_use_test_pch(${name})
endfunction()

# The headers of GoogleTest, of gRPC and of the core cost up to a third of a test's compilation. Three precompiled
# headers share that: one for the outer layers, one for the tests that link the core, and one for the rest.
function(gyre_use_test_pch name)
  set(pch test_pch)
  set(level -Og)
  set(headers <gmock/gmock.h> <gtest/gtest.h> <absl/status/statusor.h> <filesystem> <map> <memory> <random> <string> <vector>)
  if(arg_NEEDS MATCHES "gyre_(client|dynamodb|console|backup|cli|security|entry|rpc|server)")
    set(pch test_pch_rpc)
    set(arg_NEEDS gyre_client)  # for the carrier, which must define no macro that one of its users lacks
    set(level -O0)  # these run for seconds, and would compile for minutes
    list(APPEND headers <grpcpp/grpcpp.h> <google/protobuf/message.h> <absl/container/flat_hash_map.h> <future>)
    target_link_libraries(${name} PRIVATE gRPC::grpc++)
  elseif(arg_NEEDS MATCHES "gyre_(core|lane|sim_world|scripted_cluster)")
    set(pch test_pch_core)
    list(APPEND headers <server/core/node.h>)
    gyre_link_first(${name} gyre_node_piece)
    gyre_without_exceptions(${name})
    if(GYRE_SANITIZE)
      target_compile_options(${name} PRIVATE -O0)  # optimising them with a sanitizer's checks takes longer than running them
    endif()
  endif()
  gyre_optimise(${level} ${name})
  if(name STREQUAL pch)
    return()  # the carrier itself, which is made here
  endif()
  if(NOT TARGET ${pch})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/${pch}.cc CONTENT "// Carrier of the precompiled header.\n")
    gyre_test_program(${pch} ${PROJECT_BINARY_DIR}/${pch}.cc)
    target_precompile_headers(${pch} PRIVATE ${headers})
  endif()
  if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)  # CMake would warn
    target_precompile_headers(${name} REUSE_FROM ${pch})
  endif()
  target_compile_options(${name} PRIVATE -Wno-error=invalid-pch)
endfunction()

# gyre_tell_of_locks: links tests/tsan_locks.cc into every program, in the place of the functions of Abseil that it names.
# tests/tsan_libraries.cc does the same for gRPC and RocksDB.
function(gyre_tell_of_locks)
  set(file ${PROJECT_SOURCE_DIR}/tests/tsan_locks.cc)
  add_library(tsan_locks OBJECT ${file} ${PROJECT_SOURCE_DIR}/tests/tsan_libraries.cc)
  target_link_libraries(tsan_locks PRIVATE absl::synchronization)
  target_compile_options(tsan_locks PRIVATE -fno-sanitize=thread)  # it reads what threads wait for, from others
  file(STRINGS ${file} names REGEX "^#define [A-Z_]+ \"_Z")
  list(TRANSFORM names REPLACE "^[^\"]+\"(.*)\"" "-Wl,--wrap=\\1")
  link_libraries(${names} $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:$<TARGET_OBJECTS:tsan_locks>>)
endfunction()
