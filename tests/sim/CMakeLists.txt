# The simulator: as a library, a test and a program.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(main|_test)\\.cc$")
# Some types of the SDK have the names of the core's, so the files that use both are compiled apart.
set_source_files_properties(sdk/sdk_client.cc watch/watching_client.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_library(gyre_sim_world STATIC ${sources})
target_include_directories(gyre_sim_world PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(gyre_sim_world PUBLIC gyre_lane gyre_describe gyre_memory_engine PRIVATE gyre_client)
set_target_properties(gyre_sim_world PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
gyre_without_exceptions(gyre_sim_world)
gyre_build_fast(gyre_sim_world)

add_executable(gyre_sim main.cc)
target_link_libraries(gyre_sim PRIVATE gyre_sim_world ${GYRE_ALLOCATOR})
gyre_cold(gyre_sim)
gyre_link_first(gyre_sim gyre_node_piece gyre_sim_world)

# cluster_sim_test plays the seeds up to 200.
add_test(NAME some_seeds_test COMMAND gyre_sim --seeds 201:220 --until-valid)
gyre_test_load(some_seeds_test 4)
gyre_basic_test(some_seeds_test gyre_sim)

gyre_tests(sim DEEP NEEDS gyre_sim_world ${GYRE_ALLOCATOR})
get_property(simulations DIRECTORY PROPERTY TESTS)
set_tests_properties(${simulations} PROPERTIES TIMEOUT 3600)  # at the lowest priority, they may wait for all other tests
