// A command that prints a secret is bounded in time and bytes, and its errors show no secret.
#include "client/common/store/command_output.h"

#include <csignal>
#include <gtest/gtest.h>

namespace gyre::backup {
namespace {

TEST(CommandOutput, IsAllThatTheShellPrints) {
  EXPECT_EQ(CommandOutput("printf '%s\\n' 'a b' | tr a c").value(), "c b\n");
  EXPECT_EQ(CommandOutput("head -c 65536 /dev/zero").value().size(), 65536u);
}

TEST(CommandOutput, AFailureIsNamedWithoutTheOutput) {
  EXPECT_EQ(CommandOutput("echo hush; exit 3").status().message(), "has exited with code 3");
  EXPECT_EQ(CommandOutput("echo hush; kill $$").status().message(), "was ended by signal 15");
  EXPECT_EQ(CommandOutput("head -c 1000000 /dev/zero").status().message(), "has printed more than 64 KiB");
  EXPECT_EQ(CommandOutput("exec sleep 300", absl::Milliseconds(20)).status().message(),
            "has not ended within 20ms");
}

TEST(CommandOutput, AnAgentThatKeepsThePipeIsNeitherAwaitedNorEnded) {
  EXPECT_EQ(kill(std::stoi(CommandOutput("sleep 300 2>&1 & echo $!").value()), SIGKILL), 0);
}

}  // namespace
}  // namespace gyre::backup
