// The two gRPC servers of a node: clients and operators on one port, peers on the other.
#pragma once

#include <absl/status/statusor.h>
#include <initializer_list>
#include <memory>
#include <string>

#include "proto/parked_poller.h"
#include "proto/poller_nudge.h"
#include "server/rpc/admin/admin_service.h"
#include "server/rpc/base/acceptor.h"
#include "server/rpc/base/backend.h"
#include "server/rpc/base/credentials.h"
#include "server/rpc/kv/kv_service.h"
#include "server/rpc/peer/peer_service.h"

namespace gyre {

// Serves from its construction by Start until Stop.
class RpcServers {
 public:
  struct Options {
    std::string client_address;
    std::string peer_address;
    Credentials& credentials;
    Connections& connections;
    bool reflection = false;  // at the client port
    // Of each of the two:
    size_t connections_max = 0;
    size_t network_bytes = 0;  // for what has arrived or is about to leave
  };
  // UNAVAILABLE naming the address that cannot be listened on.
  static absl::StatusOr<std::unique_ptr<RpcServers>> Start(Backend& backend, const Options& options);
  ~RpcServers() { Stop(); }

  struct Health {
    bool server = false;  // for the empty service name, as /readyz
    bool kv = false;      // for "gyre.v1.Kv", as /servingz
  };
  // What grpc.health.v1.Health says at the client port from now on; at first, that this node does not serve.
  // One thread at a time.
  void SetHealth(Health health);
  // To be called twice a second, by one thread. Gossip would do as well, but a node may have no living peer.
  void KeepPollerAwake() { nudge_.Nudge(); }
  // No new calls; those under way may end for a moment, then they are cancelled. Idempotent. The lane must
  // have ended.
  void Stop();

 private:
  explicit RpcServers(Backend& backend) : kv_(backend), admin_(backend), peers_(backend) {}

  struct Listening {
    absl::Status Open(const std::string& address, const Options& options, RpcCounters& counters,
                      std::initializer_list<grpc::Service*> services, bool for_clients);
    std::unique_ptr<grpc::Server> server;
    std::unique_ptr<Acceptor> acceptor;  // stops before the server
  };

  KvService kv_;
  AdminService admin_;
  PeerService peers_;
  Listening client_port_;
  Listening peer_port_;
  std::unique_ptr<ParkedPoller> parked_;
  PollerNudge nudge_;
  Health health_;  // as last told
};

}  // namespace gyre
