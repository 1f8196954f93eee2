// One request's socket, as cpp-httplib reads and writes it.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <httplib.h>
#include <poll.h>
#include <string>
#include <sys/socket.h>

#include "proto/support/http/httplib_versions.h"

namespace gyre {

// httplib by itself gives each read a time of its own and a header line all the memory there is. Here the
// whole request has one deadline, as has its answer, and a request as many bytes as it may. Does not own the
// socket.
class HttpStream : public AnyVersionStream {
 public:
  using Clock = std::chrono::steady_clock;

  HttpStream(int socket, std::chrono::milliseconds patience, size_t request_bytes_max)
      : socket_(socket), deadline_(Clock::now() + patience), left_(request_bytes_max) {}

  bool is_readable() const override { return wait_readable(); }
  bool wait_readable() const override { return next_ < filled_ || Await(POLLIN); }
  bool wait_writable() const override { return Await(POLLOUT); }

  ssize_t read(char* to, size_t size) override {
    if (next_ == filled_) {
      if (left_ == 0 || !Await(POLLIN)) return -1;
      const ssize_t got = recv(socket_, buffer_.data(), std::min(buffer_.size(), left_), 0);
      if (got <= 0) return got;
      next_ = 0;
      filled_ = static_cast<size_t>(got);
      left_ -= filled_;
    }
    const size_t bytes = std::min(size, filled_ - next_);
    std::copy_n(buffer_.data() + next_, bytes, to);
    next_ += bytes;
    return static_cast<ssize_t>(bytes);
  }
  ssize_t write(const char* from, size_t size) override {
    return Await(POLLOUT) ? send(socket_, from, size, MSG_NOSIGNAL | MSG_DONTWAIT) : -1;
  }

  void get_remote_ip_and_port(std::string&, int&) const override {}  // nobody asks
  void get_local_ip_and_port(std::string&, int&) const override {}
  socket_t socket() const override { return socket_; }

  void WaitFromNow(std::chrono::milliseconds patience) { deadline_ = Clock::now() + patience; }

  // The request had more bytes than it may.
  bool too_long() const { return left_ == 0 && next_ == filled_; }

 private:
  bool Await(short events) const {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline_ - Clock::now()).count();
    pollfd ready = {.fd = socket_, .events = events, .revents = 0};
    return left > 0 && poll(&ready, 1, static_cast<int>(left)) > 0;
  }

  const int socket_;
  Clock::time_point deadline_;
  size_t left_;
  std::array<char, 4096> buffer_{};
  size_t next_ = 0;
  size_t filled_ = 0;
};

}  // namespace gyre
