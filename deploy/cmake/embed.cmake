# Writes the text files below FOLDER into OUT, as the function of client/console/page_files.h: cmake -DFOLDER=… -DOUT=… -P THIS
file(GLOB_RECURSE paths RELATIVE ${FOLDER} ${FOLDER}/*)
list(FILTER paths INCLUDE REGEX "\\.(html|css|m?js|svg|txt)$")
file(WRITE ${OUT} "#include \"client/console/page_files.h\"\nstd::string_view gyre::PageFile(std::string_view path) {\n")
foreach(path ${paths})
  file(READ ${FOLDER}/${path} text)
  file(APPEND ${OUT} "if (path == \"${path}\") return R\"embedded(${text})embedded\";\n")
endforeach()
file(APPEND ${OUT} "return {};\n}\n")
