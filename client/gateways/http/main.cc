// gyre-http: reads its flags, and serves until it is told to stop.
#include <cstdio>

#include "client/gateways/base/process.h"
#include "client/gateways/base/strings.h"
#include "client/gateways/http/service.h"
#include "gyre/version.h"
#include "proto/support/standard_files.h"

// jemalloc reads this. By default it would keep the address space that large requests once took.
extern "C" const char* malloc_conf;
const char* malloc_conf = "retain:false,narenas:2,dirty_decay_ms:1000";

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): one would be our bug
  using namespace gyre;
  gateway::BeginProcess("gyre-http");
  const absl::StatusOr<http::Flags> flags = http::ParseFlags(std::vector<std::string>(argv + 1, argv + argc));
  gateway::ExitUnlessOk(2, flags.status());
  if (flags->help || flags->version) {
    std::fputs((flags->help ? http::Usage() : gateway::Join("gyre-http ", kVersion, "\n")).c_str(), stdout);
    return 0;
  }
  gateway::BeginLog();
  gateway::PrepareToServe(*flags);
  absl::StatusOr<Client> client = Client::Connect(flags->client_options());
  gateway::ExitUnlessOk(2, client.status());
  http::Service& service = *new http::Service(*flags, *std::move(client));
  gateway::ExitUnlessOk(1, service.Start());
  gateway::AwaitStop([&] { service.Tick(); });
  service.Stop();
  gateway::Exit(0);
}
