// gRPC server reflection, for one server and not for all of the process.
#include "server/rpc/base/reflection.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <utility>
#include <vector>

#include "proto/health.pb.h"

namespace gyre {
namespace {

class Reflection : public grpc::ServerBuilderOption {
 public:
  explicit Reflection(bool on) : on_(on) {}

  void UpdateArguments(grpc::ChannelArguments*) override {}
  void UpdatePlugins(std::vector<std::unique_ptr<grpc::ServerBuilderPlugin>>* plugins) override {
    auto reflection = std::make_unique<grpc::reflection::ProtoServerReflectionPlugin>();
    std::erase_if(*plugins, [&](const auto& plugin) { return plugin->name() == reflection->name(); });
    if (on_) plugins->push_back(std::move(reflection));
  }

 private:
  const bool on_;
};

}  // namespace

std::unique_ptr<grpc::ServerBuilderOption> ReflectionOption(bool on) {
  // gRPC lists its health service, and has no description of it.
  google::protobuf::LinkMessageReflection<grpc::health::v1::HealthCheckRequest>();
  return std::make_unique<Reflection>(on);
}

}  // namespace gyre
