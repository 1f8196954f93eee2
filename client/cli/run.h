// The entry of the command line. It is apart from base/session.h, so that main.cc compiles without CLI11.
#pragma once

namespace gyre::cli {

// Parses and runs the command in the program's arguments. Returns the exit code.
int Run(int argc, char** argv);

}  // namespace gyre::cli
