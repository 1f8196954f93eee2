// The clients of pauses.py: lone writers, registers and counters, and the checks of what they saw.
//
// Usage: pause_clients SEED ENDPOINT...
// It prints a line when it has started. Each input line "renew" replaces half of the clients. Any other line
// stops the load, which it confirms by a line. At the end of the input it reads every key again, and prints
// its counts as "NAME<tab>NUMBER". It describes each violation on standard error.
#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <set>
#include <thread>

#include "gyre/client.h"
#include "tests/bench/programs/pacing.h"
#include "tests/sim/judges/linearizable.h"

namespace {

using gyre::sim::RegisterCall;
using Kind = RegisterCall::Kind;
using Random = std::mt19937_64;
using namespace std::chrono_literals;

// Each keyspace is named after its conflict rule.
constexpr char kSiblings[] = "siblings";
constexpr char kLinearizable[] = "linearizable";
constexpr std::array<const char*, 3> kKeyspaces = {kSiblings, kLinearizable, "last-write-wins"};
constexpr auto kFinalTimeout = 30s;

gyre::Instant SteadyNow() {
  return std::chrono::time_point_cast<gyre::Duration>(std::chrono::steady_clock::now());
}

// Spaces a worker's calls, so that a pause can begin between any two of them.
void Pace(Random& random) {
  gyre::bench::WaitUntilDue(std::chrono::steady_clock::now() + random() % 60 * 1ms);
}

// Counts and violations, from any thread.
class Findings : public gyre::Observer {
 public:
  void OnCall(const gyre::CallEvent& call) override {
    Count("calls");
    if (!call.status.ok() && !absl::IsAborted(call.status)) Count("calls that failed");
    if (call.status.ok() && call.attempts > 1) Count("calls that succeeded in a retry");
  }
  void Count(const std::string& name, size_t number = 1) {
    const std::lock_guard lock(mutex_);
    counts_[name] += number;
  }
  void Violation(const std::string& subject, const std::string& details) {
    Count(subject + ": violations");
    std::cerr << "VIOLATION, " + subject + ": " + details + "\n";
  }
  void Print() {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, number] : counts_) std::cout << name << '\t' << number << '\n';
  }

 private:
  std::mutex mutex_;
  std::map<std::string, size_t> counts_;
};

// A key that one thread writes a few times and then leaves alone, so that no later write hides a late
// attempt.
struct LoneKey {
  // Returns false if a write failed or a read was wrong. Nothing more can be expected of the key then.
  bool Write(gyre::Client& client, Random& random, Findings& findings) {
    for (uint64_t step = 0, steps = 2 + random() % 3; step < steps; ++step) {
      Pace(random);
      std::optional<std::string> context;
      if (const uint64_t source = random() % 4; source == 0) {
        if (const auto read = client.Get(key, {.keyspace = keyspace}); read.ok()) {
          if (!Check(*read, findings)) return false;
          log += " get,";
          context = read->context;
          uncovered.clear();
        }
      } else if (source == 1 && last) {
        context = put_context;
        uncovered.erase(*last);
      }
      const gyre::Instant start = SteadyNow();
      const absl::Status status = last && random() % 3 == 0
                                      ? Delete(client, context)
                                      : Put(client, "v" + std::to_string(step), context);
      log += (context ? " with context (" : " (") + std::to_string((SteadyNow() - start).count() / 1000) +
             " ms),";
      // In a linearizable keyspace the context is a condition, which always holds for a lone writer.
      if (absl::IsAborted(status)) findings.Violation(keyspace, key + ":" + log + " " + status.ToString());
      if (!status.ok()) return false;
    }
    return true;
  }

  absl::Status Put(gyre::Client& client, const std::string& value,
                   const std::optional<std::string>& context) {
    log += " put " + value;
    last = value;
    if (!context) uncovered.clear();
    uncovered.insert(value);
    const auto put = client.Put(key, value, {.keyspace = keyspace, .context = context});
    if (put.ok()) put_context = put->context;
    return put.status();
  }

  absl::Status Delete(gyre::Client& client, const std::optional<std::string>& context) {
    log += " delete";
    last.reset();
    if (!context) uncovered.clear();
    return client.Delete(key, {.keyspace = keyspace, .context = context}).status();
  }

  // The last value must be there. Beside it there may only be siblings that no later write had to replace.
  bool Check(const gyre::GetResult& read, Findings& findings) const {
    bool right = !last || std::ranges::count(read.values, *last, &gyre::Value::bytes) > 0;
    std::string found;
    for (const gyre::Value& value : read.values) {
      right = right && (value.bytes == last || (keyspace == kSiblings && uncovered.contains(value.bytes)));
      found += " " + value.bytes;
    }
    if (!right)
      findings.Violation(keyspace, key + ":" + log + " read" + (found.empty() ? " nothing" : found));
    return right;
  }

  std::string keyspace;
  std::string key;
  std::optional<std::string> last;  // nullopt: the key is deleted
  std::string put_context;          // from the last put
  std::set<std::string> uncovered;  // values that neither a context nor a plain write has covered
  std::string log;
};

// The steps may run on many threads at once. The checks run after all steps have ended.
class Workloads {
 public:
  explicit Workloads(Findings& findings) : findings_(findings) {}

  void LoneStep(const std::string& keyspace, gyre::Client& client, Random& random) {
    LoneKey key = {.keyspace = keyspace, .key = "lone-" + std::to_string(lone_steps_++)};
    if (!key.Write(client, random, findings_)) return findings_.Count(keyspace + ": keys abandoned");
    const std::lock_guard lock(mutex_);
    lone_keys_[keyspace].push_back(std::move(key));
  }

  // A get, and then a put or a delete, which may be conditional. Values are unique, so a condition on the
  // version is one on the value.
  void RegisterStep(gyre::Client& client, Random& random) {
    Pace(random);
    const uint64_t step = register_steps_++;
    const std::string key = "register-" + std::to_string(step / kStepsPerKey);
    const gyre::Instant start = SteadyNow();
    const auto read = client.Get(key);
    if (read.ok()) Record(key, {.value = ValueOf(*read), .start = start}, read.status());
    Pace(random);

    RegisterCall call = {.kind = Kind::kWrite, .start = SteadyNow()};
    std::optional<uint64_t> version;
    if (read.ok() && random() % 2 == 0) {
      call.kind = Kind::kReplace;
      call.expected = ValueOf(*read);
      version = read->version();
    }
    if (random() % 5 != 0) call.value = std::to_string(step);
    Record(key, call,
           call.value ? client.Put(key, *call.value, {.if_version = version}).status()
                      : client.Delete(key, {.if_version = version}).status());
  }

  // Each add has its own decimal digit, so a doubled add cannot pass for another whose outcome is unknown.
  void CounterStep(gyre::Client& client, Random& random) {
    Pace(random);
    const uint64_t step = counter_steps_++;
    const std::string key = "counter-" + std::to_string(step / kStepsPerKey);
    RegisterCall call = {.kind = Kind::kAdd, .start = SteadyNow(), .delta = 1};
    for (uint64_t digit = 0; digit < step % kStepsPerKey; ++digit) call.delta *= 10;
    const auto added = client.Add(key, call.delta);
    if (added.ok()) call.value = std::to_string(added->sum);
    Record(key, call, added.status());
  }

  void CheckLoneKeys(gyre::Client& client) {
    for (const auto& [keyspace, keys] : lone_keys_) {
      gyre::GetOptions options = {.keyspace = keyspace, .timeout = kFinalTimeout};
      if (keyspace != kLinearizable) options.r = gyre::Replicas::All();
      std::vector<std::string> names(keys.size());
      std::ranges::transform(keys, names.begin(), &LoneKey::key);
      const auto reads = client.GetMany(names, options);
      for (size_t i = 0; i < keys.size(); ++i) keys[i].Check(reads[i].value(), findings_);
      findings_.Count(keyspace + ": keys checked", keys.size());
    }
  }

  void CheckHistories(gyre::Client& client) {
    for (auto& [key, history] : histories_) {
      const gyre::Instant start = SteadyNow();
      const gyre::GetResult read = client.Get(key, {.timeout = kFinalTimeout}).value();
      history.push_back({.value = ValueOf(read), .start = start, .end = SteadyNow()});
      const std::string subject = key.substr(0, key.find('-'));
      findings_.Count(subject + ": keys checked");
      if (!gyre::sim::Linearizable(history)) findings_.Violation(subject, key + Describe(history));
    }
  }

 private:
  // The checker's time grows exponentially with a key's writes of unknown outcome.
  static constexpr uint64_t kStepsPerKey = 12;

  static std::optional<std::string> ValueOf(const gyre::GetResult& read) {
    return read.found() ? std::optional(read.values.front().bytes) : std::nullopt;
  }

  static std::string Describe(const std::vector<RegisterCall>& history) {
    std::string text;
    for (const RegisterCall& call : history) {
      text += "\n  " + std::to_string(call.start.time_since_epoch().count()) + " to " +
              (call.end ? std::to_string(call.end->time_since_epoch().count()) : "unknown");
      if (call.kind == Kind::kReplace) text += " if " + call.expected.value_or("nothing");
      if (call.kind == Kind::kAdd) text += " add " + std::to_string(call.delta);
      text += (call.kind == Kind::kRead ? " read " : " write ") + call.value.value_or("nothing");
      if (!call.applied) text += ", refused";
    }
    return text;
  }

  // A call whose error says that nothing changed is left out, so any effect of it is a violation.
  void Record(const std::string& key, RegisterCall call, const absl::Status& status) {
    call.applied = call.kind != Kind::kReplace || !absl::IsAborted(status);
    if (status.ok() || !call.applied) call.end = SteadyNow();
    const std::lock_guard lock(mutex_);
    std::vector<RegisterCall>& history = histories_[key];
    if (call.end || gyre::OutcomeUnknown(status)) history.push_back(std::move(call));
  }

  Findings& findings_;
  std::atomic<uint64_t> lone_steps_ = 0;
  std::atomic<uint64_t> register_steps_ = 0;
  std::atomic<uint64_t> counter_steps_ = 0;
  std::mutex mutex_;
  std::map<std::string, std::vector<LoneKey>> lone_keys_;       // by keyspace
  std::map<std::string, std::vector<RegisterCall>> histories_;  // by key
};

// Two clients for each timeout. A client avoids a node that has hung, and would miss its next pauses, so
// Renew replaces one of the two.
class Clients {
 public:
  explicit Clients(gyre::Options options) : options_(std::move(options)) {
    for (size_t i = 0; i < size(); ++i) clients_.push_back(Connect(i));
  }
  size_t size() const { return 2 * timeouts_.size(); }
  gyre::Client Get(size_t i) {
    const std::lock_guard lock(mutex_);
    return clients_[i];
  }
  void Renew() {
    for (size_t i = 0; i < size(); i += 2) {
      gyre::Client client = Connect(i);
      const std::lock_guard lock(mutex_);
      std::swap(clients_[i], client);
    }
  }

 private:
  gyre::Client Connect(size_t i) const {
    gyre::Options options = options_;
    options.timeout = timeouts_[i / 2];
    return gyre::Client::Connect(options).value();
  }

  const gyre::Options options_;
  const std::array<std::chrono::milliseconds, 5> timeouts_ = {100ms, 300ms, 500ms, 1s, options_.timeout};
  std::mutex mutex_;
  std::vector<gyre::Client> clients_;
};

}  // namespace

// The SDK prefers a node by the name of its machine. With a new name for each client, they compete for keys.
extern "C" int gethostname(char* name, size_t size) noexcept {
  static std::atomic<int> machines = 0;
  std::snprintf(name, size, "machine-%d", machines++);
  return 0;
}

int main(int argc, char** argv) {
  if (argc < 3) {
    std::cerr << "usage: pause_clients SEED ENDPOINT...\n";
    return 2;
  }
  const std::vector<std::string> endpoints(argv + 2, argv + argc);
  const auto findings = std::make_shared<Findings>();
  Workloads workloads(*findings);
  Clients clients({.endpoints = endpoints, .keyspace = kLinearizable, .observer = findings});

  Random seeds(std::strtoull(argv[1], nullptr, 10));
  std::atomic<bool> stop = false;
  std::vector<std::thread> workers;
  for (size_t i = 0; i < clients.size(); ++i) {
    const auto repeat = [&](const std::function<void(gyre::Client&, Random&)>& step) {
      workers.emplace_back([&clients, &stop, i, step, seed = seeds()] {
        for (Random random(seed); !stop;) {
          gyre::Client client = clients.Get(i);
          step(client, random);
        }
      });
    };
    for (const char* keyspace : kKeyspaces) {
      for (int writer = 0; writer < 2; ++writer)
        repeat(std::bind_front(&Workloads::LoneStep, &workloads, keyspace));
    }
    repeat(std::bind_front(&Workloads::RegisterStep, &workloads));
    repeat(std::bind_front(&Workloads::CounterStep, &workloads));
  }
  std::cout << "started\n" << std::flush;
  for (std::string line; std::getline(std::cin, line) && line == "renew";) clients.Renew();
  stop = true;
  for (std::thread& worker : workers) worker.join();
  std::cout << "stopped\n" << std::flush;

  std::cin.get();
  gyre::Client reader = gyre::Client::Connect({.endpoints = endpoints, .keyspace = kLinearizable}).value();
  workloads.CheckHistories(reader);
  workloads.CheckLoneKeys(reader);
  findings->Print();
  return 0;
}
