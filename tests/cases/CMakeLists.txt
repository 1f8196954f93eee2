# The cases of other stores: one program a section, on a simulated cluster that does what the test says.
add_library(gyre_scripted_cluster STATIC scripted_cluster.cc)
target_include_directories(gyre_scripted_cluster PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(gyre_scripted_cluster PUBLIC gyre_sim_world GTest::gtest)
gyre_without_exceptions(gyre_scripted_cluster)
gyre_cold(gyre_scripted_cluster)

gyre_tests(cases DEEP NEEDS gyre_scripted_cluster)
