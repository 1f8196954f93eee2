// What the parts that a call is made of cost by themselves, on this machine, at this moment: rows of RocksDB,
// written in synced batches and read, and operations in the messages of a bare gRPC stream. Prints one JSON
// document.
//
// Usage: ceiling DIRECTORY BATCH SECONDS. Microseconds of processor time: of a row, and of an operation's
// hop, both ends.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <functional>
#include <future>
#include <grpcpp/grpcpp.h>
#include <memory>
#include <random>
#include <rocksdb/write_batch.h>
#include <string>
#include <sys/resource.h>
#include <vector>

#include "storage/format/row_key.h"
#include "storage/rocks/rocks_open.h"
#include "tests/bench/programs/ceiling.grpc.pb.h"

namespace gyre {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kRows = 100'000;
constexpr size_t kRowBytes = 140;  // a record with a value of 100 bytes
constexpr size_t kBatchesInFlight = 4;

double ProcessorMicros() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  const auto micros = [](const timeval& time) {
    return 1e6 * static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec);
  };
  return micros(used.ru_utime) + micros(used.ru_stime);
}

// Does `what`, which does `count` things, until the time is over: the cost of one.
double CostOf(double seconds, size_t count, const std::function<void()>& what) {
  const Clock::time_point end =
      Clock::now() + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  const double begun = ProcessorMicros();
  size_t done = 0;
  do {
    what();
    done += count;
  } while (Clock::now() < end);
  return (ProcessorMicros() - begun) / static_cast<double>(done);
}

void Check(bool ok, const std::string& what) {
  if (ok) return;
  std::fprintf(stderr, "ceiling: %s\n", what.c_str());
  std::exit(1);
}

class Rows {
 public:
  explicit Rows(const std::string& path) {
    auto opened = OpenRocks(path, {});
    Check(opened.ok(), std::string(opened.status().message()));
    rocks_ = *std::move(opened);
    for (size_t i = 0; i < kRows; ++i)
      keys_.push_back(MakeRowKey(1, random_(), "bench-" + std::to_string(i)));
    for (size_t i = 0; i < kRows; i += 1000) {
      size_t next = i;
      Write(1000, [&] { return next++; });
    }
  }
  void Write(size_t count) {
    Write(count, [&] { return random_() % kRows; });
  }
  void Read(size_t count) {
    std::vector<rocksdb::Slice> keys;
    for (size_t i = 0; i < count; ++i) keys.emplace_back(keys_[random_() % kRows]);
    std::vector<rocksdb::PinnableSlice> values(count);
    std::vector<rocksdb::Status> statuses(count);
    rocks_->db->MultiGet({}, rocks_->Family(Table::kRows), count, keys.data(), values.data(),
                         statuses.data());
    for (const rocksdb::Status& status : statuses) Check(status.ok(), status.ToString());
  }

 private:
  void Write(size_t count, const std::function<size_t()>& which) {
    rocksdb::WriteBatch batch;
    for (size_t i = 0; i < count; ++i) {
      std::string value(kRowBytes, '\0');
      for (char& byte : value) byte = static_cast<char>(random_());
      const rocksdb::Status put = batch.Put(rocks_->Family(Table::kRows), keys_[which()], value);
      Check(put.ok(), put.ToString());
    }
    rocksdb::WriteOptions synced;
    synced.sync = true;
    const rocksdb::Status written = rocks_->db->Write(synced, &batch);
    Check(written.ok(), written.ToString());
  }

  std::shared_ptr<OpenedRocks> rocks_;
  std::vector<std::string> keys_;
  std::mt19937_64 random_{1};
};

class Service final : public bench::Echo::CallbackService {
 public:
  grpc::ServerBidiReactor<bench::Batch, bench::Batch>* Echo(grpc::CallbackServerContext*) override {
    class Stream final : public grpc::ServerBidiReactor<bench::Batch, bench::Batch> {
     public:
      Stream() { StartRead(&batch_); }
      void OnReadDone(bool ok) override { ok ? StartWrite(&batch_) : Finish(grpc::Status::OK); }
      void OnWriteDone(bool ok) override { ok ? StartRead(&batch_) : Finish(grpc::Status::OK); }
      void OnDone() override { delete this; }

     private:
      bench::Batch batch_;
    };
    return new Stream;
  }
};

// One batch goes there and back, again and again, until the time is over. Several share a connection.
class Traveller final : public grpc::ClientBidiReactor<bench::Batch, bench::Batch> {
 public:
  Traveller(bench::Echo::Stub& stub, size_t items, Clock::time_point end) : end_(end) {
    for (size_t i = 0; i < items; ++i) batch_.add_items(std::string(kRowBytes, 'v'));
    stub.async()->Echo(&context_, this);
    StartWrite(&batch_);
    StartCall();
  }
  void OnWriteDone(bool ok) override {
    if (ok) StartRead(&back_);
  }
  void OnReadDone(bool ok) override {
    if (!ok) return;
    ++turns_;
    Clock::now() < end_ ? StartWrite(&batch_) : StartWritesDone();
  }
  void OnDone(const grpc::Status&) override { done_.set_value(turns_); }
  size_t Wait() { return done_.get_future().get(); }

 private:
  const Clock::time_point end_;
  grpc::ClientContext context_;
  bench::Batch batch_;
  bench::Batch back_;
  size_t turns_ = 0;
  std::promise<size_t> done_;
};

double CostOfHop(double seconds, size_t items) {
  Service service;
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  Check(server != nullptr, "cannot listen on loopback");
  const auto stub = bench::Echo::NewStub(
      grpc::CreateChannel("127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials()));
  const double begun = ProcessorMicros();
  const Clock::time_point end =
      Clock::now() + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
  std::vector<std::unique_ptr<Traveller>> travellers;
  for (size_t i = 0; i < kBatchesInFlight; ++i)
    travellers.push_back(std::make_unique<Traveller>(*stub, items, end));
  size_t turns = 0;
  for (const auto& each : travellers) turns += each->Wait();
  const double cost = (ProcessorMicros() - begun) / static_cast<double>(2 * turns * items);
  server->Shutdown();
  return cost;
}

void Main(const std::string& directory, size_t batch, double seconds) {
  Rows rows(directory + "/ceiling");
  const double write = CostOf(seconds, batch, [&] { rows.Write(batch); });
  const double read = CostOf(seconds, batch, [&] { rows.Read(batch); });
  const double hop = CostOfHop(seconds, batch);
  std::printf("{\"write_us\":%.3f,\"read_us\":%.3f,\"hop_us\":%.3f}\n", write, read, hop);
}

}  // namespace
}  // namespace gyre

int main(int argc, char** argv) {
  if (argc != 4) return std::fputs("usage: ceiling DIRECTORY BATCH SECONDS\n", stderr), 2;
  gyre::Main(argv[1], static_cast<size_t>(std::atoi(argv[2])), std::atof(argv[3]));
}
