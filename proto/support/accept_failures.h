// What a listener does when it cannot accept a connection: it says so, waits a moment, and tries again.
#pragma once

#include <cerrno>
#include <chrono>
#include <functional>
#include <poll.h>
#include <string>
#include <system_error>
#include <utility>

namespace gyre {

// No error ends a listener. The causes pass (the process or the machine has no descriptor or no memory left,
// one connection broke), and nothing would open the port again. NOT thread-safe.
class AcceptFailures {
 public:
  using Warn = std::function<void(const std::string& sentence)>;

  // `address`: of the listener. `warn` is called at most once a minute.
  AcceptFailures(std::string address, Warn warn) : address_(std::move(address)), warn_(std::move(warn)) {}

  // After accept(2) or poll(2) failed with this errno. Returns within 100 ms.
  void Note(int error) {
    if (error == EAGAIN || error == EINTR || error == ECONNABORTED) return;  // the next try may work at once
    if (const auto now = std::chrono::steady_clock::now(); now >= warn_after_) {
      warn_after_ = now + std::chrono::minutes(1);
      const bool descriptors = error == EMFILE || error == ENFILE;
      warn_("a connection to " + address_ + " cannot be accepted: " + std::generic_category().message(error) +
            ". The port stays open and tries again. If this repeats, check " +
            (descriptors ? "the limits of open files (ulimit -n, fs.file-max)"
                         : "the machine's memory and network"));
    }
    poll(nullptr, 0, kPauseMs);  // the connection waits in the kernel meanwhile
  }

 private:
  static constexpr int kPauseMs = 100;

  std::string address_;
  Warn warn_;
  std::chrono::steady_clock::time_point warn_after_;
};

}  // namespace gyre
