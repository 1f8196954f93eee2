# The simulator: as a library, a test and a program.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(main|_test)\\.cc$")
# The SDK's watcher, without the rest of the SDK. Some of its types have the names of the core's, so it is compiled apart.
gyre_glob(watcher FALSE client/watch/*.cc)
set_source_files_properties(${watcher} watch/watching_client.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(gyre_sim_world STATIC ${sources} ${watcher})
target_include_directories(gyre_sim_world PRIVATE ${PROJECT_SOURCE_DIR}/client/include)
target_include_directories(gyre_sim_world PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(gyre_sim_world PUBLIC gyre_lane gyre_describe gyre_memory_engine)
gyre_without_exceptions(gyre_sim_world)

add_executable(gyre_sim main.cc)
target_link_libraries(gyre_sim PRIVATE gyre_sim_world ${GYRE_ALLOCATOR})

gyre_tests(sim DEEP NEEDS gyre_sim_world ${GYRE_ALLOCATOR})
set_tests_properties(cluster_sim_test recoveries_sim_test PROPERTIES TIMEOUT 3600)  # minutes of one core, at the lowest priority
