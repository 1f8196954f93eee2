// The two gRPC servers of a node.
#include "server/rpc/servers.h"

#include <chrono>
#include <grpcpp/ext/health_check_service_server_builder_option.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/resource_quota.h>
#include <utility>

#include "proto/channel.h"
#include "server/rpc/base/channel.h"
#include "server/rpc/base/reflection.h"

namespace gyre {
namespace {

constexpr int kThreadsMax = 64;
constexpr int kStreamsPerConnectionMax = 4096;
constexpr int kHandshakeMs = 10'000;            // for TLS and the first bytes of HTTP/2
constexpr int kIdleConnectionMs = 10 * 60'000;  // without a call
// For what clients have under way. Streams of peers never end by themselves.
constexpr std::chrono::milliseconds kStopPatience{1000};

}  // namespace

absl::Status RpcServers::Listening::Open(const std::string& address, const Options& options,
                                         RpcCounters& counters,
                                         std::initializer_list<grpc::Service*> services, bool for_clients) {
  auto listening = Acceptor::Listen(address, options.connections_max, counters.connections_refused);
  if (!listening.ok()) return listening.status();
  acceptor = *std::move(listening);
  grpc::ServerBuilder builder;
  auto handler = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      options.credentials.MakeForServer());
  for (grpc::Service* service : services) builder.RegisterService(service);
  // gRPC has one switch for all servers of the process, and this option takes one out.
  grpc::EnableDefaultHealthCheckService(true);
  if (!for_clients) builder.SetOption(std::make_unique<grpc::HealthCheckServiceServerBuilderOption>(nullptr));
  builder.SetOption(ReflectionOption(for_clients && options.reflection));
  builder.SetMaxReceiveMessageSize(kMessageBytesMax);
  builder.SetMaxSendMessageSize(kMessageBytesMax);
  builder.SetResourceQuota(
      grpc::ResourceQuota("gyred").Resize(options.network_bytes).SetMaxThreads(kThreadsMax));
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsPerConnectionMax);
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeMs);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kIdleConnectionMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kWindowBytes);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10'000);
  builder.AddChannelArgument(kPingTimeoutArgument, 10'000);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);  // also where a stream waits for long
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);        // peers ping every second
  server = builder.BuildAndStart();
  if (server == nullptr) return absl::UnavailableError("gRPC cannot serve on " + address);
  if (for_clients) {  // Otherwise the first name would be serving, and the second unknown.
    for (const char* name : {"", v1::Kv::service_full_name()})
      server->GetHealthCheckService()->SetServingStatus(name, false);
  }
  acceptor->Start(std::move(handler), options.connections);
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<RpcServers>> RpcServers::Start(Backend& backend, const Options& options) {
  std::unique_ptr<RpcServers> servers(new RpcServers(backend));
  absl::Status status =
      servers->peer_port_.Open(options.peer_address, options, backend.counters, {&servers->peers_},
                               /*for_clients=*/false);
  if (!status.ok()) return status;
  status = servers->client_port_.Open(options.client_address, options, backend.counters,
                                      {&servers->kv_, &servers->admin_}, /*for_clients=*/true);
  if (!status.ok()) return status;
  servers->parked_ = std::make_unique<ParkedPoller>();
  return servers;
}

void RpcServers::SetHealth(Health health) {
  grpc::HealthCheckServiceInterface& service = *client_port_.server->GetHealthCheckService();
  const Health before = std::exchange(health_, health);  // gRPC would repeat an unchanged state to watchers.
  if (health.server != before.server) service.SetServingStatus("", health.server);
  if (health.kv != before.kv) service.SetServingStatus(v1::Kv::service_full_name(), health.kv);
}

void RpcServers::Stop() {
  // Or the servers would wait for them for ever.
  kv_.EndCalls();
  admin_.EndCalls();
  parked_.reset();
  for (const auto& [port, patience] :
       {std::pair(&client_port_, kStopPatience), std::pair(&peer_port_, decltype(kStopPatience)::zero())}) {
    if (port->acceptor != nullptr) port->acceptor->Stop();
    if (port->server == nullptr) continue;
    port->server->Shutdown(std::chrono::system_clock::now() + patience);
    port->server->Wait();
    port->server.reset();
    port->acceptor.reset();
  }
}

}  // namespace gyre
