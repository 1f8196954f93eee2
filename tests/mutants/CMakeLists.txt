# Planted bugs: that their old texts and their tests are still there. The hunt itself is a campaign (run).
add_test(NAME mutants_fit_test COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run --check)
