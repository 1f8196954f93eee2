# The versions of RocksDB that Gyre may be built with.

set(GYRE_ROCKSDB_NEWEST 11.8)  # with all its patch releases
option(GYRE_UNTESTED_ROCKSDB "Allow a newer RocksDB than the tested ones, in order to test it" OFF)

# gyre_check_rocksdb: ends the configuration unless Gyre supports this version.
function(gyre_check_rocksdb version)
  string(REGEX MATCH "^[0-9]+\\.[0-9]+" release ${version})
  if(version VERSION_LESS 7.8)
    message(FATAL_ERROR "Gyre needs RocksDB 7.8 or later, and has found ${version}.")
  elseif(version VERSION_GREATER_EQUAL 8.1 AND version VERSION_LESS_EQUAL 8.3.2)
    message(FATAL_ERROR "RocksDB ${version} can lose rows if a read fails during a compaction. Use 8.3.3 or later.")
  elseif(release VERSION_GREATER GYRE_ROCKSDB_NEWEST AND NOT GYRE_UNTESTED_ROCKSDB)
    message(FATAL_ERROR "RocksDB ${version} is newer than ${GYRE_ROCKSDB_NEWEST}, the last release that Gyre was tested with. "
                        "deploy/cmake/LIBRARIES.md says how to test and admit it.")
  endif()
endfunction()
