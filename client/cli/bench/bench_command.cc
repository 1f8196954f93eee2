// bench: so many calls in flight, or so many started a second, from one process; how fast, and how late.
#include <CLI/CLI.hpp>
#include <absl/strings/str_cat.h>
#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdio>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>

#include "client/cli/base/help.h"
#include "client/cli/base/options.h"
#include "client/cli/base/session.h"
#include "client/cli/bench/histogram.h"
#include "client/cli/bench/register_load.h"
#include "client/cli/bench/report.h"
#include "client/cli/bench/workload.h"

namespace gyre::cli {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::microseconds;

constexpr std::chrono::milliseconds kTick{1};
constexpr std::chrono::milliseconds kPauseAfterFailure{10};

struct BenchFlags {
  std::string op;
  std::string workload;
  std::string distribution;
  std::string history;
  bool load = false;
  bool histogram = false;
  uint64_t keys = 100000;
  uint64_t partition_rows = 0;  // 0: keys have no partitions
  uint64_t value_bytes = 100;
  uint64_t in_flight = 64;
  uint64_t seed = std::random_device()();
  double seconds = 10;
  double rate = 0;     // calls started a second; 0: as many as in_flight allows
  std::string prefix;  // Precedes each key. Only the trial has one.

  bool is_trial() const { return !prefix.empty(); }
  bool remembers_keys() const { return op == "cas" || op == "register"; }
};

std::string BenchName(uint64_t index) {
  std::array<char, 32> text;
  const int size = std::snprintf(text.data(), text.size(), "bench-%09lu", static_cast<unsigned long>(index));
  return {text.data(), static_cast<size_t>(size)};
}

// The trial is what `gyre bench` runs alone, perhaps on a cluster in use. Its random prefix keeps it from
// overwriting anybody's keys, even with a fixed --seed.
void ChooseTrial(const CLI::App& bench, BenchFlags& flags) {
  std::random_device random;
  flags.prefix = "gyre-" + ToHex(std::uniform_int_distribution<uint64_t>()(random)) + "-";
  flags.op = "mixed";
  flags.load = true;
  if (bench.count("--keys") == 0) flags.keys = 1000;
  if (bench.count("--seconds") == 0) flags.seconds = 3;
}

Distribution DistributionOf(const BenchFlags& flags, const Workload& workload) {
  if (flags.distribution == "uniform") return Distribution::kUniform;
  if (flags.distribution == "zipfian") return Distribution::kZipfian;
  if (flags.distribution == "latest") return Distribution::kLatest;
  return workload.distribution;
}

// Threads: Start on one thread; the answers come on the client's.
class Bench {
 public:
  Bench(Client client, const BenchFlags& flags, OutputFile* history)
      : client_(std::move(client)),
        flags_(flags),
        workload_(WorkloadOf(flags.op.empty() ? flags.workload : flags.op)),
        chooser_(DistributionOf(flags, workload_), flags.keys),
        registers_(client_, flags.remembers_keys() ? flags.keys : 0, history),
        newest_(flags.keys) {
    // Values are slices of this: random, so that no compression helps, and cheap to make.
    random_bytes_.resize(flags.value_bytes + kSlices);
    std::mt19937_64 random(1);
    for (char& byte : random_bytes_) byte = static_cast<char>(random());
    // An interrupted trial cannot delete its keys, so they also expire.
    if (flags.is_trial())
      put_options_.ttl = std::chrono::seconds(static_cast<int64_t>(flags.seconds)) + std::chrono::minutes(10);
  }

  // Writes or deletes every key once. Returns the first error.
  absl::Status Load(bool deletes) {
    std::unique_lock lock(mutex_);
    absl::Status first;
    const Clock::time_point begun = Clock::now();
    for (uint64_t i = 0; i < flags_.keys && first.ok(); ++i) {
      changed_.wait(lock, [&] { return in_flight_ < flags_.in_flight; });
      ++in_flight_;
      lock.unlock();
      const auto done = [this, &first, started = Clock::now()](const auto& result) {
        const std::lock_guard answered(mutex_);
        slowest_load_ = std::max(slowest_load_, Clock::now() - started);
        first.Update(result.status());
        --in_flight_;
        changed_.notify_one();
      };
      if (deletes) {
        client_.AsyncDelete(KeyAt(i), {}, done);
      } else {
        client_.AsyncPut(KeyAt(i), ValueOf(Mix(i)), put_options_, done);
      }
      lock.lock();
    }
    changed_.wait(lock, [&] { return in_flight_ == 0; });
    load_seconds_ = std::chrono::duration<double>(Clock::now() - begun).count();
    return first;
  }

  void Run() {
    start_ = Clock::now();
    end_ =
        start_ + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(flags_.seconds));
    if (flags_.rate > 0) {
      RunOpen();
    } else {
      RunClosed();
    }
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return in_flight_ == 0; });
    elapsed_ = std::chrono::duration<double>(Clock::now() - start_).count();
  }

  Json Report() const {
    Json errors = Json::object();
    for (const auto& [code, count] : errors_) errors[code] = count;
    const double seconds = std::max(elapsed_, 1e-9);
    Json report = {{"op", workload_.name},
                   {"in_flight", flags_.in_flight},
                   {"seed", flags_.seed},
                   {"seconds", seconds},
                   {"operations", operations_.load()},
                   {"ops_per_second", static_cast<double>(operations_.load()) / seconds},
                   {"errors", errors},
                   {"latency_us",
                    {{"p50", latency_.Quantile(.5)},
                     {"p95", latency_.Quantile(.95)},
                     {"p99", latency_.Quantile(.99)},
                     {"p999", latency_.Quantile(.999)},
                     {"max", latency_.max()}}}};
    if (load_seconds_ > 0) {
      report["load"] = {{"ops_per_second", static_cast<double>(flags_.keys) / load_seconds_},
                        {"latency_us_max", std::chrono::duration_cast<microseconds>(slowest_load_).count()}};
    }
    if (refused_ > 0) report["refused"] = refused_.load();
    if (flags_.histogram) {
      report["histogram"] = Json::array();
      for (const auto& [most, count] : latency_.Buckets()) {
        report["histogram"].push_back({{"at_most_us", most}, {"count", count}});
      }
    }
    return report;
  }
  // The last call that failed, or the last one of unknown outcome.
  const absl::Status& failure() const { return failure_; }
  ExitCode failed_as() const { return failed_as_; }

 private:
  static constexpr uint64_t kSlices = 4096;

  // Each answer starts the next call; a call that failed rests first, so that a cluster that is down is not
  // hammered.
  void RunClosed() {
    {
      const std::lock_guard lock(mutex_);
      in_flight_ = flags_.in_flight;
    }
    for (uint64_t i = 0; i < flags_.in_flight; ++i) StartOne(Clock::now());
    while (Clock::now() < end_) {
      std::unique_lock lock(mutex_);
      changed_.wait_for(lock, kPauseAfterFailure, [&] { return in_flight_ == 0 && resting_ == 0; });
      const uint64_t again = std::exchange(resting_, 0);
      if (again == 0) continue;
      in_flight_ += again;
      lock.unlock();
      for (uint64_t i = 0; i < again; ++i) StartOne(Clock::now());
    }
  }

  // Calls start at fixed times, whatever the answers do. Where none may start, as in_flight are, the wait
  // counts.
  void RunOpen() {
    const double interval = 1 / flags_.rate;
    for (uint64_t i = 0;; ++i) {
      const Clock::time_point intended =
          start_ + std::chrono::duration_cast<Clock::duration>(
                       std::chrono::duration<double>(static_cast<double>(i) * interval));
      if (intended >= end_) return;
      std::unique_lock lock(mutex_);
      while (Clock::now() < intended) changed_.wait_until(lock, std::max(intended, Clock::now() + kTick));
      if (!changed_.wait_until(lock, end_, [&] { return in_flight_ < flags_.in_flight; })) return;
      ++in_flight_;
      lock.unlock();
      StartOne(intended);
    }
  }

  void StartOne(Clock::time_point intended) {
    Dice dice(Mix(flags_.seed) + started_.fetch_add(1, std::memory_order_relaxed));
    const Operation operation = workload_.Choose(dice);
    const uint64_t newest = newest_.load(std::memory_order_relaxed);
    const Effect effect =
        operation == Operation::kRead || operation == Operation::kRange ? Effect::kRead : Effect::kWrite;
    const auto answered = [this, intended, effect](const auto& result) {
      Answered(intended, StatusOf(result), effect);
    };
    switch (operation) {
      case Operation::kRead:
        return client_.AsyncGet(KeyAt(chooser_.Choose(dice, newest)), {}, answered);
      case Operation::kRange:
        return client_.AsyncRange(RangeAt(chooser_.Choose(dice, newest), dice), {}, answered);
      case Operation::kUpdate:
        return client_.AsyncPut(KeyAt(chooser_.Choose(dice, newest)), ValueOf(dice.Bits()), put_options_,
                                answered);
      case Operation::kInsert:
        return client_.AsyncPut(KeyAt(newest_.fetch_add(1, std::memory_order_relaxed)), ValueOf(dice.Bits()),
                                {}, answered);
      case Operation::kAdd:
      case Operation::kReplace:
      case Operation::kRegisterCall: {
        const uint64_t index = chooser_.Choose(dice, newest);
        if (operation == Operation::kAdd) return registers_.Add(index, KeyAt(index), answered);
        if (operation == Operation::kReplace)
          return registers_.Replace(index, KeyAt(index), ValueOf(dice.Bits()), answered);
        return registers_.AnyCall(index, KeyAt(index), dice, answered);
      }
      case Operation::kReadModifyWrite:
        return client_.AsyncUpdate(
            KeyAt(chooser_.Choose(dice, newest)),
            [value = ValueOf(dice.Bits())](const std::vector<std::string>&) { return value; }, {}, answered);
    }
  }

  static absl::Status StatusOf(const absl::Status& status) { return status; }
  template <typename Result>
  static const absl::Status& StatusOf(const absl::StatusOr<Result>& result) {
    return result.status();
  }

  std::string PartitionAt(uint64_t index) const {
    return flags_.prefix + BenchName(index / flags_.partition_rows) + "/";
  }
  std::string KeyAt(uint64_t index) const {
    return flags_.partition_rows == 0 ? flags_.prefix + BenchName(index)
                                      : PartitionAt(index) + BenchName(index).substr(6);
  }

  // YCSB's reads up to 100 keys from one on, here within its partition.
  RangeOptions RangeAt(uint64_t index, Dice& dice) const {
    if (flags_.op.empty()) return {.from = KeyAt(index), .limit = 1 + dice.Bits() % 100};
    return {.prefix = PartitionAt(index), .limit = 20, .reverse = true};
  }

  std::string ValueOf(uint64_t random) const {
    return random_bytes_.substr(random % kSlices, flags_.value_bytes);
  }

  void Answered(Clock::time_point intended, const absl::Status& status, Effect effect) {
    const Clock::time_point now = Clock::now();
    const bool failed = !status.ok() && !VersionFound(status);
    if (!failed) {
      latency_.Add(static_cast<uint64_t>(std::chrono::duration_cast<microseconds>(now - intended).count()));
      (status.ok() ? operations_ : refused_).fetch_add(1, std::memory_order_relaxed);
      if (flags_.rate == 0 && now < end_) return StartOne(now);
    }
    const std::lock_guard lock(mutex_);
    if (failed) {
      ++errors_[CodeName(status.code())];
      if (const ExitCode code = ExitCodeOf(status, effect);
          code == kOutcomeUnknown || failed_as_ != kOutcomeUnknown) {
        failure_ = status;
        failed_as_ = code;
      }
      if (flags_.rate == 0 && now < end_) ++resting_;
    }
    --in_flight_;
    changed_.notify_one();
  }

  Client client_;
  const BenchFlags flags_;
  const Workload workload_;
  const KeyChooser chooser_;
  RegisterLoad registers_;
  std::atomic<uint64_t> newest_;  // keys that there are, those being inserted included
  std::string random_bytes_;
  PutOptions put_options_;
  Clock::time_point start_;
  Clock::time_point end_;
  double elapsed_ = 0;
  double load_seconds_ = 0;
  std::atomic<uint64_t> started_{0};
  std::atomic<uint64_t> operations_{0};
  std::atomic<uint64_t> refused_{0};  // by their conditions
  Histogram latency_;

  std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  uint64_t in_flight_ = 0;
  uint64_t resting_ = 0;
  Clock::duration slowest_load_{};
  std::map<std::string, uint64_t> errors_;
  absl::Status failure_;
  ExitCode failed_as_ = kDone;
};

void RunBench(Session& session, const BenchFlags& flags) {
  absl::StatusOr<Client> client = session.Connect();
  if (!client.ok()) return session.Fail(client.status(), Effect::kRead);
  const bool exact = flags.remembers_keys() || flags.op == "add";
  if (flags.partition_rows != 0 || exact) {  // before anything is written
    const auto keyspaces = session.Admin().Keyspaces();
    if (!keyspaces.ok()) return session.Fail(keyspaces.status(), Effect::kRead);
    const auto found = std::ranges::find(*keyspaces, session.keyspace, &KeyspaceInfo::name);
    // One that is forbidden is not listed, either.
    const absl::Status tried = found == keyspaces->end() ? client->Get("bench").status() : absl::OkStatus();
    if (absl::IsPermissionDenied(tried)) return session.Fail(tried, Effect::kRead);
    if (exact && (found == keyspaces->end() || found->conflict != "linearizable")) {
      return session.FailUsage(
          "this needs a --keyspace that was made by gyre keyspace create NAME --conflict linearizable");
    }
    if (flags.partition_rows != 0 && (found == keyspaces->end() || found->partition_until != "/")) {
      return session.FailUsage(
          "this needs a --keyspace that was made by gyre keyspace create NAME --partition-until /");
    }
  }
  absl::StatusOr<std::unique_ptr<OutputFile>> history = nullptr;
  if (!flags.history.empty()) {
    history = OutputFile::Create(flags.history);
    if (!history.ok()) return session.FailHere(history.status());
  }
  const auto bench = std::make_unique<Bench>(*client, flags, history->get());
  if (flags.load || flags.op == "register" || !flags.history.empty()) {
    const absl::Status loaded = bench->Load(/*deletes=*/flags.op == "register" || flags.op == "add");
    if (!loaded.ok()) return session.Fail(loaded, Effect::kWrite);
  }
  if (flags.is_trial())
    session.Narrate(absl::StrCat("measuring gets and puts of ", HumanCount(flags.keys, "temporary key"),
                                 " for ", flags.seconds, " s"));
  bench->Run();
  if (const absl::Status saved = *history ? (*history)->Finish() : absl::OkStatus(); !saved.ok())
    return session.FailHere(saved);
  const Json report = bench->Report();
  PrintBenchReport(session, report);
  if (flags.is_trial() && !bench->Load(/*deletes=*/true).ok())
    session.Note("some keys that begin with " + flags.prefix + " could not be deleted; they will expire");
  if (const absl::Status& last = bench->failure(); report["operations"] == 0 && !last.ok()) {
    session.Fail(bench->failed_as(), CodeName(last.code()),
                 "no operation succeeded; the last: " + std::string(last.message()));
  }
}

void ExplainBench(CLI::App& bench) {
  Explain(
      bench,
      "Without --op, --workload or --history, bench runs a short trial of gets and puts. It uses keys with a "
      "random prefix, and deletes them afterwards. If it is interrupted, they expire.\n"
      "\n"
      "Any other benchmark uses the keys bench-000000000 and up. It may overwrite or delete them, and does "
      "not clean up, so give it a keyspace of its own.\n"
      "\n"
      "Operations:\n"
      "  put, get, mixed  Writes, reads, or half of each\n"
      "  range            Reads of a partition's last 20 keys; needs a keyspace with --partition-until /\n"
      "  cas, add         Conditional puts, or counter increments; need a linearizable keyspace\n"
      "  register         Reads, writes and conditional puts of numbers; needs a linearizable keyspace\n"
      "\n"
      "Workloads:\n"
      "  a  50% reads, 50% updates    d  95% reads of the latest keys, 5% inserts\n"
      "  b  95% reads, 5% updates     e  95% range reads of up to 100 keys, 5% inserts\n"
      "  c  Only reads                f  50% reads, 50% read-modify-writes",
      {{"Run a short trial", "gyre bench"},
       {"Measure latency at 500 requests per second, in a keyspace of its own",
        "gyre keyspace create benchmark\n"
        "gyre -k benchmark bench --workload b --load --keys 1000 --rate 500 --seconds 2\n"
        "gyre keyspace drop benchmark --yes"}});
}

}  // namespace

void AddBenchCommand(CLI::App& app, Session& session) {
  auto flags = std::make_shared<BenchFlags>();
  CLI::App* bench = app.add_subcommand("bench", "Measure throughput and latency");
  CLI::Option* op =
      bench->add_option("--op", flags->op, "The operation: put, get, mixed, range, cas, add or register")
          ->type_name("NAME")
          ->check(CLI::IsMember({"put", "get", "mixed", "range", "cas", "add", "register"}));
  bench->add_option("--workload", flags->workload, "A YCSB workload, a to f, instead of --op")
      ->type_name("LETTER")
      ->check(CLI::IsMember({"a", "b", "c", "d", "e", "f"}))
      ->excludes(op);
  bench
      ->add_option("--distribution", flags->distribution,
                   "How keys are chosen: uniform, zipfian or latest (default: the workload's, or uniform)")
      ->type_name("NAME")
      ->check(CLI::IsMember({"uniform", "zipfian", "latest"}));
  bench->add_flag("--load", flags->load, "Write every key once before measuring");
  bench
      ->add_option("--history", flags->history,
                   "Record the operations of --op register or add, as EDN for Jepsen's checkers")
      ->type_name("FILE")
      ->check(NotEmpty())
      ->excludes("--workload");
  bench->add_flag("--histogram", flags->histogram, "Also print a latency histogram");
  bench
      ->add_option("--keys", flags->keys,
                   "The number of keys (default 1000; 100000 with --op, --workload or --history)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, 999999999));
  bench
      ->add_option("--partition-rows", flags->partition_rows,
                   "Keys per partition (default 1000 for range reads)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, 999999999));
  bench->add_option("--value-bytes", flags->value_bytes, "The size of each value (default 100)")
      ->type_name("BYTES")
      ->transform(WholeNumber(0, 16 << 20));
  bench->add_option("--in-flight", flags->in_flight, "Concurrent requests (default 64)")
      ->type_name("COUNT")
      ->transform(WholeNumber(1, 16384));
  bench->add_option("--seed", flags->seed, "The seed for choosing keys (default: random, shown by -o json)")
      ->type_name("NUMBER")
      ->transform(WholeNumber(0, UINT32_MAX));
  bench
      ->add_option("--seconds", flags->seconds,
                   "How long to measure (default 3; 10 with --op, --workload or --history)")
      ->type_name("NUMBER")
      ->transform(Decimal(.001, 86400));
  bench
      ->add_option("--rate", flags->rate,
                   "Requests per second; latency counts from the scheduled start (default: no limit)")
      ->type_name("NUMBER")
      ->transform(Decimal(.001, 1e7));
  ExplainBench(*bench);
  bench->callback([&session, flags, bench] {
    session.ForgetContextsIn(session.keyspace);
    if (!flags->history.empty() && flags->op.empty()) flags->op = "register";
    if (!flags->history.empty() && flags->op != "register" && flags->op != "add")
      throw CLI::ValidationError("--history", "needs --op register or add");
    if (flags->remembers_keys() && flags->keys > RegisterLoad::kKeysMax)
      throw CLI::ValidationError(
          "--keys", "must be at most " + std::to_string(RegisterLoad::kKeysMax) + " for this --op");
    if (flags->op.empty() && flags->workload.empty()) ChooseTrial(*bench, *flags);
    if (flags->partition_rows == 0 && (flags->op == "range" || flags->workload == "e"))
      flags->partition_rows = 1000;
    RunBench(session, *flags);
  });
}

}  // namespace gyre::cli
