// The open connections of a node and their holders, so that those of a revoked certificate can be closed.
//
// gRPC cannot close a single connection, and tells a handler only the address of its caller. But the node
// accepts the sockets itself (acceptor.h). So it finds a socket by that address, and shuts it down.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>
#include <string>
#include <string_view>
#include <vector>

#include "server/security/principal.h"

namespace gyre {

// "IP:PORT" of the text that ServerContext::peer returns. An IPv6 address has no brackets.
std::string AddressOfPeer(std::string_view peer);

// It keeps one entry for each descriptor number, including those of connections that have ended. Thread-safe.
class Connections {
 public:
  // To be called before gRPC gets the socket.
  void Add(int socket);
  // `address` is as from AddressOfPeer.
  void NoteHolder(const std::string& address, const Principal& holder);
  void CloseThoseOf(absl::FunctionRef<bool(const Principal&)> is_revoked);

 private:
  // A caller can connect to both ports of a node from one address. A revocation then closes both.
  struct Remote {
    std::vector<int> sockets;
    std::vector<Principal> holders;
  };

  absl::Mutex mutex_;
  absl::flat_hash_map<std::string, Remote> by_address_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<int, std::string> addresses_ ABSL_GUARDED_BY(mutex_);  // by socket
};

}  // namespace gyre
