// Runs an OpenLoop of plain gRPC clients on different nodes, which all put the same linearizable keys. No
// call is retried.
//
// Usage: availability_contested KEYSPACE RATE KEYS TIMEOUT_MS CSV ENDPOINT...
// Its input and output are those of availability_load. Each call of the loop is one put at every endpoint,
// all begun at once, and it fails if any of them does. Every second call has a write id and a stamp.
#include <cstdlib>
#include <deque>
#include <future>
#include <grpcpp/grpcpp.h>
#include <iostream>
#include <memory>
#include <random>
#include <span>
#include <thread>

#include "proto/kv.grpc.pb.h"
#include "tests/bench/programs/open_loop.h"

namespace {

using gyre::bench::OpenLoop;
using std::chrono::milliseconds;
using WallClock = std::chrono::system_clock;  // gRPC's deadlines take no other

class Rivals {
 public:
  Rivals(std::string keyspace, std::span<char*> endpoints) : keyspace_(std::move(keyspace)) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    for (const char* const endpoint : endpoints) {
      stubs_.push_back(gyre::v1::Kv::NewStub(
          grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments)));
    }
  }

  absl::Status PutEverywhere(const std::string& key, bool with_id, milliseconds timeout) {
    std::deque<Put> puts(stubs_.size());
    for (size_t i = 0; i < puts.size(); ++i) {
      Put& put = puts[i];
      put.request.set_keyspace(keyspace_);
      put.request.set_key(key);
      put.request.set_value(OpenLoop::Value());
      if (with_id) AddIdAndStamp(put.request);
      put.context.set_deadline(WallClock::now() + timeout);
      stubs_[i]->async()->Put(&put.context, &put.request, &put.reply,
                              [&put](const grpc::Status& status) { put.ended.set_value(status); });
    }
    absl::Status all;
    for (Put& put : puts) {
      const grpc::Status status = put.ended.get_future().get();
      all.Update({static_cast<absl::StatusCode>(status.error_code()), status.error_message()});
    }
    return all;
  }

 private:
  struct Put {
    grpc::ClientContext context;
    gyre::v1::PutRequest request;
    gyre::v1::PutReply reply;
    std::promise<grpc::Status> ended;
  };

  static void AddIdAndStamp(gyre::v1::PutRequest& request) {
    std::random_device random;
    std::string& id = *request.mutable_write_id();
    while (id.size() < 16) id += static_cast<char>(random());
    request.set_stamp_ms(static_cast<uint64_t>(WallClock::now().time_since_epoch() / milliseconds(1)));
  }

  const std::string keyspace_;
  std::vector<std::unique_ptr<gyre::v1::Kv::Stub>> stubs_;
};

}  // namespace

int main(int argc, char** argv) {
  const size_t keys = argc < 7 ? 0 : std::strtoull(argv[3], nullptr, 10);
  if (keys == 0) {
    std::cerr << "usage: availability_contested KEYSPACE RATE KEYS TIMEOUT_MS CSV ENDPOINT...\n";
    return 2;
  }
  const milliseconds timeout(std::strtoll(argv[4], nullptr, 10));
  Rivals rivals(argv[1], {argv + 6, argv + argc});
  OpenLoop loop(std::strtoll(argv[2], nullptr, 10), keys);
  for (size_t key = 0; key < keys; ++key) {
    if (const absl::Status status = rivals.PutEverywhere(loop.Key(key), false, std::chrono::seconds(20));
        !status.ok()) {
      std::cerr << status << '\n';
      return 1;
    }
  }
  std::cout << argv[6] << '\n' << std::flush;

  std::cin.get();
  uint64_t calls = 0;
  loop.Run([&](const std::vector<OpenLoop::Call*>& batch) {
    for (OpenLoop::Call* call : batch) {
      call->kind = OpenLoop::kPut;
      std::thread([&, call, with_id = ++calls % 2 == 0] {
        loop.End(*call, rivals.PutEverywhere(loop.Key(call->key), with_id, timeout));
      }).detach();
    }
  });
  loop.PrintSummary(calls);
  return loop.WriteCsv(argv[5]) ? 0 : 1;
}
