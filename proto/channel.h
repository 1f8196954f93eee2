// Opens a gRPC channel to a node. All of Gyre's channels are made here.
#pragma once

#include <grpcpp/grpcpp.h>
#include <memory>
#include <string>

namespace gyre {

// Newer versions of gRPC wait this long for the answer to a ping, whatever GRPC_ARG_KEEPALIVE_TIMEOUT_MS
// says. Their default is a minute, for which a paused node would keep its links.
inline constexpr char kPingTimeoutArgument[] = "grpc.http2.ping_timeout_ms";

// 0 leaves gRPC's default.
struct ChannelOptions {
  int receive_bytes_max = 0;  // of one message
  int send_bytes_max = 0;
  int window_bytes = 0;  // of a stream; if it is given, gRPC does not probe for a better one
  // Pings detect a connection that has died without a reset. Nodes of every release accept them at any rate.
  // A ping queues behind the data that is being sent, so its timeout must allow for a slow link.
  int keepalive_ms = 10'000;
  int keepalive_timeout_ms = 20'000;
  int connect_ms = 0;  // how long one attempt may take
  int reconnect_first_ms = 0;
  int reconnect_max_ms = 0;
  int resolve_ms = 0;
  bool retries = true;  // by gRPC itself, of a call that never left
};

// Never fails or waits: the channel connects when it is first used.
inline std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address,
                                                const std::shared_ptr<grpc::ChannelCredentials>& credentials,
                                                const ChannelOptions& options) {
  grpc::ChannelArguments arguments;
  const auto set = [&](const char* name, int value) {
    if (value != 0) arguments.SetInt(name, value);
  };
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);          // http_proxy is for the way out, not for nodes
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);  // no state is shared with other channels
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  set(GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, options.receive_bytes_max);
  set(GRPC_ARG_MAX_SEND_MESSAGE_LENGTH, options.send_bytes_max);
  set(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, options.window_bytes);
  if (options.window_bytes != 0) arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  set(GRPC_ARG_KEEPALIVE_TIME_MS, options.keepalive_ms);
  set(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, options.keepalive_timeout_ms);
  set(kPingTimeoutArgument, options.keepalive_timeout_ms);
  set(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, options.connect_ms);  // which gRPC takes for the time to connect
  set(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, options.reconnect_first_ms);
  set(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, options.reconnect_max_ms);
  set(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, options.resolve_ms);
  if (!options.retries) arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  return grpc::CreateCustomChannel(address, credentials, arguments);
}

}  // namespace gyre
