# Planted bugs: that their old texts and their tests are still there. The hunt itself is a campaign (run).
add_test(NAME mutants_fit_test COMMAND ${GYRE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/run.py --check WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
add_test(NAME mutants_rotation_test COMMAND ${GYRE_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/rotation_test.py)
