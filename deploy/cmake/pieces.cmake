# How the preset `release` keeps the first build short.
#
# Much of a compilation goes into headers and their templates. So folders that read the same headers are compiled
# as one translation unit, a piece. A folder's target then only points at its pieces. The other presets keep one
# library for each folder, and so check the layers. A program links a piece whole, so the folders that the gateway
# shares with the command line stay out of the piece `tools`.
cmake_dependent_option(GYRE_PIECES "Compile neighbouring folders together" OFF "GYRE_BUILD_SERVER;CMAKE_UNITY_BUILD" OFF)

# gyre_piece: the library gyre_NAME_piece, of the sources whose paths begin with one of the regular expressions.
function(gyre_piece name)
  add_library(gyre_${name}_piece STATIC)
  target_include_directories(gyre_${name}_piece PUBLIC ${PROJECT_SOURCE_DIR})
  list(JOIN ARGN "|" pattern)
  set_target_properties(gyre_${name}_piece PROPERTIES UNITY_BUILD_BATCH_SIZE 0 GYRE_PATTERN "^(${pattern})")
  set(gyre_pieces ${gyre_pieces} gyre_${name}_piece PARENT_SCOPE)
endfunction()

# For gyre_folder. Moves each of `sources` into the first piece that matches, and adds those pieces to `needs`.
function(gyre_move_to_pieces)
  set(used "")
  foreach(source ${sources})
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${source})
    foreach(piece ${gyre_pieces})
      get_target_property(pattern ${piece} GYRE_PATTERN)
      if(path MATCHES ${pattern})
        target_sources(${piece} PRIVATE ${source})
        list(REMOVE_ITEM sources ${source})
        list(APPEND used ${piece})
        break()
      endif()
    endforeach()
  endforeach()
  list(REMOVE_DUPLICATES used)
  foreach(piece ${used})
    target_link_libraries(${piece} PUBLIC ${needs})
  endforeach()
  list(PREPEND needs ${used})
  return(PROPAGATE sources needs)
endfunction()

# gyre_link_first: many objects have a copy of the same template, and the linker keeps the first that it sees.
# This puts the optimised libraries first, so that the path of a request runs no copy from cold code.
function(gyre_link_first program)
  if(GYRE_PIECES)
    list(TRANSFORM ARGN REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE objects)
    target_sources(${program} PRIVATE ${objects})
  endif()
endfunction()

if(NOT GYRE_PIECES)
  return()
endif()

if(NOT CMAKE_COMPILE_WARNING_AS_ERROR)  # looking for warnings takes 3 % of the time, and the other presets do it
  add_compile_options(-w -Wno-all -Wno-extra)
endif()

# Ninja starts what is ready in the order of definition, so the longest pieces come first.
gyre_piece(node    server/core/ server/lane/)
gyre_define_rpc_pch(${GYRE_COLD_OPTIMISATION})  # the next three wait for these headers
gyre_define_rpc_pch(-O2)
gyre_piece(tools   "client/backup/(encryption|format|prune|repository|restore|take)/" client/cli/)
gyre_piece(request server/entry/ server/rpc/kv/ "server/rpc/base/(access|connections|convert_kv|credentials|parse)"
                   "server/rpc/peer/(convert|frame|peer)" "server/security/(permissions|principal)"
                   server/lane_network "server/observe/(call_meter|metrics)")
gyre_piece(process server/rpc/ server/security/ server/settings/ server/datadir/ server/observe/ "server/[^/]+$")
gyre_piece(common  "ring/[^/]+$" proto/support/tls/ proto/support/input/)
gyre_piece(formats storage/causal/ storage/format/ storage/files/)

gyre_without_exceptions(gyre_node_piece)
gyre_cold(gyre_tools_piece gyre_process_piece)
gyre_use_rpc_pch(gyre_tools_piece gyre_request_piece gyre_process_piece)
