// Matches gRPC's peers with sockets.
#include "server/rpc/base/connections.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/strip.h>
#include <algorithm>
#include <array>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace gyre {
namespace {

// As AddressOfPeer, or empty if `socket` is not connected.
std::string AddressOfSocket(int socket) {
  sockaddr_storage storage{};
  auto* const peer = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof storage;
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  if (getpeername(socket, peer, &size) != 0 || getnameinfo(peer, size, host.data(), host.size(), port.data(),
                                                           port.size(), NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return {};
  // gRPC names an IPv4 caller of an IPv6 listener by its IPv4 address.
  return absl::StrCat(absl::StripPrefix(host.data(), "::ffff:"), ":", port.data());
}

}  // namespace

std::string AddressOfPeer(std::string_view peer) {
  std::string address(peer.substr(peer.find(':') + 1));
  if (peer.starts_with("ipv4:")) return address;
  return absl::StrReplaceAll(address, {{"%5B", ""}, {"%5D", ""}});
}

void Connections::Add(int socket) {
  const std::string address = AddressOfSocket(socket);
  const absl::MutexLock lock(&mutex_);
  const std::string former = std::exchange(addresses_[socket], address);
  for (const std::string& each : {former, address}) {
    const auto remote = by_address_.find(each);
    if (remote == by_address_.end()) continue;
    std::erase_if(remote->second.sockets,
                  [&](int old) { return old == socket || AddressOfSocket(old) != each; });
    if (remote->second.sockets.empty()) by_address_.erase(remote);
  }
  if (!address.empty()) by_address_[address].sockets.push_back(socket);
}

void Connections::NoteHolder(const std::string& address, const Principal& holder) {
  const absl::MutexLock lock(&mutex_);
  const auto remote = by_address_.find(address);
  if (remote != by_address_.end() && !std::ranges::contains(remote->second.holders, holder))
    remote->second.holders.push_back(holder);
}

void Connections::CloseThoseOf(absl::FunctionRef<bool(const Principal&)> is_revoked) {
  const absl::MutexLock lock(&mutex_);
  for (const auto& [address, remote] : by_address_) {
    if (std::ranges::none_of(remote.holders, is_revoked)) continue;
    for (const int socket : remote.sockets) {
      // gRPC may close the descriptor at any time, and its number may then belong to something else.
      const int copy = dup(socket);
      if (copy < 0) continue;
      if (AddressOfSocket(copy) == address) shutdown(copy, SHUT_RDWR);
      close(copy);
    }
  }
}

}  // namespace gyre
