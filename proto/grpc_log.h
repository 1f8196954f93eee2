// Keeps gRPC's own log lines away from stderr. From 1.65 on, gRPC logs through Abseil.
#pragma once

#include <grpcpp/version_info.h>
#include <string_view>

#if GRPC_CPP_VERSION_MINOR >= 65
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#else
#include <grpc/support/log.h>
#endif

namespace gyre {

// From now on gRPC calls `receiver` for each line, on any of its threads. Only the first call has an effect.
// This sets up the whole process, so it is for programs, and not for the SDK.
inline void RedirectGrpcLog(void (*receiver)(std::string_view line)) {
  static const auto receive = receiver;
#if GRPC_CPP_VERSION_MINOR >= 65
  struct Sink : absl::LogSink {
    Sink() {
      absl::InitializeLog();
      absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
      absl::AddLogSink(this);
    }
    void Send(const absl::LogEntry& entry) override {
      receive({entry.text_message().data(), entry.text_message().size()});
    }
  };
  [[maybe_unused]] static const Sink* const sink = new Sink;  // gRPC's threads may outlive main
#else
  gpr_set_log_function([](gpr_log_func_args* line) { receive(line->message); });
#endif
}

}  // namespace gyre
