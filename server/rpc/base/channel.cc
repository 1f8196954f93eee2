// Channels to peers.
#include "server/rpc/base/channel.h"

#include "proto/channel.h"

namespace gyre {

std::shared_ptr<grpc::Channel> OpenChannel(const std::string& address,
                                           const std::shared_ptr<grpc::ChannelCredentials>& credentials,
                                           int keepalive_ms) {
  return ChannelTo(address, credentials,
                   {.receive_bytes_max = kMessageBytesMax,
                    .send_bytes_max = kMessageBytesMax,
                    .window_bytes = kWindowBytes,
                    .keepalive_ms = keepalive_ms,
                    .keepalive_timeout_ms = kKeepaliveTimeoutMs,
                    .connect_ms = kConnectMs,
                    .reconnect_first_ms = 100,
                    .reconnect_max_ms = 1000,
                    .resolve_ms = kResolveMs,
                    .retries = false});
}

}  // namespace gyre
