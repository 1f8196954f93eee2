// Loads etcd as `gyre bench` loads Gyre, but with one gRPC call for each operation; prints one JSON document.
// gyre-put and gyre-get load Gyre in that way, as a program in another language would.
//
// Usage: unary_load put|get|cas|gyre-put|gyre-get IN_FLIGHT SECONDS RATE KEYS VALUE_BYTES ENDPOINT...
// RATE 0: each of the calls in flight is followed by the next at once. Else so many begin in a second, at
// most IN_FLIGHT at a time, and a call's latency counts from when it was to begin.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <unistd.h>
#include <vector>

#include "proto/kv.grpc.pb.h"
#include "tests/bench/programs/etcd.grpc.pb.h"

namespace {

using Clock = std::chrono::steady_clock;

struct Load {
  bool put = true;
  std::vector<std::atomic<int64_t>> revisions;  // for cas: the last seen of each key
  int in_flight = 0;
  int keys = 0;
  std::string value;
  double rate = 0;  // calls a second; 0: as they end
  Clock::time_point end;
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs;
  std::vector<std::unique_ptr<gyre::v1::Kv::Stub>> gyre_stubs;  // empty: the endpoints are etcd's
  std::atomic<uint64_t> done = 0;
  std::atomic<uint64_t> failed = 0;
  std::mutex mutex;
  std::condition_variable ended;
  int running = 0;
  std::vector<class Caller*> idle;  // guarded by mutex
};

// One of the calls in flight.
class Caller {
 public:
  Caller(Load& load, int number)
      : load_(load),
        random_(static_cast<uint64_t>(number)),
        endpoint_(static_cast<size_t>(number) % load.stubs.size()),
        stub_(*load.stubs[endpoint_]) {}

  void Begin(Clock::time_point intended) {
    context_ = std::make_unique<grpc::ClientContext>();
    char key[32];
    const size_t index = random_() % static_cast<uint64_t>(load_.keys);
    std::snprintf(key, sizeof key, "bench-%012zu", index);
    started_ = intended;
    const auto ended = [this, index](const grpc::Status& status) {
      if (!status.ok()) ++load_.failed;
      if (status.ok() && (load_.revisions.empty() || Replaced(index))) ++load_.done;
      latencies.push_back(
          std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - started_).count());
      Ended();
    };
    if (!load_.gyre_stubs.empty() && load_.put) {
      gyre_put_.set_key(key);
      gyre_put_.set_value(load_.value);
      load_.gyre_stubs[endpoint_]->async()->Put(context_.get(), &gyre_put_, &gyre_put_reply_, ended);
    } else if (!load_.gyre_stubs.empty()) {
      gyre_get_.set_key(key);
      load_.gyre_stubs[endpoint_]->async()->Get(context_.get(), &gyre_get_, &gyre_get_reply_, ended);
    } else if (!load_.revisions.empty()) {
      FillTxn(key + run_, load_.revisions[index]);
      stub_.async()->Txn(context_.get(), &txn_, &txn_reply_, ended);
    } else if (load_.put) {
      put_.set_key(key);
      put_.set_value(load_.value);
      stub_.async()->Put(context_.get(), &put_, &put_reply_, ended);
    } else {
      range_.set_key(key);
      stub_.async()->Range(context_.get(), &range_, &range_reply_, ended);
    }
  }

  std::vector<int64_t> latencies;

 private:
  void FillTxn(const std::string& key, int64_t revision) {
    txn_.mutable_compare()->set_target(2);
    txn_.mutable_compare()->set_key(key);
    txn_.mutable_compare()->set_mod_revision(revision);
    txn_.mutable_success()->mutable_put()->set_key(key);
    txn_.mutable_success()->mutable_put()->set_value(load_.value);
    txn_.mutable_failure()->mutable_range()->set_key(key);
  }

  bool Replaced(size_t index) {
    const int64_t revision =
        (txn_reply_.succeeded() ? txn_reply_.header() : txn_reply_.response().range().key()).revision();
    if (revision > load_.revisions[index]) load_.revisions[index] = revision;
    return txn_reply_.succeeded();
  }

  void Ended() {
    const Clock::time_point now = Clock::now();
    if (load_.rate == 0 && now < load_.end) return Begin(now);
    const std::lock_guard lock(load_.mutex);
    --load_.running;
    load_.idle.push_back(this);
    load_.ended.notify_all();
  }

  Load& load_;
  std::mt19937_64 random_;
  const size_t endpoint_;
  etcdserverpb::KV::Stub& stub_;
  std::unique_ptr<grpc::ClientContext> context_;
  Clock::time_point started_;
  etcdserverpb::PutRequest put_;
  etcdserverpb::PutResponse put_reply_;
  etcdserverpb::RangeRequest range_;
  etcdserverpb::RangeResponse range_reply_;
  etcdserverpb::TxnRequest txn_;
  etcdserverpb::TxnResponse txn_reply_;
  gyre::v1::PutRequest gyre_put_;
  gyre::v1::PutReply gyre_put_reply_;
  gyre::v1::GetRequest gyre_get_;
  gyre::v1::GetReply gyre_get_reply_;
  const std::string run_ = std::to_string(getpid());  // keys of cas are absent at first
};

// Each call at its time, or when one of those before it has ended.
void Pace(Load& load) {
  const Clock::time_point begin = Clock::now();
  std::condition_variable clock;  // nobody notifies it
  for (uint64_t i = 0;; ++i) {
    const auto after = std::chrono::duration<double>(static_cast<double>(i) / load.rate);
    const Clock::time_point intended = begin + std::chrono::duration_cast<Clock::duration>(after);
    if (intended >= load.end) return;
    Caller* caller = nullptr;
    {
      std::unique_lock lock(load.mutex);
      clock.wait_until(lock, intended, [] { return false; });
      if (!load.ended.wait_until(lock, load.end, [&] { return !load.idle.empty(); })) return;
      caller = load.idle.back();
      load.idle.pop_back();
      ++load.running;
    }
    caller->Begin(intended);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 8)
    return std::fputs(
               "usage: unary_load put|get|cas|gyre-put|gyre-get IN_FLIGHT SECONDS RATE KEYS VALUE_BYTES "
               "ENDPOINT...\n",
               stderr),
           2;
  Load load;
  load.put = std::string(argv[1]).ends_with("put");
  load.in_flight = std::atoi(argv[2]);
  const int seconds = std::atoi(argv[3]);
  load.rate = std::atof(argv[4]);
  load.keys = std::atoi(argv[5]);
  if (std::string(argv[1]) == "cas")
    load.revisions = std::vector<std::atomic<int64_t>>(static_cast<size_t>(load.keys));
  load.value.assign(static_cast<size_t>(std::atoi(argv[6])), 'v');
  for (int i = 7; i < argc; ++i) {
    const auto channel = grpc::CreateChannel(argv[i], grpc::InsecureChannelCredentials());
    load.stubs.push_back(etcdserverpb::KV::NewStub(channel));
    if (std::string(argv[1]).starts_with("gyre-")) load.gyre_stubs.push_back(gyre::v1::Kv::NewStub(channel));
  }
  const Clock::time_point begin = Clock::now();
  load.end = begin + std::chrono::seconds(seconds);
  std::vector<std::unique_ptr<Caller>> callers;
  for (int i = 0; i < load.in_flight; ++i) callers.push_back(std::make_unique<Caller>(load, i));
  for (auto& caller : callers) load.idle.push_back(caller.get());
  if (load.rate > 0) {
    Pace(load);
  } else {
    load.running = load.in_flight;
    load.idle.clear();
    for (auto& caller : callers) caller->Begin(Clock::now());
  }
  // Ends within a call's time of the last second; a call has no longer than the seconds asked for once more.
  std::unique_lock lock(load.mutex);
  load.ended.wait_until(lock, load.end + std::chrono::seconds(seconds), [&] { return load.running == 0; });
  const double took = std::chrono::duration<double>(Clock::now() - begin).count();
  std::vector<int64_t> all;
  for (auto& caller : callers) all.insert(all.end(), caller->latencies.begin(), caller->latencies.end());
  std::sort(all.begin(), all.end());
  const auto at = [&](double p) {
    return all.empty() ? 0 : all[static_cast<size_t>(p * static_cast<double>(all.size() - 1))];
  };
  std::printf(
      "{\"op\":\"%s\",\"in_flight\":%d,\"seconds\":%.3f,\"operations\":%llu,\"ops_per_second\":%.1f,"
      "\"errors\":%llu,"
      "\"latency_us\":{\"p50\":%lld,\"p99\":%lld,\"p999\":%lld}}\n",
      argv[1], load.in_flight, took, static_cast<unsigned long long>(load.done.load()),
      static_cast<double>(load.done.load()) / took, static_cast<unsigned long long>(load.failed.load()),
      static_cast<long long>(at(.5)), static_cast<long long>(at(.99)), static_cast<long long>(at(.999)));
  std::fflush(stdout);
  std::_Exit(0);  // calls that never came back are nobody's concern any more
}
