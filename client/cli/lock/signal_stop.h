// Lets a signal handler request a stop.
#pragma once

#include <stop_token>
#include <thread>

namespace gyre::cli {

// A handler may not run the callbacks of a stop token, so a thread does that. A process makes at most one.
class SignalStop {
 public:
  SignalStop();
  ~SignalStop() { Request(); }
  SignalStop(const SignalStop&) = delete;
  SignalStop& operator=(const SignalStop&) = delete;

  std::stop_token token() const { return source_.get_token(); }
  // Safe in a signal handler. REQUIRES: a SignalStop was made; it may be gone.
  static void Request();

 private:
  std::stop_source source_;
  std::jthread thread_;
};

}  // namespace gyre::cli
