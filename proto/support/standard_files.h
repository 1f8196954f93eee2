// stdin, stdout and stderr of a program that was started without them.
//
// To be included by the file with `main`, and by no other.
#pragma once

#include <fcntl.h>
#include <initializer_list>
#include <unistd.h>

namespace gyre {

// A closed one would be the next file or socket that is opened, and taken for it: an error would be written
// into a table of the store. What stands there instead fails when it is used.
inline void HoldStandardFiles(int /*argc*/, char** /*argv*/, char** /*environment*/) {
  for (const int file : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(file, F_GETFD) < 0) open("/dev/null", file == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

// Before the libraries begin, for some of them open files at once.
[[gnu::section(".preinit_array"), gnu::used]] static void (*hold_standard_files)(int, char**,
                                                                                 char**) = HoldStandardFiles;

}  // namespace gyre
