// Runs one workload of the Yahoo! Cloud Serving Benchmark (Cooper et al., 2010), and prints one JSON
// document.
//
// Usage: ycsb_load sdk|unary|etcd KEYSPACE WORKLOAD KEYS IN_FLIGHT SECONDS ENDPOINT...
// WORKLOAD is a, b, c, e or f; `w` only puts; `fill` writes each key once; `rangeN` reads N rows from
// uniformly chosen keys. `unary` calls Gyre as `etcd` calls etcd, with one gRPC call per operation. Both only
// get and put.
//
// With YCSB_PREFERRED=I, the SDK prefers endpoint I, as a client on another machine might. With
// YCSB_TLS=PREFIX and YCSB_CA=FILE, the SDK uses the certificate PREFIX.pem and the key PREFIX-key.pem.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <grpcpp/grpcpp.h>
#include <latch>
#include <memory>
#include <random>
#include <sched.h>
#include <string>
#include <unistd.h>
#include <vector>

#include "client/sdk/transport/cluster/address_book.h"
#include "gyre/client.h"
#include "proto/kv.grpc.pb.h"
#include "tests/bench/programs/etcd.grpc.pb.h"

namespace {

using Clock = std::chrono::steady_clock;
using Done = std::function<void(bool ok)>;

constexpr size_t kValueBytes = 1000;
constexpr uint64_t kPartitionRows = 1000;
constexpr std::chrono::seconds kTimeout{10};

// Only a keyspace with partitions gives the slash a meaning.
std::string PartitionOf(uint64_t index) { return "user" + std::to_string(index / kPartitionRows) + "/"; }
std::string KeyOf(uint64_t index) { return PartitionOf(index) + std::to_string(10'000'000 + index); }

// The k-th most popular key has a probability proportional to 1 / k^0.99. Popular keys are not neighbours.
class ZipfianKeys {
 public:
  explicit ZipfianKeys(uint64_t keys) {
    double sum = 0;
    for (uint64_t rank = 1; rank <= keys; ++rank)
      cumulative_.push_back(sum += std::pow(static_cast<double>(rank), -0.99));
  }
  uint64_t Next(std::mt19937_64& random) const {
    constexpr uint64_t kPrime = 2'654'435'761;
    const double at = std::uniform_real_distribution(0.0, cumulative_.back())(random);
    const auto rank = static_cast<uint64_t>(std::ranges::lower_bound(cumulative_, at) - cumulative_.begin());
    return rank * kPrime % cumulative_.size();
  }

 private:
  std::vector<double> cumulative_;
};

// `caller` spreads unary calls over the endpoints.
class Store {
 public:
  virtual ~Store() = default;
  virtual void Get(size_t caller, std::string key, Done done) = 0;
  virtual void Put(size_t caller, std::string key, std::string value, Done done) = 0;
  virtual void Update(const std::string& /*key*/, const std::string& /*value*/, const Done& done) {
    done(false);
  }
  virtual void Range(uint64_t /*first*/, uint64_t /*rows*/, const Done& done) { done(false); }
};

class Sdk final : public Store {
 public:
  explicit Sdk(gyre::Client client) : client_(std::move(client)) {}

  void Get(size_t /*caller*/, std::string key, Done done) override {
    client_.AsyncGet(std::move(key), {},
                     [done = std::move(done)](const auto& got) { done(got.ok() && !got->values.empty()); });
  }
  void Put(size_t /*caller*/, std::string key, std::string value, Done done) override {
    client_.AsyncPut(std::move(key), std::move(value), {},
                     [done = std::move(done)](const auto& put) { done(put.ok()); });
  }
  void Update(const std::string& key, const std::string& value, const Done& done) override {
    client_.AsyncUpdate(
        key, [value](const std::vector<std::string>& /*old*/) { return value; }, {},
        [done](const absl::Status& status) { done(status.ok()); });
  }
  void Range(uint64_t first, uint64_t rows, const Done& done) override {
    client_.AsyncRange({.prefix = PartitionOf(first), .from = KeyOf(first), .limit = rows}, "",
                       [done](const auto& page) { done(page.ok() && !page->rows.empty()); });
  }

 private:
  gyre::Client client_;
};

// The messages of one unary call, which live until its end.
template <typename Request, typename Reply>
struct UnaryCall {
  grpc::ClientContext context;
  Request request;
  Reply reply;
};

template <typename Service, typename Request, typename Reply>
void Start(Service* service, Request request, Done done,
           void (Service::*method)(grpc::ClientContext*, const Request*, Reply*,
                                   std::function<void(grpc::Status)>)) {
  const auto call = std::make_shared<UnaryCall<Request, Reply>>();
  call->request = std::move(request);
  call->context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  (service->*method)(&call->context, &call->request, &call->reply,
                     [call, done = std::move(done)](const grpc::Status& status) { done(status.ok()); });
}

template <typename Service>
std::vector<std::unique_ptr<typename Service::Stub>> StubsOf(const std::vector<std::string>& endpoints) {
  std::vector<std::unique_ptr<typename Service::Stub>> stubs;
  stubs.reserve(endpoints.size());
  for (const std::string& endpoint : endpoints)
    stubs.push_back(Service::NewStub(grpc::CreateChannel(endpoint, grpc::InsecureChannelCredentials())));
  return stubs;
}

class UnaryGyre final : public Store {
 public:
  UnaryGyre(std::string keyspace, const std::vector<std::string>& endpoints)
      : keyspace_(std::move(keyspace)), stubs_(StubsOf<gyre::v1::Kv>(endpoints)) {}

  void Get(size_t caller, std::string key, Done done) override {
    gyre::v1::GetRequest request;
    request.set_keyspace(keyspace_);
    request.set_key(std::move(key));
    Start(ServiceOf(caller), std::move(request), std::move(done), &Service::Get);
  }
  void Put(size_t caller, std::string key, std::string value, Done done) override {
    gyre::v1::PutRequest request;
    request.set_keyspace(keyspace_);
    request.set_key(std::move(key));
    request.set_value(std::move(value));
    Start(ServiceOf(caller), std::move(request), std::move(done), &Service::Put);
  }

 private:
  using Service = gyre::v1::Kv::StubInterface::async_interface;
  Service* ServiceOf(size_t caller) const { return stubs_[caller % stubs_.size()]->async(); }

  const std::string keyspace_;
  const std::vector<std::unique_ptr<gyre::v1::Kv::Stub>> stubs_;
};

class Etcd final : public Store {
 public:
  explicit Etcd(const std::vector<std::string>& endpoints) : stubs_(StubsOf<etcdserverpb::KV>(endpoints)) {}

  void Get(size_t caller, std::string key, Done done) override {
    etcdserverpb::RangeRequest request;
    request.set_key(std::move(key));
    Start(ServiceOf(caller), std::move(request), std::move(done), &Service::Range);
  }
  void Put(size_t caller, std::string key, std::string value, Done done) override {
    etcdserverpb::PutRequest request;
    request.set_key(std::move(key));
    request.set_value(std::move(value));
    Start(ServiceOf(caller), std::move(request), std::move(done), &Service::Put);
  }

 private:
  using Service = etcdserverpb::KV::StubInterface::async_interface;
  Service* ServiceOf(size_t caller) const { return stubs_[caller % stubs_.size()]->async(); }

  const std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs_;
};

struct Run {
  Store& store;
  std::string workload;
  uint64_t keys = 0;
  Clock::time_point end;
  std::latch ended;
  ZipfianKeys zipfian{keys};
  std::string noise = {};  // Values are pieces of it, so that they hardly compress.
  std::atomic<uint64_t> inserted = 0;
  std::atomic<uint64_t> failed = 0;
};

// One of the calls in flight. It begins the next when the last has ended.
class Caller {
 public:
  Caller(Run& run, size_t number) : run_(run), number_(number), random_(number) {}

  void Next() {
    begun_ = Clock::now();
    const uint64_t fill_index = run_.workload == "fill" ? run_.inserted++ : 0;
    // A store that refuses at once would otherwise be called recursively until the end.
    if (begun_ >= run_.end || fill_index >= run_.keys || run_.failed > 1000) return run_.ended.count_down();
    if (run_.workload == "fill") return run_.store.Put(number_, KeyOf(fill_index), Value(), OnEnd());
    if (run_.workload.starts_with("range"))
      return run_.store.Range(random_() % run_.keys, std::stoul(run_.workload.substr(5)), OnEnd());
    const uint64_t index = run_.zipfian.Next(random_);
    const char letter = run_.workload[0];
    const uint64_t write_percent = letter == 'w'                    ? 100
                                   : letter == 'a' || letter == 'f' ? 50
                                   : letter == 'c'                  ? 0
                                                                    : 5;
    const bool writes = random_() % 100 < write_percent;
    if (letter == 'e' && !writes) return run_.store.Range(index, 1 + random_() % 100, OnEnd());
    if (!writes) return run_.store.Get(number_, KeyOf(index), OnEnd());
    if (letter == 'f') return run_.store.Update(KeyOf(index), Value(), OnEnd());
    run_.store.Put(number_, KeyOf(letter == 'e' ? run_.keys + run_.inserted++ : index), Value(), OnEnd());
  }

  std::vector<int64_t> latencies_us;  // Of the calls that succeeded.

 private:
  std::string Value() {
    return run_.noise.substr(random_() % (run_.noise.size() - kValueBytes), kValueBytes);
  }
  Done OnEnd() {
    return [this](bool ok) {
      if (ok) latencies_us.push_back((Clock::now() - begun_) / std::chrono::microseconds(1));
      if (!ok) ++run_.failed;
      Next();
    };
  }

  Run& run_;
  const size_t number_;
  std::mt19937_64 random_;
  Clock::time_point begun_;
};

std::unique_ptr<Store> Connect(const std::string& kind, const std::string& keyspace,
                               const std::vector<std::string>& endpoints) {
  if (kind == "etcd") return std::make_unique<Etcd>(endpoints);
  if (kind == "unary") return std::make_unique<UnaryGyre>(keyspace, endpoints);
  std::optional<gyre::TlsFiles> tls;
  if (const char* const user = std::getenv("YCSB_TLS"))
    tls = {std::getenv("YCSB_CA"), std::string(user) + ".pem", std::string(user) + "-key.pem"};
  return std::make_unique<Sdk>(
      gyre::Client::Connect({.endpoints = endpoints, .keyspace = keyspace, .timeout = kTimeout, .tls = tls})
          .value());
}

// The SDK's preference follows from the host name. So this process takes a name of its own.
bool Prefer(const std::vector<std::string>& endpoints, size_t preferred) {
  for (int number = 0; number < 1000; ++number) {
    const std::string name = "client" + std::to_string(number);
    gyre::AddressBook book(name);
    const auto favour = [&](const std::string& endpoint) { return book[book.Intern(endpoint)].favour; };
    if (std::ranges::max(endpoints, {}, favour) == endpoints.at(preferred))
      return unshare(CLONE_NEWUSER | CLONE_NEWUTS) == 0 && sethostname(name.data(), name.size()) == 0;
  }
  return false;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 8) {
    std::fputs("usage: ycsb_load sdk|unary|etcd KEYSPACE WORKLOAD KEYS IN_FLIGHT SECONDS ENDPOINT...\n",
               stderr);
    return 2;
  }
  const std::vector<std::string> endpoints(argv + 7, argv + argc);
  const char* const preferred = std::getenv("YCSB_PREFERRED");
  const size_t client = preferred == nullptr ? 0 : std::stoul(preferred);
  if (preferred != nullptr && !Prefer(endpoints, client)) {
    std::perror("ycsb_load cannot take a host name in a user namespace of its own");
    return 1;
  }
  const std::unique_ptr<Store> store = Connect(argv[1], argv[2], endpoints);
  const size_t in_flight = std::stoul(argv[5]);
  Run run = {*store, argv[3], std::stoul(argv[4]), {}, std::latch(static_cast<ptrdiff_t>(in_flight))};
  std::mt19937_64 random(in_flight);
  for (size_t i = 0; i < size_t{4} << 20; ++i) run.noise += static_cast<char>(' ' + random() % 95);
  std::vector<std::unique_ptr<Caller>> callers;
  callers.reserve(in_flight);
  for (size_t i = 0; i < in_flight; ++i)
    callers.push_back(std::make_unique<Caller>(run, client * in_flight + i));

  const Clock::time_point begin = Clock::now();
  run.end = begin + std::chrono::seconds(std::stol(argv[6]));
  for (const auto& caller : callers) caller->Next();
  run.ended.wait();  // Each call has a timeout.
  const double seconds = std::chrono::duration<double>(Clock::now() - begin).count();

  std::vector<int64_t> all;
  for (const auto& caller : callers)
    all.insert(all.end(), caller->latencies_us.begin(), caller->latencies_us.end());
  std::ranges::sort(all);
  std::printf(
      "{\"operations\":%zu,\"ops_per_second\":%.1f,\"errors\":%llu,\"p50_us\":%lld,\"p99_us\":%lld}\n",
      all.size(), static_cast<double>(all.size()) / seconds,
      static_cast<unsigned long long>(run.failed.load()),
      static_cast<long long>(all.empty() ? 0 : all[all.size() / 2]),
      static_cast<long long>(all.empty() ? 0 : all[all.size() * 99 / 100]));
  std::fflush(stdout);
  std::_Exit(0);  // The last callbacks may still be returning.
}
