# The examples, against an installed SDK. Each takes a node's HOST:PORT, or goes to that of `deploy/local up`.
cmake_minimum_required(VERSION 4.4)
project(gyre_examples LANGUAGES CXX)
find_package(gyre 0.8 REQUIRED)
foreach(example first_steps fresh_settings hello leader_election pipeline prometheus rate_limiter session_store shopping_cart)
  add_executable(${example} ${example}.cc)
  target_link_libraries(${example} PRIVATE gyre::client)
endforeach()
