// gRPC server reflection, for one server and not for all of the process.
#pragma once

#include <grpcpp/impl/server_builder_option.h>
#include <memory>

namespace gyre {

// Every server needs it: gRPC's library switches reflection on for all of them just by being linked.
std::unique_ptr<grpc::ServerBuilderOption> ReflectionOption(bool on);

}  // namespace gyre
