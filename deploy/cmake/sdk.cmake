# The SDK as others use it: the shared library gyre::client, its headers as <gyre/…>, find_package and pkg-config.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

set(gyre_headers ${PROJECT_SOURCE_DIR}/client/include)
target_include_directories(gyre_client PUBLIC ${gyre_headers})

# One library, which holds the client, the wire and the ring; gRPC and the rest come from the system.
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/sdk.cc CONTENT "// The shared library has no source of its own.\n")
add_library(gyre_sdk SHARED ${PROJECT_BINARY_DIR}/sdk.cc)
add_library(gyre::client ALIAS gyre_sdk)
target_link_libraries(gyre_sdk PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,gyre_client> INTERFACE absl::status absl::statusor)
# What only the library itself needs stays inside it, and whatever it links is found when it is linked.
target_link_options(gyre_sdk PRIVATE LINKER:--exclude-libs,libgyre_kv.a:libgyre_proto.a:libgyre_ring.a:libgyre_tls.a:libgyre_input.a:libgyre_common_piece.a
                                     LINKER:-z,defs LINKER:--as-needed)
target_include_directories(gyre_sdk INTERFACE $<BUILD_INTERFACE:${gyre_headers}>
                                              $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_compile_features(gyre_sdk INTERFACE cxx_std_20)  # a program chooses its own standard, so the headers need no more
# Older headers of Abseil include <ciso646>, which would give each program a #warning.
block()
  set(CMAKE_REQUIRED_LIBRARIES absl::status)
  set(CMAKE_REQUIRED_FLAGS -Werror=cpp)
  check_cxx_source_compiles("#include <absl/base/config.h>\nint main() {}" GYRE_ABSEIL_IS_QUIET)
endblock()
if(NOT GYRE_ABSEIL_IS_QUIET)
  target_compile_options(gyre_sdk INTERFACE -Wno-cpp)  # Debian allows no such option in a pkg-config file
endif()
# The release that last changed the ABI; tests/client/sdk/abi_test.cc notices when a public type changes its size.
set(GYRE_SOVERSION 0.9)
set_target_properties(gyre_sdk PROPERTIES OUTPUT_NAME gyre EXPORT_NAME client VERSION ${PROJECT_VERSION}
                                          SOVERSION ${GYRE_SOVERSION})

if(NOT PROJECT_IS_TOP_LEVEL)  # another project installs what its programs need in order to run, and no more
  install(TARGETS gyre_sdk LIBRARY COMPONENT library NAMELINK_SKIP)
  return()
endif()

set(gyre_package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/gyre)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/gyreConfig.cmake @ONLY CONTENT [[
# find_package(gyre): the target gyre::client.
include(CMakeFindDependencyMacro)
find_dependency(absl)
include(${CMAKE_CURRENT_LIST_DIR}/gyreTargets.cmake)
]])
# A program may ask for the release that it was written against, and gets any later one.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/gyreConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
# Relative to where the file lies, so that an installed tree may be moved.
file(RELATIVE_PATH GYRE_PC_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/gyre.pc @ONLY CONTENT [[
prefix=${pcfiledir}/@GYRE_PC_PREFIX@
libdir=${prefix}/@CMAKE_INSTALL_LIBDIR@
includedir=${prefix}/@CMAKE_INSTALL_INCLUDEDIR@

Name: gyre
Description: C++ client of the Gyre key-value store (needs C++20)
Version: @PROJECT_VERSION@
Requires: absl_status absl_statusor
Libs: -L${libdir} -lgyre
Cflags: -I${includedir}
]])

if(NOT GYRE_SHARED_FOLDERS)  # else it would need libraries that are not installed
  install(TARGETS gyre_sdk EXPORT gyre LIBRARY COMPONENT library NAMELINK_COMPONENT dev)
  install(EXPORT gyre FILE gyreTargets.cmake NAMESPACE gyre:: DESTINATION ${gyre_package_dir} COMPONENT dev)
endif()
install(FILES ${PROJECT_BINARY_DIR}/gyreConfig.cmake ${PROJECT_BINARY_DIR}/gyreConfigVersion.cmake
        DESTINATION ${gyre_package_dir} COMPONENT dev)
install(FILES ${PROJECT_BINARY_DIR}/gyre.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)
install(DIRECTORY ${gyre_headers}/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev)

# For clients in other languages.
set(gyre_share ${CMAKE_INSTALL_DATADIR}/gyre)
# Protobuf registers files by path, and applications have a proto/admin.proto of their own.
foreach(stem kv admin)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/${stem}.proto)
  file(READ ${PROJECT_SOURCE_DIR}/proto/${stem}.proto text)
  string(REPLACE "import \"proto/" "import \"gyre/v1/" text "${text}")
  file(WRITE ${PROJECT_BINARY_DIR}/made/gyre/v1/${stem}.proto "${text}")
  install(FILES ${PROJECT_BINARY_DIR}/made/gyre/v1/${stem}.proto DESTINATION ${gyre_share}/gyre/v1 COMPONENT dev)
endforeach()
install(FILES ring/vectors.json DESTINATION ${gyre_share} COMPONENT dev)
install(DIRECTORY client/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libgyre-dev COMPONENT dev)
install(FILES tests/interop/client.py tests/interop/client.js tests/interop/package.json
        DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libgyre-dev/examples COMPONENT dev)
