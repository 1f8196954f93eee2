# At installation: copies the files that the manual links to outside docs/, such as headers and the READMEs of folders.
# `source` is the top of the tree, and `manual` the folder below the prefix that has docs/.

file(GLOB_RECURSE pages "${source}/docs/*.md")
foreach(page IN LISTS pages ITEMS "${source}/README.md" "${source}/CHANGELOG.md")
  file(READ "${page}" text)
  cmake_path(GET page PARENT_PATH folder)
  string(REPLACE "](" "<link>" text "${text}")  # a bracket would keep CMake from splitting the list
  string(REGEX MATCHALL "<link>[A-Za-z0-9_./-]+[)#]" links "${text}")
  foreach(link IN LISTS links)
    string(REGEX REPLACE "^<link>(.*).$" "\\1" link "${link}")
    cmake_path(ABSOLUTE_PATH link BASE_DIRECTORY "${folder}" NORMALIZE)
    cmake_path(RELATIVE_PATH link BASE_DIRECTORY "${source}" OUTPUT_VARIABLE relative)
    if(NOT relative MATCHES "^docs/")
      list(APPEND linked "${relative}")
    endif()
  endforeach()
endforeach()
list(REMOVE_DUPLICATES linked)
list(REMOVE_ITEM linked README.md CHANGELOG.md)
foreach(relative IN LISTS linked)
  cmake_path(GET relative PARENT_PATH folder)
  file(INSTALL "${source}/${relative}" DESTINATION "${CMAKE_INSTALL_PREFIX}/${manual}/${folder}" MESSAGE_NEVER)
endforeach()
