// gyre-dynamodb: reads its flags, and serves until it is told to stop, or does one job and exits.
#include <boost/asio/steady_timer.hpp>
#include <cstdio>
#include <poll.h>
#include <spdlog/spdlog.h>
#include <thread>

#include "client/gateways/base/process.h"
#include "client/gateways/dynamodb/front.h"
#include "client/gateways/dynamodb/jobs/stream_life.h"
#include "client/gateways/dynamodb/transfer/export.h"
#include "client/gateways/dynamodb/transfer/import.h"
#include "client/gateways/dynamodb/transfer/report.h"
#include "client/gateways/dynamodb/transfer_flags.h"
#include "gyre/version.h"
#include "proto/support/standard_files.h"

// jemalloc reads this. By default it keeps the address space that large requests once took, in several arenas
// for each core. Under a limit on that space, a few such requests would end the front.
extern "C" const char* malloc_conf;
const char* malloc_conf = "retain:false,narenas:2,dirty_decay_ms:1000";

namespace gyre::dynamodb {
namespace {

using gateway::Exit;
using gateway::ExitUnlessOk;

// For a job without the HTTP server, which would otherwise run the timers.
Cluster ClusterWithTimers(const Flags& flags) {
  absl::StatusOr<Cluster> cluster = ClusterOf(flags);
  ExitUnlessOk(2, cluster.status());
  const auto timers = std::make_shared<boost::asio::thread_pool>(1);
  cluster->after = [timers](std::chrono::microseconds time, std::function<void()> task) {
    const auto timer = std::make_shared<boost::asio::steady_timer>(*timers, time);
    timer->async_wait([timer, task = std::move(task)](const boost::system::error_code&) { task(); });
  };
  return *std::move(cluster);
}

[[noreturn]] void Transfer(const std::vector<std::string>& arguments) {
  const absl::StatusOr<TransferFlags> flags = ParseTransferFlags(arguments);
  ExitUnlessOk(2, flags.status());
  if (!flags->help.empty()) {
    std::fputs(flags->help.c_str(), stdout);
    Exit(0);
  }
  Cluster cluster = ClusterWithTimers(flags->cluster);
  Catalog catalog(cluster);
  ItemWriter writer(cluster, catalog);
  bool is_whole = true;
  const Failure failure = Caught([&] {
    if (flags->exports) return ExportTable({cluster, catalog, writer}, flags->options);
    is_whole = ImportTable({cluster, catalog, writer}, flags->options);
  });
  if (failure) Say(stderr, "gyre-dynamodb: " + failure->message());
  cluster.client.Flush(kPatience).IgnoreError();  // the deletes of old index entries
  Exit(is_whole && !failure ? 0 : 1);
}

[[noreturn]] void MendIndexes(const Flags& flags) {
  Cluster cluster = ClusterWithTimers(flags);
  cluster.shows_keys = true;
  Catalog catalog(cluster);
  ItemWriter writer(cluster, catalog);
  Jobs jobs(cluster, catalog, writer);
  const auto say = [](const std::string& table, const char* what) {
    std::printf("%s: %s\n", table.c_str(), what);
    std::fflush(stdout);
  };
  std::string problems;
  const auto work_on = [&](const std::string& what, const std::function<void()>& work) {
    if (const Failure failure = Caught(work)) problems += Join(what, ": ", failure->message(), "\n");
  };
  work_on("the catalog", [&] {
    const std::vector<std::string> names = catalog.Names();
    work_on("unfinished transactions", [&] { jobs.RecoverAll(); });
    for (const std::string& name : names) {
      work_on("table " + name, [&] {
        if (flags.new_streams && RenewStream(cluster, catalog, name))
          say(name, "it has a new stream; its consumers must scan it again");
        say(name, jobs.MendWhole(name) ? "its indexes agree with its items" : "skipped, as it is not active");
      });
    }
  });
  cluster.client.Flush(kPatience).IgnoreError();  // what nobody waits for
  if (problems.empty()) Exit(0);
  Exit(1, problems + "Check --endpoints and gyre cluster status, and run this again");
}

[[noreturn]] void Serve(const Flags& flags) {
  gateway::PrepareToServe(flags);
  absl::StatusOr<Cluster> cluster = ClusterOf(flags);
  ExitUnlessOk(2, cluster.status());
  Front& front = *new Front(flags, *std::move(cluster));
  ExitUnlessOk(1, front.Start());
  std::thread([&front] {
    for (;;) poll(nullptr, 0, front.Tend() ? 0 : 1000);
  }).detach();

  absl::Status files;
  gateway::AwaitStop([&] {
    front.Tick();
    if (const absl::Status before = std::exchange(files, front.ReadFiles()); !files.ok() && files != before)
      spdlog::warn("{}; only valid access keys work, and the last valid HTTPS certificate stays in use",
                   std::string(files.message()));
  });
  front.Stop();
  Exit(0);
}

}  // namespace
}  // namespace gyre::dynamodb

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): one would be our bug
  using namespace gyre::dynamodb;
  gyre::gateway::BeginProcess("gyre-dynamodb");
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (NamesTransfer(arguments)) Transfer(arguments);
  const absl::StatusOr<Flags> flags = ParseFlags(arguments);
  ExitUnlessOk(2, flags.status());
  if (flags->help || flags->version) {
    std::fputs((flags->help ? Usage() : Join("gyre-dynamodb ", gyre::kVersion, "\n")).c_str(), stdout);
    return 0;
  }
  gyre::gateway::BeginLog();
  if (!flags->mend_indexes) Serve(*flags);
  MendIndexes(*flags);
}
