// The life of the gyred process, from its arguments to its exit code.
#pragma once

namespace gyre {

// Reads the settings, and serves until SIGTERM or SIGINT. Returns the exit code: 2 for wrong settings, and 1
// if the node cannot go on, or node.final_exit_code if it never will. REQUIRES: no other thread has started,
// because it blocks those signals.
int RunProcess(int argc, char** argv);

}  // namespace gyre
