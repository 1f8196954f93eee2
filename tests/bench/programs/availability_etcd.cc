// Runs an OpenLoop against etcd, with a client that retries every call across the endpoints.
//
// Usage: availability_etcd RATE KEYS TIMEOUT_MS CSV ENDPOINT...
// Its input and output are those of availability_load.
#include <atomic>
#include <cstdlib>
#include <grpcpp/grpcpp.h>
#include <iostream>
#include <memory>
#include <thread>

#include "tests/bench/programs/etcd.grpc.pb.h"
#include "tests/bench/programs/open_loop.h"
#include "tests/bench/programs/pacing.h"

namespace {

using gyre::bench::OpenLoop;
using WallClock = std::chrono::system_clock;  // gRPC's deadlines take no other

// A call begins at the member that answered last. After an error, or a third of the timeout, it tries the
// next member. Writes are retried too, although etcd may then apply them twice.
class RetryingClient {
 public:
  explicit RetryingClient(const std::vector<std::string>& endpoints) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    for (const std::string& endpoint : endpoints) {
      const auto channel = grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
      channel->WaitForConnected(WallClock::now() + std::chrono::seconds(10));
      stubs_.push_back(etcdserverpb::KV::NewStub(channel));
    }
  }

  absl::Status Call(OpenLoop::Kind kind, const std::string& key, std::chrono::milliseconds timeout) {
    constexpr std::chrono::milliseconds kBackoff(5);
    const WallClock::time_point deadline = WallClock::now() + timeout;
    for (size_t member = preferred_;; member = (member + 1) % stubs_.size()) {
      ++attempts;
      const grpc::Status status =
          Attempt(*stubs_[member], kind, key, std::min(deadline, WallClock::now() + timeout / 3));
      if (status.ok()) preferred_ = member;
      if (status.ok() || WallClock::now() + kBackoff >= deadline) {
        return {static_cast<absl::StatusCode>(status.error_code()), status.error_message()};
      }
      gyre::bench::WaitUntilDue(std::chrono::steady_clock::now() + kBackoff);
    }
  }

  std::atomic<uint64_t> attempts = 0;

 private:
  static grpc::Status Attempt(etcdserverpb::KV::Stub& stub, OpenLoop::Kind kind, const std::string& key,
                              WallClock::time_point deadline) {
    grpc::ClientContext context;
    context.set_deadline(deadline);
    if (kind == OpenLoop::kPut) {
      etcdserverpb::PutRequest request;
      request.set_key(key);
      request.set_value(OpenLoop::Value());
      etcdserverpb::PutResponse response;
      return stub.Put(&context, request, &response);
    }
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    etcdserverpb::RangeResponse response;
    return kind == OpenLoop::kGet ? stub.Range(&context, request, &response)
                                  : stub.DeleteRange(&context, request, &response);
  }

  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs_;
  std::atomic<size_t> preferred_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const size_t keys = argc < 6 ? 0 : std::strtoull(argv[2], nullptr, 10);
  if (keys == 0) {
    std::cerr << "usage: availability_etcd RATE KEYS TIMEOUT_MS CSV ENDPOINT...\n";
    return 2;
  }
  const std::chrono::milliseconds timeout(std::strtoll(argv[3], nullptr, 10));
  RetryingClient client(std::vector<std::string>(argv + 5, argv + argc));
  OpenLoop loop(std::strtoll(argv[1], nullptr, 10), keys);
  for (size_t key = 0; key < keys; ++key) {
    const absl::Status status = client.Call(OpenLoop::kPut, loop.Key(key), std::chrono::seconds(20));
    if (!status.ok()) {
      std::cerr << status << '\n';
      return 1;
    }
  }
  client.attempts = 0;
  std::cout << argv[5] << '\n' << std::flush;

  std::cin.get();
  loop.Run([&](const std::vector<OpenLoop::Call*>& batch) {
    for (OpenLoop::Call* call : batch) {
      std::thread([&, call] {
        loop.End(*call, client.Call(call->kind, loop.Key(call->key), timeout));
      }).detach();
    }
  });
  loop.PrintSummary(client.attempts);
  return loop.WriteCsv(argv[4]) ? 0 : 1;
}
