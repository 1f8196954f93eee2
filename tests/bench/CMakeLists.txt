# Programs of the benchmarks; the scripts beside this drive them. Built with all the rest, so that they still build when they are wanted.
set(out ${PROJECT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${out}/tests/bench/programs)

# The code that speaks a .proto of this folder, into the sources of TARGET.
function(bench_proto target name)
  set(made ${out}/tests/bench/programs/${name}.pb.cc ${out}/tests/bench/programs/${name}.grpc.pb.cc)
  add_custom_command(
    OUTPUT ${made}
    COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} --cpp_out=${out} --grpc_out=${out}
            --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> tests/bench/programs/${name}.proto
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS programs/${name}.proto
    VERBATIM)
  set_source_files_properties(${made} PROPERTIES COMPILE_OPTIONS -w)
  target_sources(${target} PRIVATE ${made})
  # tests/lint needs the headers, and CI starts it before any benchmark is built.
  add_custom_target(${target}_generated DEPENDS ${made})
  add_dependencies(gyre_generated ${target}_generated)
  add_dependencies(${target} ${target}_generated)
  target_include_directories(${target} SYSTEM PUBLIC ${out})
  target_link_libraries(${target} PUBLIC gRPC::grpc++ protobuf::libprotobuf ${GYRE_ALLOCATOR})
endfunction()

add_library(etcd_proto STATIC)
bench_proto(etcd_proto etcd)

add_executable(unary_load programs/unary_load.cc)
target_link_libraries(unary_load PRIVATE etcd_proto gyre_proto)

# Only their benchmarks build these. tests/lint notices if they no longer compile.
foreach(program availability_load availability_locks availability_etcd availability_contested)
  add_executable(${program} EXCLUDE_FROM_ALL programs/${program}.cc)
  target_link_libraries(${program} PRIVATE gyre_client)
endforeach()
target_link_libraries(availability_etcd PRIVATE etcd_proto)
add_executable(ycsb_load EXCLUDE_FROM_ALL programs/ycsb_load.cc)
target_link_libraries(ycsb_load PRIVATE gyre_client etcd_proto gyre_proto)
add_library(slow_syncs MODULE EXCLUDE_FROM_ALL programs/slow_syncs.cc)

add_library(slow_reads MODULE programs/slow_reads.cc)

add_executable(ceiling programs/ceiling.cc)
bench_proto(ceiling ceiling)
target_link_libraries(ceiling PRIVATE gyre_storage)

add_executable(placement programs/placement.cc)
target_link_libraries(placement PRIVATE gyre_core)

add_executable(blocking_load programs/blocking_load.cc)
target_link_libraries(blocking_load PRIVATE gyre_client)

if(GYRE_BUILD_DYNAMODB)
  add_executable(dynamodb_load EXCLUDE_FROM_ALL programs/dynamodb_load.cc)
  target_link_libraries(dynamodb_load PRIVATE gyre_dynamodb_http)
endif()

add_executable(large_backup programs/large_backup.cc)
target_link_libraries(large_backup PRIVATE gyre_backup)
gyre_build_fast(large_backup)

add_executable(scale_sim programs/scale_sim.cc)
target_link_libraries(scale_sim PRIVATE gyre_sim_world gyre_rpc ${GYRE_ALLOCATOR})
gyre_build_fast(scale_sim)

gyre_use_rpc_pch(etcd_proto availability_etcd availability_contested unary_load ceiling placement blocking_load)
