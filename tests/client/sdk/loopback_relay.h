// A TCP relay on loopback that can go silent, as a hung node or a firewall does.
#pragma once

#include <array>
#include <atomic>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>
#include <vector>

namespace gyre {

// Thread-safe. It closes no connection before it is destroyed.
class LoopbackRelay {
 public:
  // `target` is 127.0.0.1:PORT.
  explicit LoopbackRelay(const std::string& target)
      : target_(At(std::stoi(target.substr(target.find(':') + 1)))) {
    sockaddr_in own = At(0);
    socklen_t size = sizeof own;
    EXPECT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&own), size), 0);
    EXPECT_EQ(listen(listener_, 16), 0);
    EXPECT_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&own), &size), 0);
    address_ = "127.0.0.1:" + std::to_string(ntohs(own.sin_port));
    thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
  }

  const std::string& address() const { return address_; }
  size_t connections() const { return connections_; }
  // While it is paused, it accepts connections, but passes nothing on.
  void SetPaused(bool paused) { paused_ = paused; }
  // The existing connections stay silent forever. New ones work.
  void ForgetConnections() { forgotten_ = connections(); }

 private:
  static sockaddr_in At(int port) {
    return {.sin_family = AF_INET,
            .sin_port = htons(static_cast<uint16_t>(port)),
            .sin_addr = {htonl(INADDR_LOOPBACK)}};
  }

  void Run(const std::stop_token& stop) {
    std::vector<int> sockets;  // Both ends of each connection.
    while (!stop.stop_requested()) {
      pollfd listener = {.fd = listener_, .events = POLLIN};
      if (poll(&listener, 1, /*timeout=*/2) > 0) {
        sockets.push_back(accept(listener_, nullptr, nullptr));
        sockets.push_back(socket(AF_INET, SOCK_STREAM, 0));
        EXPECT_EQ(connect(sockets.back(), reinterpret_cast<const sockaddr*>(&target_), sizeof target_), 0);
        ++connections_;
      }
      for (size_t i = 0; i < sockets.size(); ++i) {
        std::array<char, 16384> buffer;
        // It peeks first, so that nothing passes that was sent after the relay went silent.
        const ssize_t bytes = recv(sockets[i], buffer.data(), buffer.size(), MSG_DONTWAIT | MSG_PEEK);
        if (bytes <= 0 || paused_ || i / 2 < forgotten_) continue;
        recv(sockets[i], buffer.data(), static_cast<size_t>(bytes), 0);
        send(sockets[i ^ 1], buffer.data(), static_cast<size_t>(bytes), MSG_NOSIGNAL);
      }
    }
    for (const int each : sockets) close(each);
    close(listener_);
  }

  const sockaddr_in target_;
  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  std::string address_;
  std::atomic<bool> paused_ = false;
  std::atomic<size_t> connections_ = 0;
  std::atomic<size_t> forgotten_ = 0;
  std::jthread thread_;
};

}  // namespace gyre
