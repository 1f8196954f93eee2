# The simulator: as a library, a test and a program.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.cc)
list(FILTER sources EXCLUDE REGEX "(main|_test)\\.cc$")
add_library(gyre_sim_world STATIC ${sources})
target_include_directories(gyre_sim_world PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(gyre_sim_world PUBLIC gyre_lane gyre_describe gyre_memory_engine)
gyre_without_exceptions(gyre_sim_world)

add_executable(gyre_sim main.cc)
target_link_libraries(gyre_sim PRIVATE gyre_sim_world ${GYRE_ALLOCATOR})

gyre_tests(sim DEEP NEEDS gyre_sim_world ${GYRE_ALLOCATOR})
set_tests_properties(cluster_sim_test recoveries_sim_test PROPERTIES TIMEOUT 3600)  # minutes of one core, at the lowest priority
