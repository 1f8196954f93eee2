// The life of a gateway's process: its log, its signals and its end.
#pragma once

#include <absl/status/status.h>
#include <functional>
#include <string_view>

#include "client/gateways/base/flags.h"

namespace gyre::gateway {

// Call it first in main. `program` must be a literal; it precedes the message of Exit.
void BeginProcess(std::string_view program);
// Sends spdlog's lines to stderr through a queue, so that no request waits for the log.
void BeginLog();

// Ends without destructors, because calls to the cluster may still be under way.
[[noreturn]] void Exit(int code, std::string_view why = {});
void ExitUnlessOk(int code, const absl::Status& status);

// Blocks the signals for AwaitStop, and raises the limit of open files. Call it before any thread starts.
void PrepareToServe(const CommonFlags& flags);
// Tells systemd that the gateway is ready, and returns after SIGTERM or SIGINT. Until then it calls `tick`
// once a second, and at each SIGHUP.
void AwaitStop(const std::function<void()>& tick);

}  // namespace gyre::gateway
