# Tests need not be linked to these again: for who changes a file and runs many tests. None that needs RocksDB, whose archive
# fits into programs only.
set(GYRE_SHARED_FOLDERS "" CACHE STRING "names of folders whose libraries are shared ones within the build tree")
if(GYRE_SHARED_FOLDERS)
  set(CMAKE_LINK_DEPENDS_NO_SHARED ON)
endif()

# Ninja generates sources only when it has nothing to compile. deploy/build.sh asks for them first.
add_custom_target(gyre_generated)
function(gyre_generated_for target source)
  target_sources(gyre_generated PRIVATE ${source})
  add_dependencies(${target} gyre_generated)
endfunction()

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
  set(needs ${arg_NEEDS})
  gyre_move_to_pieces()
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
  target_link_libraries(gyre_${name} ${scope} ${needs})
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

# gyre_protocol: one .proto file as a library. Generated code lives in the build tree only, and is not held to our warnings.
function(gyre_protocol name proto)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "NEEDS")
  set(out ${PROJECT_BINARY_DIR}/generated)
  file(MAKE_DIRECTORY ${out}/proto)
  string(REGEX REPLACE "\\.proto$" "" stem ${out}/${proto})
  file(GLOB all_protos CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/proto/*.proto)
  add_custom_command(
    OUTPUT ${stem}.pb.cc ${stem}.pb.h ${stem}.grpc.pb.cc ${stem}.grpc.pb.h
    COMMAND protobuf::protoc -I ${PROJECT_SOURCE_DIR} --cpp_out=${out} --grpc_out=${out}
            --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${proto}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    DEPENDS ${all_protos}
    COMMENT "Generating the code of ${proto}"
    VERBATIM)
  add_library(gyre_${name} STATIC ${stem}.pb.cc ${stem}.grpc.pb.cc)
  gyre_generated_for(gyre_${name} ${stem}.pb.cc)
  target_compile_options(gyre_${name} PRIVATE -w)
  target_include_directories(gyre_${name} SYSTEM PUBLIC ${out})
  target_link_libraries(gyre_${name} PUBLIC ${arg_NEEDS} gRPC::grpc++ protobuf::libprotobuf)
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
  gyre_generated_for(${target} ${out})
  set_source_files_properties(${out} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()
