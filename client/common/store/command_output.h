// Runs a command of the operator's that prints a secret, such as keys or a passphrase. Threads: any.
#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>
#include <string>

namespace gyre::backup {

// Runs `command` with /bin/sh, and returns its standard output. It shares this process's standard input and
// standard error, so it can ask a question.
//
// FAILED_PRECONDITION if it fails, prints more than 64 KiB, or is killed after `timeout`. The message
// continues a sentence that names the command, as in "has exited with code 3". It holds neither the command
// nor its output.
absl::StatusOr<std::string> CommandOutput(const std::string& command,
                                          absl::Duration timeout = absl::Minutes(2));

}  // namespace gyre::backup
