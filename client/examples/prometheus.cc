// Prints a client's calls, and the nodes that it avoids, in Prometheus' text format, as a page /metrics
// would.
#include <cstdio>
#include <gyre/client.h>
#include <map>
#include <mutex>
#include <string>

namespace {

class Metrics : public gyre::Observer {
 public:
  void OnCall(const gyre::CallEvent& call) override {
    const std::string labels = "kind=\"" + std::string(call.kind) + "\",code=\"" +
                               absl::StatusCodeToString(call.status.code()) + "\"";
    const std::lock_guard lock(mutex_);
    ++calls_[labels].count;
    calls_[labels].seconds += std::chrono::duration<double>(call.time).count();
  }
  void OnNode(const gyre::NodeEvent& event) override {
    const std::lock_guard lock(mutex_);
    avoided_[std::string(event.node)] = event.avoided_for;
  }
  void Print() {
    const std::lock_guard lock(mutex_);
    std::printf("# TYPE gyre_client_call_seconds summary\n");
    for (const auto& [labels, calls] : calls_) {
      std::printf("gyre_client_call_seconds_count{%s} %lld\n", labels.c_str(), calls.count);
      std::printf("gyre_client_call_seconds_sum{%s} %.6f\n", labels.c_str(), calls.seconds);
    }
    for (const auto& [node, reason] : avoided_) {
      if (!reason.empty())
        std::printf("gyre_client_node_avoided{node=\"%s\",reason=\"%s\"} 1\n", node.c_str(), reason.c_str());
    }
  }

 private:
  struct Calls {
    long long count = 0;
    double seconds = 0;
  };
  std::mutex mutex_;  // the client calls from several threads
  std::map<std::string, Calls> calls_;
  std::map<std::string, std::string> avoided_;
};

}  // namespace

int main(int argc, char** argv) {
  const auto metrics = std::make_shared<Metrics>();
  auto client =
      gyre::Client::Connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:7400"}, .observer = metrics});
  if (!client.ok()) return std::fprintf(stderr, "%s\n", client.status().ToString().c_str()), 1;
  for (const char* key : {"a", "b", ""}) client->StartPut(key, "value");  // an empty key is refused
  if (!client->Flush(std::chrono::seconds(10)).ok()) return 1;
  metrics->Print();
  return 0;
}
