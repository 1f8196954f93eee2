# How much each target is optimised, and the precompiled headers that go with that.

# Adds the list `options` to those of the other arguments that are targets with sources of their own.
function(gyre_add_options options)
  foreach(target ${ARGN})
    get_target_property(type ${target} TYPE)
    if(NOT type STREQUAL INTERFACE_LIBRARY)
      target_compile_options(${target} PRIVATE "${options}")
    endif()
  endforeach()
endfunction()

# Compiles the targets with `level` instead of -O2.
function(gyre_optimise level)
  set_target_properties(${ARGN} PROPERTIES GYRE_LEVEL ${level})
  gyre_add_options("$<$<CONFIG:Release>:${level}>" ${ARGN})
endfunction()

# gyre_build_fast: for targets that do a small share of a request's work.
function(gyre_build_fast)
  gyre_optimise(-O1 ${ARGN})
endfunction()

# gyre_cold: for targets that no put or get waits for.
set(GYRE_COLD_OPTIMISATION -Og CACHE STRING "Optimisation of the code that no put or get waits for; packages take -O2")
function(gyre_cold)
  gyre_optimise(${GYRE_COLD_OPTIMISATION} ${ARGN})
endfunction()

# gyre_without_exceptions: for targets that neither throw nor catch. The code that would unwind their frames is a large part of what
# the compiler optimises. An exception of the standard library ends the process there, as it does where nobody catches it.
function(gyre_without_exceptions)
  gyre_add_options(-fno-exceptions ${ARGN})
endfunction()

# gyre_use_rpc_pch: the targets read gRPC's headers precompiled, which saves each of their files several seconds.
# The header is chosen at the end of the directory, when their optimisation is known.
function(gyre_use_rpc_pch)
  foreach(target ${ARGN})
    cmake_language(EVAL CODE "cmake_language(DEFER CALL gyre_choose_rpc_pch ${target})")
  endforeach()
endfunction()

function(gyre_choose_rpc_pch target)
  get_property(level TARGET ${target} PROPERTY GYRE_LEVEL)
  gyre_define_rpc_pch("${level}")
  if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)  # CMake would warn
    target_precompile_headers(${target} REUSE_FROM ${pch})
  endif()
  target_compile_options(${target} PRIVATE -Wno-error=invalid-pch)  # a compiler that refuses it only takes longer
endfunction()

# Sets `pch` to the header's target. There is one for each level of optimisation, because g++ accepts a header of
# another level, and then silently compiles at that level.
function(gyre_define_rpc_pch level)
  if(NOT CMAKE_BUILD_TYPE STREQUAL Release OR level STREQUAL -O2)
    set(level "")
  endif()
  string(MAKE_C_IDENTIFIER "gyre_rpc_pch${level}" pch)
  if(NOT TARGET ${pch})
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/rpc_pch.cc CONTENT "// Carrier of the precompiled header.\n")
    add_library(${pch} STATIC ${PROJECT_BINARY_DIR}/rpc_pch.cc)
    target_precompile_headers(${pch} PRIVATE <grpcpp/grpcpp.h> <google/protobuf/message.h> <absl/status/statusor.h>
                              <grpcpp/generic/async_generic_service.h> <grpcpp/impl/codegen/proto_utils.h>
                              <google/protobuf/generated_message_reflection.h> <google/protobuf/map_field.h>
                              <absl/container/flat_hash_map.h> <absl/container/flat_hash_set.h>
                              <deque> <filesystem> <fstream> <future> <memory> <random> <span> <string> <variant> <vector>)
    target_link_libraries(${pch} PRIVATE gRPC::grpc++ protobuf::libprotobuf absl::statusor)
    if(level)
      gyre_optimise(${level} ${pch})
    endif()
  endif()
  return(PROPAGATE pch)
endfunction()
