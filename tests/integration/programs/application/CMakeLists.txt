# An application outside the tree: it knows nothing but the installed package.
cmake_minimum_required(VERSION 4.4)
project(application LANGUAGES CXX)
find_package(gyre 0.1 REQUIRED)
find_package(GTest REQUIRED)
add_executable(application main.cc)
target_link_libraries(application PRIVATE gyre::client)
add_executable(mocked mocked.cc)
target_link_libraries(mocked PRIVATE gyre::client GTest::gmock_main)
