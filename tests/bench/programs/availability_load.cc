// Runs an OpenLoop against one keyspace, with the public SDK and its default options.
//
// Usage: availability_load KEYSPACE RATE KEYS TIMEOUT_MS CSV ENDPOINT...
// It writes every key, prints the node that coordinated its last put, and waits for an empty line of input.
// Then it runs until its input is closed. CSV may be empty.
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <memory>

#include "gyre/client.h"
#include "tests/bench/programs/open_loop.h"

namespace {

using gyre::bench::OpenLoop;
constexpr std::chrono::seconds kSetupTimeout(20);

struct AttemptCounter : gyre::Observer {
  void OnCall(const gyre::CallEvent& call) override {
    attempts += call.attempts;
    if (print_node) std::cout << call.node << '\n' << std::flush;
  }
  std::atomic<uint64_t> attempts = 0;
  std::atomic<bool> print_node = false;
};

// Neither puts nor deletes have a context.
class Workload {
 public:
  Workload(gyre::Client& client, OpenLoop& loop, size_t keys) : client_(client), loop_(loop) {
    std::vector<gyre::PutEntry> entries(keys);
    for (size_t key = 0; key < keys; ++key) entries[key] = {loop.Key(key), value_};
    for (const auto& put : client.PutMany(entries, {.timeout = kSetupTimeout})) (void)put.value();
  }

  void Start(OpenLoop::Call& call) {
    const auto end = [this, &call](const auto& result) { loop_.End(call, result.status()); };
    switch (call.kind) {
      case OpenLoop::kGet:
        return client_.AsyncGet(loop_.Key(call.key), {}, end);
      case OpenLoop::kDelete:
        return client_.AsyncDelete(loop_.Key(call.key), {}, end);
      case OpenLoop::kPut:
        return client_.AsyncPut(loop_.Key(call.key), value_, {}, end);
    }
  }

 private:
  gyre::Client& client_;
  OpenLoop& loop_;
  const std::string value_ = OpenLoop::Value();
};

}  // namespace

int main(int argc, char** argv) {
  const size_t keys = argc < 7 ? 0 : std::strtoull(argv[3], nullptr, 10);
  if (keys == 0) {
    std::cerr << "usage: availability_load KEYSPACE RATE KEYS TIMEOUT_MS CSV ENDPOINT...\n";
    return 2;
  }
  const auto counter = std::make_shared<AttemptCounter>();
  const gyre::Options options = {.endpoints = std::vector<std::string>(argv + 6, argv + argc),
                                 .keyspace = argv[1],
                                 .timeout = std::chrono::milliseconds(std::strtoll(argv[4], nullptr, 10)),
                                 .observer = counter};
  gyre::Client client = gyre::Client::Connect(options).value();
  OpenLoop loop(std::strtoll(argv[2], nullptr, 10), keys);
  Workload workload(client, loop, keys);
  counter->print_node = true;
  if (!client.Put(loop.Key(keys), "", {.timeout = kSetupTimeout}).ok()) return 1;
  counter->print_node = false;
  counter->attempts = 0;

  std::cin.get();
  loop.Run([&](const std::vector<OpenLoop::Call*>& batch) {
    gyre::Client::Together([&] {
      for (OpenLoop::Call* call : batch) workload.Start(*call);
    });
  });
  loop.PrintSummary(counter->attempts);
  return loop.WriteCsv(argv[5]) ? 0 : 1;
}
