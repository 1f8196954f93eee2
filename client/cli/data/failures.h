// What went wrong of many things that a command did: the first are told, all are counted, and the gravest
// gives the exit code.
#pragma once

#include <cstdint>
#include <string>

#include "client/cli/base/session.h"

namespace gyre::cli {

// For one thread.
class Failures {
 public:
  static constexpr uint64_t kShown = 10;

  explicit Failures(Session& session) : session_(session) {}

  // `name` is the code that programs read; `message` says of what.
  void Add(ExitCode code, const std::string& name, const std::string& message) {
    Keep(code);
    if (++count_ <= kShown) session_.Fail(code, name, message);
    session_.exit_code = exit_code_;
  }
  // What ended the command before it was through; always told.
  void End(ExitCode code, const absl::Status& status) {
    Keep(code);
    session_.Fail(code, CodeName(status.code()), std::string(status.message()));
    session_.exit_code = exit_code_;
  }
  uint64_t count() const { return count_; }

 private:
  // What is wrong with the input says less than a cluster that does not take it, and what is unknown stays
  // so.
  void Keep(ExitCode code) {
    const bool weak = code == kUsage || code == kOtherFailure;
    if (exit_code_ == kDone || (!weak && exit_code_ != kOutcomeUnknown)) exit_code_ = code;
  }

  Session& session_;
  uint64_t count_ = 0;
  ExitCode exit_code_ = kDone;
};

}  // namespace gyre::cli
