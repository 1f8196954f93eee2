# What is installed beside the SDK, and the Debian packages: cpack -G DEB --config BUILD/CPackConfig.cmake
set(gyre_files ${PROJECT_SOURCE_DIR}/deploy)

# Manual pages and completion scripts, which the programs know best.
set(made ${PROJECT_BINARY_DIR}/made)
file(MAKE_DIRECTORY ${made})
add_custom_command(OUTPUT ${made}/gyre.1.gz COMMAND gyre __man > ${made}/gyre.1 COMMAND gzip -9nf ${made}/gyre.1
                   DEPENDS gyre VERBATIM)
add_custom_command(OUTPUT ${made}/gyred.8.gz COMMAND ${gyre_files}/man/gyred-page $<TARGET_FILE:gyred> > ${made}/gyred.8
                   COMMAND gzip -9nf ${made}/gyred.8
                   DEPENDS gyred ${gyre_files}/man/gyred-page VERBATIM)
set(all_made ${made}/gyre.1.gz ${made}/gyred.8.gz)
foreach(shell bash zsh fish)
  add_custom_command(OUTPUT ${made}/completion.${shell} COMMAND gyre completion ${shell} > ${made}/completion.${shell}
                     DEPENDS gyre VERBATIM)
  list(APPEND all_made ${made}/completion.${shell})
endforeach()
add_custom_target(gyre_pages ALL DEPENDS ${all_made})
add_custom_target(gyre_installable)  # all but tests and benchmarks
add_dependencies(gyre_installable gyred gyre gyre_sdk gyre_pages)

# Debian's libstdc++ is older than the compiler's, so a package or an image brings its own. A static one would not do:
# gRPC would load a second copy. Only an installation that names its component gets the file.
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6 OUTPUT_VARIABLE gyre_libstdcxx
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
add_custom_command(OUTPUT ${made}/libstdc++.so.6 DEPENDS ${gyre_libstdcxx} VERBATIM
                   COMMAND ${CMAKE_STRIP} --strip-unneeded -o ${made}/libstdc++.so.6 ${gyre_libstdcxx})
add_custom_target(gyre_runtime ALL DEPENDS ${made}/libstdc++.so.6)
add_dependencies(gyre_installable gyre_runtime)

function(gyre_install_program program component)
  # Linked with its final path: CMake would otherwise reserve room by empty entries, which mean the current directory.
  if(NOT GYRE_SHARED_FOLDERS)
    set_target_properties(${program} PROPERTIES INSTALL_RPATH $ORIGIN/../lib/gyre/${component}
                                                INSTALL_RPATH_USE_LINK_PATH ON BUILD_WITH_INSTALL_RPATH ON)
  endif()
  install(TARGETS ${program} COMPONENT ${component})
  install(FILES ${made}/libstdc++.so.6 DESTINATION lib/gyre/${component} COMPONENT ${component} EXCLUDE_FROM_ALL)
endfunction()
gyre_install_program(gyred server)
gyre_install_program(gyre cli)
install(FILES ${made}/gyre.1.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT cli)
install(FILES ${made}/gyred.8.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8 COMPONENT server)
install(FILES ${made}/completion.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME gyre COMPONENT cli)
install(FILES ${made}/completion.zsh DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _gyre COMPONENT cli)
install(FILES ${made}/completion.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d RENAME gyre.fish COMPONENT cli)
# A unit names its program where that is installed, which `cmake --install --prefix` may say as late as this.
function(gyre_unit unit name component)
  string(CONFIGURE [[
    get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)
    get_filename_component(program "@CMAKE_INSTALL_BINDIR@/@name@" ABSOLUTE BASE_DIR "${prefix}")
    file(READ "@gyre_files@/systemd/@unit@" text)
    string(REPLACE "=/usr/bin/@name@ " "=\"${program}\" " text "${text}")
    file(WRITE "$ENV{DESTDIR}${prefix}/lib/systemd/system/@unit@" "${text}")
  ]] follow_prefix @ONLY)
  install(FILES ${gyre_files}/systemd/${unit} DESTINATION lib/systemd/system COMPONENT ${component})
  install(CODE "${follow_prefix}" COMPONENT ${component})
endfunction()
gyre_unit(gyred.service gyred server)
gyre_unit(gyred@.service gyred server)
install(FILES ${gyre_files}/systemd/gyre.conf DESTINATION lib/sysusers.d COMPONENT server)
install(FILES ${gyre_files}/prometheus/alerts.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre/prometheus COMPONENT server)
install(FILES ${gyre_files}/grafana/gyre.json DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre/grafana COMPONENT server)
install(PROGRAMS ${gyre_files}/rolling-restart ${gyre_files}/certs ${gyre_files}/local ${gyre_files}/link
        DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre COMPONENT cli)
gyre_unit(gyre-backup.service gyre cli)
install(FILES ${gyre_files}/systemd/gyre-backup.timer DESTINATION lib/systemd/system COMPONENT cli)
install(FILES ${gyre_files}/systemd/gyre-backup.conf DESTINATION lib/sysusers.d COMPONENT cli)
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/gyre-cli COMPONENT cli)
install(FILES README.md CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/gyre-cli COMPONENT cli)
install(CODE "set(source \"${PROJECT_SOURCE_DIR}\")\nset(manual \"${CMAKE_INSTALL_DATADIR}/doc/gyre-cli\")" COMPONENT cli)
install(SCRIPT ${CMAKE_CURRENT_LIST_DIR}/linked_files.cmake COMPONENT cli)

# What is installed was built before: packing must not build tests.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME gyre)
set(CPACK_PACKAGE_VENDOR "Gyre")
set(CPACK_PACKAGE_CONTACT "Gyre maintainers <maintainers@gyre.invalid>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "distributed key-value store in the manner of Dynamo")
set(CPACK_SET_DESTDIR ON)  # so that the prefix in the units is the final one
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_ENABLE_COMPONENT_DEPENDS ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_COMPONENTS_ALL server cli library dev)

# One package of each component: its name, its description, and what the policy wants beside its files.
function(gyre_debian component package description)
  string(TOUPPER ${component} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_NAME ${package} PARENT_SCOPE)
  set(CPACK_COMPONENT_${upper}_DESCRIPTION "${description}" PARENT_SCOPE)
  set(doc ${CMAKE_INSTALL_DATADIR}/doc/${package})
  install(FILES ${PROJECT_SOURCE_DIR}/deploy/debian/copyright DESTINATION ${doc} COMPONENT ${component})
  install(FILES ${made}/changelog.Debian.gz DESTINATION ${doc} COMPONENT ${component})
endfunction()
gyre_debian(server gyre-server "The server gyred, one node.\nGyre keeps each key on several nodes. Every node takes every request,\nand writes go on while nodes are down.")
gyre_debian(cli gyre-cli "The command line, and the manual.\nThe program gyre reads and writes keys, and shows and changes the cluster.")
gyre_debian(library libgyre${GYRE_SOVERSION} "The shared library of the C++ client.\nPrograms that use a Gyre cluster need it.")
gyre_debian(dev libgyre-dev "The C++ client, for development.\nHeaders, CMake package and pkg-config file of the client library;\nthe .proto files for clients in other languages; examples.")
set(CPACK_DEBIAN_CLI_PACKAGE_RECOMMENDS "openssl, ca-certificates, jq")
set(CPACK_DEBIAN_CLI_PACKAGE_SUGGESTS python3)  # for `local up --regions`
set(CPACK_DEBIAN_CLI_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_CLI_PACKAGE_CONTROL_EXTRA ${gyre_files}/debian/cli/postinst ${gyre_files}/debian/cli/prerm ${gyre_files}/debian/cli/postrm)
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS adduser)
set(CPACK_DEBIAN_SERVER_PACKAGE_SUGGESTS gyre-cli)
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS "libgyre${GYRE_SOVERSION} (= ${PROJECT_VERSION}-1), libabsl-dev")
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA ${gyre_files}/debian/server/postinst ${gyre_files}/debian/server/prerm
    ${gyre_files}/debian/server/postrm)
install(FILES ${gyre_files}/debian/gyred.toml DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre COMPONENT server)

# The package gyre-KIND of a gateway: its program, manual page, unit and user.
macro(gyre_gateway_package kind description)
  set(page ${made}/gyre-${kind}.8)
  add_custom_command(OUTPUT ${page}.gz COMMAND ${gyre_files}/man/gyre-${kind}-page $<TARGET_FILE:gyre-${kind}> > ${page}
                     COMMAND gzip -9nf ${page} DEPENDS gyre-${kind} ${gyre_files}/man/gyre-${kind}-page VERBATIM)
  add_custom_target(gyre_${kind}_page ALL DEPENDS ${page}.gz)
  add_dependencies(gyre_installable gyre_${kind}_page)
  gyre_install_program(gyre-${kind} ${kind})
  install(FILES ${page}.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man8 COMPONENT ${kind})
  gyre_unit(gyre-${kind}.service gyre-${kind} ${kind})
  install(FILES ${gyre_files}/systemd/gyre-${kind}.conf DESTINATION lib/sysusers.d COMPONENT ${kind})
  list(APPEND CPACK_COMPONENTS_ALL ${kind})
  gyre_debian(${kind} gyre-${kind} "${description}")
  string(TOUPPER ${kind} upper)
  set(CPACK_DEBIAN_${upper}_PACKAGE_DEPENDS adduser)
  set(scripts ${gyre_files}/debian/${kind})
  set(CPACK_DEBIAN_${upper}_PACKAGE_CONTROL_EXTRA ${scripts}/postinst ${scripts}/prerm ${scripts}/postrm)
endmacro()

if(GYRE_BUILD_HTTP)
  gyre_gateway_package(http "The HTTP gateway.\nIt runs beside an application in any language, and gives it the failover\nand the retries of the C++ client.")
  install(FILES ${PROJECT_SOURCE_DIR}/client/gateways/http/openapi.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre COMPONENT http)
endif()

if(GYRE_BUILD_DYNAMODB)
  gyre_gateway_package(dynamodb "The DynamoDB gateway.\nApplications that were written for DynamoDB keep their tables in a Gyre\ncluster through this program.")
  install(FILES ${gyre_files}/prometheus/dynamodb-alerts.yaml DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre/prometheus COMPONENT dynamodb)
  install(FILES ${gyre_files}/grafana/gyre-dynamodb.json DESTINATION ${CMAKE_INSTALL_DATADIR}/gyre/grafana COMPONENT dynamodb)
endif()

file(WRITE ${made}/changelog.Debian "gyre (${PROJECT_VERSION}-1) stable; urgency=medium

  * See /usr/share/doc/gyre-cli/CHANGELOG.md

 -- ${CPACK_PACKAGE_CONTACT}  Thu, 01 Jan 2026 00:00:00 +0000
")
execute_process(COMMAND gzip -9nf ${made}/changelog.Debian COMMAND_ERROR_IS_FATAL ANY)

include(CPack)
