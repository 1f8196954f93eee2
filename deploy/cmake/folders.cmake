# Tests need not be linked to these again: for who changes a file and runs many tests. None that needs RocksDB, whose archive
# fits into programs only.
set(GYRE_SHARED_FOLDERS "" CACHE STRING "names of folders whose libraries are shared ones within the build tree")
if(GYRE_SHARED_FOLDERS)
  set(CMAKE_LINK_DEPENDS_NO_SHARED ON)
endif()

function(gyre_glob result deep pattern)
  set(how GLOB)
  if(deep)
    set(how GLOB_RECURSE)
  endif()
  file(${how} found CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/${pattern})
  set(${result} ${found} PARENT_SCOPE)
endfunction()

# gyre_folder: the sources of one folder as one library, gyre_NAME; DEEP: also those of all its sub-folders; WITH: of those named.
# A program's main.cc is left out.
function(gyre_folder name folder)
  cmake_parse_arguments(PARSE_ARGV 2 arg "DEEP" "" "WITH;NEEDS")
  gyre_glob(sources ${arg_DEEP} ${folder}/*.cc)
  foreach(room ${arg_WITH})
    gyre_glob(more FALSE ${folder}/${room}/*.cc)
    list(APPEND sources ${more})
  endforeach()
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  set(scope PUBLIC)
  if(sources)
    set(kind STATIC)
    if(name IN_LIST GYRE_SHARED_FOLDERS)
      set(kind SHARED)
    endif()
    add_library(gyre_${name} ${kind} ${sources})
    # In a unity build a folder is one piece: most of the time goes into the templates of others, once for each piece.
    set_target_properties(gyre_${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
    if(kind STREQUAL SHARED)
      set_target_properties(gyre_${name} PROPERTIES UNITY_BUILD OFF)
    endif()
  else()
    add_library(gyre_${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(gyre_${name} ${scope} ${PROJECT_SOURCE_DIR})
  target_link_libraries(gyre_${name} ${scope} ${arg_NEEDS})
  if(sources AND "gyre_proto" IN_LIST arg_NEEDS)
    gyre_use_rpc_pch(gyre_${name})
  endif()
endfunction()

# gyre_program: one executable from its main file.
function(gyre_program name main)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "NEEDS")
  if(EXISTS ${PROJECT_SOURCE_DIR}/${main})
    add_executable(${name} ${main})
    target_link_libraries(${name} PRIVATE ${arg_NEEDS})
  endif()
endfunction()

# gyre_protos: the wire as a library; generated code lives in the build tree only, and is not held to our warnings.
function(gyre_protos name)
  set(out ${PROJECT_BINARY_DIR}/generated)
  file(MAKE_DIRECTORY ${out}/proto)
  set(sources "")
  foreach(proto ${ARGN})
    string(REGEX REPLACE "\\.proto$" "" stem ${proto})
    set(made ${out}/${stem}.pb.cc ${out}/${stem}.pb.h ${out}/${stem}.grpc.pb.cc ${out}/${stem}.grpc.pb.h)
    file(GLOB all_protos CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/*.proto)
    add_custom_command(
      OUTPUT ${made}
      COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} --cpp_out=${out} --grpc_out=${out}
              --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${proto}
      WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
      DEPENDS ${all_protos}
      VERBATIM)
    list(APPEND sources ${out}/${stem}.pb.cc ${out}/${stem}.grpc.pb.cc)
    set_source_files_properties(${out}/${stem}.pb.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)  # all have the same static names
    if(NOT stem MATCHES admin)  # messages of data are made and parsed for every request
      set_source_files_properties(${out}/${stem}.pb.cc PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-O2>)
      # g++ 12 can crash on a precompiled header in a file that is optimised more than its target.
      set_source_files_properties(${out}/${stem}.pb.cc PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
    endif()
  endforeach()
  add_library(gyre_${name} STATIC ${sources})
  target_compile_options(gyre_${name} PRIVATE -w)
  gyre_build_fast(gyre_${name})
  target_include_directories(gyre_${name} SYSTEM PUBLIC ${out})
  target_link_libraries(gyre_${name} PUBLIC gRPC::grpc++ protobuf::libprotobuf)
  gyre_use_rpc_pch(gyre_${name})
endfunction()

# gyre_embed: the files of a folder become a part of `target`.
function(gyre_embed target folder)
  gyre_glob(files TRUE ${folder}/*)
  set(out ${PROJECT_BINARY_DIR}/generated/${target}_files.cc)
  set(script ${PROJECT_SOURCE_DIR}/deploy/cmake/embed.cmake)
  add_custom_command(OUTPUT ${out} COMMAND ${CMAKE_COMMAND} -DFOLDER=${PROJECT_SOURCE_DIR}/${folder} -DOUT=${out} -P ${script}
                     DEPENDS ${files} ${script} VERBATIM)
  target_sources(${target} PRIVATE ${out})
  set_source_files_properties(${out} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()

# gyre_build_fast: targets that are off the path of a request are compiled to be built fast, rather than to be fast.
function(gyre_build_fast)
  set(options -O1)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13 AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    list(APPEND options -munroll-only-small-loops -mvzeroupper)  # as at -O2, or it refuses gRPC's precompiled header
  endif()
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE "$<$<CONFIG:Release>:${options}>")
  endforeach()
endfunction()

# gyre_without_exceptions: for targets that neither throw nor catch. The code that would unwind their frames is a large part of what
# the compiler optimises. An exception of the standard library ends the process there, as it does where nobody catches it.
function(gyre_without_exceptions)
  foreach(target ${ARGN})
    target_compile_options(${target} PRIVATE -fno-exceptions)
  endforeach()
endfunction()

# gRPC's headers cost half a minute a file; one precompiled header makes that seconds. Every user shares it.
function(gyre_use_rpc_pch target)
  if(NOT TARGET gyre_rpc_pch)
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/rpc_pch.cc CONTENT "// Carrier of the precompiled header.\n")
    add_library(gyre_rpc_pch STATIC ${PROJECT_BINARY_DIR}/rpc_pch.cc)
    target_precompile_headers(gyre_rpc_pch PRIVATE <grpcpp/grpcpp.h> <google/protobuf/message.h> <absl/status/statusor.h>
                              <grpcpp/generic/async_generic_service.h> <grpcpp/impl/codegen/proto_utils.h>
                              <google/protobuf/generated_message_reflection.h> <google/protobuf/map_field_inl.h>
                              <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h>
                              <deque> <filesystem> <fstream> <future> <memory> <random> <span> <string> <variant> <vector>)
    target_link_libraries(gyre_rpc_pch PRIVATE gRPC::grpc++ protobuf::libprotobuf absl::statusor)
  endif()
  target_precompile_headers(${target} REUSE_FROM gyre_rpc_pch)
  target_compile_options(${target} PRIVATE -Wno-error=invalid-pch)  # a compiler that refuses it only takes longer
endfunction()

# gyre_tests: each *_test.cc of a test folder is one ctest entry of its name, and one program. In a unity build the folder is
# one program, tests_FOLDER, of which an entry runs the suites of its file.
function(gyre_tests folder)
  cmake_parse_arguments(PARSE_ARGV 1 arg "DEEP" "" "WITH;NEEDS")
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
      add_test(NAME ${name} COMMAND ${all} --gtest_filter=${suites})
    else()
      gyre_test_program(${name} ${source})
      add_test(NAME ${name} COMMAND ${name})
    endif()
    set_tests_properties(${name} PROPERTIES TIMEOUT 600 LABELS ${folder})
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
  target_link_libraries(${name} PRIVATE ${arg_NEEDS} GTest::gtest GTest::gmock GTest::gtest_main)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  gyre_build_fast(${name})
  target_compile_definitions(${name} PRIVATE GYRE_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  gyre_use_test_pch(${name})
endfunction()

# The headers of GoogleTest and of the core cost up to a third of a test's compilation. Two precompiled headers share that: one for
# all, and one for those who link the core. Who links gRPC or spdlog is compiled with another option, and does without.
function(gyre_use_test_pch name)
  if(arg_NEEDS MATCHES "gyre_(client|dynamodb|console|backup|cli|security|entry|rpc|server)")
    target_compile_options(${name} PRIVATE $<$<CONFIG:Release>:-Og>)  # these run for seconds, and would compile for minutes
    return()
  endif()
  set(pch test_pch)
  set(headers <gmock/gmock.h> <gtest/gtest.h> <map> <memory> <string> <vector>)
  if(arg_NEEDS MATCHES "gyre_(core|lane|sim_world|scripted_cluster)")
    set(pch test_pch_core)
    list(APPEND headers <server/core/node.h>)
    gyre_without_exceptions(${name})
    if(GYRE_SANITIZE)
      target_compile_options(${name} PRIVATE -O0)  # optimising them with a sanitizer's checks takes longer than running them
    endif()
  endif()
  if(name STREQUAL pch)
    return()  # the carrier itself, which is made here
  endif()
  if(NOT TARGET ${pch})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/${pch}.cc CONTENT "// Carrier of the precompiled header.\n")
    gyre_test_program(${pch} ${PROJECT_BINARY_DIR}/${pch}.cc)
    target_precompile_headers(${pch} PRIVATE ${headers})
  endif()
  target_precompile_headers(${name} REUSE_FROM ${pch})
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
