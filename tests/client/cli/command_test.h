// What tests of `gyre` commands have in common: they run one within the test.
#pragma once

#include <gtest/gtest.h>
#include <string>
#include <vector>

#include "client/cli/base/session.h"
#include "client/cli/run.h"

namespace gyre::cli {

class CommandTest : public testing::Test {
 protected:
  // Runs `gyre ARGUMENTS` against `endpoint` and returns its exit code; what it printed is in `out` and
  // `err`.
  int Gyre(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"--endpoints", endpoint});
    return Run(std::move(arguments));
  }
  // Where `arguments` may say themselves which endpoint is meant.
  int Run(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "gyre");
    std::vector<char*> argv;
    argv.reserve(arguments.size());
    for (std::string& argument : arguments) argv.push_back(argument.data());
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int code = cli::Run(static_cast<int>(argv.size()), argv.data());
    out = testing::internal::GetCapturedStdout();
    err = testing::internal::GetCapturedStderr();
    return code;
  }

  std::string endpoint;  // HOST:PORT, to be set by who has a node
  std::string out;
  std::string err;
};

}  // namespace gyre::cli
