# How Gyre is compiled. Inside another project: without warnings, sanitizers or a cache of our choosing.
if(PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "Gyre needs GCC 16, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. Set CXX to a newer compiler, "
                      "and configure in an empty directory. deploy/install-toolchain installs one.")
endif()
set(CMAKE_CXX_STANDARD 23)  # the SDK's headers also compile as C++20: see sdk.cmake
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and scanning would switch unity builds off
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
add_compile_options(-fPIC -pthread)  # for libraries and programs alike, so that they can share precompiled headers
# Protocol asserts stay on in every build: an assert is our bug, and a wrong answer costs more than a restart.
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
string(REPLACE "-DNDEBUG" "" CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
# The first start waits for the build, and -O3 takes longer to compile.
string(REPLACE "-O3" "-O2" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
# Nobody replaces our functions at run time, so the compiler may inline them although they are fit for the SDK's shared library.
add_compile_options(-fno-semantic-interposition -fno-plt)
add_compile_options(-pipe)
if(CMAKE_CXX_COMPILER_ID STREQUAL Clang)
  add_compile_options(-fclang-abi-compat=17)  # the libraries, of g++, have the names of templates that clang gave until 17
endif()
# g++ collects its garbage from 128 MiB on. Beginning at 1 GiB makes it faster, and the largest pieces need that much anyway.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
if(NOT PROJECT_IS_TOP_LEVEL)
  add_compile_options(-w)  # the warnings that another project asks for are about its own code
  set(CMAKE_UNITY_BUILD ON)  # nobody changes Gyre there, so the first build is what counts
  return()
endif()

set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
# Only CI makes errors of them (CMakePresets.json), because each new compiler finds new warnings.
add_compile_options(-Wall -Wextra
                    # Designated initialisers leave out what has a default, on purpose.
                    -Wno-missing-field-initializers
                    # g++ misreads moves of std::variant at -O2 as uses of uninitialised memory. In a unity build it takes
                    # every source for a header.
                    "$<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized;-Wno-stringop-overflow;-Wno-subobject-linkage>"
                    # Debian's Abseil includes <ciso646>, which answers with a #warning.
                    -Wno-cpp
                    # Newer libraries deprecate calls whose replacements Debian 12 does not have.
                    -Wno-deprecated-declarations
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
  # Depend mode: a file that is not in the cache is preprocessed once, not twice.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${CCACHE})
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>)
endif()
